// A server starts over to install a peer's snapshot. These are the things that it must not forget.

import { expect, it } from 'vitest';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { localAccessPath } from '../../server/runtime/local-access.ts';
import { resolve } from '../../server/runtime/operator/resolve.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import { CLIENT_PORT, SUPER_AUTH, serverLine, simulatedConfig } from '../config.ts';
import type { SimServer } from '../server.ts';
import { CatchUpTestbed } from './catch-up.test-helper.ts';
import { Generations } from './lineage.test-helper.ts';
import { Migration } from './migration.test-helper.ts';

const INSTALLS = 'restarting the replica from the received snapshot';

/** A follower is cut off, and `change` runs, until only a snapshot can bring it up to date. */
async function leaveBehind(scene: CatchUpTestbed, server: SimServer, change = async () => {}) {
  const others = scene.cluster.servers.filter((one) => one !== server).map(({ name }) => name);
  scene.network.links.split([server.name], others);
  // Silent connections would deliver the entries late.
  await scene.wait(6);
  await change();
  await scene.write(100);
  scene.network.links.heal();
}

async function moveTo(scene: CatchUpTestbed, { id, name }: SimServer, port: number) {
  const client = scene.clientOf(scene.leader);
  await scene.settle(client.addAuth('digest', SUPER_AUTH));
  const line = `server.${id}=${name}:${port}:${port + 1_000}:participant;${CLIENT_PORT}`;
  await scene.settle(client.reconfig({ joining: [line] }));
}

/** Which of these ports accept a connection. */
async function openPorts(scene: CatchUpTestbed, { name }: SimServer, ports: number[]) {
  const { network } = scene.addProcess(`scanner ${scene.network.hostNames.length}`);
  const open: number[] = [];
  const handler = { onData: () => {}, onDrain: () => {}, onClose: () => {} };
  for (const port of ports) {
    const onOpen = () => {
      open.push(port);
      return handler;
    };
    network.connect({ host: name, port }, onOpen, () => {});
  }
  await scene.wait(0.1);
  return open;
}

const ensemble = (lines: string[] = []) =>
  new CatchUpTestbed(['quoll.undoBytes=0', ...lines]).begin(1);

it('a voter that the quorum needs does not wait again for a silent peer', async () => {
  const scene = await ensemble();
  const { leader } = scene;
  const [needed, silent] = scene.followers;
  await leaveBehind(scene, needed);
  scene.network.links.split([silent.name], [leader.name, needed.name]);
  await scene.until(() => scene.logged(needed, INSTALLS).length > 0);
  const installedUs = scene.world.nowUs;
  await scene.until(() => needed.status?.service().acceptsSessions === true);
  expect((scene.world.nowUs - installedUs) / 1_000).toBeLessThan(700);
});

it('a member stays at the address to which a reconfig has moved it', async () => {
  const scene = await ensemble(['reconfigEnabled=true']);
  const [moved] = scene.followers;
  await moveTo(scene, moved, 2_889);
  await scene.catchUp(moved);
  await leaveBehind(scene, moved);
  await scene.catchUp(moved);
  expect(scene.logged(moved, INSTALLS)).toHaveLength(1);
  expect(await openPorts(scene, moved, [2_888, 2_889])).toEqual([2_889]);
});

it('a member follows a move that it learns from the snapshot', async () => {
  const scene = await ensemble(['reconfigEnabled=true']);
  const [moved] = scene.followers;
  await leaveBehind(scene, moved, () => moveTo(scene, moved, 2_889));
  await scene.catchUp(moved);
  expect(scene.logged(moved, INSTALLS)).toHaveLength(1);
  expect(await openPorts(scene, moved, [2_888, 2_889])).toEqual([2_889]);
});

it('the local token survives a power failure after the installation', async () => {
  const setup = { localToken: 'token', messageSizes: { retainBytes: 100_000, chunkBytes: 65_536 } };
  const scene = await new CatchUpTestbed(['quoll.undoBytes=0'], { setup }).begin(1);
  const [behind] = scene.followers;
  await leaveBehind(scene, behind);
  await scene.catchUp(behind);
  await scene.wait(15);
  expect(scene.logged(behind, INSTALLS)).toHaveLength(1);
  const content = behind.disk.reboot(() => 0).contentOf(localAccessPath('/data'));
  expect(Buffer.from(content).toString()).toContain('token');
});

it('a server on a slow link keeps the timeouts that it has raised', async () => {
  const scene = await ensemble();
  const [far] = scene.followers;
  const others = scene.cluster.servers.filter((one) => one !== far).map(({ name }) => name);
  await leaveBehind(scene, far);
  scene.network.links.change([far.name], others, { latencyUs: 1_500_000 });
  scene.network.links.change(others, [far.name], { latencyUs: 1_500_000 });
  await scene.until(() => scene.logged(far, INSTALLS).length > 0);
  const installedUs = scene.world.nowUs;
  await scene.until(() => far.status?.instance?.member?.hasQuorum === true);
  // Three round trips. With the normal limits, which are shorter than one, it takes 24 s.
  expect((scene.world.nowUs - installedUs) / 1_000).toBeLessThan(12_000);
});

it('a voter still looks for a rollback in the log that it started with', async () => {
  const scene = await ensemble();
  const [behind] = scene.followers;
  behind.kill();
  await scene.write(100);
  // A leader's log would end the comparison.
  scene.leader.kill();
  behind.start();
  // Only the snapshot may name this peer, so nothing has been saved for it.
  const compared = () => behind.status?.instance?.member?.endpoint.startState.stateFor(4);
  await scene.until(() => compared() !== undefined);
  const atStart = compared();
  await scene.until(() => scene.logged(behind, INSTALLS).length > 0 && compared() !== undefined);
  expect(compared()).toEqual(atStart);
});

