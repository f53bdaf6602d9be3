import type { TestMember } from './member.ts';
import { eventually } from './waiting.ts';

/** Returns the leader that expired it. Proposes the expiry again if the client has reconnected. */
export async function expire(
  members: readonly TestMember[],
  sessionId: bigint,
  wasLive: boolean,
): Promise<TestMember> {
  const name = `session 0x${sessionId.toString(16)}`;
  let isKnown = wasLive;
  const find = (): TestMember | null => {
    for (const member of members) {
      const answer = member.expireSession(sessionId);
      if (answer === 'proposed') isKnown = true;
      if (answer !== 'noSession') continue;
      if (isKnown) return member;
      throw new Error(`${name} does not exist: it was closed, has expired or was never created`);
    }
    return null;
  };
  return await eventually(find, () => `no leader is available to expire ${name}`);
}
