// The sweep: throughput as one parameter of the load grows. No point may be slower than the peer.
import { lineChart, logTicks } from '../../tools/plots/chart.mjs';
import { formatNumber } from './stats.mjs';

const VALUE_BYTES = [100, 1000, 10_000, 100_000, 1_000_000];
const valueArgs = (bytes) => ['-c', 15, '-d', 2, '-k', 16, '-v', bytes, '-p', `/bytes-${bytes}`];

/** Large writes come last, because they leave snapshots to write and garbage to collect. */
const PARTS = {
  reads: {
    title: 'Reads, 15 × 2',
    label: 'bytes',
    points: VALUE_BYTES,
    args: valueArgs,
  },
  children: {
    title: 'Listings, 8 × 1',
    label: 'children',
    points: [10, 100, 1000, 10_000, 100_000],
    args: (count) => ['-c', 8, '-d', 1, '-o', 'ls2', '-v', 0, '-k', count, '-p', `/list-${count}`],
  },
  connections: {
    title: 'Reads, N × 1',
    label: 'connections',
    points: [1, 10, 100, 1000, 15_000],
    args: (count) => ['-c', count, '-d', 1, '-T', 40_000],
    slowFrom: 15_000,
  },
  writes: {
    title: 'Writes, 15 × 2',
    label: 'bytes',
    points: VALUE_BYTES,
    args: (bytes) => [...valueArgs(bytes), '-r', 0],
    slowFrom: 1_000_000,
  },
};

export const SWEEP_CASES = Object.entries(PARTS).flatMap(([part, definition]) => {
  const { title, label, points, args, slowFrom = Infinity } = definition;
  return points.map((point, i) => ({
    name: `${part}-${point}`,
    part,
    point,
    title: `${title}, ${label}: ${formatNumber(point)}`,
    kind: 'load',
    args: args(point),
    metric: 'opsPerSecond',
    unit: '/s',
    goals: [{ ratioAtLeast: 1 }],
    slow: point >= slowFrom,
    ownWarmUp: i === 0 && part === 'children',
  }));
});

const describeServers = (count) => (count === 1 ? '1 server' : `${count} servers`);

/** `points` are `{ case, servers, medians }`. One that failed must not pass as fast enough. */
export function sweepVerdict(points) {
  const lines = points.flatMap(({ case: name, servers, medians: { quoll, zookeeper } }) => {
    const subject = `- \`${name}\`, ${describeServers(servers)}`;
    if (typeof quoll !== 'number' || !zookeeper) return [`${subject}: not compared`];
    if (quoll >= zookeeper) return [];
    return [`${subject}: slower than ZooKeeper, ${formatNumber(quoll / zookeeper)}×`];
  });
  return lines.join('\n') || `None of the ${points.length} points is slower than ZooKeeper.`;
}

function seriesOf(part, points) {
  const cases = SWEEP_CASES.filter((each) => each.part === part);
  const counts = [...new Set(points.map(({ servers }) => servers))].sort((a, b) => a - b);
  const line = (name, colour, count) => ({
    name: count === 1 ? name : `${name} × ${count}`,
    colour,
    dashed: count > 1,
    points: cases.flatMap((each) => {
      const found = points.find((it) => it.case === each.name && it.servers === count);
      const rate = found?.medians[name.toLowerCase()];
      return rate ? [[each.point, rate]] : [];
    }),
  });
  return counts
    .flatMap((count) => [line('Quoll', 'a', count), line('ZooKeeper', 'b', count)])
    .filter((series) => series.points.length > 0);
}

/** One SVG with a chart for each part. Its own background keeps it readable on any page. */
export function sweepPlot(points) {
  const [width, height] = [720, 400];
  const charts = Object.entries(PARTS).flatMap(([part, { title, label, points: ticks }]) => {
    const series = seriesOf(part, points);
    const rates = series.flatMap((each) => each.points.map(([, rate]) => rate));
    if (rates.length === 0) return [];
    const range = logTicks(Math.min(...rates), Math.max(...rates));
    const y = { label: 'requests/s', log: true, ticks: range };
    return [lineChart({ title, x: { label, log: true, ticks }, y, series })];
  });
  const panels = charts.map(
    (chart, i) => `<svg y="${i * height}" width="${width}" height="${height}">${chart}</svg>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height * charts.length}" role="img">
<title>Throughput of Quoll and ZooKeeper by value size, children and connections</title>
<style>rect { fill: #fff } @media (prefers-color-scheme: dark) { rect { fill: #0d1117 } }</style>
<rect width="100%" height="100%"/>
${panels.join('\n')}
</svg>
`;
}
