import { KEEP_CHOICES, type Keep } from '../../server/cluster/lineage/sides.ts';
import type { Finding } from './commands.test-helper.ts';
import type { Cause, Deployment } from './deployment.test-helper.ts';
import { recoverOn } from './mistakes.test-helper.ts';

/** Returns true if it has changed something. `machine` is the finding's subject, if it has one. */
type Action = (site: Deployment, machine: number | undefined, text: string) => Promise<boolean>;

function everywhere(kind: Cause['kind']): Action {
  return (site) => site.remove(kind);
}

function there(kind: Cause['kind']): Action {
  return (site, machine) => site.remove(kind, machine);
}

/** No server reports a disk that hangs without a log write. But a start or a command hangs too. */
async function repairHungDisk(site: Deployment, machine: number): Promise<boolean> {
  return site.server(machine).speed.stalled !== undefined && site.remove('disk-speed', machine);
}

/** An operator who starts a server reads its log too. */
const readLog: Action = async (site, machine) => {
  let hasActed = false;
  for (const one of machine === undefined ? site.machines : [machine]) {
    const { isServing } = site.server(one);
    if (!site.mayRun(one) || (machine === undefined && isServing)) continue;
    if (await act(site, one, site.logOf(one), LOGGED)) hasActed = true;
    // Advice to start all servers does not repeat the advice about one that does not come up.
    if (machine === undefined && (await repairHungDisk(site, one))) hasActed = true;
  }
  return hasActed;
};

const mountOrReplace: Action = async (site, machine) => {
  if (machine === undefined) return false;
  if (await site.remove('unmounted', machine)) return true;
  site.server(machine).wipe();
  site.restart(machine);
  return true;
};

const recover: Action = async (site, _, text) => {
  if (text.includes('Only if a majority') && site.lost.size === 0) return false;
  for (const machine of site.running.filter((one) => site.isVoter(one) && !site.lost.has(one))) {
    const error = await recoverOn(site, machine).catch(String);
    if (error === null || (await act(site, machine, error, LOGGED))) return true;
    const hasNoAnswer = /timed out|SyntaxError/.test(error);
    if (hasNoAnswer && (await repairHungDisk(site, machine))) return true;
  }
  return false;
};

const resolve: Action = async (site, machine, text) => {
  if (machine === undefined) return false;
  const advised = KEEP_CHOICES.filter((keep) => text.includes(`resolve --keep ${keep}`));
  for (const keep of site.world.prng.shuffled(advised)) {
    const refusal = await resolveOn(site, machine, keep).then(() => null, String);
    site.say('operator', `runs resolve --keep ${keep} on s${machine}:`, refusal ?? 'accepted');
    if (refusal === null) return true;
  }
  return false;
};

/** The command shows both sides, and announces that one of them sets its data aside. */
async function resolveOn(site: Deployment, machine: number, keep: Keep): Promise<void> {
  const { conflict, sides = [], fingerprint } = await site.ask(machine, { command: 'status' });
  const keepsOwn = keep === 'this' || keep === conflict?.side;
  const announced = sides.flatMap(({ servers }, i) =>
    servers.map((id) => {
      const one = site.layout.get(id) as number;
      const isKept = keepsOwn === (i === 0);
      return [one, site.setAsideCount(one) + (isKept ? 0 : 1)] as const;
    }),
  );
  await site.ask(machine, { command: 'resolve', keep, confirmed: fingerprint }).catch((error) => {
    // A server that gives way may close the connection before it answers.
    if (!(error instanceof SyntaxError)) throw error;
  });
  // No server stores the choice, so a successor that was absent can still replace the kept side.
  if (keepsOwn && sides.length === 1) return;
  for (const [one, count] of announced) site.announced.set(one, count);
}

type Phrases = readonly (readonly [RegExp, Action])[];

const START_ALL =
  /[Ss]tart (or reconnect )?(them|all|any|the (stopped|missing|other))\b|finish the rolling/;
const CORRECT_LINES =
  /[Cc]orrect (DNS or )?the server lines|the same server lines|DNS and the server lines/;

/** What the operator does about a phrase in a server's log, or in a command's error. */
const LOGGED: Phrases = [
  [/swapped/, there('directories')],
  [/ENOSPC|free disk space/, there('disk-space')],
  [/not mounted, mount it.*If the data is lost, move/, mountOrReplace],
  [/unreachable (servers|voters)/, everywhere('network')],
  [/: OTHER|not writable/, there('permissions')],
  [/disk stalled/, there('disk-speed')],
  [/ends error=.*server lines/, everywhere('server-lines')],
];

/**
 * What the operator does on reading a phrase. It removes only causes of the kind that the phrase
 * names, so advice that names the wrong cause changes nothing.
 */
const ADVICE: Phrases = [
  [/Start it\b/, there('stopped')],
  [START_ALL, everywhere('stopped')],
  [START_ALL, (site, _, text) => readLog(site, undefined, text)],
  [/reach the quorum ports/, everywhere('stopped')],
  [/Start it\b|[Ii]ts log/, readLog],
  [/network|reconnect|quorum port|bandwidth|packet loss/, everywhere('network')],
  [/Free space in its|volume and free space/, there('disk-space')],
  [/Free (disk space|space on the voters)/, everywhere('disk-space')],
  [
    /Check its (volume|disk latency)|latency of its volume|its log, its volume/,
    there('disk-speed'),
  ],
  [/repair the disks/, everywhere('disk-speed')],
  [/repair the disks/, everywhere('permissions')],
  [/Correct their owner and mode/, there('permissions')],
  [/only unmounted or moved, put it back/, there('unmounted')],
  [CORRECT_LINES, everywhere('server-lines')],
  [/quoll recover/, recover],
  [/quoll resolve --keep/, resolve],
];

async function act(
  site: Deployment,
  machine: number | undefined,
  text: string,
  phrases: Phrases,
): Promise<boolean> {
  let hasActed = false;
  for (const [phrase, action] of phrases) {
    if (phrase.test(text) && (await action(site, machine, text))) hasActed = true;
  }
  return hasActed;
}

/** Does what the advice says, and nothing else. False if that changes nothing. */
export async function follow(site: Deployment, finding: Finding): Promise<boolean> {
  const hasActed = await act(site, finding.machine, finding.advice, ADVICE);
  if (hasActed) site.say('operator', 'has followed:', `${finding.message}. ${finding.advice}`);
  return hasActed;
}
