import { describe, expect, it } from 'vitest';
import { OBSERVER_PENDING_BYTES } from '../../../common/base/limits.ts';
import { Writer } from '../../../common/base/writer.ts';
import { CommandHeader, CommandKind } from '../../../core/state/command.ts';
import { Identities } from '../../../core/state/identities.ts';
import { CLUSTER, TestObserver, TestWorld, testEntry } from './observing.test-helper.ts';
import { betterVoters } from './path-survey.ts';

const BALLOT = { round: 3, replica: 1 };

/** A chunk of one command whose body has so many bytes. */
function chunk(number: number, bytes = 8) {
  const commands = new Writer(bytes + 128);
  commands.i32(0);
  const header = new CommandHeader();
  header.kind = CommandKind.write;
  header.encode(commands, Identities.none.encoded);
  commands.raw(new Uint8Array(bytes));
  commands.patchI32(0, commands.at - 4);
  return { number, commands };
}

function worldLedBy(leader: number | null) {
  const world = new TestWorld();
  world.lead(leader);
  return world;
}

describe('an observer', () => {
  it('connects to a follower, and learns the leader from it', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    expect(observer.voter).not.toBe(1);
    expect(observer.leaderId).toBe(1);
    expect(world.voter(observer.voter).observers.count).toBe(1);
  });

  it.each([
    ['fetches entries that continue its log but do not match their hash', 0, true],
    ['fetches nothing from another history', 1, false],
  ])('%s', (_, ownHash, fetches) => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    observer.paxos.status.learnFrom.hash.fill(ownHash);
    observer.learn = () => false;
    world.voter(observer.voter).decide(1);
    world.clock.advance(100);
    expect(observer.fetched.length > 0).toBe(fetches);
  });

  it('stays with the leader if there is no other voter', () => {
    const world = worldLedBy(1);
    world.network.cut('zk2');
    world.network.cut('zk3');
    const observer = world.observer(300);
    world.clock.advance(30_000);
    expect([observer.voter, observer.leaderId]).toEqual([1, 1]);
  });

  it('moves to another voter when its own is gone, and gets a new relay epoch', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    world.network.cut(`zk${former}`);
    world.clock.advance(1_000);
    expect(observer.voter).not.toBe(former);
    expect(observer.told.slice(-2)).toEqual(['leader null', 'leader 1']);
  });

  it('does not wait for a voter that takes the connection and says nothing', () => {
    const world = worldLedBy(1);
    world.network.cut('zk1');
    world.network.stop('zk2');
    for (const number of [300, 301, 302]) {
      const observer = world.observer(number);
      world.clock.advance(10_000);
      expect(observer.voter).toBe(3);
    }
  });

  it('gives a voter that is far away the time to answer', () => {
    const world = worldLedBy(1);
    world.network.awayMs = 300;
    const observer = world.observer(300);
    world.clock.advance(10_000);
    expect(observer.voter).toBeDefined();
  });

  it('waits for the welcome of a far voter through encryption and a lost packet', () => {
    const world = worldLedBy(1);
    world.network.awayMs = 150;
    const observer = world.observer(300);
    world.clock.advance(200);
    // Three round trips and a retransmission.
    world.network.awayMs = 850;
    world.clock.advance(1_850);
    expect(observer.voter).toBeDefined();
  });

  it('leaves a voter that falls silent, within two seconds', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    world.network.stop(`zk${former}`);
    world.clock.advance(2_000);
    expect(observer.voter).not.toBe(former);
  });

  it('leaves a voter that knows of no leader', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    world.voter(former).relay.leaderIs(null, BALLOT);
    world.clock.advance(1_000);
    expect(observer.voter).not.toBe(former);
    expect(observer.leaderId).toBe(1);
  });

  it('leaves a voter whose disk does not answer, and comes back when no other is left', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    const voter = world.voter(former);
    voter.heldUpMs = 1_100;
    world.clock.advance(1_000);
    expect([1, 2, 3]).toContain(observer.voter);
    expect(observer.voter).not.toBe(former);
    for (const { id } of world.voters) if (id !== former) world.network.cut(`zk${id}`);
    world.clock.advance(5_000);
    expect(observer.voter).toBeUndefined();
    expect(String(world.warnings.at(-1))).toContain('disk is hung');
    voter.heldUpMs = 0;
    world.clock.advance(5_000);
    expect(observer.voter).toBe(former);
  });

  it('leaves a voter that has to catch up itself', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    world.voter(former).isCatchingUp = true;
    world.clock.advance(1_000);
    expect([1, 2, 3]).toContain(observer.voter);
    expect(observer.voter).not.toBe(former);
  });

  it('leaves a voter that receives from the leader but cannot send to it', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const former = observer.voter;
    world.voter(former).reachesLeader = false;
    world.clock.advance(2_500);
    expect(observer.voter).toBe(former);
    world.clock.advance(2_000);
    expect([1, 2, 3]).toContain(observer.voter);
    expect(observer.voter).not.toBe(former);
  });

  it('receives decided entries in order, including those from while it was away', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    for (const voter of world.voters) voter.decide(1, 2);
    for (const voter of world.voters) voter.decide(3);
    world.clock.settle();
    expect(observer.paxos.status.decidedSlot).toBe(3);
    expect(observer.fetched).toEqual([]);
  });

  it('fetches what its voter has no longer in memory, and is sent the rest', () => {
    const world = worldLedBy(1);
    for (const voter of world.voters) voter.decide(1, 2, 3, 4);
    const observer = world.observer(300);
    expect(observer.fetched).toEqual([observer.voter]);
    observer.paxos.status.decidedSlot = 4;
    world.clock.advance(1_000);
    for (const voter of world.voters) voter.decide(5);
    world.clock.settle();
    expect(observer.paxos.status.decidedSlot).toBe(5);
  });

  it('that uses gossip is sent only the entries that its clients wait for', () => {
    const world = worldLedBy(1);
    world.tree.isThere = true;
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const voter = world.voter(observer.voter);
    voter.decide(1, 2);
    world.clock.advance(100);
    expect(observer.paxos.status.decidedSlot).toBe(0);
    voter.relay.marked(300, 1, 2);
    voter.decide(3);
    world.clock.advance(20);
    expect(observer.paxos.status.decidedSlot).toBe(2);
  });

  it('receives entries from its voter again when gossip is late', () => {
    const world = worldLedBy(1);
    world.tree.isThere = true;
    const observer = world.observer(300);
    world.clock.advance(20_000);
    world.voter(observer.voter).decide(1, 2);
    world.clock.advance(3_000);
    expect(observer.paxos.status.decidedSlot).toBe(2);
  });
});

