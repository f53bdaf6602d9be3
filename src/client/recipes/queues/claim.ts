/** The transactions that claim an item, and those that end the claim. */

import { childPath } from '../../../common/base/path.ts';
import { Err } from '../../../common/protocol/constants.ts';
import type { Stat } from '../../../common/protocol/records.ts';
import type { Client } from '../../client.ts';
import {
  ConnectionLossError,
  errorOf,
  NodeExistsError,
  NoNodeError,
  QuotaExceededError,
  unless,
  ZooKeeperError,
} from '../../errors.ts';
import type { Multi } from '../../multi.ts';
import { isConnectionError } from '../../warnings.ts';
import { cleanUp } from '../common/cleanup.ts';
import { untilGone } from '../common/ephemeral.ts';
import type { AclOptions } from '../common/options.ts';
import { retryOnTransientError, UNLIMITED } from '../common/waiting.ts';
import { LockLostError } from '../locks/session-guard.ts';
import type { Place } from './consumer-place.ts';
import {
  claimName,
  idPrefix,
  itemName,
  markName,
  type Tally,
  tagOf,
  tallyName,
} from './item-names.ts';
import { type FreeItem, SortedItems } from './sorted-items.ts';

/** A queue's `items`. */
export interface Items {
  readonly zk: Client;
  readonly path: string;
  readonly options: AclOptions;
}

/** `beaten`: the item is not as the consumer knew it. `unplaced`: the consumer's place is gone. */
export type ClaimOutcome = 'claimed' | 'beaten' | 'unplaced';

type Transaction = Multi<readonly unknown[]>;

export class Claim {
  readonly item: FreeItem;
  readonly itemPath: string;
  readonly path: string;
  /** Null until the claim is made, and then too if the server has not returned it. */
  stat: Stat | null = null;
  private readonly items: Items;
  private readonly place: Place;
  private readonly tally: Tally;
  /** Whether a transaction that removes the item has had no reply. */
  private mayHaveRemoved = false;

  constructor(items: Items, place: Place, item: FreeItem) {
    const tag = tagOf(place.number, items.zk.newId());
    this.items = items;
    this.place = place;
    this.item = item;
    this.itemPath = this.pathOf(itemName(item.id));
    this.path = this.pathOf(claimName(item.id, tag));
    this.tally = {
      tag,
      attempts: (item.tally?.attempts ?? 0) + 1,
      behind: item.tally?.behind ?? null,
    };
  }

  get attempt(): number {
    return this.tally.attempts;
  }

  private get owner(): bigint {
    return this.place.stat.ephemeralOwner;
  }

  /** Sends the one exclusive write. If it throws, the caller must `abandon` the claim. */
  async make(): Promise<ClaimOutcome> {
    const { zk, options } = this.items;
    const { id, hasMark, tally } = this.item;
    if (zk.sessionId !== this.owner) return 'unplaced';
    const claiming = zk
      .multi()
      .check(this.place.path)
      .check(this.itemPath)
      .createWithStat(this.path, '', { mode: 'ephemeral', ...options });
    if (tally !== null) {
      // Only a znode that does not exist can be created, which proves the last claim over.
      const last = this.pathOf(claimName(id, tally.tag));
      claiming.delete(this.tallyPath(tally)).create(last, '', options).delete(last);
    }
    if (tally === null || !hasMark) claiming.create(this.pathOf(markName(id)), '', options);
    claiming.create(this.tallyPath(this.tally), '', options);
    try {
      this.stat = (await claiming.commit(UNLIMITED))[2].stat;
      return 'claimed';
    } catch (error) {
      if (error instanceof NoNodeError || error instanceof NodeExistsError) {
        return error.failedPart?.index === 0 ? 'unplaced' : 'beaten';
      }
      if (!(error instanceof ConnectionLossError && error.isOutcomeUnknown)) throw error;
    }
    // The lookup is conclusive for the reason that `createOnce` gives.
    this.stat = await retryOnTransientError(zk, async () => {
      await zk.sync(this.path, UNLIMITED);
      return zk.exists(this.path, UNLIMITED);
    });
    return this.stat === null ? 'beaten' : 'claimed';
  }

  /** Undoes, in the background, a claim that was not delivered. It may still be in flight. */
  abandon(): void {
    void cleanUp(this.items.zk, this.path, () => this.giveBack());
  }

  /** Frees the item in its place. The attempt counts. */
  release(): Promise<void> {
    const { zk } = this.items;
    return untilGone(zk, this.owner, () => zk.delete(this.path, UNLIMITED));
  }

  /** Frees the item in its place. The attempt does not count. */
  giveBack(): Promise<void> {
    return this.releaseWith(this.refund());
  }

  /** Takes back the attempt of a claim that is about to end with its session. */
  refundBeforeClose(): void {
    this.refund()
      .check(this.path)
      .commit()
      .catch(() => {});
  }

