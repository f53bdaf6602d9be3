// Draws the figures of docs/plots/*.json as SVG files beside them, for docs/internals/gossip.md.
//   node tools/sim-gossip.mjs --json docs/plots/gossip.json
//   npm run --silent sim -- --reads 0,1,2,4,8,16 > docs/plots/reads.jsonl
//   node tools/plots.mjs
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { linearTicks, lineChart, logTicks } from './plots/chart.mjs';

const directory = 'docs/plots';
const read = (name) => readFileSync(join(directory, name), 'utf8');
const lines = (name) => read(name).trim().split('\n').map(JSON.parse);

const { figures, falseAlarms } = JSON.parse(read('gossip.json'));
const sizes = [...new Set(figures.map(({ members }) => members))];
const losses = [...new Set(figures.map(({ loss }) => loss))];
const members = { label: 'members', log: true, ticks: sizes };
const percent = (share) => `${share * 100} %`;

/** A line for each share of lost packets, over the number of members. */
function overMembers(title, label, of, ticks = linearTicks(Math.max(...figures.map(of)))) {
  const series = losses.map((loss, i) => ({
    name: `${percent(loss)} lost`,
    dashed: i > 0,
    points: figures.filter((each) => each.loss === loss).map((each) => [each.members, of(each)]),
  }));
  return { title, x: members, y: { label, ticks }, series };
}

function delivery() {
  const series = figures
    .filter(({ loss }) => loss === losses.at(-1))
    .map(({ members: count, deliveryMs }) => ({
      name: `${count.toLocaleString('en')} members`,
      dots: false,
      points: deliveryMs.map((ms, i) => [Math.max(1, ms), i + 1]),
    }));
  const times = series.flatMap(({ points }) => points.map(([ms]) => ms));
  return {
    title: `A committed entry reaches the replicas, ${percent(losses.at(-1))} of packets lost`,
    x: {
      label: 'milliseconds since it was decided',
      log: true,
      ticks: logTicks(1, Math.max(...times)),
    },
    y: {
      label: 'share of deliveries',
      ticks: [0, 25, 50, 75, 100],
      format: (value) => `${value} %`,
    },
    series,
  };
}

/** None is drawn where one would be: a logarithm knows no 0. */
function alarms() {
  const kinds = [
    ['off: suspected', false, 'suspicions', 'b', true],
    ['off: dead', false, 'deaths', 'b', false],
    ['on: suspected', true, 'suspicions', 'a', true],
    ['on: dead', true, 'deaths', 'a', false],
  ];
  const series = kinds.map(([name, isOn, what, colour, dashed]) => ({
    ...{ name, colour, dashed },
    points: falseAlarms
      .filter(({ lifeguard, tellsStalls }) => lifeguard === isOn && !tellsStalls)
      .map((each) => [each.stallsMs[0] / 1000, Math.max(1, each[what])]),
  }));
  const stalls = series[0].points.map(([stall]) => stall);
  const highest = Math.max(...series.flatMap(({ points }) => points.map(([, count]) => count)));
  return {
    title: 'Lifeguard on and off: false alarms about the healthy, a tenth being slow',
    x: { label: 'seconds that a slow member stands still at a time', log: true, ticks: stalls },
    y: {
      label: 'alarms in 2 minutes',
      ...{ log: true, ticks: logTicks(1, highest) },
      format: (value) => (value === 1 ? '≤ 1' : value.toLocaleString('en')),
    },
    series,
  };
}

function reads() {
  const points = lines('reads.jsonl').map((each) => [each.observers, each.readsPerSecond / 1e6]);
  return {
    title: 'Reads of three voters and their observers',
    x: { label: 'observers', ticks: points.map(([count]) => count) },
    y: {
      label: 'million reads a second',
      ticks: linearTicks(Math.max(...points.map(([, y]) => y))),
    },
    series: [{ name: 'simulated: a processor each', points }],
  };
}

const charts = {
  messages: overMembers(
    'What membership costs each member',
    'messages a second',
    (f) => f.messages,
  ),
  detection: overMembers(
    'A member dies: until everybody knows',
    'seconds',
    (f) => f.everyoneMs / 1000,
  ),
  delivery: delivery(),
  'false-alarms': alarms(),
  reads: reads(),
};
for (const [name, chart] of Object.entries(charts)) {
  writeFileSync(join(directory, `${name}.svg`), lineChart(chart));
}
