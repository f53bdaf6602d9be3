import { type AnsweredPoll, serverIdsOf } from '../peer-poll.ts';
import { hasQuorum } from './relatives.ts';
import type { WritesAnswer } from './side-writes.ts';
import type { LineageSummary } from './summary.ts';

/** One of the histories between which an operator chooses. */
export interface ConflictSide {
  readonly name: string;
  readonly servers: readonly number[];
  readonly addresses: readonly string[];
  readonly hasQuorum: boolean;
  /** The last transaction of its most advanced server, also a session's. Null without servers. */
  readonly last: { readonly zxid: number; readonly timeMs: number; readonly znodes: number } | null;
}

/** A side as `quoll resolve` shows it. */
export interface ComparedSide extends ConflictSide {
  /** Whether clients have written to this side since the split. */
  readonly writesSinceSplit: WritesAnswer;
}

export type SideMember = Pick<AnsweredPoll<LineageSummary>, 'serverId' | 'address' | 'reply'>;

export function sideOf(name: string, members: readonly SideMember[]): ConflictSide {
  const details = members.map(({ reply }) => reply.details);
  const [best] = details.toSorted((a, b) => b.zxid - a.zxid);
  return {
    name,
    servers: serverIdsOf(members),
    addresses: [...new Set(members.map(({ address }) => `${address.host}:${address.port}`))],
    hasQuorum: members.some(({ reply }) => hasQuorum(reply)),
    last: best ? { zxid: best.zxid, timeMs: best.timeMs, znodes: best.znodes } : null,
  };
}

export const KEEP_CHOICES = ['old', 'new', 'this', 'other'] as const;

export type Keep = (typeof KEEP_CHOICES)[number];
