// The tables of the README and the manual, and their Markdown.
import { describeHardware } from '../machine.mjs';
import { ZOOKEEPER_VERSION } from '../servers.mjs';
import { formatNumber, median, spread } from '../stats.mjs';

const SPREAD_MAX = 0.15;
const PEERS = { quoll: 'Quoll', zookeeper: `ZooKeeper ${ZOOKEEPER_VERSION}` };
const comparison = (rows) => ({ columns: PEERS, ratio: ['quoll', 'zookeeper'], rows });

/** `rows` maps a title to `PART/FIGURE`. A page names a table in a marker; see `fill`. */
export const TABLES = {
  headline: {
    columns: PEERS,
    isBrief: true,
    rows: {
      'Pipelined reads, one server': 'loads/reads-64x16',
      'Pipelined durable writes, three servers': 'ensemble/writes-66x16',
      'Durable writes without pipelining, three servers': 'ensemble/writes-66x1',
      'Durable writes of 100 kB, one server': 'large/writes-100kb',
      'Latency of a single write, three servers': 'ensemble/writes-1x1',
      'Pause in writes when the leader is killed': 'failover/leader-killed',
      'Memory for a million 100-byte znodes': 'million/million.resident',
    },
  },
  standalone: comparison({
    'Reads, 64 × 16': 'loads/reads-64x16',
    'Read latency, 1 × 1': 'loads/reads-1x1',
    'Writes, 64 × 16': 'loads/writes-64x16',
    'Writes, 64 × 1': 'loads/writes-64x1',
    'Write latency, 1 × 1': 'loads/writes-1x1',
    'Multis of ten writes, 64 × 4': 'large/multis-64x4',
    'Reads of 100 kB, 15 × 2': 'large/reads-100kb',
    'Writes of 100 kB, 15 × 2': 'large/writes-100kb',
    'Reads over TLS, 64 × 16': 'tls/reads',
    'Writes over TLS, 64 × 16': 'tls/writes',
  }),
  ensemble: comparison({
    'Reads, 66 × 16': 'ensemble/reads-66x16',
    'Writes, 66 × 16': 'ensemble/writes-66x16',
    'Writes, 66 × 1': 'ensemble/writes-66x1',
    'Write latency at a follower, 1 × 1': 'ensemble/writes-1x1',
    'Writes of 100 kB, 15 × 2': 'ensemble/writes-100kb',
    'Pause in writes, leader killed': 'failover/leader-killed',
    'Pause in writes, leader hung': 'failover/leader-hangs',
  }),
  bursts: comparison({
    '5,000 watchers of one znode: CPU time': 'bursts/fanout.cpuMs',
    '5,000 watchers: longest stall': 'bursts/fanout.stallMs',
    '1,000 clients list 500 children: CPU time': 'bursts/registry.cpuMs',
    '1,000 clients list: longest stall': 'bursts/registry.stallMs',
    '10,000 sessions connect: CPU time': 'bursts/sessions.cpuMs',
    '1,000 subscribers: CPU time per value': 'changes/fan-out',
  }),
  size: comparison({
    'Start of an empty server': 'million/start.start',
    'A million znodes: resident memory': 'million/million.resident',
    'A million znodes: p99.9 latency under load': 'million/million.delay',
    'A million znodes: restart after SIGKILL': 'million/restart-kill.SIGKILL',
  }),
  threads: {
    columns: { quoll: 'No I/O thread', threads: 'One I/O thread', zookeeper: PEERS.zookeeper },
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
  flood: {
    columns: { quoll: "The quiet client's p99" },
    rows: {
      'No flood': 'flood/idle',
      'Flood on 1 connection': 'flood/one',
      'Flood on 200 connections': 'flood/many',
      'The same, limited to 1,000 reads/s': 'flood/limited',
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
  requests: {
    columns: { requests: 'Billed requests a day', dollars: 'Cost in 30 days' },
    rows: {
      'One write a second': 'archive-requests/one write a second',
      Idle: 'archive-requests/idle',
    },
  },
};

/** The figures that the tables take from a part. */
export function figuresOf(part) {
  const sources = Object.values(TABLES).flatMap(({ rows }) => Object.values(rows));
  const own = sources.filter((source) => source.startsWith(`${part}/`));
  return [...new Set(own.map((source) => source.slice(part.length + 1)))];
}

const LARGER_UNIT = { µs: 'ms', ms: 's' };

/** Three digits, because the samples of a shared machine support no more. */
function valueText(value, unit) {
  if (value >= 1_000 && unit in LARGER_UNIT) return valueText(value / 1_000, LARGER_UNIT[unit]);
  const number = formatNumber(Number(value.toPrecision(3)));
  return unit.endsWith('/s') ? `${number}/s` : `${number} ${unit}`.trimEnd();
}

function cell(samples, side, unit, isBrief) {
  if (side === 'dollars') return `$${median(samples).toFixed(2)}`;
  const width = spread(samples);
  const remark = width > SPREAD_MAX && !isBrief ? ` ±${Math.round(100 * width)} %` : '';
  return valueText(median(samples), unit) + remark;
}

/** A row that has not been measured is left out. */
function tableText({ columns, ratio, rows, isBrief }, results) {
  const head = ['Case', ...Object.values(columns), ...(ratio ? ['Ratio'] : [])];
  const lines = [head, head.map(() => '---')];
  for (const [title, source] of Object.entries(rows)) {
    const [part, name] = source.split('/');
    const figure = results[part]?.figures[name];
    if (figure === undefined) continue;
    const { samples, unit } = figure;
    const cells = Object.keys(columns).map((side) => cell(samples[side], side, unit, isBrief));
    const [over, under] = ratio?.map((side) => median(samples[side])) ?? [];
    lines.push([title, ...cells, ...(ratio ? [`${formatNumber(over / under)}×`] : [])]);
  }
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function machineText(results) {
  const setups = Object.values(results).map(
    ({ version, machine }) =>
      `Quoll ${version} and ${PEERS.zookeeper} on ${describeHardware(machine)}`,
  );
  const distinct = [...new Set(setups)];
  if (distinct.length > 1)
    throw new Error(`the results are from several setups; use --fresh:\n${distinct.join('\n')}`);
  return distinct.length === 0 ? '' : `Measured with ${distinct[0]}.`;
}

/** The text of each marker, from the results of the parts. */
export function sectionsOf(results) {
  const tables = Object.entries(TABLES).map(([name, table]) => [name, tableText(table, results)]);
  return { machine: machineText(results), ...Object.fromEntries(tables) };
}

/** Replaces what stands between each `<!-- bench:NAME -->` and the next `<!-- /bench -->`. */
export function fill(page, sections) {
  return page.replace(
    /(<!-- bench:(\w+) -->)[\s\S]*?(<!-- \/bench -->)/g,
    (_, start, name, end) => {
      if (!Object.hasOwn(sections, name)) throw new Error(`no table is called ${name}`);
      return `${start}\n\n${sections[name]}\n\n${end}`;
    },
  );
}
