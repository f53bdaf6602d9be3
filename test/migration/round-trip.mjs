// Real ZooKeepers write data directories under load. Each is imported, served and changed by Quoll,
// exported, and served by ZooKeeper again, with equal trees and a session that survives.

import '../lib/quick-jvm.mjs';
import assert from 'node:assert/strict';
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { quoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import {
  fourLetterWord,
  freePort,
  projectRoot,
  startServer,
  writeConfig,
} from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection, Fields, Flag, openAcl } from '../lib/wire.mjs';
import { populate, resume, sessionTimeoutMs, syncedTree } from '../release/tree.mjs';

const SETTINGS = { maxSessionTimeout: sessionTimeoutMs, forceSync: 'no', preAllocSize: 256 };
const CASES = [
  { from: '3.4.14', back: '3.8', isExtended: false, logsClosedPaths: false },
  { from: '3.5.10', back: '3.10.0', logsClosedPaths: false },
  { from: '3.8', back: '3.10.0', codec: 'gz' },
  { from: '3.10.0', back: '3.8', codec: 'snappy' },
];

async function start(t, kind, directory, settings = {}) {
  const port = await freePort();
  const server = await startServer(
    kind,
    writeConfig(directory, port, { ...SETTINGS, ...settings }),
    port,
  );
  t.after(() => server.kill('SIGKILL'));
  return server;
}

/** Pipelined writes, some failing, that delete and recreate subtrees while snapshots are taken. */
async function churn(port, root) {
  const connection = await Connection.open(port);
  const add = (path, flags = 0) => ({ kind: 'create', path, data: path, flags });
  const remove = (path) => ({ kind: 'delete', path, version: -1 });
  const writes = [add(root), add(`${root}/closed`, Flag.ephemeral)];
  for (let i = 0; i < 150; i++) {
    const path = `${root}/${i % 7}`;
    writes.push(
      { kind: 'multi', parts: [remove(`${path}/child`), { kind: 'check', path, version: 1 }] },
      remove(path),
      { kind: 'multi', parts: [add(path), add(`${path}/child`)] },
      { kind: 'set', path, data: String(i), version: 0 },
      add(`${root}/item-`, Flag.sequential),
    );
  }
  await Promise.all(writes.map((write) => connection.write(write)));
  await connection.closeSession();
}

/**
 * Before 3.6, a closeSession record does not name the ephemerals that it deletes (ZOOKEEPER-3145).
 * A fuzzy snapshot can then lack one and still have its parent's older pzxid, which no replay of
 * that record corrects. A later child gives the parent a pzxid that the log determines.
 */
async function addLastChild(port, root) {
  const connection = await Connection.open(port);
  assert.equal((await connection.create(`${root}/last`)).err, 0);
  await connection.closeSession();
}

/** ZooKeeper skips a snapshot while it writes the last one, so no fixed count of writes will do. */
async function churnUntilSnapshots(port, source, logsClosedPaths = true) {
  let round = 0;
  await eventually('ZooKeeper takes two snapshots under load', async () => {
    const root = `/churn-${round++}`;
    await churn(port, root);
    if (!logsClosedPaths) await addLastChild(port, root);
    const names = readdirSync(join(source, 'data/version-2'));
    return names.filter((name) => /^snapshot\.[0-9a-f]{2,}/.test(name)).length > 1;
  });
}

/** Every kind of znode; returns an open session once the short TTL znode has expired. */
async function fill(port, root, isExtended = true) {
  const session = await populate(port, root, isExtended);
  const connection = await Connection.open(port);
  await connection.sync();
  await eventually('the TTL expires', async () => !(await connection.getData(`${root}/ttl-short`)));
  await connection.closeSession();
  return session;
}

/** Without /zookeeper/config, which each server writes itself and ZooKeeper 3.4 lacks. */
async function treeOf(port) {
  const { '/zookeeper/config': _config, '/zookeeper': _parent, ...tree } = await syncedTree(port);
  return tree;
}

async function assertServes(port, tree, session) {
  assert.deepEqual(await treeOf(port), tree);
  const connection = await resume(port, session);
  assert.equal(String(connection.sessionId), session.id);
  connection.drop();
}

/** Imported sequence counters and containers work, and new znodes of every kind are added. */
/** ZooKeeper does not know these opcodes, so an export must hold only their results. */
async function useKeeperWrites(connection) {
  const [createIfNotExists, removeRecursive] = [502, 503];
  const succeeds = async (opcode, fields) =>
    (await connection.call(opcode, fields.done())).err === 0;
  for (const path of ['/absent', '/absent/a', '/absent/a/b']) {
    const fields = new Fields().text(path).text('x').raw(openAcl).int(Flag.persistent);
    await eventually('the feature level has the write', () => succeeds(createIfNotExists, fields));
  }
  assert(await succeeds(removeRecursive, new Fields().text('/absent/a').int(2)));
}

async function useQuoll(port, isExtended = true) {
  const connection = await Connection.open(port);
  const { body } = await connection.create('/early/queue/item-', { flags: Flag.sequential });
  assert.match(String(body), /item-0000000002$/);
  if (isExtended) {
    await connection.delete('/early/container/child');
    await eventually(
      'the container goes',
      async () => !(await connection.getData('/early/container')),
    );
  }
  await useKeeperWrites(connection);
  await connection.closeSession();
  await fill(port, '/quoll');
  return treeOf(port);
}

