// One workload on three servers, and what `mntr` reports on each before and after it.
import { connect } from 'node:net';
import { Ensemble } from '../lib/ensemble.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection, Fields, Flag, OpCode } from '../lib/wire.mjs';

const settings = {
  tickTime: 500,
  minSessionTimeout: 1000,
  maxSessionTimeout: 60_000,
  // At each multiple of this time, ZooKeeper closes the connections that have been idle for their
  // session timeout, and counts them as sessionless. That would race with the session's expiry.
  'nio.sessionlessCnxnTimeout': 2 ** 31 - 1,
};

async function mntr(port) {
  const text = await fourLetterWord(port, 'mntr');
  const lines = text.trimEnd().split('\n');
  return new Map(lines.map((line) => line.slice('zk_'.length).split('\t')));
}

const create = (client, path, flags = Flag.persistent, data = 'value') =>
  client.create(path, { data, flags });
const watch = (client, op, path) => client.read(op, path, { watch: true });

async function readAndWrite(writer, watcher) {
  await create(writer, '/a');
  await create(writer, '/a');
  await watcher.sync();
  await watch(watcher, OpCode.exists, '/a/b');
  await watch(watcher, OpCode.getData, '/a');
  await watch(watcher, OpCode.getChildren2, '/a');
  await create(writer, '/a/b');
  for (let i = 0; i < 20; i += 1) {
    await writer.set('/a', `value ${i}`);
    await writer.getData('/a');
  }
  await watcher.sync();
  await watch(watcher, OpCode.getData, '/a/b');
  await writer.delete('/a/b');
  const parts = ['/m1', '/m2'].map((path) => ({ kind: 'create', path, data: '', flags: 0 }));
  await writer.write({ kind: 'multi', parts });
  await create(writer, '/ephemeral', Flag.ephemeral);
  await watch(watcher, OpCode.exists, '/never');
  await create(writer, '/zookeeper/quota/a');
  await create(writer, '/zookeeper/quota/a/zookeeper_limits', 0, 'count=9,bytes=900');
  await create(writer, '/zookeeper/quota/a/zookeeper_stats', 0, 'count=0,bytes=0');
  writer.ping();
  await writer.sync();
}

async function changeSessions({ leader, follower }, writer) {
  await (await Connection.open(follower)).closeSession();
  // This session moves to the leader and back, and then expires.
  let moving = await Connection.open(follower, null, 0, 3000);
  await create(moving, '/expiring', Flag.ephemeral);
  for (const port of [leader, follower]) {
    moving.drop();
    moving = await Connection.open(port, moving, 0, 3000);
  }
  await moving.closed;
  await writer.sync();
  await (await Connection.open(follower, moving)).closed;
}

async function misbehave(port) {
  const stranger = await Connection.open(port);
  await stranger.authenticate('unknown', 'scheme').catch(() => {});
  stranger.drop();
  const oversized = await Connection.open(port);
  oversized.socket.write(new Fields().int(50_000_000).done());
  await oversized.closed;
  await new Promise((done) => connect(port, '127.0.0.1').end().resume().on('close', done));
}

/** A quorum serves before the leader has heard from the third server, and counted its sync. */
function bothFollowersSynced(leaderPort) {
  return eventually('the leader has counted both syncs', async () => {
    const series = await mntr(leaderPort);
    return Number(series.get('diff_count')) + Number(series.get('snap_count')) >= 2;
  });
}

/** `{ leader, follower, restarted }`, each `{ before, after }` with a map of the series. */
export async function measure(kind) {
  const ensemble = await Ensemble.create(`metrics-${kind}`, { size: 3, kind, settings });
  try {
    await ensemble.startAll();
    const [followerId, restartedId] = await ensemble.followers();
    const ids = { leader: await ensemble.leader(), follower: followerId, restarted: restartedId };
    const roles = Object.keys(ids);
    const ports = Object.fromEntries(roles.map((role) => [role, ensemble.port(ids[role])]));
    const [watcher, writer] = [
      await Connection.open(ports.leader),
      await Connection.open(ports.follower),
    ];
    await watcher.sync();
    await bothFollowersSynced(ports.leader);
    const before = await Promise.all(roles.map((role) => mntr(ports[role])));

    await readAndWrite(writer, watcher);
    await misbehave(ports.follower);
    await changeSessions(ports, writer);
    await ensemble.kill(restartedId);
    await create(writer, '/missed');
    await ensemble.start(restartedId, { wait: false });
    await eventually('the server is back', () => ensemble.roleOf(restartedId), 60_000);
    const reader = await eventually('a session opens', () =>
      Connection.open(ports.restarted).catch(() => null),
    );
    for (const client of [reader, writer, watcher]) await client.sync();

    const after = await Promise.all(roles.map((role) => mntr(ports[role])));
    for (const client of [reader, writer, watcher]) client.drop();
    return Object.fromEntries(
      roles.map((role, i) => [role, { before: before[i], after: after[i] }]),
    );
  } finally {
    await ensemble.stopAll();
    ensemble.removeFiles();
  }
}
