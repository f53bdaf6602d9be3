// The bytes that one server writes to its device under the writes of real applications, over whole
// intervals between snapshots. Nothing else may write to that device. ZooKeeper needs 10 GB.
// Usage: node bench/application-bytes.mjs [--systems quoll,zookeeper] [--mixes solr,pinot,...]
//          [--seconds AT_LEAST] [--scale N] [--log-kb SNAP_SIZE_LIMIT_IN_KB]
//          [--directory PARENT_OF_THE_DATA] [--root BUILT_CHECKOUT]
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { MIXES, MixLoad } from './applications/load.mjs';
import { BlockDevice } from './lib/device.mjs';
import { record } from './lib/figures.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { sleep } from './lib/processes.mjs';
import { OwnServer } from './lib/servers.mjs';
import { hasGrown, snapshotFiles } from './lib/snapshots.mjs';
import { formatNumber, markdownRow } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: 'quoll,zookeeper' },
    mixes: { type: 'string', default: Object.keys(MIXES).join() },
    seconds: { type: 'string', default: '10' },
    scale: { type: 'string', default: '1' },
    'log-kb': { type: 'string' },
    directory: { type: 'string', default: join(projectRoot, '.tmp') },
    root: { type: 'string', default: projectRoot },
  },
});
const systems = listOption(options, 'systems', ['quoll', 'zookeeper']);
const mixes = listOption(options, 'mixes', Object.keys(MIXES));
const [seconds, scale] = ['seconds', 'scale'].map((name) => positiveOption(options, name));
const settings = options['log-kb'] ? { snapSizeLimitInKb: positiveOption(options, 'log-kb') } : {};

const POLL_SECONDS = 0.02;
/** ZooKeeper writes a snapshot under its final name, so only a steady size shows its end. */
const STEADY_MS = 1_000;

async function untilSnapshotEnds({ dataDir }) {
  for (;;) {
    const before = snapshotFiles(dataDir);
    await sleep(STEADY_MS);
    const isUnfinished = [...before.keys()].some((name) => name.endsWith('.tmp'));
    if (!isUnfinished && isDeepStrictEqual(before, snapshotFiles(dataDir))) return;
  }
}

/** Runs steps without pauses until a snapshot begins, and waits for its end. */
async function finishInterval(server, load, stepsInFlight) {
  const before = snapshotFiles(server.dataDir);
  let polledAt = 0;
  const hasBegun = (_, elapsed) => {
    if (elapsed - polledAt < POLL_SECONDS) return false;
    polledAt = elapsed;
    return hasGrown(before, snapshotFiles(server.dataDir));
  };
  await load.run(hasBegun, Number.POSITIVE_INFINITY, stepsInFlight);
  await untilSnapshotEnds(server);
}

async function count(server, device, load) {
  load.sessions.skipsReads = true;
  // The first interval includes the creation of the tree.
  await untilSnapshotEnds(server);
  await finishInterval(server, load);
  let [intervals, payload] = [0, 0];
  load.sessions.onReply = (_, bytes) => {
    payload += bytes;
  };
  const before = await device.bytesWritten();
  const endMs = performance.now() + 1_000 * seconds;
  // One step at a time: overlapping steps would share more appends than at the mix's own rate.
  for (; intervals === 0 || performance.now() < endMs; intervals++)
    await finishInterval(server, load, 1);
  return { intervals, payload, written: (await device.bytesWritten()) - before };
}

async function measure(system, mix, device) {
  const directory = mkdtempSync(join(options.directory, 'bench-application-bytes-'));
  const server = Object.assign(new OwnServer(system, options.root, directory), { settings });
  try {
    await server.start('/');
    const load = await MixLoad.prepare(mix, [server.port], scale);
    return await count(server, device, load).finally(() => load.sessions.drop());
  } finally {
    await server.stop('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}

mkdirSync(options.directory, { recursive: true });
const device = new BlockDevice(options.directory);
const header = ['Server', 'Mix', 'Intervals', 'Payload, MB', 'Written, MB', 'Written / payload'];
console.log(`${markdownRow(header)}\n${markdownRow(header.map(() => '---'))}`);
for (const mix of mixes) {
  const sides = {};
  for (const system of systems) {
    const { intervals, payload, written } = await measure(system, mix, device);
    sides[`written.${system}`] = written / payload;
    const cells = [intervals, payload / 1e6, written / 1e6, written / payload];
    console.log(markdownRow([system, mix, ...cells.map(formatNumber)]));
  }
  record(mix, '', sides);
}