/** Removes snapshots, newest first, and imports from each fuzzy one that remains. */
async function importOlderSnapshots(source, verdict) {
  const directory = join(source, 'data/version-2');
  const zxidOf = (name) => Number.parseInt(name.split('.')[1], 16);
  const names = readdirSync(directory).sort((a, b) => zxidOf(b) - zxidOf(a));
  assert(names.length > 1, 'ZooKeeper took no snapshot under load');
  for (const name of names) {
    rmSync(join(directory, name));
    assert.match(await quoll(['import', join(source, 'zoo.cfg'), '--dry-run']), verdict);
  }
}

async function standalone(t, { from, back, codec, isExtended = true, logsClosedPaths }) {
  const root = join(projectRoot, '.tmp/migration', from);
  rmSync(root, { recursive: true, force: true });
  const [source, middle, replayed, target] = ['source', 'quoll', 'replayed', 'target'].map((name) =>
    join(root, name),
  );
  const config = join(source, 'zoo.cfg');
  const settings = {
    dataLogDir: join(source, 'logs'),
    snapCount: 300,
    'snapshot.compression.method': codec ?? '',
  };
  const zookeeper = await start(t, `zookeeper-${from}`, source, settings);
  const session = await fill(zookeeper.port, '/early', isExtended);
  await churnUntilSnapshots(zookeeper.port, source, logsClosedPaths);
  const before = await treeOf(zookeeper.port);
  await zookeeper.stop(0);

  const report = await quoll(['import', config, '--into', join(middle, 'data')]);
  assert.match(report, new RegExp(`snapshot\\.[0-9a-f]{2,}${codec ? `\\.${codec}` : ''}\n`));
  assert.match(
    await quoll(['log', config, '--path', '/early/queue']),
    /delete \S+0001 cause=multi/,
  );
  await importOlderSnapshots(source, codec ? /verified at zxid/ : /not verified/);
  await quoll(['import', config, '--into', join(replayed, 'data')]);
  await assertServes((await start(t, 'quoll', replayed)).port, before, session);
  const server = await start(t, 'quoll', middle);
  await assertServes(server.port, before, session);
  const after = await useQuoll(server.port, isExtended);

  const exportIt = () => quoll(['export', join(middle, 'data'), '--into', join(target, 'data')]);
  await assert.rejects(exportIt(), /locked/);
  if (codec) await assert.rejects(start(t, `zookeeper-${back}`, target), /exited: code 1/);
  await server.stop(0);
  await exportIt();
  const returned = await start(t, `zookeeper-${back}`, target);
  await assertServes(returned.port, after, session);
  assert.match(await fourLetterWord(returned.port, 'mntr'), /digest_mismatches_count\t0/);
  await returned.stop();
  assert.match(await quoll(['import', join(target, 'data'), '--dry-run']), /verified at zxid/);
  t.after(() => rmSync(root, { recursive: true, force: true, maxRetries: 3 }));
}

async function replicated(t) {
  const settings = { ...SETTINGS, snapCount: 300 };
  const ensemble = await Ensemble.create('round-trip', { size: 3, kind: 'zookeeper', settings });
  t.after(() => ensemble.stopAll());
  const dataOf = (id) => ensemble.member(id).dataDirectory;
  const convertAll = async (command) => {
    await Promise.all(ensemble.runningIds.map((id) => ensemble.kill(id)));
    for (const data of ensemble.ids.map(dataOf)) {
      renameSync(data, `${data}-${command}`);
      await quoll([command, `${data}-${command}`, '--into', data]);
    }
  };
  await ensemble.startAll();
  const session = await fill(ensemble.port(1), '/early');
  await ensemble.kill(await ensemble.leader());
  const current = await ensemble.leader();
  await churn(ensemble.port(current), '/churn');
  const before = await treeOf(ensemble.port(current));

  await convertAll('import');
  await Promise.all(ensemble.ids.map((id) => ensemble.start(id, { kind: 'quoll' })));
  for (const id of ensemble.ids) await assertServes(ensemble.port(id), before, session);
  const leader = await ensemble.leader();
  const after = await useQuoll(ensemble.port(leader));
  assert.match(
    await quoll(['log', dataOf(leader), '--path', '/quoll']),
    /deleteContainer \/quoll\/ttl-short/,
  );

  await convertAll('export');
  for (const id of ensemble.ids.filter((id) => id !== leader)) {
    rmSync(join(dataOf(id), 'version-2'), { recursive: true });
    cpSync(join(dataOf(leader), 'version-2'), join(dataOf(id), 'version-2'), { recursive: true });
  }
  await ensemble.startAll();
  for (const id of ensemble.ids) await assertServes(ensemble.port(id), after, session);
  t.after(() => ensemble.removeFiles());
}

describe('import and export', { concurrency: 2 }, () => {
  test('an ensemble whose former leader lags', replicated);
  for (const one of CASES)
    test(`ZooKeeper ${one.from} to Quoll to ZooKeeper ${one.back}`, (t) => standalone(t, one));
});
