import { expect, it, onTestFinished, vi } from 'vitest';
import { Prng } from '../../common/base/prng.ts';
import { SimProcess } from '../../common/io/memory/process.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { decodeHardState } from '../../core/paxos/hard-state.ts';
import { Storage } from '../../server/storage/storage.ts';
import type { SimClient } from '../client.ts';
import { SimCluster } from '../cluster.ts';
import { SUPER_AUTH } from '../config.ts';
import { plainClient } from '../plain-client.ts';
import type { SimServer } from '../server.ts';
import { PLATFORM } from '../testbed.test-helper.ts';
import { Testbed } from '../testbed.ts';

const WHILE_US = 6_000_000;

/** Three simulated servers, and a client that may reconfigure them. */
class ReconfigTestbed extends Testbed {
  readonly cluster: SimCluster;
  private readonly client: SimClient;

  constructor() {
    super(PLATFORM);
    const { world, network } = this;
    this.cluster = new SimCluster(this, { lines: ['reconfigEnabled=true'] });
    const process = new SimProcess(world, 'c');
    this.client = plainClient(process, network, {
      prng: new Prng(1),
      servers: this.cluster.peers.slice(0, 1),
      timeoutMs: 4_000,
      auth: SUPER_AUTH,
    });
    this.cluster.start();
  }

  /** Changes the third server's role, and returns the error code. */
  async becomes(role: 'participant' | 'observer'): Promise<number | null> {
    let err: number | null = null;
    const joiningServers = `server.3=s3:2888:3888:${role};2181`;
    const nothing = { leavingServers: null, newMembers: null, curConfigId: -1 };
    void this.client.call(Op.reconfig, { joiningServers, ...nothing }).then((call) => {
      err = call.err;
    });
    await this.world.run(WHILE_US, () => err !== null);
    await this.world.run(WHILE_US);
    return err;
  }

  get slots(): number[] {
    return [1, 2, 3].map((id) => this.cluster.decided.reachedBy(id));
  }
}

it.each([false, true])(
  'a demoted voter can be promoted again (disk lost meanwhile: %s)',
  async (isLost) => {
    const scene = new ReconfigTestbed();
    const { world, cluster } = scene;
    await world.run(WHILE_US);
    const third = cluster.servers[2] as SimServer;
    expect(await scene.becomes('observer')).toBe(Err.ok);
    if (isLost) {
      third.wipe();
      cluster.startLater(third);
      await world.run(WHILE_US);
    }
    expect(await scene.becomes('participant')).toBe(Err.ok);
    // Peers send nothing to a replica whose identity is not the voter's.
    expect(scene.slots).toEqual([1, 2, 3].map(() => cluster.decided.lastSlot));
    const { lastSlot } = cluster.decided;
    expect(await scene.becomes('observer')).toBe(Err.ok);
    expect(scene.slots).toEqual([1, 2, 3].map(() => cluster.decided.lastSlot));
    expect(cluster.decided.lastSlot).toBeGreaterThan(lastSlot);
  },
);

// A server that fell back to the first configuration would forget what it accepted in the current
// one, and could be elected without an entry that its own vote had decided.
it('a voter that loses its log and snapshots keeps its saved configuration', async () => {
  const scene = new ReconfigTestbed();
  const { world, cluster } = scene;
  await world.run(WHILE_US);
  expect(await scene.becomes('observer')).toBe(Err.ok);
  expect(await scene.becomes('participant')).toBe(Err.ok);
  const third = cluster.servers[2] as SimServer;
  third.kill();
  for (const path of third.disk.paths()) {
    if (/\.(qlog|qsnap)$/.test(path)) third.disk.loseEntry(path);
  }
  const saveState = vi.spyOn(Storage.prototype, 'saveState');
  onTestFinished(() => saveState.mockRestore());
  cluster.startLater(third);
  await world.run(WHILE_US);
  const saved = saveState.mock.calls.map(([bytes]) => decodeHardState(bytes).configuration?.id);
  expect([...new Set(saved)]).toEqual([cluster.decided.settledConfiguration?.id]);
  expect(scene.slots).toEqual([1, 2, 3].map(() => cluster.decided.lastSlot));
});
