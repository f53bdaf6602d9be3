// The sentences that describe the tables. They are written with the tables, so that a page never
// describes a method other than that of its figures.
import { EXTRA_SHARE_MAX, HEAP_STEP_MIB } from '../lib/heap.mjs';
import { describeHardware } from '../lib/machine.mjs';
import { HEAP_GIB } from '../lib/servers.mjs';
import { SHA_MASK } from '../lib/variants.mjs';
import { COMPILER_CORES_MAX, SLICE_SECONDS } from '../lib/warm-up.mjs';
import { AGE_MINUTES, FAILOVER_WARM_UP_SECONDS, FAILOVERS } from './parts.mjs';

/** A cell shows the range of its samples if that exceeds this share of their median. */
export const RANGE_MAX = 0.3;

const percent = (share) => `${Math.round(100 * share)} %`;
const bullets = (items) => items.map((item) => `- ${item}`).join('\n');

const heapMib = (results) => results.memory.figures['memory.heap'].samples.zookeeper[0];

export const heapNote = (results) =>
  `For memory, ZooKeeper has the smallest heap with which it holds the znodes at nearly full speed (${heapMib(results)} MiB). In all other rows, it has ${HEAP_GIB} GiB.`;

export const headlineNote = (results) =>
  `Each system runs three servers, and fsyncs every write before it replies. Values have 100 bytes unless stated, and single requests go to a follower. A figure is a median, and the range follows where the samples differ widely. The ratio is Quoll's figure divided by ZooKeeper's. CPU time is measured after ${AGE_MINUTES} minutes. ${heapNote(results)}`;

export const shaNote = ({ loads }) =>
  loads.machine.hasShaNi
    ? ''
    : 'This CPU has no SHA instructions, so the row without them differs only by noise.';

export function applicationsNote(results) {
  const [timed, counted] = [results.applications, results['application-bytes']].map(
    ({ version, machine }) => `Quoll ${version} on ${describeHardware(machine)}`,
  );
  const other = counted === timed ? '' : ` Disk writes were counted with ${counted}.`;
  return `CPU time is the servers' sum; disk writes are a standalone server's.${other}`;
}

export const APPLICATIONS_METHOD = bullets([
  "**Applications** (`applications.mjs`) are measured in three samples of 10 s, or 30 s for Pinot, alternating between the two systems. The files in [`applications/`](applications) describe the mixes; their rates are estimates for a large installation. One ensemble of each system runs them in the table's order, and keeps their trees. Each mix first runs for 30 s at up to eight times its rate. The CPU time of the JVM's compilers is not counted. That of V8's compilers is, because they share their threads with the garbage collector. The 99th percentile is that of all requests, including the reads that follow watch events. The medians leave out an event that only one sample has, such as a rare snapshot.",
  "**The applications' disk writes** (`application-bytes.mjs`) are counted over whole intervals between snapshots, for at least 10 s, with each system's default interval. Each mix gets a new standalone server, because members write their snapshots at different times. At a mix's own rate, an interval can take 20 minutes, so the mix runs without its reads and pauses. It runs one step at a time, so that steps do not share appends. The bytes are the block device's own count, between two calls of `sync`, so they include the file system's metadata. Where the average write to the log is below 64 KiB, Quoll's bytes include the [zeros in new segments](../docs/internals/server.md#preallocation-and-syncs).",
]);

/** Each takes results that include the part `memory`. */
export const TEXTS = {
  notation: () =>
    `Where a figure has several samples, the table shows their median. If they differ by more than ${percent(RANGE_MAX)} of the median, the lowest and the highest sample follow in parentheses. Compare rows only if they differ just in TLS or SHA.`,
  method: (results) =>
    bullets([
      `**Configuration.** Both systems use the same \`zoo.cfg\` and disk. Quoll runs without flags, and ZooKeeper with a heap of ${HEAP_GIB} GiB, except in the rows for memory. TLS is mutual TLS 1.3 with P-256 certificates and AES-128-GCM; for TLS, ZooKeeper uses Netty and the JDK's TLS provider.`,
      `**Read and write loads** are measured in five samples of 0.8 s, alternating between the two systems. A load over TLS or without SHA instructions runs on servers of its own, which take turns with those of the usual load. The rows for 100 kB use 16 znodes. In the row without SHA instructions, \`OPENSSL_ia32cap=${SHA_MASK}\` hides them from Quoll; ZooKeeper's log does not use them, so it has the same samples in both rows. The rows for I/O threads with and without TLS are also measured in turns.`,
      `**Warm-up.** Under a mixed load, Quoll warms up for 10 s as a single server, or for 15 s as an ensemble. ZooKeeper's warm-up is three times as long. Before its samples, each load then runs until the JVM's compilers use less than ${percent(COMPILER_CORES_MAX)} of a core for ${SLICE_SECONDS} s, or at most for as long as Quoll's warm-up.`,
      '**Watchers on three servers** are spread evenly. All of them read one znode, and a client of a follower then writes it. A sample is the median time until the last watcher has its event, over 0.8 s of such changes. It includes the time that the load generator needs to read the events.',
      `**Failover.** One client of a follower writes continuously. The pause is the longest gap between acknowledgements after the leader gets SIGKILL (${FAILOVERS.killed} samples) or SIGSTOP (${FAILOVERS.hung} samples). The client times out after 2 s and reconnects without backoff; real libraries add their own delay. The warm-up is only ${FAILOVER_WARM_UP_SECONDS} s for Quoll and three times that for ZooKeeper, because every sample restarts a server.`,
      `**Light loads** (\`everyday.mjs\`) are measured after both ensembles have run side by side for ${AGE_MINUTES} minutes, because a new server still compiles its periodic work. In that time, they get 3,000 requests a second for 30 s, then each load for 90 s with at most 3,000 sessions, and then no clients. The systems then take turns: each load runs for 10 s and for one sample of 30 s, while the other system has no clients. Sessions ping after 10 s of silence. Requests come from random sessions at random times, and a tenth of them are writes.`,
      `**Memory** is the resident size of the largest of three servers, in one sample. It is read after the creation of the znodes, and again after 66 × 1 clients have read and written them in equal parts for 20 s. Each reading waits until the size has been steady for 2 s. ZooKeeper runs with \`-Xmx${heapMib(results)}m\` and the JVM's default collector. The benchmark finds that heap by trying a single server under the same load: it is the smallest multiple of ${HEAP_STEP_MIB} MiB with which the garbage collector's share of the server's CPU time is at most ${100 * EXTRA_SHARE_MAX} percentage points higher than with ${HEAP_GIB} GiB.`,
    ]),
};
