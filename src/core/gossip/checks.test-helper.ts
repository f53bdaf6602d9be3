import { equalBytes } from '../../common/base/bytes.ts';
import { GOSSIP_ENCRYPTION_BYTES, GOSSIP_PACKET_BYTES_MAX } from '../../common/base/limits.ts';
import type { BroadcastEntry } from './entry.ts';
import type { MemberId } from './member.ts';
import type { GossipMessage } from './messages.ts';
import type { MemberChange } from './output.ts';

/** A violated invariant. The message says which and where. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

export function check(condition: boolean, invariant: string, detail: string): asserts condition {
  if (!condition) throw new Violation(`${invariant}: ${detail}`);
}

/** Only a member itself raises its incarnation; `truth` is the member's own. */
export function checkIncarnations(
  message: GossipMessage,
  truth: (id: MemberId) => number | undefined,
): void {
  if (!('facts' in message)) return;
  for (const { id, incarnation } of message.facts) {
    const own = truth(id);
    check(own !== undefined, 'nobody is invented', id);
    check(incarnation <= own, 'only the subject raises its incarnation', `${id} ${incarnation}`);
  }
}

/** A packet must fit the size limit, including encryption. */
export function checkSize(bytes: number, stream: boolean): void {
  const isShort = bytes <= GOSSIP_PACKET_BYTES_MAX - GOSSIP_ENCRYPTION_BYTES;
  check(stream || isShort, 'packets fit', `${bytes} bytes`);
}

/** SWIM 4.2: a dead incarnation stays dead, until its tombstone is reaped. One per observer. */
export class TombstoneChecker {
  private readonly dead = new Map<MemberId, number>();

  changed({ kind, id, incarnation }: MemberChange): void {
    if (kind === 'died' || kind === 'left') this.dead.set(id, incarnation);
    else if (kind === 'forgotten') this.dead.delete(id);
    else {
      const grave = this.dead.get(id);
      check(
        grave === undefined || incarnation > grave,
        'no dead incarnation rises',
        `${id} ${incarnation} ${kind} after ${grave}`,
      );
      this.dead.delete(id);
    }
  }
}

/** What is delivered is a prefix of what was committed. */
export function checkDelivery(
  entry: BroadcastEntry,
  last: number,
  log: readonly BroadcastEntry[],
): void {
  check(entry.slot === last + 1, 'no slot is left out', `${entry.slot} after ${last}`);
  const committed = log[entry.slot - 1];
  check(committed !== undefined, 'nothing uncommitted is delivered', `slot ${entry.slot}`);
  const isSame = equalBytes(entry.hash, 0, committed.hash, 0, committed.hash.length);
  check(isSame, 'one history', `slot ${entry.slot}`);
}
