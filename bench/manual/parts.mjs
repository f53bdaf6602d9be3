// The commands behind the manual's figures. `args` has the sizes that the tables' titles state,
// `smoke` replaces them with tiny ones, and `minutes` is the usual time on two cores.
// A part that `isCount` measures no speed, so its result outlasts a rebuild.

const cases = (names) => names.split(' ').flatMap((name) => ['--case', name]);
const words = (text) => text.split(' ');

function run(minutes, names, options = [], smoke = []) {
  return {
    minutes,
    command: ['run.mjs', '--busy', '--peer', 'zookeeper', ...cases(names), ...options],
    args: words('--short --rounds 5 --long-rounds 3'),
    smoke: [...words('--quick --seconds 0.1 --warm-up 0.1 --scale 0.02 --keys 2000'), ...smoke],
  };
}

function script(minutes, command, args, smoke) {
  return { minutes, command: words(command), args: words(args), smoke: words(smoke) };
}

export const PARTS = {
  loads: run(2, 'reads-64x16 reads-1x1 writes-64x16 writes-64x1 writes-1x1'),
  large: run(2, 'multis-64x4 reads-100kb writes-100kb'),
  bursts: run(2, 'fanout registry sessions'),
  ensemble: run(2.5, 'reads-66x16 writes-66x16 writes-66x1 writes-1x1 writes-100kb', [
    '--servers',
    '3',
  ]),
  failover: run(2.5, 'leader-killed leader-hangs', words('--servers 3 --warm-up 1')),
  million: run(2.5, 'start million restart-kill'),
  tls: script(
    1.5,
    'tls.mjs',
    '--warm-up 20 --rounds 3 --handshakes 2000',
    '--warm-up 0.1 --rounds 1 --seconds 0.1 --handshakes 10',
  ),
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
  tenants: script(1, 'tenants.mjs', '--rounds 3', '--rounds 1 --seconds 0.1'),
  flood: script(1.5, 'noisy-neighbour.mjs', '--rounds 3', '--rounds 1 --seconds 0.1 --depth 4'),
  'take-over': script(1, 'take-over.mjs', '--znodes 1000000', '--znodes 1000'),
  subtrees: script(
    2.5,
    'subtrees.mjs copy follow undo',
    '--znodes 200000 --rate 2000',
    '--znodes 1000 --rate 200 --seconds 2',
  ),
  archive: script(
    1.5,
    'archive.mjs writes restore',
    '--znodes 1000000 --runs 2',
    '--znodes 2000 --runs 1',
  ),
  'archive-requests': {
    ...script(30, 'archive.mjs requests', '--seconds 300', '--seconds 1'),
    isCount: true,
  },
};
