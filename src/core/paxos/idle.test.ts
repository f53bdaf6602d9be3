import { describe, expect, it } from 'vitest';
import { NO_PROBE } from './acceptor.ts';
import { ballot, following, LATEST, leading, PATIENT, Solo } from './solo.test-helper.ts';

/** Skips the ticks that may be skipped, and runs the next one. Returns how many have passed. */
function sleep(solo: Solo): number {
  const ticks = Math.max(1, solo.paxos.status.idleTicks);
  solo.paxos.skip(ticks - 1);
  solo.tick();
  return ticks;
}

it('starts a pre-vote at the same tick whether or not idle ticks are skipped', () => {
  const solo = following(LATEST).step((paxos) => paxos.tick());
  let ticks = 1;
  while (solo.paxos.status.idleTicks > 0) ticks += sleep(solo);
  expect(ticks).toBe(16);
  expect(ticks + solo.ticksToPreVote()).toBe(following(LATEST).ticksToPreVote());
});

it('keeps the jitter after a disconnection, although skipped ticks are counted later', () => {
  const solo = following(LATEST).step((paxos) => paxos.disconnected(2));
  solo.paxos.skip(4);
  expect(solo.paxos.status.idleTicks).toBe(0);
  expect(solo.ticksToPreVote()).toBe(2);
});

it('a follower sleeps only within the first half of its election timeout', () => {
  expect([15, 16].map((ticks) => following().tick(ticks).paxos.status.idleTicks)).toEqual([5, 0]);
});

it('a follower that has slept for a heartbeat interval answers a part of a long message', () => {
  const solo = following();
  sleep(solo);
  expect(solo.bytes(2).recipients('heartbeatReply')).toEqual([2]);
});

it('skipped ticks count towards the end of a raised timeout', () => {
  const timeoutAfter = (ticks: number): number => {
    const solo = following(PATIENT).raiseTimeout();
    for (let passed = 0; passed < ticks; ) passed += sleep(solo.receive(2, 'heartbeat'));
    return solo.core.adaptiveTimeouts.electionTicks;
  };
  expect([995, 1_000].map(timeoutAfter)).toEqual([80, 40]);
});

it('a non-member always sleeps, and does not count the silence of the leader', () => {
  const solo = new Solo({ ...PATIENT, isOutside: true }).raiseTimeout();
  expect(sleep(solo)).toBe(5);
  solo.paxos.setLeader(2, ballot(1, 2));
  for (let i = 0; i < 20; i++)
    expect([sleep(solo), solo.paxos.status.isOverdue]).toEqual([5, false]);
});

describe('a leader', () => {
  /** Server 2 answers at each tick, and server 3 is silent. */
  function withOneFollower(solo: Solo, ticks: number): Solo {
    for (let i = 0; i < ticks; i++) solo.tick().reply(2);
    return solo;
  }

  it.each([0, 2, 4])('sleeps until its next heartbeat, %i ticks after the last', (ticks) => {
    const solo = leading().tick(ticks);
    expect(ticks + sleep(solo)).toBe(5);
    expect(solo.recipients('heartbeat')).toEqual([2, 3]);
  });

  it('loses a silent quorum at the same tick whether or not idle ticks are skipped', () => {
    const [asleep, awake] = [leading(), leading()];
    while (awake.paxos.status.role === 'leader') {
      awake.tick(sleep(asleep));
      expect(asleep.paxos.status.role).toBe(awake.paxos.status.role);
    }
  });

  it('stays awake once its quorum has been silent for more than a heartbeat interval', () => {
    expect([5, 6].map((ticks) => leading().tick(ticks).paxos.status.idleTicks)).toEqual([5, 0]);
  });

  it('stays awake while a heartbeat is unanswered, although bytes arrive', () => {
    const solo = leading().tick(7).bytes(2).bytes(3);
    expect(solo.paxos.status.idleTicks).toBe(0);
    expect(solo.reply(2).tick().paxos.status.idleTicks).toBe(2);
  });

  it('stays awake for a follower that lacks entries, until it is silent for a timeout', () => {
    const solo = leading().propose().acknowledge(2);
    expect(withOneFollower(solo, 39).paxos.status.idleTicks).toBe(0);
    expect(withOneFollower(solo, 1).paxos.status.idleTicks).toBe(5);
  });

  it('counts skipped ticks as lag only for a follower that lacks entries', () => {
    const start = (): Solo => withOneFollower(leading().propose().acknowledge(2), 40);
    const lagOf = (solo: Solo): number[] => solo.peers.map((id) => solo.progressOf(id).lagTicks);
    expect(lagOf(start().step((paxos) => paxos.skip(4)))).toEqual(lagOf(start().tick(4)));
  });
});

describe('a replica that is too busy to tick', () => {
  const shown = ({ paxos }: Solo) =>
    paxos.showAlive().map(({ to, message }) => `${message.type} to ${to}`);

  it('repeats its heartbeat if it leads', () => {
    expect(shown(leading())).toEqual(['heartbeat to 2', 'heartbeat to 3']);
  });

  it('answers its leader, and confirms no probe', () => {
    const message = { type: 'heartbeatReply', probe: NO_PROBE };
    expect(following().paxos.showAlive()).toMatchObject([{ to: 2, message }]);
  });

  it('is silent without a leader, while it ignores leaders, and as a non-member', () => {
    const ignoring = following().step((paxos) => paxos.setIgnoresLeaders(true));
    const outside = new Solo({ isOutside: true }).step((paxos) => paxos.setLeader(2, ballot(1, 2)));
    const leaderless = following();
    leaderless.ticksToPreVote();
    expect([new Solo(), leaderless, ignoring, outside].flatMap(shown)).toEqual([]);
  });
});
