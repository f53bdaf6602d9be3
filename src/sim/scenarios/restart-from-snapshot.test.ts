import { beforeAll, describe, expect, it } from 'vitest';
import { Prng } from '../../common/base/prng.ts';
import type { Histogram } from '../../common/base/summary.ts';
import type { DiskErrorCode } from '../../common/io/disk.ts';
import type { DiskOperation } from '../../common/io/memory/disk.ts';
import { SimProcess } from '../../common/io/memory/process.ts';
import type { Peer } from '../../common/io/network.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import { SimCluster } from '../cluster.ts';
import { plainClient } from '../plain-client.ts';
import type { SimServer } from '../server.ts';
import { PLATFORM } from '../testbed.test-helper.ts';
import { Testbed } from '../testbed.ts';
import { WorkloadClient } from '../workload-client.ts';

const SEED = 7;
const WRITES = 300;
const VICTIM = 's3';
const TAKES_OVER = 'logs info: restarting the replica from the received snapshot';
const NO_SPACE = 'logs error: disk full: waiting to start; free disk space';
const DOES_NOT_FIT = 'logs warn: disk full: no space for the snapshot from a peer';
const SILENT_MS = 4_000;

/** Three simulated servers; the third is partitioned until its peers have trimmed their logs. */
class LaggingServerTestbed extends Testbed {
  readonly cluster: SimCluster;
  readonly victim: SimServer;
  /** One for each process, in start order. */
  readonly statuses: ProcessStatus[] = [];
  /** How often its processes have locked and unlocked a directory. */
  held = 0;
  released = 0;
  /** The number of disk operations at the last unlock. */
  operationsThen = 0;
  private writesLeft = 0;
  private readonly actor: WorkloadClient;

  constructor() {
    super(PLATFORM, { seed: SEED, patienceSeconds: 20 });
    this.cluster = new SimCluster(this, {
      lines: ['snapSizeLimitInKb=8'],
      setup: {
        messageSizes: { retainBytes: 4_096, chunkBytes: 4_096 },
        onStatus: (status) => this.statuses.push(status),
      },
    });
    this.victim = this.cluster.servers[2] as SimServer;
    this.watchLocks();
    this.actor = this.addActor('client', this.cluster.peers.slice(0, 2));
  }

  /** A scene in which the third server is about to receive a snapshot. */
  static async behind(
    prepare: (scene: LaggingServerTestbed) => void = () => {},
  ): Promise<LaggingServerTestbed> {
    const scene = new LaggingServerTestbed();
    scene.cluster.start();
    await scene.write(1);
    await scene.until(() => scene.cluster.hasFormed);
    prepare(scene);
    scene.network.links.split([VICTIM], ['s1', 's2']);
    // Wait until the silent connections close, or they would deliver the entries late.
    await scene.world.run(SILENT_MS * 1_000);
    await scene.write(WRITES);
    scene.network.links.heal();
    return scene;
  }

  hasSaid(text: string): boolean {
    return this.timesSaid(text) > 0;
  }

  timesSaid(text: string): number {
    return this.said.filter((line) => line.includes(`${VICTIM} ${text}`)).length;
  }

  /** Writes `count` times through another server. */
  async write(count: number): Promise<void> {
    this.beginWriting(count);
    await this.until(() => this.writesLeft === 0);
  }

  /** Starts writes that continue while the world runs. */
  beginWriting(count: number): void {
    this.writesLeft = count;
    const write = async (): Promise<void> => {
      for (; this.writesLeft > 0; this.writesLeft--) {
        await this.actor.create(`/${this.actor.freshValue()}`, 'x'.repeat(500));
      }
    };
    void write();
  }

  /** Waits until the server has restarted and caught up. */
  async recovers(): Promise<void> {
    const { cluster, victim } = this;
    await this.write(3);
    await this.until(() => cluster.decided.reachedBy(victim.id) === cluster.decided.lastSlot);
    expect(cluster.failures).toEqual([]);
    expect(cluster.decided.breaches).toEqual([]);
  }

  fail(code: DiskErrorCode, operation: DiskOperation, where: RegExp): void {
    this.victim.disk.fault = (each, path) => (each === operation && where.test(path) ? code : null);
  }

  failNoMore(): void {
    this.victim.disk.fault = () => null;
  }

