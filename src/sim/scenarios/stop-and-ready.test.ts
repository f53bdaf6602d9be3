import { describe, expect, it } from 'vitest';
import { monitorText } from '../../server/admin/four-letter/monitor.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import type { StopVerdict } from '../../server/health/ensemble/safe-to-stop.ts';
import { serverLine, simulatedConfig } from '../config.ts';
import type { SimServer } from '../server.ts';
import { Bench } from './bench.test-helper.ts';
import { Generations } from './lineage.test-helper.ts';

const ALL = [1, 2, 3];
const SPARE = 4;

class LeaderAndFollowers extends Generations {
  leader = 0;
  followers: number[] = [];

  static async formed(): Promise<LeaderAndFollowers> {
    const site = new LeaderAndFollowers(1, SPARE);
    site.run(ALL, ALL);
    await site.create(1, '/data');
    await site.names(...ALL);
    await site.wait(1);
    site.leader = site.status(1).ensemble?.leaderId() ?? 0;
    site.followers = ALL.filter((id) => id !== site.leader);
    return site;
  }

  status(machine: number): ProcessStatus {
    return this.statuses.get(machine) as ProcessStatus;
  }

  isReady(machine: number): boolean {
    return this.status(machine).service().acceptsSessions;
  }

  verdict(machine: number): Promise<StopVerdict> {
    return this.settle(this.status(machine).clients.peerStatusPoll.verdict());
  }

  /** Starts a server whose file has `moved` on the spare machine. */
  runWithMoved(id: number, moved: number): void {
    const lines = ALL.map(
      (one) => `server.${one}=${serverLine(one === moved ? SPARE : one, 'participant')}`,
    );
    const server = this.server(id === moved ? SPARE : id);
    server.kill();
    server.config = simulatedConfig(['gossip.enabled=false', ...lines], id);
    server.start();
  }

  /** Writes more than the leader keeps in memory. */
  async fill(): Promise<void> {
    const client = this.client(this.leader);
    for (let i = 0; i < 40; i++) await this.settle(client.create(`/${i}`, new Uint8Array(10_000)));
    await this.settle(client.close());
  }
}

function isReady({ status }: SimServer): boolean {
  return status?.service().acceptsSessions === true;
}

/** Three voters, and a dynamic observer that has been ready for a second. */
async function withObserver() {
  const bench = new Bench(3, [], { joined: 1 });
  const [observer] = bench.cluster.joined as [SimServer];
  await bench.until(() => isReady(observer));
  await bench.wait(1);
  const writer = bench.client('writer', bench.cluster.servers[0] as SimServer);
  const write = (bytes: number) =>
    bench.settle(writer.create(`/${writer.freshValue()}`, 'x'.repeat(bytes)));
  return { bench, observer, write };
}

describe('safe-to-stop', () => {
  it('keeps the leader while its followers cannot reach each other', async () => {
    const site = await LeaderAndFollowers.formed();
    const [a, b] = site.followers;
    expect((await site.verdict(site.leader)).safe).toBe(true);
    site.network.links.split([`s${a}`], [`s${b}`]);
    await site.wait(5);
    expect(await site.verdict(site.leader)).toMatchObject({
      code: 'quorum-at-risk',
      message: `2 of 3 voters would remain, but servers ${a} and ${b} do not exchange votes`,
    });
    site.network.links.heal();
    await site.wait(5);
    expect((await site.verdict(site.leader)).safe).toBe(true);
  });

  it('answers before the preStop hook gives up, however long a voter hangs', async () => {
    const site = await LeaderAndFollowers.formed();
    const [hung] = site.followers;
    site.server(hung).pause();
    for (let round = 0; round < 5; round++) {
      const askedUs = site.world.nowUs;
      expect(await site.verdict(site.leader)).toMatchObject({
        code: 'quorum-at-risk',
        notReady: [{ id: hung, reason: 'does not answer' }],
      });
      expect(site.world.nowUs - askedUs).toBeLessThan(5_000_000);
    }
  });

  it('keeps the leader until the other follower lists a voter that has moved', async () => {
    const site = await LeaderAndFollowers.formed();
    const [moved, other] = site.followers;
    site.kill(moved);
    site.server(SPARE).mount(site.server(moved).disk.copy());
    site.runWithMoved(moved, moved);
    site.runWithMoved(site.leader, moved);
    await site.wait(5);
    // The restarted server is the only one that both others count.
    expect((await site.verdict(site.leader)).safe).toBe(false);
    site.runWithMoved(other, moved);
    await site.wait(5);
    expect((await site.verdict(site.leader)).safe).toBe(true);
    site.kill(site.leader);
    await site.wait(2);
    await site.create(other, '/after');
  });
});

