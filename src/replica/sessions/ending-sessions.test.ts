import { expect, it } from 'vitest';
import { TestGroup } from '../group.test-helper.ts';

const TIMEOUT_MS = 16_000;

it.each([1, 3])(
  'the leader of %d stops answering a session as soon as it proposes its expiry',
  (count) => {
    const group = new TestGroup(count);
    const leader = count === 1 ? 1 : group.leader();
    const [busy, silent] = [group.client(leader, 60_000), group.client(leader, TIMEOUT_MS)];
    const { attachment } = silent;
    if (attachment === null) throw new Error('no session');
    group.clock.advance(150);
    // The session's timer runs from now, although the report that includes it is sent 2 s later.
    attachment.lease.heardMs = group.clock.monotonicMs();
    group.clock.advance(2_200);
    for (const id of group.members.keys()) group.store(id).automatic = false;
    for (const path of ['/a', '/b', '/c']) group.create(leader, busy, path, 'x'.repeat(1_000_000));
    group.clock.advance((TIMEOUT_MS * 5) / 4 - 1_000);
    const { freshness, clock, state } = group.replica(leader);
    freshness.mayAnswer(attachment, clock.monotonicMs());
    group.clock.advance(200);
    expect(state.sessions.size).toBe(2);
    expect(silent.told).toContain('detached');
  },
);
