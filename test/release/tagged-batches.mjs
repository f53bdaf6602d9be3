// Large writes beside 0.7.0, which cannot verify the tagged batches of feature level 6.
//   node test/release/tagged-batches.mjs
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { buildRelease, scratchDirectory } from '../lib/builds.mjs';
import { quoll, runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';

const COMMIT = '5398134a';
const OLD = { kind: `released-${COMMIT}` };
const [OBSERVER, DYNAMIC] = [4, 5];
const dataOf = (path) => path.padEnd(100_000, path);

test('large writes pass through an upgrade', { timeout: 600_000 }, async () => {
  const archive = scratchDirectory('tagged-archive');
  removeOnSuccess(archive);
  const archiving = { 'quoll.archive.url': archive, 'quoll.archive.intervalMs': 100 };
  const ensemble = await Ensemble.create('tagged-batches', {
    size: 4,
    observers: [OBSERVER],
    joined: 1,
    sealed: true,
    settingsOf: ({ id }) => (id < OBSERVER ? archiving : {}),
  });
  await Promise.all([ensemble.startAll([1, 2]), ensemble.startAll([3, OBSERVER, DYNAMIC], OLD)]);
  await ensemble.leader();
  await create(ensemble, '/mixed');
  await expectEverywhere(ensemble, ['/mixed']);

  await ensemble.kill(3, 'SIGTERM');
  await ensemble.start(3);
  await create(ensemble, '/held');
  await expectEverywhere(ensemble, ['/held']);

  for (const id of [OBSERVER, DYNAMIC]) await ensemble.kill(id);
  const hasRisen = async () => /feature_level\t6/.test(await ensemble.ask(1, 'mntr'));
  await eventually('feature level 6', hasRisen, 60_000);
  for (const path of ['/tagged', '/last']) await create(ensemble, path);
  await expectEverywhere(ensemble, ['/last']);

  await expectTooOld(ensemble, OBSERVER);
  // Without a snapshot at the new level, the old version reads the log. It must not truncate it.
  await ensemble.kill(2);
  const before = segmentsOf(ensemble.member(2));
  await expectTooOld(ensemble, 2);
  const truncate = ['check', '--accept-loss', ensemble.member(2).dataDirectory];
  const { stderr } = await runQuoll(truncate, { binary: buildRelease(COMMIT).binary });
  assert.deepEqual(segmentsOf(ensemble.member(2)), before);
  assert.match(stderr, /written by a later version/);

  await ensemble.startAll([2, OBSERVER, DYNAMIC]);
  await create(ensemble, '/upgraded');
  const paths = ['/mixed', '/held', '/tagged', '/last', '/upgraded'];
  await expectEverywhere(ensemble, paths);
  const isArchived = async () =>
    (await runQuoll(['log', archive])).stdout.includes('create /upgraded');
  await eventually('the upload', isArchived, 90_000, 300);
  await ensemble.killAll();
  await quoll(['check', ensemble.member(1).dataDirectory]);
  assert.match(await quoll(['archive', 'verify', archive]), /Verified/);
  ensemble.removeFiles();

  const restored = await Ensemble.create('tagged-restored', { size: 1 });
  await quoll(['restore', archive, '--into', restored.member(1).dataDirectory]);
  await restored.startAll();
  await expectEverywhere(restored, paths);
  await restored.stopAll();
  restored.removeFiles();
});

function connect(ensemble, id) {
  const open = () => Connection.open(ensemble.port(id)).catch(() => null);
  return eventually(`a session on server ${id}`, open, 60_000);
}

async function create(ensemble, path) {
  const connection = await connect(ensemble, 1);
  await connection.create(path, { data: dataOf(path) });
  await connection.closeSession();
}

async function expectEverywhere(ensemble, paths) {
  for (const id of ensemble.runningIds) {
    const connection = await connect(ensemble, id);
    for (const path of paths)
      assert.ok(String((await connection.getData(path)).data) === dataOf(path), `${path} on ${id}`);
    await connection.closeSession();
  }
}

async function expectTooOld(ensemble, id) {
  await ensemble.start(id, { ...OLD, wait: false });
  assert.equal(await ensemble.ended(id, 30_000), 'code 3');
  assert.match(ensemble.member(id).log, /this replica is too old|written by a later version/);
}

function segmentsOf({ dataDirectory }) {
  const log = join(dataDirectory, 'quoll/log');
  const names = readdirSync(log).filter((name) => /\.(qlog|lost)$/.test(name));
  return names.map((name) => [name, crc32(readFileSync(join(log, name)))]);
}