describe('a voter without a vote', () => {
  const UNLISTED = 'a voter connects from an unlisted address';

  it('is not called unlisted if it is only slow to answer at its address', async () => {
    const site = await LeaderAndFollowers.formed();
    const [slow] = site.followers;
    const { network } = site;
    const find = network.find.bind(network);
    // Its name leads to a machine that drops packets, so calls to it time out.
    network.links.split([`s${SPARE}`], ['s1', 's2', 's3']);
    network.find = (host) => find(host === `s${slow}` ? `s${SPARE}` : host);
    site.run([slow], ALL);
    await site.wait(8);
    expect(site.status(site.leader).service().reasons).toMatchObject([
      { code: 'voter-unreachable', servers: [slow] },
    ]);
    expect(site.reasons(slow)).not.toContain('unlisted-address');
    expect(site.count(UNLISTED)).toBe(0);
    // A copy with the same server lines looks like this too, so the alert must cover it.
    const leader = site.status(site.leader);
    expect(monitorText(leader, leader.clients.context)).toContain('quoll_unlisted_voters\t1\n');
    network.find = find;
    await site.until(() => ALL.every((id) => site.reasons(id).length === 0));
  });
});

describe('readiness', () => {
  it('waits for a follower that returns to the same leader, until it has caught up', async () => {
    const site = await LeaderAndFollowers.formed();
    const [late] = site.followers;
    site.kill(late);
    await site.fill();
    const round = site.status(site.leader).ensemble?.paxos.ballot.round;
    const decided = site.status(site.leader).ensemble?.paxos.decidedSlot ?? 0;
    site.network.links.change([`s${site.leader}`], [`s${late}`], { bytesPerMs: 500 });
    site.run([late], ALL);
    await site.until(() => site.reasons(late).includes('catching-up') || site.isReady(late));
    await site.until(() => site.isReady(late));
    expect(site.status(late).ensemble?.paxos.lastSlot).toBeGreaterThanOrEqual(decided);
    expect(site.status(late).ensemble?.paxos.ballot.round).toBe(round);
  });

  it('waits for a dynamic observer that returns, until it has caught up', async () => {
    const { bench, observer, write } = await withObserver();
    observer.kill();
    for (let i = 0; i < 8; i++) await write(10_000);
    const { lastSlot } = bench.cluster.decided;
    bench.network.links.change(['s1', 's2', 's3'], [observer.name], { bytesPerMs: 100 });
    const previous = observer.status;
    observer.start();
    await bench.until(() => observer.status !== previous && isReady(observer));
    expect(observer.status?.ensemble?.paxos.lastSlot).toBeGreaterThanOrEqual(lastSlot);
  });

  it('keeps a dynamic observer ready that lags under load', async () => {
    const { bench, observer, write } = await withObserver();
    bench.network.links.change(['s1', 's2', 's3'], [observer.name], { bytesPerMs: 100 });
    const { decided } = bench.cluster;
    let lag = 0;
    for (let i = 1; i <= 200; i++) {
      await write(2_000);
      lag = Math.max(lag, decided.lastSlot - decided.reachedBy(observer.id));
      if (i % 20 === 0) await bench.wait(0.3);
      expect(isReady(observer)).toBe(true);
    }
    expect(lag).toBeGreaterThan(5);
  });

  it('keeps a follower ready that lags under load', async () => {
    const site = await LeaderAndFollowers.formed();
    const [slow] = site.followers;
    site.server(slow).speed.slowness = 50;
    const slotOf = (id: number): number => site.status(id).ensemble?.paxos.decidedSlot ?? 0;
    const client = site.client(site.leader);
    let lag = 0;
    for (let i = 0; i < 200; i++) {
      await site.settle(client.setData('/data', new Uint8Array(2_000)));
      lag = Math.max(lag, slotOf(site.leader) - slotOf(slow));
      expect(site.isReady(slow)).toBe(true);
    }
    expect(lag).toBeGreaterThan(5);
  });
});
