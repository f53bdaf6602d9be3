import type { Options } from '../options.ts';
import { edit, type PlantedBug } from './bug.ts';

const layer = 'membership';
const PLAN = 'cluster/reconciler/plan.ts';

function deployment(...faults: string[]): Partial<Options> {
  return { deploys: true, faults, faultEveryMs: 500, safetyMs: 10_000, thinkMs: 100 };
}

export const MEMBERSHIP_BUGS: readonly PlantedBug[] = [
  {
    name: 'an added server with an empty disk starts its own history',
    layer,
    breaks: 'never two serving histories',
    edits: [
      edit(
        'runtime/start.ts',
        'if (ensemble !== null)',
        'if (ensemble !== null && ensemble.serverId <= 3)',
      ),
    ],
    focus: deployment('editFiles'),
  },
  {
    name: 'edited server lines take effect at startup, without the log',
    layer,
    breaks: 'voters change only through the log',
    edits: [
      edit(
        'datadir/recover.ts',
        'hardState: withLatest(hardStateOf(options), state),',
        `hardState: ((known) => ({
          ...known,
          configuration: { ...options.firstConfiguration, id: known.configuration.id },
        }))(withLatest(hardStateOf(options), state)),`,
      ),
    ],
    focus: deployment('editFiles', 'partition'),
  },
  {
    name: 'server lines are applied before the voters agree on them',
    layer,
    breaks: 'one edited file changes no membership',
    edits: [edit(PLAN, 'lines === null || !sameLines(lines.desired, target)', 'lines === null')],
    focus: deployment('editFiles'),
  },
  {
    name: 'a silent voter is replaced by a server at another address',
    layer,
    breaks: 'a wrong myid never evicts a member',
    edits: [
      edit(
        'cluster/reconciler/occupants.ts',
        'this.probes.ask(serverId, addresses)',
        "this.probes.ask(serverId, [...addresses, { host: 'impostor', port: 2888 }])",
      ),
    ],
    faultEdits: [edit('sim/nemesis.ts', 'const FAULT_MS_MIN = 20;', 'const FAULT_MS_MIN = 4_000;')],
    focus: { ...deployment('wrongMyid', 'kill'), faultEveryMs: 2_000, safetyMs: 20_000 },
  },
  {
    name: 'a replacement keeps the identity of the lost disk',
    layer,
    breaks: 'an empty voter rejoins without a command',
    edits: [edit(PLAN, '{ ...one, identity }', 'one')],
    focus: deployment('wipe'),
  },
];
