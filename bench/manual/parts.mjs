// The commands behind the manual's figures. `args` has the sizes that the tables' titles state,
// `smoke` replaces them with tiny ones, and `minutes` is the usual time on two cores.

const cases = (names) => names.split(' ').flatMap((name) => ['--case', name]);
const words = (text) => text.split(' ');

/** The samples of each kind of failover. */
export const FAILOVERS = { killed: 9, hung: 5 };
/** Short, because every sample restarts a server, and elections are rare in any JVM. */
export const FAILOVER_WARM_UP_SECONDS = 1;
export const ROUND_TRIP_MS = 150;
/** How long the servers have run before the light loads are measured. */
export const AGE_MINUTES = 20;

function run(minutes, servers, names, sampling = '--rounds 5 --long-rounds 3') {
  return {
    minutes,
    command: [
      ...words(`run.mjs --busy --variants --peer zookeeper --servers ${servers}`),
      ...cases(names),
    ],
    args: words(`--short ${sampling}`),
    smoke: words('--quick --seconds 0.1 --warm-up 0.1 --scale 0.02 --keys 2000'),
  };
}

function script(minutes, command, args, smoke) {
  return { minutes, command: words(command), args: words(args), smoke: words(smoke) };
}

export const PARTS = {
  loads: run(
    6,
    1,
    'reads-64x16 reads-1x1 writes-64x16 writes-64x1 writes-1x1 multis-64x4 reads-100kb writes-100kb',
  ),
  bursts: run(2, 1, 'fanout registry sessions'),
  ensemble: run(
    5,
    3,
    'reads-66x16 reads-66x1 reads-1x1 writes-66x16 writes-66x1 writes-1x1 notify writes-10kb writes-100kb',
  ),
  failover: run(
    3.5,
    3,
    'leader-killed leader-hangs',
    `--warm-up ${FAILOVER_WARM_UP_SECONDS} --rounds ${FAILOVERS.killed} --long-rounds ${FAILOVERS.hung}`,
  ),
  everyday: script(
    AGE_MINUTES + 8,
    'everyday.mjs --servers 3 --loads 0:0,60:20,3000:0,3000:300,30000:0',
    `--seconds 30 --age ${AGE_MINUTES}`,
    '--seconds 0.5 --warm-up 0.1 --age 0.01',
  ),
  memory: run(3.5, 3, 'memory'),
  million: run(2.5, 1, 'start million restart-kill'),
  threads: {
    minutes: 2.5,
    command: [
      'io-threads.mjs',
      ...cases('tls-reads-64x1 tls-writes-64x16 reads-64x1 writes-64x1 reads-1x1 fanout'),
    ],
    args: words('--threads 1 --rounds 3 --watchers 5000'),
    smoke: words('--rounds 1 --seconds 0.1 --warm-up 0.5 --watchers 100'),
  },
  changes: script(
    0.5,
    'changes.mjs fan-out',
    '--subscribers 1000 --writes 40',
    '--subscribers 50 --writes 40',
  ),
  tenants: script(3, 'tenants.mjs', '--rounds 9', '--rounds 1 --seconds 0.1'),
  'take-over': script(1, 'take-over.mjs', '--znodes 1000000', '--znodes 1000'),
  subtrees: script(
    2.5,
    'subtrees.mjs copy follow undo',
    '--znodes 200000 --rate 2000',
    '--znodes 1000 --rate 200 --seconds 2',
  ),
  archive: script(
    4,
    'archive.mjs writes restore',
    '--znodes 1000000 --runs 5',
    '--znodes 2000 --runs 1',
  ),
  'archive-requests': script(30, 'archive.mjs requests', '--seconds 300', '--seconds 1'),
  applications: script(
    13,
    'applications.mjs --servers 3',
    '--seconds 10 --rounds 3 --warm-up 30',
    '--seconds 0.2 --warm-up 0.1 --scale 0.01',
  ),
  'application-bytes': script(
    10,
    'application-bytes.mjs',
    '--seconds 10',
    '--seconds 0.1 --scale 0.01 --log-kb 1024',
  ),
  'large-clickhouse': script(
    4,
    'large-clickhouse.mjs',
    '--seconds 3 --rounds 3 --warm-up 6',
    '--seconds 0.05 --rounds 1 --warm-up 0.05 --scale 0.1',
  ),
  sites: script(
    8,
    `sites.mjs --round-trip ${ROUND_TRIP_MS}`,
    '--samples 5 --failovers 3 --ensembles 7',
    '--samples 1 --failovers 1 --ensembles 1',
  ),
};
