// What is measured: the lines of the tables "one server" and "three servers", each with its goal.
//
// A goal compares the median with the peer's (`ratioAtLeast`, `ratioAtMost`), with a fixed figure
// (`atMost`), or with a floor (`floor` with `times` or `plus`; of throughput, `share`). Reaching one of
// several is enough.
//
// `ownWarmUp` marks a load whose code the common warm-up does not run. A `slow` case takes fewer
// samples: its setup, or a single request, can take a second or more. With `--variants`, a load's
// `variant` (see variants.mjs) adds a row.

/** Frame sizes on the wire, lengths included, for zkload's keys (/zkload/k0000000) and 100 bytes. */
const READ_FRAMES = { requestBytes: 33, replyBytes: 192 };
const WRITE_FRAMES = { requestBytes: 140, replyBytes: 88 };
export const PING_FRAMES = { requestBytes: 12, replyBytes: 20 };
export { READ_FRAMES };

const THROUGHPUT = { metric: 'opsPerSecond', unit: '/s' };
const LATENCY = { metric: 'p50Us', unit: 'µs' };

/** Of what a floor handles: whoever reaches this share has little left to gain. */
const NEAR_FLOOR = 0.8;

/** The root is as long as /zkload, so that only the value changes the frame size. */
const LARGE_VALUE_ARGS = ['-c', 15, '-d', 2, '-k', 16, '-v', 100_000, '-p', '/values'];
const LARGE_WRITE_FRAMES = { ...WRITE_FRAMES, requestBytes: 100_040 };

/** `metrics` has the goals of each row. `{N}` is the size. */
const BURSTS = [
  {
    name: 'fanout',
    what: '{N} watchers of one znode',
    size: 5000,
    metrics: {
      cpuMs: [{ ratioAtMost: 1 / 3 }],
      stallMs: [{ ratioAtMost: 0.2 }],
      growthMb: [{ atMost: 30 }],
    },
  },
  {
    name: 'registry',
    what: '{N} consumers list 500 providers',
    size: 1000,
    metrics: { cpuMs: [{ ratioAtMost: 0.2 }], stallMs: [{ ratioAtMost: 0.2 }], growthMb: [] },
  },
  { name: 'sessions', what: '{N} connect', size: 10_000 },
  { name: 'wide', what: '20 listings of {N} children', size: 100_000 },
  { name: 'ephemerals', what: 'the owner of {N} closes', size: 20_000 },
  { name: 'watches', what: '{N} are set', size: 100_000 },
].map((burst) => ({ kind: 'burst', metrics: { cpuMs: [], stallMs: [] }, ...burst }));