describe('the voter of an observer', () => {
  function settled(awayMs: readonly number[]) {
    const world = worldLedBy(1);
    for (const voter of world.voters) voter.leaderAwayMs = awayMs[voter.id - 1] ?? 0;
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const connections = () => world.voters.reduce((sum, voter) => sum + voter.connections, 0);
    return { world, observer, connections };
  }

  it('changes only for a large and lasting gain', () => {
    const { world, observer } = settled([100, 100, 100]);
    const former = world.voter(observer.voter);
    for (let i = 0; i < 20; i++) {
      former.leaderAwayMs = i % 2 === 0 ? 400 : 115;
      world.clock.advance(2_000);
      expect(observer.voter).toBe(former.id);
    }
    former.leaderAwayMs = 200;
    world.clock.advance(15_000);
    expect(observer.voter).toBe(5 - former.id);
    expect(observer.told).not.toContain('leader null');
  });

  it('is the near follower again soon after a long outage of it', () => {
    const { world, observer } = settled([0, 300, 0]);
    expect(observer.voter).toBe(3);
    world.voter(3).isCatchingUp = true;
    world.clock.advance(200_000);
    expect(observer.voter).toBe(1);
    world.voter(3).isCatchingUp = false;
    world.clock.advance(35_000);
    expect(observer.voter).toBe(3);
  });

  it.each([
    [0, 0],
    [100, 10],
  ])('at %i ms causes at most %i connections in five minutes', (ms, count) => {
    const { world, connections } = settled([ms, ms, ms]);
    const before = connections();
    world.clock.advance(300_000);
    expect(connections() - before).toBeLessThanOrEqual(count);
  });

  it('is probed about once a minute on one site', () => {
    const { world, observer } = settled([0, 0, 0]);
    const voter = world.voter(observer.voter);
    voter.readIndexRequests = 0;
    world.clock.advance(600_000);
    expect(voter.readIndexRequests).toBeLessThanOrEqual(12);
    voter.leaderAwayMs = 100;
    world.clock.advance(140_000);
    expect(observer.voter).not.toBe(voter.id);
  });

  it('is any of the equally near followers', () => {
    const paths = [0, 1, 3, 40].map((ms, i) => ({ serverId: i + 1, ms }));
    expect(betterVoters({ serverId: 5, ms: 300 }, paths, 1)).toEqual(paths.slice(1, 3));
  });
});

