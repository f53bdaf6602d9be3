// Round trips, failover and traffic of servers at several sites, with real delay between them.
// It needs root, iproute2, nftables and Python.
// Usage: node bench/sites.mjs [--systems quoll,zookeeper] [--layouts three,five,observers]
//                             [--round-trip MS] [--samples N] [--failovers N]
//                             [--ensembles N] [--root BUILT_CHECKOUT]
import '../test/lib/faults/private-network.mjs';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { record } from './lib/figures.mjs';
import { listOption } from './lib/options.mjs';
import { Program } from './lib/servers.mjs';
import { formatValue, median } from './lib/stats.mjs';
import { LAYOUTS, MultiSiteEnsemble } from './sites/ensemble.mjs';
import { timeOperations } from './sites/operations.mjs';
import { measureTraffic } from './sites/traffic.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    layouts: { type: 'string', default: Object.keys(LAYOUTS).join() },
    'round-trip': { type: 'string', default: '150' },
    samples: { type: 'string', default: '5' },
    failovers: { type: 'string', default: '3' },
    ensembles: { type: 'string', default: '7' },
    root: { type: 'string', default: projectRoot },
  },
});
const roundTripMs = countOf('round-trip');
const samples = countOf('samples');
const failovers = countOf('failovers');
const ensembleCount = countOf('ensembles');
const layouts = listOption(options, 'layouts', Object.keys(LAYOUTS));
const systems = listOption(options, 'systems', ['quoll', 'zookeeper']);
const figures = {};

function countOf(name) {
  if (!/^[1-9]\d*$/.test(options[name])) throw new Error(`--${name} must be a positive integer`);
  return Number(options[name]);
}

function report(name, unit, side, values) {
  figures[name] ??= { unit, sides: {} };
  figures[name].sides[side] = [...(figures[name].sides[side] ?? []), ...values];
  process.stdout.write(`${name}, ${side}: ${formatValue(median(values), unit)}\n`);
}

async function measureOperations(ensemble, place, role) {
  const times = await timeOperations(await ensemble.find(role), samples);
  for (const [operation, ms] of Object.entries(times)) {
    const roundTrips = ms.map((one) => one / roundTripMs);
    report(operation, 'round trips', `${place}.${ensemble.name}`, roundTrips);
  }
  if (place === 'followerOf3') report('write-latency', 'ms', ensemble.name, times.write);
}

async function measureLightLoads(ensemble, { places, observers }) {
  await Promise.all(Object.entries(places).map((entry) => measureOperations(ensemble, ...entry)));
  if (observers === 0) return;
  for (const [name, { unit, value }] of Object.entries(await measureTraffic(ensemble)))
    report(name, unit, ensemble.name, [value]);
}

/** Both systems mostly wait for the network, so they run together. A restart needs the cores. */
async function measure(layout) {
  const ensembles = systems.map(
    (name) => new MultiSiteEnsemble(new Program(name, options.root), layout, roundTripMs),
  );
  try {
    for (const ensemble of ensembles) await ensemble.create();
    await Promise.all(ensembles.map((ensemble) => ensemble.start()));
    await Promise.all(ensembles.map((ensemble) => measureLightLoads(ensemble, layout)));
    for (const ensemble of layout === LAYOUTS.three ? ensembles : [])
      report('failover', 'ms', ensemble.name, await ensemble.timeFailovers(failovers));
  } finally {
    await Promise.all(ensembles.map((ensemble) => ensemble.stop()));
  }
  for (const ensemble of ensembles) ensemble.removeFiles();
}

for (const name of layouts) {
  // The observers' links are random, and decide how many copies of a write travel between the sites.
  const count = LAYOUTS[name].observers > 0 ? ensembleCount : 1;
  for (let i = 0; i < count; i++) await measure(LAYOUTS[name]);
}
for (const [name, { unit, sides }] of Object.entries(figures)) record(name, unit, sides);
