/**
 * What the `take` calls of one client share for one queue: a place among the consumers, a copy of
 * the items' names, and the choice of the next item. The calls choose one after another, in order
 * of arrival, and then claim at the same time.
 */

import { childPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { QuotaExceededError } from '../../errors.ts';
import { Listeners } from '../../listeners.ts';
import type { AclOptions } from '../common/options.ts';
import { nextNotification } from '../common/waiting.ts';
import { isUnique, ranksOf } from '../locks/arrival-order.ts';
import { Choice } from './choice.ts';
import { Claim, forgetAttempts, type Items, sweep } from './claim.ts';
import { ConsumerPlaces, type Place } from './consumer-place.ts';
import { FollowedDirectory } from './followed-directory.ts';
import { ITEM, itemName } from './item-names.ts';
import { type FreeItem, precedes, SortedItems } from './sorted-items.ts';
import { Turns } from './turns.ts';

/** A queue has no `close`, so a consumer without a call or a job leaves after this time. */
const LINGER_MS = 1_000;
/** With this many children, the copy is worth keeping for longer. */
const LONG_QUEUE = 200;
const LONG_LINGER_MS = 60_000;
/** How often the first consumer checks that no event was hidden. Later ones check less often. */
const VERIFY_MS = 2_000;
const VERIFY_MAX_MS = 60_000;

/** The items that one `take` accepts. */
export interface Wanted {
  /** The ids of items to pass over. Those that no longer exist are removed from it. */
  readonly skipped: Set<string>;
  /** The time until an item with this key is due. */
  readonly delayMs: (key: number) => number;
}

/** The progress of one call's search for an item. */
interface Search {
  readonly wanted: Wanted;
  hasWaited: boolean;
  /** Since when it has left work to the consumers ahead of it, and which. */
  deferred: { readonly what: string; readonly sinceMs: number } | null;
}

interface Chosen {
  readonly claim: Claim;
  readonly place: Place;
  readonly isFirst: boolean;
}

/** By client, then by path and ACL, so that tasks that each create a queue object share one. */
const CONSUMERS = new WeakMap<Client, Map<string, Consumer>>();

export class Consumer {
  private readonly zk: Client;
  private readonly items: Items;
  private readonly directory: FollowedDirectory<SortedItems>;
  private readonly places: ConsumerPlaces;
  private readonly changes: Listeners<void> = new Listeners();
  private readonly turns = new Turns();
  private readonly choice = new Choice();
  /** The ids of the items for which a claim is in flight. */
  private readonly claiming = new Set<string>();
  private readonly unregister: () => void;
  private place: Place | null = null;
  private verifiedAtMs = 0;
  /** The calls and jobs that use it. */
  private users = 0;
  private stopTimer = (): void => {};

  private constructor(zk: Client, path: string, options: AclOptions, unregister: () => void) {
    this.zk = zk;
    this.items = { zk, path: childPath(path, 'items'), options };
    this.places = new ConsumerPlaces(zk, childPath(path, 'locks'), options);
    this.directory = new FollowedDirectory(zk, {
      ...this.items,
      build: (names) => new SortedItems(names),
      onChange: () => this.changes.tell(),
      needsChanges: true,
    });
    const stopStates = zk.onState(({ state }) => {
      if (state === 'closed' && this.users === 0) this.end();
      else if (state !== 'connected') this.stopWatches();
    });
    this.unregister = () => {
      stopStates();
      unregister();
    };
  }

  /** Call `use` on the result at once. */
  static of(zk: Client, path: string, options: AclOptions): Consumer {
    const consumers = CONSUMERS.get(zk) ?? new Map<string, Consumer>();
    const key = JSON.stringify([path, options.acl]);
    const consumer =
      consumers.get(key) ?? new Consumer(zk, path, options, () => consumers.delete(key));
    CONSUMERS.set(zk, consumers.set(key, consumer));
    return consumer;
  }

  /** Keeps the consumer until the returned function is called, which must happen once. */
  use(): () => void {
    this.users += 1;
    this.stopTimer();
    return () => {
      this.users -= 1;
      if (this.users === 0) this.linger();
    };
  }

  /** Waits for an item and claims it. Throws if the connection or the session is lost. */
  async claim(wanted: Wanted, signal: AbortSignal): Promise<Claim> {
    for (let mayYield = true; ; ) {
      const chosen = await this.turns.run(signal, () => this.choose(wanted, signal));
      if ((await this.orMakeRoom(this.make(chosen, signal), signal)) !== true) continue;
      // The reply follows the event of every earlier `put`, which the choice may have preceded.
      const [first] = this.directory.isStale ? [] : this.due(wanted, 1).items;
      const isOvertaken = first !== undefined && precedes(first, chosen.claim.item);
      if (!(isOvertaken && chosen.isFirst && mayYield)) return chosen.claim;
      mayYield = false;
      chosen.claim.abandon();
    }
  }

  private async make({ claim, place }: Chosen, signal: AbortSignal): Promise<boolean> {
    const { zk, directory, choice } = this;
    const sentAtMs = zk.clock.monotonicMs();
    const making = claim.make().finally(() => {
      this.claiming.delete(claim.item.id);
      this.changes.tell();
    });
    const outcome = await unlessAborted(making, signal).catch((error: unknown) => {
      claim.abandon();
      throw error;
    });
    const nowMs = zk.clock.monotonicMs();
    choice.noteRoundTrip(nowMs - sentAtMs);
    if (outcome === 'claimed') choice.noteWin();
    if (outcome === 'unplaced' && this.place === place) this.place = null;
    if (outcome === 'beaten') {
      // The events of a rival's claim precede the reply, unless they are hidden or not followed.
      if (directory.names.isUnchanged(claim.item)) directory.isStale = true;
      choice.noteLoss(nowMs);
    }
    return outcome === 'claimed';
  }

  /** Null if a quota has refused the write, and has more room now. */
  private async orMakeRoom<T>(write: Promise<T>, signal: AbortSignal): Promise<T | null> {
    try {
      return await write;
    } catch (error) {
      if (error instanceof QuotaExceededError && (await forgetAttempts(this.items, signal))) {
        return null;
      }
      throw error;
    }
  }

  private async choose(wanted: Wanted, signal: AbortSignal): Promise<Chosen> {
    const search: Search = { wanted, hasWaited: false, deferred: null };
    for (;;) {
      const place = await this.join(signal);
      const listingDelayMs = this.listingDelayMs(search, place);
      if (listingDelayMs <= 0) await this.refresh(place, search, signal);
      const found = listingDelayMs > 0 ? listingDelayMs : this.find(search, place);
      if (typeof found === 'number') {
        search.hasWaited = true;
        await this.awaitChange(found, signal);
        continue;
      }
      const item = found.isFirst ? await this.oldestLike(found.item, wanted) : found.item;
      this.claiming.add(item.id);
      return { claim: new Claim(this.items, place, item), place, isFirst: found.isFirst };
    }
  }

  private async join(signal: AbortSignal): Promise<Place> {
    const { zk, directory } = this;
    // A create that is queued while disconnected would still be sent after the caller gives up.
    if (zk.state !== 'connected') await zk.connected({ signal });
    if (this.place?.stat.ephemeralOwner === zk.sessionId) return this.place;
    const startedAtMs = zk.clock.monotonicMs();
    directory.follow();
    const place = await this.orMakeRoom(this.places.join(signal), signal);
    if (place === null) return this.join(signal);
    // Joining takes about three round trips.
    this.choice.noteRoundTrip((zk.clock.monotonicMs() - startedAtMs) / 3);
    const wasCurrent = directory.isFollowed && !directory.isStale;
    // The first claim must know of every claim that version 0.11.0 made before the place was taken.
    if (!wasCurrent || !(await directory.verify(signal).catch(() => false))) {
      directory.isStale = true;
    }
    this.place = place;
    return place;
  }

  private async refresh(place: Place, search: Search, signal: AbortSignal): Promise<void> {
    const { zk, directory } = this;
    await this.places.refresh(signal);
    if (directory.isFollowed && !directory.isStale) {
      if (this.untilVerifyMs(place) > 0) return;
      await directory.verify(signal);
    }
    // A one-shot watch may not have fired yet for a `put` that precedes the call.
    if (directory.isStale || (!directory.isFollowed && !search.hasWaited)) {
      await directory.list(signal);
      for (const litter of directory.names.litter()) sweep(this.items, litter);
      search.deferred = null;
    }
    this.verifiedAtMs = zk.clock.monotonicMs();
  }

  /** The item to claim now, or the longest time to wait for a change. */
  private find(search: Search, place: Place): { item: FreeItem; isFirst: boolean } | number {
    const { zk, choice, places, directory } = this;
    const nowMs = zk.clock.monotonicMs();
    // The waiting consumers share out new items by their places, and busy ones choose at random.
    const ahead = search.hasWaited && places.areCurrent ? this.countAhead(place) : 0;
    const isAlone = places.areCurrent && places.numbers().length === 1;
    const window = search.hasWaited && places.areCurrent ? 1 : choice.windowAt(nowMs, isAlone);
    const { items, nextMs } = this.due(search.wanted, ahead + window);
    const waitMs = directory.isStale ? 0 : Math.min(nextMs, this.untilVerifyMs(place));
    const [first] = items;
    if (first === undefined) {
      search.deferred = null;
      return waitMs;
    }
    // Until another consumer has a job, all those ahead may be dead, and then the order is exact.
    const shared = directory.names.hasHolderBesides(place.number) ? items.length : 1;
    if (ahead >= shared) {
      const delayMs = this.defer(search, first.id, choice.turnDelayMs(ahead - shared));
      return delayMs > 0 ? Math.min(delayMs, waitMs) : { item: first, isFirst: true };
    }
    const random = window === 1 ? 0 : Number.parseInt(zk.newId().slice(0, 8), 16);
    const item = choice.pick(items, ahead + (random % items.length), nowMs);
    return { item, isFirst: ahead + window === 1 };
  }

  /** Up to `count` of the first items that are due, and the time until the next one is. */
  private due({ skipped, delayMs }: Wanted, count: number): { items: FreeItem[]; nextMs: number } {
    const { names } = this.directory;
    // Names are reused after the empty container is removed.
    for (const id of skipped) if (!names.hasItem(id)) skipped.delete(id);
    const items: FreeItem[] = [];
    for (const item of names.freeItems()) {
      if (skipped.has(item.id) || this.claiming.has(item.id)) continue;
      const nextMs = delayMs(item.key);
      if (nextMs > 0) return { items, nextMs };
      if (items.push(item) === count) break;
    }
    return { items, nextMs: Number.POSITIVE_INFINITY };
  }

  /** At the end of the sequence counter, only the czxid tells which item of a key is the oldest. */
  private async oldestLike(first: FreeItem, wanted: Wanted): Promise<FreeItem> {
    if (isUnique(Number(ITEM.exec(itemName(first.id))?.[1]))) return first;
    const all = this.due(wanted, Number.POSITIVE_INFINITY).items;
    const alike = all.filter(({ key, tally }) => key === first.key && !tally?.behind);
    const names = alike.map(({ id }) => itemName(id));
    const ranks = await ranksOf(this.zk, this.items.path, names, ITEM);
    const rankOf = ({ id }: FreeItem): number => ranks.get(itemName(id)) ?? Number.MAX_VALUE;
    return alike.sort((a, b) => rankOf(a) - rankOf(b))[0] ?? first;
  }

  /** The consumers that hold fewer jobs, or as many and have an earlier place. */
  private countAhead({ number }: Place): number {
    const { names } = this.directory;
    const own = names.jobsOf(number);
    const isAhead = (one: string): boolean =>
      names.jobsOf(one) < own || (names.jobsOf(one) === own && one < number);
    return this.places.numbers().filter(isAhead).length;
  }

  private listingDelayMs(search: Search, place: Place): number {
    const { isStale, isFollowed } = this.directory;
    if (!search.hasWaited || !isStale || isFollowed) return 0;
    return this.defer(search, 'listing', this.choice.listingDelayMs(this.countAhead(place)));
  }

  /** The rest of `delayMs`, which began when the search first deferred `what`. */
  private defer(search: Search, what: string, delayMs: number): number {
    const nowMs = this.zk.clock.monotonicMs();
    if (search.deferred?.what !== what) search.deferred = { what, sinceMs: nowMs };
    return search.deferred.sinceMs + delayMs - nowMs;
  }

  private untilVerifyMs(place: Place): number {
    if (!this.directory.isFollowed) return Number.POSITIVE_INFINITY;
    const everyMs = Math.min(VERIFY_MS * (1 + this.countAhead(place)) ** 2, VERIFY_MAX_MS);
    return this.verifiedAtMs + everyMs - this.zk.clock.monotonicMs();
  }

  private async awaitChange(limitMs: number, signal: AbortSignal): Promise<void> {
    if (limitMs <= 0) return;
    const wake = (): void => this.changes.tell();
    const isLimited = Number.isFinite(limitMs);
    const stopTimer = isLimited ? this.zk.clock.after(Math.ceil(limitMs), wake) : () => {};
    await nextNotification(this.changes, signal).finally(stopTimer);
  }

  private linger(): void {
    const { zk, directory } = this;
    const leave = (): void => {
      this.leave();
      const isKept = directory.isFollowed && directory.names.size >= LONG_QUEUE;
      if (isKept) this.stopTimer = zk.clock.after(LONG_LINGER_MS - LINGER_MS, () => this.end());
      else this.end();
    };
    if (zk.state === 'closed') this.end();
    else this.stopTimer = zk.clock.after(LINGER_MS, leave);
  }

  private leave(): void {
    this.places.stop();
    if (this.place !== null) this.places.leave(this.place);
    this.place = null;
  }

  private stopWatches(): void {
    this.places.stop();
    this.directory.stop();
  }

  private end(): void {
    this.stopTimer();
    this.leave();
    this.directory.stop();
    this.unregister();
  }
}