describe('the state of an observer', () => {
  const mine = { slot: 128, high: 1, low: 2 };
  const other = { ...mine, low: 3 };

  function compared(others: readonly number[]) {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(1_000);
    for (const voter of world.voters) voter.digest(others.includes(voter.id) ? other : mine);
    observer.upstream.sendDigests(1, BALLOT, [mine]);
    world.clock.advance(10_000);
    return { observer, wrong: observer.told.filter((line) => line.startsWith('wrong')) };
  }

  it('has diverged if a majority of the voters, asked one by one, differs', () => {
    expect(compared([1, 2, 3]).wrong).toEqual(['wrong at 128']);
    expect(compared([2, 3]).wrong).toEqual(['wrong at 128']);
  });

  it('has not diverged if only its voter differs, and moves to another', () => {
    for (const id of [1, 2, 3]) {
      const { observer, wrong } = compared([id]);
      expect([wrong, observer.voter === id]).toEqual([[], false]);
    }
  });
});

describe('the log of an observer', () => {
  /** The log ends at slot 2, where some voters have another entry. Then all voters continue. */
  function goingOn(others: readonly number[]) {
    const world = worldLedBy(1);
    const other = { ...testEntry(2), hash: new Uint8Array(32).fill(7) };
    for (const { id, observers } of world.voters) {
      observers.decided([others.includes(id) ? other : testEntry(2)]);
    }
    const observer = new TestObserver(world, 300);
    observer.paxos.status.decidedSlot = 2;
    observer.paxos.status.learnFrom = testEntry(2);
    for (let i = 0; i < 3; i++) {
      world.clock.advance(1_000);
      world.voter(observer.voter).decide(3);
    }
    world.clock.settle();
    return [observer.paxos.status.decidedSlot, observer.told.includes('alone with slot 2')];
  }

  it('has diverged if the voters were rolled back', () => {
    expect(goingOn([1, 2, 3])).toEqual([2, true]);
  });

  it('continues if only one voter differs', () => {
    for (const id of [1, 2, 3]) expect(goingOn([id])).toEqual([3, false]);
  });
});

