import type { Entry } from './entry.ts';
import type { Member, MemberId, Status } from './member.ts';
import type { Envelope } from './messages.ts';

/** `joined` covers new and returning members. `forgotten` means that all record of one is gone. */
export type ChangeKind =
  | 'joined'
  | 'updated'
  | 'suspected'
  | 'cleared'
  | 'died'
  | 'left'
  | 'forgotten';

export interface Change {
  readonly kind: ChangeKind;
  readonly id: MemberId;
  readonly incarnation: number;
  /** As it is now; null once it is not alive. */
  readonly member: Member | null;
}

/** A row of `quoll members`. */
export interface MemberRow {
  readonly id: MemberId;
  readonly status: Status;
  readonly incarnation: number;
  readonly meta: Member['meta'] | null;
}

/** The actions that the driver must perform after a step. */
export interface Output {
  /** Packets may be lost, duplicated or reordered. Messages on one stream stay in order. */
  sends: Envelope[];
  changes: Change[];
  /** Entries to apply: contiguous, in order, and each once. */
  deliveries: Entry[];
  /** No neighbour retains the next entry, so fetch a snapshot, from this member first. */
  fetchFrom: MemberId | null;
}

export function emptyOutput(): Output {
  return { sends: [], changes: [], deliveries: [], fetchFrom: null };
}

/** Shared by all steps without output, which are most ticks. */
export const NOTHING: Output = Object.freeze({
  sends: [],
  changes: [],
  deliveries: [],
  fetchFrom: null,
});
