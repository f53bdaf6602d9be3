import { describe, expect, it } from 'vitest';
import { TestGroup } from './group.test-helper.ts';

const DATA = 'x'.repeat(20_000);

describe('a disk that does not answer', () => {
  it('limits the memory of a follower to one window, and the follower catches up afterwards', () => {
    const group = new TestGroup();
    const leader = group.leader();
    const [victim] = group.followers();
    const client = group.client(leader);
    group.store(victim).automatic = false;
    for (let i = 0; i < 40; i++) {
      group.create(leader, client, `/${i}`, DATA);
      group.clock.advance(1);
    }
    expect([group.has(leader, '/39'), group.has(victim, '/0')]).toEqual([true, false]);
    const { paxos } = group.replica(victim);
    const heldBytes = (paxos.lastSlot - paxos.deliveredSlot) * DATA.length;
    expect(heldBytes).toBeGreaterThan(200_000);
    expect(heldBytes).toBeLessThan(300_000);

    group.store(victim).automatic = true;
    group.store(victim).finish();
    group.clock.advance(1_000);
    expect(group.digest(victim)).toBe(group.digest(leader));
  });

  it('also limits the memory of a follower with many small entries', () => {
    const group = new TestGroup(3, 16_000_000);
    const leader = group.leader();
    const [victim] = group.followers();
    const client = group.client(leader, 60_000);
    group.store(victim).automatic = false;
    for (let i = 0; i < 6_000; i++) {
      group.create(leader, client, `/${i}`);
      group.clock.settle();
    }
    const { paxos } = group.replica(victim);
    expect(group.replica(leader).paxos.decidedSlot).toBeGreaterThan(6_000);
    expect(paxos.lastSlot - paxos.deliveredSlot).toBeLessThan(4_200);
  });

  it('marks a leader as held up if its peers can decide without it, until the leader changes', () => {
    const group = new TestGroup();
    const leader = group.leader();
    const [follower] = group.followers();
    const client = group.client(follower, 20_000);
    group.store(leader).automatic = false;
    for (const path of ['/a', '/b', '/c', '/d']) {
      group.create(follower, client, path);
      group.clock.advance(500);
    }
    expect(group.has(follower, '/d')).toBe(false);
    expect(group.replica(leader).heldUpMs).toBeGreaterThan(1_000);
    expect(group.replica(follower).heldUpMs).toBe(0);

    expect(group.replica(leader).handOver()).toBe(true);
    group.clock.advance(1_000);
    expect(group.has(follower, '/d')).toBe(true);
    expect(group.replica(leader).isLeading).toBe(false);
  });

  it('marks no replica as held up if all share the disk', () => {
    const group = new TestGroup();
    const leader = group.leader();
    const client = group.client(leader);
    for (const id of group.members.keys()) group.store(id).automatic = false;
    group.create(leader, client, '/a');
    group.clock.advance(5_000);
    expect(group.replica(leader).heldUpMs).toBe(0);
  });
});

it.each([3, 5])('disks that take a second for each write still let %d elect a leader', (count) => {
  const group = new TestGroup(count);
  const dead = group.leader();
  [...group.members.keys()].forEach((id, i) => {
    group.store(id).tookMs = 800 + 100 * i;
  });
  group.clock.advance(3_000);
  group.cutOff(dead);
  group.clock.advance(15_000);
  expect(group.leader()).not.toBe(dead);
});

it('two slow disks of five do not prevent an election, because the fast replicas wait', () => {
  const group = new TestGroup(5);
  const dead = group.leader();
  for (const id of [...group.members.keys()].filter((one) => one !== dead).slice(0, 2)) {
    group.store(id).tookMs = 1_000;
  }
  group.clock.advance(3_000);
  group.cutOff(dead);
  group.clock.advance(10_000);
  expect(group.leader()).not.toBe(dead);
});