describe('a voter', () => {
  it('relays only chunks of the current relay epoch', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const voter = world.voter(observer.voter);
    observer.upstream.forward(1, BALLOT, chunk(7));
    world.clock.settle();
    expect(voter.chunks).toEqual(['300: 7']);
    observer.upstream.forward(1, BALLOT, chunk(8));
    observer.upstream.flush();
    voter.relay.leaderIs(2, BALLOT);
    world.clock.settle();
    expect(voter.chunks).toEqual(['300: 7']);
  });

  it('stops reading from an observer until its pending commands are applied', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const voter = world.voter(observer.voter);
    observer.upstream.forward(1, BALLOT, chunk(1, OBSERVER_PENDING_BYTES));
    world.clock.settle();
    observer.upstream.forward(1, BALLOT, chunk(2));
    world.clock.advance(10_000);
    expect(voter.chunks).toEqual(['300: 1']);
    expect(voter.observers.count).toBe(1);
    voter.relay.marked(300, 1, 9);
    world.clock.settle();
    expect(voter.chunks).toEqual(['300: 1', '300: 2']);
  });

  it('drops unknown sessions from a report', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const voter = world.voter(observer.voter);
    const touches = [
      { high: 1, low: 5 },
      { high: 2, low: 5 },
    ];
    observer.upstream.report(1, BALLOT, { number: 4, touches, acceptsWithheld: true });
    world.clock.settle();
    expect(voter.relay.takeReport(1)).toEqual([{ high: 1, low: 5 }]);
    voter.relay.reportConfirmed(1);
    world.clock.settle();
    expect(observer.told.at(-1)).toBe('confirmed 4');
  });

  it('relays sessions that it has not applied yet, so that they do not expire', () => {
    const world = worldLedBy(1);
    const observer = world.observer(300);
    world.clock.advance(20_000);
    const newer = { high: 0x1000003, low: 1 };
    observer.upstream.report(1, BALLOT, {
      number: 4,
      touches: [newer, { high: 0x1000002, low: -1 }],
      acceptsWithheld: true,
    });
    world.clock.settle();
    expect(world.voter(observer.voter).relay.takeReport(1)).toEqual([newer]);
  });

  it('disconnects only the observer that sends invalid commands', () => {
    const world = worldLedBy(1);
    const [bad, good] = [world.observer(300), world.observer(301)];
    world.clock.advance(20_000);
    const commands = new Writer(64);
    commands.raw(new Uint8Array(60).fill(255));
    const voter = world.voter(bad.voter);
    const before = good.told.length;
    bad.upstream.forward(1, BALLOT, { number: 1, commands });
    bad.upstream.flush();
    world.clock.settle();
    expect(voter.chunks).toEqual([]);
    expect(bad.told).toContain('leader null');
    expect(good.told.slice(before)).not.toContain('leader null');
  });

  it('rejects a second observer with the same identity, and keeps the first', () => {
    const world = worldLedBy(1);
    world.network.cut('zk2');
    world.network.cut('zk3');
    const first = world.observer(300);
    world.clock.advance(1_000);
    const before = first.told.length;
    const copy = world.observer(300);
    world.clock.advance(2_000);
    expect([first.voter, copy.voter]).toEqual([1, undefined]);
    expect(first.told.length).toBe(before);
    expect(String(world.warnings.at(-1))).toContain('do not start a copy of a data directory');
  });

  it('rejects another observer with the same number', () => {
    const world = worldLedBy(1);
    world.network.cut('zk2');
    world.network.cut('zk3');
    world.observer(300);
    world.clock.advance(1_000);
    const other = world.observer(300, 301);
    world.clock.advance(1_000);
    expect(other.voter).toBeUndefined();
    expect(world.warnings).toContain('another observer already uses id 300');
  });

  it('lets a process replace the link that it has left behind, but no other process', () => {
    const world = worldLedBy(1);
    const refusals = [1, 1, 2].map((id) =>
      world.silentObserver(1, CLUSTER, new Uint8Array(16).fill(id)),
    );
    expect(refusals).toEqual([[], [], [expect.stringContaining('same identity')]]);
    expect(world.voter(1).observers.count).toBe(1);
  });

  it('disconnects a silent observer', () => {
    const world = worldLedBy(1);
    const { observers } = world.voter(1);
    const refusals = world.silentObserver(1, CLUSTER);
    expect([observers.count, refusals]).toEqual([1, []]);
    world.clock.advance(2_000);
    expect(observers.count).toBe(1);
    world.clock.advance(2_000);
    expect(observers.count).toBe(0);
  });

  it('rejects an observer of another ensemble, with the reason', () => {
    const world = worldLedBy(1);
    const refusals = world.silentObserver(1, new Uint8Array(16).fill(8));
    expect(refusals).toEqual(['it belongs to another ensemble']);
    expect(world.voter(1).observers.count).toBe(0);
  });
});