  /** Frees the item behind all that have this key or a lower one. The attempt counts. */
  sendBehind(key: number): Promise<void> {
    return this.releaseWith(this.retally({ ...this.tally, behind: idPrefix(key) }, true));
  }

  /**
   * Removes the item, in one transaction with the creation of `copy`. Resolves only if this claim
   * has removed it. `created` is the item's czxid, because a recreated directory reuses names.
   */
  async remove(created: number, copy?: { path: string; bytes: Uint8Array }): Promise<void> {
    const { zk, options } = this.items;
    const removal = zk.multi();
    removal.delete(this.path).delete(this.itemPath);
    removal.delete(this.tallyPath(this.tally)).delete(this.pathOf(markName(this.item.id)));
    if (copy !== undefined) removal.create(copy.path, copy.bytes, { sequential: true, ...options });
    try {
      await retryOnTransientError(zk, () => this.commitRemoval(removal), this.owner);
    } catch (error) {
      if (isConnectionError(error)) throw this.sessionEnded();
      if (!(error instanceof NoNodeError) || error.path === copy?.path) throw error;
      if (error.failedPart?.index !== 0) await this.release();
      else if (this.mayHaveRemoved && (await this.isItemGone(created))) return;
      throw new LockLostError(this.path, `${error.path} was deleted`);
    }
  }

  private async commitRemoval(removal: Transaction): Promise<void> {
    // In a new session, a missing claim would not tell whether an earlier attempt was applied.
    if (this.items.zk.sessionId !== this.owner) throw this.sessionEnded();
    try {
      await removal.commit(UNLIMITED);
    } catch (error) {
      if (error instanceof ZooKeeperError && error.isOutcomeUnknown) this.mayHaveRemoved = true;
      throw error;
    }
  }

  /** The answer counts only in the claim's session, in which nobody else can have had the item. */
  private async isItemGone(created: number): Promise<boolean> {
    const { zk } = this.items;
    try {
      const stat = await retryOnTransientError(zk, () => zk.exists(this.itemPath, UNLIMITED));
      if (zk.sessionId === this.owner) return stat?.czxid !== created;
    } catch (error) {
      if (!isConnectionError(error)) throw error;
    }
    throw this.sessionEnded();
  }

  private sessionEnded(): Error {
    const note = 'the session that claimed the item has ended';
    if (!this.mayHaveRemoved) return new LockLostError(this.path, note);
    const { itemPath: path } = this;
    const code = Err.sessionExpired;
    return errorOf({ code, operation: 'done', path, isOutcomeUnknown: true, note });
  }

  private refund(): Transaction {
    return this.retally({ ...this.tally, attempts: this.tally.attempts - 1 }, false);
  }

  private retally(tally: Tally, sequential: boolean): Transaction {
    const { zk, options } = this.items;
    const old = this.tallyPath(this.tally);
    return zk
      .multi()
      .delete(old)
      .create(this.tallyPath(tally), '', { sequential, ...options });
  }

  private releaseWith(change: Transaction): Promise<void> {
    const { zk } = this.items;
    change.delete(this.path);
    return untilGone(zk, this.owner, async () => {
      // Without its tally, or if a quota refuses the new one, the claim must still end.
      if ((await unless(change.commit(UNLIMITED), NoNodeError, QuotaExceededError)) === null) {
        await zk.delete(this.path, UNLIMITED);
      }
    });
  }

  private tallyPath(tally: Tally): string {
    return this.pathOf(tallyName(this.item.id, tally));
  }

  private pathOf(name: string): string {
    return childPath(this.items.path, name);
  }
}

/** Deletes records that a listing has shown to be litter. A later listing finds any that remain. */
export function sweep(items: Items, litter: FreeItem): void {
  removalOfRecords(items, litter)
    .commit()
    .catch(() => {});
}

/**
 * Makes room in a quota by deleting the records of one item without a claim, which then counts as
 * new. Otherwise records could fill the quota for good, because only a claim leads to their
 * removal. False if there are none.
 */
export async function forgetAttempts(items: Items, signal: AbortSignal): Promise<boolean> {
  const limits = { signal, ...UNLIMITED };
  // Only a listing proves that a tally's claim is over without creating a znode.
  const listing = await unless(items.zk.getChildrenUnlimited(items.path, limits), NoNodeError);
  const names = new SortedItems(listing?.children ?? []);
  const item = names.litter()[0] ?? [...names.freeItems()].findLast(({ tally }) => tally !== null);
  if (item === undefined) return false;
  await unless(removalOfRecords(items, item).commit(limits), NoNodeError);
  return true;
}

function removalOfRecords({ zk, path }: Items, { id, hasMark, tally }: FreeItem): Transaction {
  const removal = zk.multi();
  if (tally !== null) removal.delete(childPath(path, tallyName(id, tally)));
  if (hasMark) removal.delete(childPath(path, markName(id)));
  return removal;
}