  private watchLocks(): void {
    const { disk } = this.victim;
    const lock = disk.lock.bind(disk);
    disk.lock = async (directory) => {
      const claim = await lock(directory);
      this.held++;
      return {
        release: async () => {
          this.released++;
          this.operationsThen = disk.operations;
          await claim.release();
        },
      };
    };
  }

  addActor(name: string, servers: readonly Peer[]): WorkloadClient {
    const { world, network } = this;
    const process = new SimProcess(world, name);
    const client = plainClient(process, network, { servers, timeoutMs: 10_000 });
    return new WorkloadClient(client, new Prng(SEED));
  }
}

/** When the new instance starts, in the deterministic run that each test repeats. */
let takesOverUs = 0;

beforeAll(async () => {
  const scene = await LaggingServerTestbed.behind();
  await scene.until(() => scene.hasSaid(TAKES_OVER));
  takesOverUs = scene.world.nowUs;
});

describe('a server that installs a snapshot from a peer', () => {
  /** Times from before the first bytes arrive until the new instance serves. */
  const moments = [-9_000, -3_000, -2_400, -1_800, -1_500, -1_200, -600, -300, 0, 300, 1_500];

  it.each(moments)('shuts down cleanly %i µs from the start of the new instance', async (us) => {
    const scene = await LaggingServerTestbed.behind();
    const { world, victim } = scene;
    const { disk } = victim;
    await world.run(takesOverUs + us - world.nowUs);
    const { process } = victim;
    const toldUs = world.nowUs;
    victim.shutDown();
    await scene.until(() => victim.process !== process);
    expect(world.nowUs - toldUs).toBeLessThan(2_000_000);
    await world.run(50_000);
    expect(scene.hasSaid('ends error=null')).toBe(true);
    // Each directory is unlocked once, and not accessed afterwards.
    expect(scene.released).toBe(scene.held);
    expect(disk.operations).toBe(scene.operationsThen);
    await scene.recovers();
  });

  it('shuts down without waiting for replies that only the next instance could give', async () => {
    const scene = await LaggingServerTestbed.behind((early) => {
      const actor = early.addActor('own', early.cluster.peers.slice(2));
      const write = async (): Promise<void> => {
        for (;;) await actor.create(`/${actor.freshValue()}`);
      };
      void write();
    });
    const { world, victim } = scene;
    const { process } = victim;
    await scene.until(() => scene.hasSaid('logs info: receiving snapshot'));
    victim.shutDown();
    const toldUs = world.nowUs;
    await scene.until(() => victim.process !== process);
    expect(world.nowUs - toldUs).toBeLessThan(2_000_000);
    await scene.recovers();
  });

  /** One of them is the leader, which is asked first. */
  it.each(['1', '2', '1 and 2'])(
    'fetches another one when the snapshot of %s is corrupt',
    async (ids) => {
      const scene = await LaggingServerTestbed.behind();
      for (const { id, disk } of scene.cluster.servers) {
        if (!ids.includes(`${id}`)) continue;
        const newest = disk.paths().findLast((path) => path.endsWith('.qsnap')) as string;
        disk.flipBit(newest, 8 * 1_000);
      }
      await scene.recovers();
    },
  );

  it('waits for disk space for its new log', async () => {
    const scene = await LaggingServerTestbed.behind();
    const { process } = scene.victim;
    // The snapshot fits on the disk, but the new log's files do not.
    scene.fail('ENOSPC', 'write', /qlog/);
    await scene.until(() => scene.hasSaid(NO_SPACE));
    await scene.world.run(3_000_000);
    scene.failNoMore();
    await scene.recovers();
    expect(scene.victim.process).toBe(process);
  });

  it('receives no snapshot that does not fit, and fetches it as soon as there is space', async () => {
    const scene = await LaggingServerTestbed.behind();
    const { world, victim } = scene;
    victim.disk.capacityBytes = victim.disk.usedBytes() + 50_000;
    await world.run(60_000_000);
    expect(scene.timesSaid(DOES_NOT_FIT)).toBeGreaterThan(3);
    expect(scene.timesSaid(DOES_NOT_FIT)).toBeLessThan(10);
    expect(scene.hasSaid('logs info: receiving snapshot')).toBe(false);
    expect(scene.hasSaid('logs warn: failed to install')).toBe(false);
    const attempts = scene.timesSaid(DOES_NOT_FIT);
    await world.run(16_000_000, () => scene.timesSaid(DOES_NOT_FIT) > attempts);
    await world.run(500_000);
    victim.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await world.run(1_000_000);
    expect(scene.hasSaid(TAKES_OVER)).toBe(true);
    await scene.recovers();
  });

  it('backs off while a disk quota ends each transfer', async () => {
    const scene = await LaggingServerTestbed.behind();
    scene.fail('ENOSPC', 'write', /install/);
    await scene.world.run(60_000_000);
    expect(scene.hasSaid(DOES_NOT_FIT)).toBe(true);
    expect(scene.timesSaid('logs info: receiving snapshot')).toBeLessThan(20);
    scene.failNoMore();
    await scene.recovers();
  });

  it('ends when its disk fails meanwhile', async () => {
    const scene = await LaggingServerTestbed.behind();
    await scene.world.run(takesOverUs - 2_000 - scene.world.nowUs);
    const { process } = scene.victim;
    scene.fail('EIO', 'sync', /./);
    await scene.until(() => scene.victim.process !== process);
    expect(scene.hasSaid('ends error=DiskError')).toBe(true);
  });
});

