// A server starts over to install a peer's snapshot. These are the things that it must not forget.

import { expect, it } from 'vitest';
import { localAccessPath } from '../../server/runtime/local-access.ts';
import { CLIENT_PORT, SUPER_AUTH } from '../config.ts';
import type { SimServer } from '../server.ts';
import { CatchUpTestbed } from './catch-up.test-helper.ts';
import { Generations } from './lineage.test-helper.ts';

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

/** Server 1 is a successor that refuses clients. The old servers have fallen silent since. */
async function held() {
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
  all.kill(2, 3);
  const install = async () => {
    await all.settle(
      Promise.resolve(all.server(1).running?.startOver({ install: async () => {} })),
    );
    await all.wait(20);
    expect(all.count(INSTALLS)).toBe(1);
  };
  return { all, install };
}

it('a successor keeps refusing clients for old servers that have fallen silent', async () => {
  const { all, install } = await held();
  await install();
  expect([all.sides(1), all.serving()]).toEqual([['new'], []]);
});

it('a server that has just been told to give up its data still does so', async () => {
  const { all, install } = await held();
  all.statuses.get(1).lineage.current.leave();
  await install();
  expect(all.setAside(1)).toEqual(['abandoned']);
});
