// The tables of the README and the manual, and their Markdown.
import { ZOOKEEPER_VERSION } from '../lib/servers.mjs';
import { formatNumber, median } from '../lib/stats.mjs';
import { ROUND_TRIP_MS } from './parts.mjs';
import { applicationsNote, headlineNote, heapNote, RANGE_MAX, shaNote } from './texts.mjs';

export const PEERS = { quoll: 'Quoll', zookeeper: `ZooKeeper ${ZOOKEEPER_VERSION}` };
const THREADS = { quoll: 'No I/O thread', threads: 'One I/O thread', zookeeper: PEERS.zookeeper };
const comparison = (rows) => ({ columns: PEERS, ratio: ['quoll', 'zookeeper'], rows });

/**
 * `rows` maps a title to `PART/FIGURE`, and `note(results)` follows the table. `cellOf(figure,
 * column)` replaces the usual cells. The part `joined` adds the samples of its figure of the same
 * name to each row. A last sentence names the version and, unless `namesOnlyVersion`, the hardware.
 * See pages.mjs.
 */
export const TABLES = {
  headline: {
    ...comparison({
      'Latency of a single read': 'ensemble/reads-1x1',
      'Latency of a single write': 'ensemble/writes-1x1',
      'Reads by 66 clients, without pipelining': 'ensemble/reads-66x1',
      'Writes by 66 clients, without pipelining': 'ensemble/writes-66x1',
      'Writes of 100 kB': 'ensemble/writes-100kb',
      'Time to notify 1,000 watchers': 'ensemble/notify',
      'Pause in writes when the leader is killed': 'failover/leader-killed',
      'Pause in writes when the leader hangs': 'failover/leader-hangs',
      'CPU of all three servers without clients': 'everyday/0:0',
      'The same with 60 sessions and 20 requests a second': 'everyday/60:20',
      'Memory of a server with a million znodes, after a load': 'memory/memory.loaded',
    }),
    note: headlineNote,
    namesOnlyVersion: true,
  },
  standalone: {
    ...comparison({
      'Reads, 64 × 16': 'loads/reads-64x16',
      'Read latency, 1 × 1': 'loads/reads-1x1',
      'Writes, 64 × 16': 'loads/writes-64x16',
      'Writes, 64 × 1': 'loads/writes-64x1',
      'Write latency, 1 × 1': 'loads/writes-1x1',
      'Multis of ten writes, 64 × 4': 'loads/multis-64x4',
      'Reads of 100 kB, 15 × 2': 'loads/reads-100kb',
      'Writes of 100 kB, 15 × 2': 'loads/writes-100kb',
      'The same without SHA instructions': 'loads/writes-100kb-without-sha',
      'Reads over TLS, 64 × 16': 'loads/reads-64x16-tls',
      'Writes over TLS, 64 × 16': 'loads/writes-64x16-tls',
    }),
    note: shaNote,
  },
  ensemble: comparison({
    'Reads, 66 × 16': 'ensemble/reads-66x16',
    'Reads, 66 × 1': 'ensemble/reads-66x1',
    'Read latency at a follower, 1 × 1': 'ensemble/reads-1x1',
    'Writes, 66 × 16': 'ensemble/writes-66x16',
    'Writes, 66 × 1': 'ensemble/writes-66x1',
    'Write latency at a follower, 1 × 1': 'ensemble/writes-1x1',
    'Writes of 10 kB, 15 × 2': 'ensemble/writes-10kb',
    'Writes of 100 kB, 15 × 2': 'ensemble/writes-100kb',
    'Time to notify 1,000 watchers of one znode': 'ensemble/notify',
    'Pause in writes, leader killed': 'failover/leader-killed',
    'Pause in writes, leader hung': 'failover/leader-hangs',
  }),
  everyday: comparison({
    'No client': 'everyday/0:0',
    '60 sessions, 20 requests a second': 'everyday/60:20',
    '3,000 sessions that only ping': 'everyday/3000:0',
    '3,000 sessions, 300 requests a second': 'everyday/3000:300',
    '30,000 sessions that only ping': 'everyday/30000:0',
  }),
  applications: {
    columns: {
      payload: 'Payload, kB/s',
      cpu: 'CPU, % of a core',
      p99: 'p99 latency, ms',
      written: 'Disk writes / payload',
    },
    joined: 'application-bytes',
    // Both systems get the same payload.
    cellOf: ({ samples }, column) =>
      (column === 'payload' ? ['quoll'] : Object.keys(PEERS))
        .map((system) => cell({ samples, unit: '' }, `${column}.${system}`))
        .join(' / '),
    note: applicationsNote,
    rows: {
      Solr: 'applications/solr',
      ClickHouse: 'applications/clickhouse',
      Kafka: 'applications/kafka',
      Pulsar: 'applications/pulsar',
      Pinot: 'applications/pinot',
    },
  },
  largeClickHouse: {
    columns: THREADS,
    note: () => 'CPU time is in percent of a core.',
    rows: {
      'Large ClickHouse: the busiest thread of any server': 'large-clickhouse/busiest',
      'Large ClickHouse: all threads of all three servers': 'large-clickhouse/total',
    },
  },
  bursts: comparison({
    '5,000 watchers of one znode: CPU time': 'bursts/fanout.cpuMs',
    '5,000 watchers: longest stall': 'bursts/fanout.stallMs',
    '1,000 clients list 500 children: CPU time': 'bursts/registry.cpuMs',
    '1,000 clients list: longest stall': 'bursts/registry.stallMs',
    '10,000 sessions connect: CPU time': 'bursts/sessions.cpuMs',
    '1,000 subscribers: CPU time per value': 'changes/fan-out',
  }),
  size: {
    ...comparison({
      'Start of an empty server': 'million/start.start',
      'A million znodes: resident memory after their creation': 'memory/memory.idle',
      'A million znodes: resident memory after a load': 'memory/memory.loaded',
      'A million znodes: p99.9 latency under load': 'million/million.delay',
      'A million znodes: restart after SIGKILL': 'million/restart-kill.SIGKILL',
    }),
    note: (results) =>
      `The rows for memory show the largest of three servers, and the other rows a single server. ${heapNote(results)}`,
  },
  threads: {
    columns: THREADS,
    rows: {
      'TLS reads, 64 × 1: main thread': 'threads/tls-reads-64x1.mainCpu',
      'TLS reads, 64 × 1: all threads': 'threads/tls-reads-64x1.totalCpu',
      'TLS reads, 64 × 1: rate': 'threads/tls-reads-64x1.rate',
      'Reads, 64 × 1: main thread': 'threads/reads-64x1.mainCpu',
      'Reads, 64 × 1: all threads': 'threads/reads-64x1.totalCpu',
      'Reads, 64 × 1: rate': 'threads/reads-64x1.rate',
      'Writes, 64 × 1: main thread': 'threads/writes-64x1.mainCpu',
      'TLS writes, 64 × 16: main thread': 'threads/tls-writes-64x16.mainCpu',
      'An event for one of 5,000 watchers: main thread': 'threads/fanout.mainCpu',
      'Read latency, 1 × 1': 'threads/reads-1x1.latency',
    },
  },
  overhead: {
    columns: { without: 'Without', with: 'With' },
    ratio: ['with', 'without'],
    rows: {
      'Continuous backup: writes on three servers': 'archive/writes',
      'Tenant policy: CPU time per read': 'tenants/reads',
      'Tenant policy: CPU time per write': 'tenants/writes',
    },
  },
  operations: {
    columns: { quoll: 'Result' },
    rows: {
      'Preloaded take-over of a million znodes: pause': 'take-over/pause',
      '`cp --exact` of 200,000 znodes': 'subtrees/copy',
      '`cp --follow` from ZooKeeper at 2,000 writes/s: highest lag': 'subtrees/zookeeper.lag',
      'The same: final comparison of 200,000 znodes': 'subtrees/zookeeper.final',
      '`undo` of 200,000 znodes': 'subtrees/undo',
      '`restore` of a million znodes and a million writes from S3': 'archive/restore',
    },
  },
  sitesHeadline: {
    ...comparison({
      [`Latency of a write on a follower, with round trips of ${ROUND_TRIP_MS} ms between the servers`]:
        'sites/write-latency',
    }),
    namesOnlyVersion: true,
  },
  roundTrips: {
    columns: {
      leader: 'Leader',
      followerOf3: 'Follower of 3',
      followerOf5: 'Follower of 5',
      observer: 'Far observer',
    },
    cellOf: ({ samples }, place) =>
      Object.keys(PEERS)
        .map((system) => median(samples[`${place}.${system}`]).toFixed(1))
        .join(' / '),
    rows: {
      Read: 'sites/read',
      'First ping': 'sites/ping',
      '`addAuth`': 'sites/auth',
      Write: 'sites/write',
      'New session': 'sites/session',
      Close: 'sites/close',
      'Lock hand-over': 'sites/lock',
      '`sync`': 'sites/sync',
    },
  },
  sites: {
    ...comparison({
      'Pause in writes, leader of three sites killed': 'sites/failover',
      'Traffic with four far observers: an idle second': 'sites/idle-bytes',
      'The same: each write of 1 kB': 'sites/small-bytes',
      'The same: a write of 500 kB': 'sites/large-bytes',
    }),
  },
  requests: {
    columns: { requests: 'Billed requests a day', dollars: 'Cost in 30 days' },
    namesOnlyVersion: true,
    rows: {
      'One write a second': 'archive-requests/one write a second',
      Idle: 'archive-requests/idle',
    },
  },
};

