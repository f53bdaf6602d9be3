import { type Defence, type FalseAlarms, measureFalseAlarms } from './false-alarms.test-helper.ts';
import { type Figures, measure, type Setting } from './measure.test-helper.ts';

export const USAGE = `node tools/sim-gossip.mjs [--members 10,100,1000] [--loss 0,0.05] [--voters 3] [--samples 30]
                      [--seed 1] [--false-alarms MEMBERS] [--json FILE]

Prints the figures of docs/internals/gossip.md. 1,000 members take some minutes. With --json the
figures go into a file too, from which node tools/plots.mjs draws.`;

type Say = (line: string) => void;

/** All that was measured, as plots need it. */
export interface Results {
  readonly figures: readonly Figures[];
  readonly falseAlarms: readonly FalseAlarms[];
}

/** Runs the tool with its arguments. The caller handles the output lines and files. */
export function main(words: readonly string[], say: Say): Results | null {
  const flags = new Map<string, string>();
  for (let i = 0; i < words.length; i += 2) flags.set(words[i] ?? '', words[i + 1] ?? '');
  const list = (name: string, otherwise: string) =>
    (flags.get(`--${name}`) ?? otherwise).split(',').filter(Boolean).map(Number);
  if (flags.has('--help')) {
    say(USAGE);
    return null;
  }
  const [seed = 1] = list('seed', '1');
  const settings = list('members', '10,100,1000').flatMap((members) =>
    list('voters', '3').flatMap((voters) =>
      list('loss', '0,0.05').map((loss): Setting => ({ members, voters, loss, seed })),
    ),
  );
  const figures = settings.map((setting) => {
    const measured = measure(setting, list('samples', '30')[0] ?? 30);
    say(`measured ${setting.members} members, ${setting.loss * 100} % loss`);
    return measured;
  });
  if (figures.length > 0) sayFigures(figures, say);
  const [members = 0] = list('false-alarms', '100');
  return { figures, falseAlarms: members === 0 ? [] : falseAlarms(members, seed, say) };
}

const COLUMNS: readonly (readonly [string, (figures: Figures) => string])[] = [
  ['members', ({ members }) => `${members}`],
  ['voters', ({ voters }) => `${voters}`],
  ['loss', ({ loss }) => `${loss * 100} %`],
  ['messages per member per s', ({ messages }) => messages.toFixed(1)],
  ['bytes per member per s', ({ bytes }) => bytes.toFixed(0)],
  ['first probe of a dead one, periods', ({ probePeriods }) => probePeriods.toFixed(2)],
  ['first suspicion, s', ({ suspectedMs }) => seconds(suspectedMs)],
  ['everyone knows, s', ({ everyoneMs }) => seconds(everyoneMs)],
  ['delivery p50, ms', ({ deliveryP50 }) => deliveryP50.toFixed(0)],
  ['delivery p99, ms', ({ deliveryP99 }) => deliveryP99.toFixed(0)],
  ['last replica p50, ms', ({ lastP50 }) => lastP50.toFixed(0)],
  ['last replica p99, ms', ({ lastP99 }) => lastP99.toFixed(0)],
  ['last replica max, ms', ({ lastMax }) => lastMax.toFixed(0)],
  ['copies per replica', ({ copies }) => copies.toFixed(3)],
  ['leader egress, logs', ({ leaderCopies }) => leaderCopies.toFixed(2)],
  ['20 % crash: worst delivery, ms', ({ crashWorstMs }) => crashWorstMs.toFixed(0)],
  ['20 % crash: last replica within 1 s again after, ms', (f) => f.crashRepairMs.toFixed(0)],
  ['20 % crash: everyone knows, s', ({ crashKnownMs }) => seconds(crashKnownMs)],
];

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

/** Prints one column per setting, because there are more figures than settings. */
function sayFigures(all: readonly Figures[], say: Say): void {
  COLUMNS.forEach(([name, print], row) => {
    say(`| ${[name, ...all.map(print)].join(' | ')} |`);
    if (row === 0) say(`|${' --- |'.repeat(all.length + 1)}`);
  });
}

/** The durations of a slow member's stalls, in seconds. */
const STALLS_S = [0.5, 1, 2, 4, 8, 16, 32];

const DEFENCES: readonly Defence[] = [
  { lifeguard: false, tellsStalls: false },
  { lifeguard: true, tellsStalls: false },
  { lifeguard: true, tellsStalls: true },
];

/** Suspicions and deaths of healthy members, by the stall duration of the slow tenth. */
function falseAlarms(members: number, seed: number, say: Say): FalseAlarms[] {
  say('');
  say(`| ${members} members, stalls of | Lifeguard off | on | on, stalls told |`);
  say('| --- | --- | --- | --- |');
  const all = STALLS_S.map((stallS) => {
    const stallsMs = [stallS * 1000, stallS * 1000] as const;
    const slowness = { members, slowShare: 0.1, stallsMs, seconds: 120, seed };
    const row = DEFENCES.map((defence) => measureFalseAlarms(slowness, defence));
    say(`| ${[`${stallS} s`, ...row.map(told)].join(' | ')} |`);
    return row;
  });
  const sums = DEFENCES.map((_, column) => ({
    suspicions: all.reduce((sum, row) => sum + (row[column]?.suspicions ?? 0), 0),
    deaths: all.reduce((sum, row) => sum + (row[column]?.deaths ?? 0), 0),
  }));
  say(`| ${['all', ...sums.map(told)].join(' | ')} |`);
  return all.flat();
}

function told({ suspicions, deaths }: Pick<FalseAlarms, 'suspicions' | 'deaths'>): string {
  return `${suspicions} suspected, ${deaths} dead`;
}
