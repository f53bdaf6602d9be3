import { expect, it } from 'vitest';
import { following, LATEST } from './solo.test-helper.ts';

it('starts a pre-vote at the same tick whether or not idle ticks are skipped', () => {
  const solo = following(LATEST).step((paxos) => paxos.tick());
  let ticks = 1;
  while (solo.paxos.idleTicks > 0) {
    ticks += solo.paxos.idleTicks;
    solo.paxos.skip(solo.paxos.idleTicks - 1);
    solo.step((paxos) => paxos.tick());
  }
  expect(ticks).toBe(16);
  expect(ticks + solo.ticksToPreVote()).toBe(following(LATEST).ticksToPreVote());
});

it('keeps the jitter after a disconnection, although skipped ticks are counted later', () => {
  const solo = following(LATEST).step((paxos) => paxos.disconnected(2));
  solo.paxos.skip(4);
  expect(solo.paxos.idleTicks).toBe(0);
  expect(solo.ticksToPreVote()).toBe(2);
});