const CASES = [
  {
    name: 'reads-64x16',
    title: 'reads, 64 × 16',
    kind: 'load',
    args: ['-c', 64, '-d', 16],
    echo: READ_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 5 }],
    variant: { name: 'tls', goals: [{ ratioAtLeast: 4 }] },
  },
  {
    name: 'reads-64x1',
    title: 'reads, 64 × 1',
    kind: 'load',
    args: ['-c', 64, '-d', 1],
    echo: READ_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 2 }, { floor: 'echo', share: NEAR_FLOOR }],
  },
  {
    name: 'reads-1x1',
    title: 'reads, 1 × 1, p50',
    kind: 'load',
    args: ['-c', 1, '-d', 1],
    echo: READ_FRAMES,
    ...LATENCY,
    goals: [{ ratioAtMost: 0.3 }, { floor: 'echo', times: 1.25 }],
  },
  {
    name: 'writes-64x16',
    title: 'writes, 64 × 16',
    kind: 'load',
    args: ['-c', 64, '-d', 16, '-r', 0],
    echo: WRITE_FRAMES,
    loggedEcho: WRITE_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 4 }],
    variant: { name: 'tls', goals: [{ ratioAtLeast: 3 }] },
  },
  {
    name: 'writes-64x1',
    title: 'writes, 64 × 1',
    kind: 'load',
    args: ['-c', 64, '-d', 1, '-r', 0],
    echo: WRITE_FRAMES,
    loggedEcho: WRITE_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 2 }, { floor: 'loggedEcho', share: NEAR_FLOOR }],
  },
  {
    name: 'writes-1x1',
    title: 'writes, 1 × 1, p50',
    kind: 'load',
    args: ['-c', 1, '-d', 1, '-r', 0],
    echo: WRITE_FRAMES,
    loggedEcho: WRITE_FRAMES,
    append: true,
    ...LATENCY,
    goals: [
      { ratioAtMost: 0.6 },
      { floor: 'append', plus: 100 },
      { floor: 'loggedEcho', times: 1.25 },
    ],
  },
  {
    name: 'ephemerals-64x16',
    title: 'create + delete of ephemerals, 64 × 16',
    kind: 'load',
    args: ['-c', 64, '-d', 16, '-r', 0, '-O', 'cd'],
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 4 }],
  },
  {
    name: 'multis-64x4',
    title: 'multis of ten writes, 64 × 4',
    kind: 'load',
    args: ['-c', 64, '-d', 4, '-r', 0, '-O', 'multi'],
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [],
  },
  // Before the large values, whose garbage would hide the growth of memory.
  ...BURSTS,
  {
    name: 'reads-100kb',
    title: 'reads of 100 kB, 15 × 2',
    kind: 'load',
    args: LARGE_VALUE_ARGS,
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 1.5 }],
  },
  {
    name: 'writes-100kb',
    title: 'writes of 100 kB, 15 × 2',
    kind: 'load',
    args: [...LARGE_VALUE_ARGS, '-r', 0],
    ownWarmUp: true,
    loggedEcho: LARGE_WRITE_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 2 }, { floor: 'loggedEcho', share: NEAR_FLOOR }],
    variant: { name: 'without-sha', goals: [] },
  },
  // The last load, because its znodes stay and would slow the snapshots of later ones.
  {
    name: 'inserts-64x4',
    title: 'multis shaped like an insert, 64 × 4',
    kind: 'load',
    args: ['-c', 64, '-d', 4, '-r', 0, '-O', 'insert', '-p', '/table'],
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 3 }],
  },
  { name: 'slow-disk', kind: 'slowDisk' },
  { name: 'start', kind: 'start' },
  { name: 'idle', kind: 'idle' },
  { name: 'million', kind: 'million' },
  { name: 'restart-term', kind: 'restart', signal: 'SIGTERM' },
  { name: 'restart-kill', kind: 'restart', signal: 'SIGKILL' },
  { name: 'ten-million', kind: 'largeTree', signal: 'SIGTERM' },
];

/** With this many servers the goals are meant. */
const ENSEMBLE_SIZE = 3;