/** Has a server start over as for a snapshot, and waits until it runs again. */
async function install(all: Migration, id = 1, whileLoading = () => {}) {
  const before = all.count(INSTALLS);
  const { running } = all.servers[id - 1];
  await all.settle(running.startOver({ install: async () => {} }));
  await all.until(() => {
    whileLoading();
    return all.errors.has(id) || all.statuses.get(id).phase === 'running';
  });
  expect([all.errors.get(id), all.count(INSTALLS) - before]).toEqual([undefined, 1]);
}

it('a member keeps its process id', async () => {
  const all = await Generations.serving();
  const processId = () => all.statuses.get(1).instance.member.endpoint.process;
  const before = processId();
  await install(all);
  expect(processId()).toEqual(before);
});

it('a member behind NAT still advertises the address that its peers dial', async () => {
  const all = new Generations();
  const lines = [1, 2, 3].map((id) => `server.${id}=${serverLine(id, 'participant')}`);
  for (const server of all.servers) {
    const own = lines.map((line) => line.replace(`=${server.name}:`, '=172.17.0.2:'));
    server.config = simulatedConfig(own, server.id);
  }
  all.start();
  await all.names(1, 2, 3);
  await all.wait(5);
  // As if the disk had been too full for it.
  all.server(1).disk.loseEntry('/data/quoll/published-line');
  await install(all);
  await all.wait(5);
  expect(all.statuses.get(1).instance.gossip.currentMeta.bulkAddress).toBe('s1:2888');
});

it('a dynamic observer needs neither its join address nor the file that has it', async () => {
  const all = new Generations(1, 4, ['gossip.insecure=true']);
  all.run([1, 2, 3], [1, 2, 3]);
  await all.create(1, '/data');
  const observer = all.server(4);
  observer.config = simulatedConfig(
    ['gossip.join=s1:2888', 'gossip.address=s4', 'gossip.insecure=true'],
    4,
  );
  observer.start();
  await all.names(4);
  all.kill(1);
  observer.disk.loseEntry('/data/quoll/joined');
  await install(all, 4);
  expect(await all.names(4)).toEqual(['data']);
});

/** Three servers that have taken over, and the history with which ZooKeeper could go on. */
async function takenOver() {
  const history = new TransactionLogBuilder();
  const session = history.openSession(40_000);
  history.create('/app');
  const files = history.files();
  const all = await new Migration().install(files, files, files);
  all.start();
  await all.children('/app');
  return { all, history, session };
}

it("a member does not stop over a missing fence in ZooKeeper's directory", async () => {
  const { all } = await takenOver();
  const [server] = all.servers;
  server.disk.loseEntry(fencePath('/data'));
  await install(all);
  expect(await all.children('/app')).toEqual([[], [], []]);
  server.kill();
  all.start();
  expect(await all.errorOf(1)).toContain('ZooKeeper');
});

it('a member does not stop over the loss of any small file', async () => {
  const { all } = await takenOver();
  const { disk } = all.servers[0];
  const small = disk.paths().filter((path) => /^\/data\/quoll\/(?!superblock)[^/]+$/.test(path));
  expect(small).toContain('/data/quoll/identity');
  for (const path of small) {
    if (disk.paths().includes(path)) disk.loseEntry(path);
    await install(all);
  }
  expect(await all.children('/app')).toEqual([[], [], []]);
});

it('a member reports all along that ZooKeeper has run since the take-over', async () => {
  const { all, history, session } = await takenOver();
  history.closeSession(session);
  await all.install(history.files());
  await all.logged('ZooKeeper has run since');
  const seen = new Set<boolean>();
  await install(all, 1, () => seen.add(all.statuses.get(1).lateWrites.isDetected));
  expect([...seen]).toEqual([true]);
});

/** Server 1 is a successor that refuses clients, because the old servers have later writes. */
async function contested() {
  const all = await Generations.serving();
  all.kill(1, 2, 3);
  await all.succeed(1);
  all.run([1], [1]);
  await all.create(1, '/rescued');
  all.kill(1);
  all.run([2, 3]);
  await all.create(2, '/late');
  all.run([1]);
  await all.until(() => all.sides(1, 2, 3).join() === 'new,old,old');
  return all;
}

it('a successor keeps refusing clients for old servers that have fallen silent', async () => {
  const all = await contested();
  all.kill(2, 3);
  await install(all);
  await all.wait(20);
  expect([all.sides(1), all.serving()]).toEqual([['new'], []]);
});

it('a server that has just been told to give up its data still does so', async () => {
  const all = await contested();
  all.kill(2, 3);
  all.statuses.get(1).lineage.current.leave();
  await all.settle(all.server(1).running.startOver({ install: async () => {} }));
  await all.wait(20);
  expect(all.count(INSTALLS)).toBe(1);
  expect(all.setAside(1)).toEqual(['abandoned']);
});

it('a server first finishes the "quoll resolve" that it is running', async () => {
  const all = await contested();
  const { lineage } = all.statuses.get(1);
  const resolved = lineage.table.resolve.run({ keep: 'new' }, 'operator').then(() => null, String);
  await all.until(() => !lineage.current.mayDepart);
  await install(all);
  expect(await all.settle(resolved)).toBeNull();
  expect(await all.names(1, 2, 3)).toEqual(Array(3).fill('data rescued'));
});

it('a "quoll resolve" that the installation has overtaken does not report success', async () => {
  const all = await contested();
  all.kill(2, 3);
  await all.wait(3);
  const { lineage } = all.statuses.get(1);
  const old = lineage.current;
  await install(all);
  const resolved = resolve(old, { keep: 'new' }, 'operator').then(() => null, String);
  expect(await all.settle(resolved)).toContain('run the command again');
});