it('a shutdown does not wait for a disk that fails meanwhile, and reports the error', async () => {
  const scene = await LaggingServerTestbed.behind();
  await scene.until(() => scene.hasSaid(TAKES_OVER));
  await scene.recovers();
  const { world, victim } = scene;
  const { process } = victim;
  // One write is in flight for a long time, and more are queued after it.
  victim.speed.slowness = 100;
  scene.beginWriting(50);
  await world.run(20_000);
  victim.shutDown();
  scene.fail('EIO', 'write', /./);
  const toldUs = world.nowUs;
  await scene.until(() => victim.process !== process);
  expect(world.nowUs - toldUs).toBeLessThan(2_000_000);
  expect(scene.hasSaid('ends error=DiskError')).toBe(true);
});

describe('process status', () => {
  it('is available while a server waits for its peers to bootstrap', async () => {
    const scene = new LaggingServerTestbed();
    scene.victim.start();
    await scene.world.run(1_000_000);
    const [status] = scene.statuses;
    expect(status).toMatchObject({ phase: 'bootstrapping', serverId: 3 });
    expect(status?.serving()).toBe(false);
  });

  it('lasts through a snapshot install and then describes the new instance', async () => {
    const scene = await LaggingServerTestbed.behind();
    const status = scene.statuses.find(({ serverId }) => serverId === 3) as ProcessStatus;
    await scene.until(() => status.phase === 'installing-snapshot');
    expect(status.serving()).toBe(false);
    await scene.until(() => status.serving());
    expect(status.ensemble?.paxos.decidedSlot).toBeGreaterThan(WRITES / 2);
    expect(scene.statuses).toHaveLength(3);
  });

  it.each(['catching-up', 'installing-snapshot'])(
    'is serving when serving() resolves after %s',
    async (reason) => {
      const scene = await LaggingServerTestbed.behind();
      const { status, running } = scene.victim;
      scene.network.links.change(['s1', 's2'], [VICTIM], { bytesPerMs: 100 });
      await scene.until(() => status?.service().reasons[0]?.code === reason);
      const answers: unknown[] = [];
      void running?.serving().then(() => answers.push(status?.serving()));
      await scene.until(() => answers.length > 0);
      expect(answers).toEqual([true]);
    },
  );

  it('does not report a server as serving that stops while it catches up', async () => {
    const scene = await LaggingServerTestbed.behind();
    const { status, running } = scene.victim;
    await scene.until(() => status?.phase === 'installing-snapshot');
    const [isServing] = await scene.settle(Promise.all([running?.serving(), running?.close()]));
    expect(isServing).toBe(false);
  });

  it('continues the totals of the latency histograms after a snapshot install', async () => {
    const scene = await LaggingServerTestbed.behind();
    const status = scene.statuses.find(({ serverId }) => serverId === 3) as ProcessStatus;
    await scene.until(() => status.phase === 'installing-snapshot');
    const histograms = () => Object.values<Histogram>({ ...status.latencies });
    for (const histogram of histograms()) histogram.recordTimes(60_000, 7);
    await scene.until(() => status.serving());
    expect(status.latencies.fsyncMs).toBe(status.clients?.context.replica.stats.appendMs);
    for (const histogram of histograms()) {
      const { atMost, count } = histogram.totals([50_000]);
      expect(count - Number(atMost[0])).toBe(7);
      expect(histogram.max).toBeLessThan(60_000);
    }
  });
});