const ENSEMBLE_CASES = [
  {
    name: 'reads-66x16',
    title: 'reads, 66 × 16',
    kind: 'load',
    args: ['-c', 66, '-d', 16],
    echo: READ_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 7 }],
  },
  {
    name: 'reads-66x1',
    title: 'reads, 66 × 1',
    kind: 'load',
    args: ['-c', 66, '-d', 1],
    echo: READ_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 2 }],
  },
  {
    name: 'reads-1x1',
    title: 'reads, 1 × 1, from a follower, p50',
    kind: 'load',
    args: ['-c', 1, '-d', 1],
    ...LATENCY,
    goals: [],
  },
  {
    name: 'writes-66x16',
    title: 'writes, 66 × 16',
    kind: 'load',
    args: ['-c', 66, '-d', 16, '-r', 0],
    echo: WRITE_FRAMES,
    replicatedEcho: WRITE_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 4 }],
  },
  {
    name: 'writes-66x1',
    title: 'writes, 66 × 1',
    kind: 'load',
    args: ['-c', 66, '-d', 1, '-r', 0],
    echo: WRITE_FRAMES,
    replicatedEcho: WRITE_FRAMES,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 3 }, { floor: 'replicatedEcho', share: NEAR_FLOOR }],
  },
  {
    name: 'writes-1x1',
    title: 'writes, 1 × 1, to a follower, p50',
    kind: 'load',
    args: ['-c', 1, '-d', 1, '-r', 0],
    echo: WRITE_FRAMES,
    replicatedEcho: WRITE_FRAMES,
    append: true,
    ...LATENCY,
    goals: [{ ratioAtMost: 0.5 }, { floor: 'replicatedEcho', times: 1.25 }],
  },
  {
    name: 'mixed-66x16',
    title: '90 % reads, 66 × 16',
    kind: 'load',
    args: ['-c', 66, '-d', 16, '-r', 90],
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 6 }],
  },
  {
    name: 'notify',
    title: 'from a write to the last event of {N} watchers',
    kind: 'notification',
    size: 1000,
    goals: [],
  },
  {
    name: 'writes-10kb',
    title: 'writes of 10 kB, 15 × 2',
    kind: 'load',
    args: ['-c', 15, '-d', 2, '-k', 16, '-v', 10_000, '-p', '/medium-values', '-r', 0],
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 1 }],
  },
  {
    name: 'writes-100kb',
    title: 'writes of 100 kB, 15 × 2',
    kind: 'load',
    args: [...LARGE_VALUE_ARGS, '-r', 0],
    ownWarmUp: true,
    ...THROUGHPUT,
    goals: [{ ratioAtLeast: 1 }],
  },
  {
    name: 'leader-killed',
    title: 'write gap, client of a follower, leader killed',
    kind: 'failover',
    signal: 'SIGKILL',
    goals: [{ atMost: 100 }],
  },
  {
    name: 'leader-hangs',
    title: 'write gap, client of a follower, leader hangs (SIGSTOP)',
    kind: 'failover',
    signal: 'SIGSTOP',
    slow: true,
    goals: [{ atMost: 1500 }],
  },
  { name: 'slow-disk', kind: 'slowDisk' },
  { name: 'memory', kind: 'memory' },
];

/** The cases for so many servers that are one. */
export function casesFor(servers) {
  if (servers === 1) return CASES;
  const comparable = servers === ENSEMBLE_SIZE;
  return ENSEMBLE_CASES.map((testCase) => ({ ...testCase, comparable }));
}

/** Rows of the cases that are not loads; a case may yield more than one. `{N}` is the tree's size. */
export const ROWS = {
  start: {
    title: 'start, empty, to first reply',
    unit: 'ms',
    goals: [{ atMost: 200 }, { floor: 'nodeStart', plus: 100 }],
  },
  idleResident: { title: 'idle and empty: resident', unit: 'MB', goals: [] },
  idleCpu: { title: 'idle and empty: CPU in a second', unit: 'ms', goals: [] },
  resident: {
    title: '{N} znodes of 100 B: resident',
    unit: 'MB',
    goals: [{ atMost: 300 }],
    full: true,
  },
  peak: {
    title: '{N} znodes: resident at most, under load, while a snapshot is written',
    unit: 'MB',
    goals: [{ atMost: 450 }],
    full: true,
  },
  delaySnapshot: {
    title: '{N} znodes: ping p99.9 under load while a snapshot is written',
    unit: 'ms',
    goals: [],
  },
  delay: { title: '{N} znodes: ping p99.9 under load, all the time', unit: 'ms', goals: [] },
  loopDelay: {
    title: '{N} znodes: event-loop delay p99.9 under that load, snapshots included',
    unit: 'ms',
    goals: [{ atMost: 10 }],
    full: true,
  },
  stop: { title: '{N} znodes: stop', unit: 'ms', goals: [{ atMost: 5000 }], full: true },
  largeRestart: {
    title: '{N} znodes: restart after SIGTERM',
    unit: 'ms',
    goals: [{ atMost: 5400 }, { floor: 'million', times: 6 }],
    full: true,
  },
  SIGTERM: {
    title: '{N} znodes: restart after SIGTERM',
    unit: 'ms',
    goals: [{ atMost: 1000 }],
    full: true,
  },
  SIGKILL: {
    title: '{N} znodes: restart after SIGKILL',
    unit: 'ms',
    goals: [{ atMost: 3000 }],
    full: true,
  },
};
