import type { Options } from '../options.ts';
import { edit, FAST_ELECTIONS, type PlantedBug } from './bug.ts';

const layer = 'membership';
const PLAN = 'server/cluster/reconfig/plan.ts';
const CREATION = 'server/cluster/bootstrap/creation.ts';

/** One voter with a read-only file, grown by reconfig. */
const GROWN: Partial<Options> = {
  servers: 1,
  spares: 2,
  lines: [...FAST_ELECTIONS, 'standaloneEnabled=false', 'server.1=s1:2888:3888:participant;2181'],
  faults: ['reconfigure', 'wipe'],
  faultEveryMs: 500,
  safetyMs: 30_000,
  thinkMs: 500,
  lyingDisksMax: 1,
  detectsOnly: false,
};

function deployment(...faults: string[]): Partial<Options> {
  return { deploys: true, faults, faultEveryMs: 500, safetyMs: 10_000, thinkMs: 100 };
}

export const MEMBERSHIP_BUGS: readonly PlantedBug[] = [
  {
    name: 'bootstrap of a sole voter does not wait for former peers',
    layer,
    breaks: 'never two serving histories',
    edits: [edit(CREATION, 'waitedMs >= contactMs + handshake.normalMs && !wasContacted', 'true')],
    focus: GROWN,
  },
  {
    name: 'bootstrap ignores the former peers that connect',
    layer,
    breaks: 'never two serving histories',
    edits: [
      edit(
        'server/cluster/bootstrap/ensemble-bootstrap.ts',
        'this.contactedMs = io.nowMs();',
        'if (others.length === 0) return;',
      ),
    ],
    focus: GROWN,
  },
  {
    name: 'one file with a single server line shrinks the ensemble',
    layer,
    breaks: 'one edited file changes no membership',
    edits: [edit(PLAN, '!isForced && isOutvoted(target, view)', 'false')],
    focus: { ...deployment('dropLines'), servers: 3 },
  },
  {
    name: 'an added server with an empty disk starts its own history',
    layer,
    breaks: 'never two serving histories',
    edits: [
      edit(
        'server/runtime/startup/plan.ts',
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
        'server/datadir/recover.ts',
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
    edits: [
      edit(PLAN, 'lines === null || !sameLines(lines.desired, target, id)', 'lines === null'),
    ],
    focus: deployment('editFiles'),
  },
  {
    name: 'a silent voter is replaced by a server at another address',
    layer,
    breaks: 'a wrong myid never evicts a member',
    edits: [
      edit(
        'server/cluster/reconfig/absent-voter-prober.ts',
        'this.ask(serverId, addresses)',
        "this.ask(serverId, [...addresses, { host: 'impostor', port: 2888 }])",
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