/** Every `PART/FIGURE` that a table needs. */
export function sourcesOf({ rows, joined }) {
  const own = Object.values(rows);
  return joined ? [...own, ...own.map((source) => `${joined}/${source.split('/')[1]}`)] : own;
}

/** The figures that the tables take from a part. */
export function figuresOf(part) {
  const sources = Object.values(TABLES).flatMap(sourcesOf);
  const own = sources.filter((source) => source.startsWith(`${part}/`));
  return [...new Set(own.map((source) => source.slice(part.length + 1)))];
}

const LARGER_UNIT = { µs: 'ms', ms: 's' };

/** One value, or the two ends of a range, in the unit that suits the first. */
function valuesText(values, unit, digits) {
  const rounded = values.map((value) => Number(value.toPrecision(digits)));
  if (rounded[0] >= 1_000 && unit in LARGER_UNIT) {
    const larger = values.map((value) => value / 1_000);
    return valuesText(larger, LARGER_UNIT[unit], digits);
  }
  const numbers = rounded.map(formatNumber).join(' to ');
  return unit.endsWith('/s') ? `${numbers}/s` : `${numbers} ${unit}`.trimEnd();
}

/** The samples of a shared machine support three digits at most, and two if they differ widely. */
function cell({ samples: sides, unit }, side) {
  const samples = sides[side];
  const middle = median(samples);
  if (side === 'dollars') return `$${middle.toFixed(2)}`;
  const lowest = Math.min(...samples);
  const highest = Math.max(...samples);
  if (highest - lowest <= RANGE_MAX * middle) return valuesText([middle], unit, 3);
  return `${valuesText([middle], unit, 2)} (${valuesText([lowest, highest], unit, 2)})`;
}

/** Two decimals would show a very small ratio as zero. */
const ratioText = (ratio) => `${ratio < 0.01 ? ratio.toPrecision(1) : formatNumber(ratio)}×`;

/** A row that has not been measured is left out. */
export function tableText({ columns, ratio, rows, joined, cellOf = cell }, results) {
  const head = ['Case', ...Object.values(columns), ...(ratio ? ['Ratio'] : [])];
  const lines = [head, head.map(() => '---')];
  for (const [title, source] of Object.entries(rows)) {
    const [part, name] = source.split('/');
    const figure = results[part]?.figures[name];
    const added = joined ? results[joined]?.figures[name] : {};
    if (figure === undefined || added === undefined) continue;
    const samples = { ...figure.samples, ...added.samples };
    const cells = Object.keys(columns).map((side) => cellOf({ ...figure, samples }, side));
    const [over, under] = ratio?.map((side) => median(samples[side])) ?? [];
    lines.push([title, ...cells, ...(ratio ? [ratioText(over / under)] : [])]);
  }
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
