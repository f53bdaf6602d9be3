import { describe, expect, it } from 'vitest';
import { testChain } from './chain.test-helper.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';
import type { PaxosRole } from './status.ts';
import { IDS, running, Trio } from './trio.test-helper.ts';

const ELECTION_TICKS = singleNodeOptions(testChain).electionTicks;

/** An ensemble with a leader; `first` is the follower with the higher id. */
function start() {
  const trio = running();
  const [leader = 0] = trio.leaders;
  const [second = 0, first = 0] = IDS.filter((id) => id !== leader);
  const disconnect = (...ids: number[]): void => {
    for (const id of ids) trio.core(id).disconnected(leader);
    trio.exchange(10);
  };
  return { trio, leader, first, second, disconnect };
}

describe('when the leader disconnects', () => {
  it('the followers elect another without waiting for a tick', () => {
    const { trio, leader, first, second, disconnect } = start();
    trio.down.add(leader);
    disconnect(first, second);
    expect(trio.leaders).toEqual([first]);
  });

  it('a follower keeps a leader that was elected between two of its ticks', () => {
    const { trio, leader, first, second, disconnect } = start();
    trio.down.add(leader);
    disconnect(first, second);
    // Until the first heartbeat is due.
    for (let tick = 0; tick < 4; tick++) trio.core(second).tick();
    expect([trio.core(second).status.role, trio.core(second).status.leaderId]).toEqual([
      'follower',
      first,
    ]);
  });

  it('a pre-vote that came before the peer noticed is repeated at the next tick', () => {
    const { trio, leader, first, second, disconnect } = start();
    trio.core(second).campaignLast();
    trio.down.add(leader);
    disconnect(first);
    disconnect(second);
    expect(trio.leaders).toEqual([]);
    trio.core(first).tick();
    trio.exchange(10);
    expect(trio.leaders).toEqual([first]);
  });

  it.each(['barred', 'last in turn'])('a follower that is %s does not ask first', (state) => {
    const { trio, leader, first, second, disconnect } = start();
    if (state === 'barred') trio.core(first).setBarredFromElections(true);
    else trio.core(first).campaignLast();
    trio.down.add(leader);
    disconnect(first, second);
    expect([trio.leaders, trio.core(first).status.role]).toEqual([[], 'follower']);
  });

  it('from one follower only, it stays the leader under the same ballot', () => {
    const { trio, leader, first, disconnect } = start();
    const { ballot } = trio.core(leader).status;
    disconnect(first);
    trio.run(10);
    expect([trio.leaders, trio.core(leader).status.ballot]).toEqual([[leader], ballot]);
    expect(trio.core(first).status.leaderId).toBe(leader);
  });
});

it('after a sudden outage, a former leader that alone can win does so in the normal time', () => {
  const trio = new Trio([1, 2, 3, 4, 5]);
  trio.run();
  const [leader] = trio.leaders;
  trio.passes = () => false;
  while (trio.leaders.length > 0) trio.run(1);
  trio.passes = (from, { to }) => from === leader || to === leader;
  trio.run(2 * ELECTION_TICKS);
  expect(trio.leaders).toEqual([leader]);
});

describe('a leader that has lost its quorum after late messages', () => {
  function deposed() {
    const scene = start();
    const { trio, leader } = scene;
    trio.passes = () => false;
    trio.run(0.6 * ELECTION_TICKS);
    trio.passes = () => true;
    trio.run(ELECTION_TICKS / 4);
    while (trio.core(leader).status.role === 'leader') {
      trio.core(leader).tick();
      trio.core(leader).drain();
    }
    return scene;
  }

  it('does not outbid the followers while one of them still waits for it', () => {
    const { trio, leader, first, second } = deposed();
    const { promised } = trio.core(leader).status;
    // Delayed messages keep the timer of `second` from running, and the leader's prepares are late.
    trio.passes = (from, { message }) => from !== leader || message.type === 'preVote';
    for (let tick = 0; tick < 2 * ELECTION_TICKS; tick++) {
      for (const id of [leader, first]) trio.core(id).tick();
      trio.exchange(4);
    }
    expect(trio.core(leader).status.promised).toEqual(promised);
    while (trio.leaders.length === 0) {
      for (const id of [first, second]) trio.core(id).tick();
      trio.exchange(4);
    }
    const { leaders } = trio;
    const { ballot } = trio.core(first).status;
    trio.passes = () => true;
    trio.run();
    expect([trio.leaders, trio.core(leader).status.ballot]).toEqual([leaders, ballot]);
  });

  it('has a successor as soon as its pre-vote reaches a follower that pauses between its own', () => {
    const { trio, leader, first, second } = deposed();
    trio.down.add(second);
    trio.passes = () => false;
    const tickUntil = (id: number, role: PaxosRole): void => {
      while (trio.core(id).status.role !== role) {
        trio.exchange(4);
        trio.core(id).tick();
      }
    };
    tickUntil(first, 'candidate');
    tickUntil(first, 'follower');
    tickUntil(leader, 'candidate');
    trio.passes = () => true;
    trio.exchange(10);
    expect(trio.leaders).toEqual([first]);
  });

  it('leads again if no other voter is elected', () => {
    const { trio, leader } = deposed();
    trio.passes = (from, { message }) => from === leader || message.type !== 'preVote';
    trio.run(5 * ELECTION_TICKS);
    expect(trio.leaders).toEqual([leader]);
  });
});
