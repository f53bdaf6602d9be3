// Runs the server for a long time under everything that comes and goes, and looks for what grows.
//   node test/soak/run.mjs [--minutes N] [--seed N] [--binary FILE] [--planted]
import { mkdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Random } from '../durability/lib/random.mjs';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { freePort, projectRoot, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { pauseMs, waitFor } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';
import {
  deleteBelow,
  Glutton,
  root,
  Tally,
  Visitor,
  Watcher,
  Writer,
  whilePaused,
} from './lib/actors.mjs';
import {
  growthPerOperation,
  LIMITS,
  plantedLeak,
  probedEnvironment,
  retained,
} from './lib/retained.mjs';
import { growth, sample } from './lib/samples.mjs';

const { values: options } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    seed: { type: 'string', default: String(SEED) },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    planted: { type: 'boolean' },
  },
});

const minutes = Number(options.minutes);
const sampleCount = 60;
const samplesPerCollection = 6;
/** Pools fill and code is compiled before anything is measured. */
const warmUpMs = Math.min(120_000, Math.max(15_000, minutes * 15_000));
const cleanupLimitMs = 60_000;
const snapshotLimitKb = 16_384;
/** Ephemerals, sessions and visitors come and go within seconds: short for many of them. */
const settings = { tickTime: 500, snapSizeLimitInKb: snapshotLimitKb, 'quoll.undoBytes': 0 };
const megabyte = 1_048_576;

/** How much the second half may exceed the first: a share of it, and a floor for small figures. */
const tolerances = {
  residentBytes: { share: 0.1, floor: 12 * megabyte },
  treeBytes: { share: 0.1, floor: 2 * megabyte },
  // What the tree takes beyond live data: rows, and slots of the arena that are not used.
  overheadBytes: { share: 0.1, floor: 2 * megabyte },
  dataBytes: { share: 0.2, floor: 2 * megabyte },
  znodes: { share: 0.15, floor: 100 },
  sessions: { share: 0.3, floor: 30 },
  watches: { share: 0.3, floor: 100 },
  connections: { share: 0.5, floor: 10 },
  descriptors: { share: 0.3, floor: 10 },
  diskBytes: { share: 0.3, floor: 2 * snapshotLimitKb * 1024 },
};

function text(name, value) {
  if (name.endsWith('Bytes'))
    return `${(value / megabyte).toFixed(name === 'heapBytes' ? 2 : 1)} MB`;
  return String(Math.round(value));
}

function line(figures) {
  const names = [
    'operations',
    'residentBytes',
    'heapBytes',
    'bufferBytes',
    'treeBytes',
    'znodes',
    'sessions',
    'watches',
    'diskBytes',
  ];
  return names.map((name) => `${name} ${text(name, figures[name])}`).join(', ');
}

function actors(port, tally, seed) {
  const random = new Random(seed);
  const make = (Kind, count) =>
    Array.from({ length: count }, () => {
      return new Kind(port, tally, new Random(random.between(1, 2 ** 31)));
    });
  return [...make(Writer, 4), ...make(Visitor, 3), ...make(Watcher, 2), ...make(Glutton, 1)];
}

async function observe(report, place, crowd, tally) {
  const series = [];
  const collections = { real: [], planted: [] };
  const first = tally.operations;
  async function collect(share) {
    const operations = tally.operations - first;
    if (options.planted) {
      const leak = plantedLeak(operations, share);
      collections.planted.push({ operations, ...(await retained(place, leak)) });
    }
    collections.real.push({ operations, ...(await retained(place)) });
  }

  const everyMs = (minutes * 60_000) / sampleCount;
  const started = performance.now();
  await whilePaused(crowd, () => collect(0));
  for (let i = 1; i <= sampleCount; i += 1) {
    await pauseMs(Math.max(0, started + i * everyMs - performance.now()));
    series.push(await sample(place));
    if (i % samplesPerCollection !== 0) continue;
    await whilePaused(crowd, () => collect(i / sampleCount));
    const figures = { ...series.at(-1), ...collections.real.at(-1) };
    report.progress(`${Math.round((i * 100) / sampleCount)} %: ${line(figures)}`);
  }
  return { series, collections };
}

function judgeCollections(report, { real, planted }) {
  const story = ({ bytes, allowed }) =>
    `${bytes.toFixed(1)} bytes per operation, with a limit of ${allowed.toFixed(1)}`;
  for (const name of Object.keys(LIMITS)) {
    const found = growthPerOperation(real, name);
    report.check(`${name} after a collection: ${story(found)}`, [found.leaks ? 'it leaks' : null]);
    if (!options.planted) continue;
    const proof = growthPerOperation(planted, name);
    report.check(`${name} with a planted leak: ${story(proof)}`, [
      proof.leaks ? null : 'the leak was not found',
    ]);
  }
}

