import type { Options } from '../options.ts';

/** A change of one expression of one source file, made while the planted build is bundled. */
export interface Edit {
  /** Below `src`. */
  readonly file: string;
  /** Must occur exactly once, so that a planted bug fails to build when its code changes. */
  readonly find: string;
  readonly replace: string;
}

export type Scenario =
  | 'take-over'
  | 'hand-back'
  | 'succession'
  | 'stale-name'
  | 'port-mapping'
  | 'stray-volume'
  | 'old-volume'
  | 'relatives'
  | 'conflicting-survivors'
  | 'mixed-ensembles'
  | 'changes'
  | 'slow'
  | 'long-use'
  | 'outage'
  | 'bad-sector'
  | 'sick-leader'
  | 'all-sick'
  | 'verdicts'
  | 'archive-stop'
  | 'late-upload'
  | 'archive';

/** A bug that another system had, or that a careless change could introduce. */
export interface PlantedBug {
  /** What the planted build does wrong. */
  readonly name: string;
  readonly layer:
    | 'consensus'
    | 'storage'
    | 'replica'
    | 'sessions'
    | 'server'
    | 'state'
    | 'membership'
    | 'accidents'
    | 'archive'
    | 'changes'
    | 'verdicts'
    | 'take-over';
  /** The invariant that it violates, with a paper or an incident if there is one. */
  readonly breaks: string;
  readonly edits: readonly Edit[];
  /** Runs in place of the general simulation. */
  readonly scenario?: Scenario;
  /** Options that it needs, where the default swarm would take too long. */
  readonly focus?: Partial<Options>;
  /** Edits that make the bug easier to trigger. The healthy build has them too. */
  readonly faultEdits?: readonly Edit[];
  /** Found within a few seconds: part of what CI runs. */
  readonly isFast?: boolean;
}

export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace };
}

/** For a bug that a server's own checks would notice first, which leaves the checkers untested. */
export const UNCHECKED: Edit = edit(
  'common/base/check.ts',
  'QUOLL_CHECKS : true',
  'QUOLL_CHECKS : false',
);

const LINES: readonly string[] = [
  'tickTime=200',
  'minSessionTimeout=400',
  'maxSessionTimeout=4000',
  'maxClientCnxns=0',
  'reconfigEnabled=true',
  'quoll.applyServerLines=never',
];

/** Elections take a quarter of the usual time, so that a run of seconds sees many. */
export const FAST_ELECTIONS: readonly string[] = [
  ...LINES,
  'quoll.electionTimeoutMs=200',
  'quoll.heartbeatIntervalMs=40',
];

/** Snapshots are frequent. */
export const SMALL_SNAPSHOTS: readonly string[] = [...FAST_ELECTIONS, 'snapSizeLimitInKb=4'];

/** Frequent leader changes. */
export const LEADERS_CHANGE: Partial<Options> = {
  safetyMs: 5_000,
  clients: 4,
  timeoutsMs: [2_000, 2_000, 2_000, 2_000],
  thinkMs: 5,
  lines: FAST_ELECTIONS,
  faultEveryMs: 150,
  faults: ['kill', 'pause', 'partition', 'oneWay', 'shutDown', 'slowDisk'],
  lyingDisksMax: 0,
};

/** Alternating quorums: see `taking-turns.ts`. */
export const TAKING_TURNS: Partial<Options> = {
  ...LEADERS_CHANGE,
  safetyMs: 8_000,
  clients: 6,
  timeoutsMs: [4_000, 4_000, 4_000, 4_000, 4_000, 4_000],
  faultEveryMs: 800,
  faults: ['takingTurns'],
  steps: ['write', 'stream', 'pipeline'],
};

/**
 * Removes the leader's limit of two undecided slots. That limit is an optimization, and without it
 * the replicas' logs diverge further.
 */
export const DEEP_PIPELINE: readonly Edit[] = [
  edit(
    'server/replica/pipeline/proposer.ts',
    'const SLOTS_UNDECIDED_MAX = 2;',
    'const SLOTS_UNDECIDED_MAX = 1_000;',
  ),
];

/** Crashes and power failures, which reveal what was durable. */
export const PROCESSES_DIE: Partial<Options> = {
  ...LEADERS_CHANGE,
  faultEveryMs: 200,
  faults: ['kill', 'powerOff', 'powerOffAll', 'slowDisk'],
};

/** Small buffers: catching up takes many messages, and a fetch from a peer. */
export const LITTLE_MEMORY: Partial<Options> = { retainBytes: 2_000, chunkBytes: 200 };