function judgeSeries(report, series) {
  for (const [name, tolerance] of Object.entries(tolerances)) {
    const values = series.map((figures) => figures[name]);
    const { before, after, rise, allowed, grows } = growth(values, tolerance);
    const story = `${text(name, before)} in the first half, ${text(name, after)} in the second`;
    const limit = `allowed ${text(name, allowed)} more, slope ${text(name, rise)} over the run`;
    const isKnown = values.every((value) => Number.isFinite(value));
    const problem = isKnown ? `it grows: ${limit}` : 'the server does not tell it';
    report.check(`${name}: ${story}`, [grows || !isKnown ? problem : null]);
  }
}

/** Waits until everything that was temporary is gone, sessions that expire included. */
async function settled(place, first) {
  let last;
  const isClean = async () => {
    last = await sample(place);
    const { sessions, watches, ephemerals } = last;
    return sessions + watches + ephemerals === 0 && last.descriptors <= first.descriptors + 2;
  };
  await waitFor(isClean, cleanupLimitMs, 500);
  return last;
}

function judgeEnd(report, first, last, series) {
  const peak = Math.max(...series.slice(0, sampleCount / 2).map((each) => each.residentBytes));
  const left = (name, most) => (last[name] <= most ? null : `${name}: ${text(name, last[name])}`);
  report.check('at the end nothing is left of sessions, watches, connections and znodes', [
    left('sessions', 0),
    left('ephemerals', 0),
    left('watches', 0),
    left('connections', first.connections),
    left('znodes', first.znodes),
    left('descriptors', first.descriptors + 2),
  ]);
  report.check(`at the end the tree takes ${text('treeBytes', last.treeBytes)}`, [
    left('treeBytes', first.treeBytes + 2 * megabyte),
  ]);
  const resident = `${text('residentBytes', last.residentBytes)} resident`;
  report.check(`at the end ${resident}, at first ${text('residentBytes', first.residentBytes)}`, [
    left('residentBytes', peak * 1.1 + 12 * megabyte),
  ]);
}

async function prepare(port) {
  const client = await Connection.open(port, null, 0, 10_000);
  await client.create(root);
  await client.create(`${root}/visitors`);
  await client.closeSession();
}

async function clean(port) {
  const client = await Connection.open(port, null, 0, 30_000);
  await deleteBelow(client, root);
  await client.closeSession();
}

async function restarts(report, configPath, port, server) {
  await server.stop();
  const again = await startServer('quoll', configPath, port, { binary: options.binary });
  const client = await Connection.open(port, null, 0, 10_000);
  const { names } = await client.getChildren('/');
  await client.closeSession();
  await again.stop();
  report.check('stops in order, and starts again with an empty tree', [
    server.exit === 'code 0' ? null : `it ended with ${server.exit}`,
    names.length === 1 ? null : `it holds ${names}`,
  ]);
}

async function soak(report, directory) {
  const port = await freePort();
  const configPath = writeConfig(directory, port, settings);
  const probePath = join(directory, 'retained');
  const env = probedEnvironment(probePath);
  const server = await startServer('quoll', configPath, port, { binary: options.binary, env });
  process.once('exit', () => server.kill('SIGKILL'));
  const place = { port, pid: server.child.pid, dataDirectory: join(directory, 'data'), probePath };
  try {
    await pauseMs(500);
    const first = await sample(place);
    await prepare(port);
    const tally = new Tally();
    const crowd = actors(port, tally, Number(options.seed));
    for (const actor of crowd) actor.start();
    for (const actor of crowd) await actor.isReady;
    await pauseMs(warmUpMs);
    const { series, collections } = await observe(report, place, crowd, tally);
    for (const actor of crowd) await actor.stop();
    await clean(port);
    const last = await settled(place, first);
    const done = `${tally.operations} operations, ${tally.sessionCount} sessions`;
    const watches = `${tally.watchesSet} watches set, ${tally.notifications} events`;
    report.progress(`${done}, ${tally.sessions.outlived} of them outlived by a pause`);
    report.progress(`${watches}, ${tally.cuts} connections cut, ${last.commits} commits`);
    report.check(`${minutes} minutes without an unexpected answer`, tally.unexpected);
    judgeSeries(report, series);
    judgeCollections(report, collections);
    judgeEnd(report, first, last, series);
    await restarts(report, configPath, port, server);
  } finally {
    server.kill('SIGKILL');
  }
}

writeSync(2, `seed ${options.seed}\n`);
const directory = join(projectRoot, '.tmp/soak-test', String(process.pid));
mkdirSync(directory, { recursive: true });
removeOnSuccess(directory);
const timeout = minutes * 60_000 + warmUpMs + cleanupLimitMs + 180_000;
testWithReport('soak', { timeout }, (report) => soak(report, directory));
