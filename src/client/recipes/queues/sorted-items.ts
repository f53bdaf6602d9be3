import { ITEM, itemName, keyOf, markName, parseChild, type Tally } from './item-names.ts';

/** An item without a claim, as a consumer knows it. */
export interface FreeItem {
  readonly id: string;
  /** Its priority, or the time at which it is due. */
  readonly key: number;
  readonly hasMark: boolean;
  readonly tally: Tally | null;
}

/** The children of a queue's `items`, with the items that have no claim in order of delivery. */
export class SortedItems {
  private readonly names = new Set<string>();
  /** The number of claims, by id. A consumer of version 0.11.0 may briefly add a second. */
  private readonly claims = new Map<string, number>();
  /** The number of claims, by consumer. */
  private readonly holders = new Map<string, number>();
  private readonly tallies = new Map<string, Tally>();
  /** Results of `rankOf`. The last is delivered first, which makes its removal cheap. */
  private readonly free: string[] = [];

  constructor(names: readonly string[]) {
    for (const name of names) this.record(name, true);
    for (const name of names) {
      const rank = ITEM.test(name) ? this.rankIfFree(name.slice('item-'.length)) : null;
      if (rank !== null) this.free.push(rank);
    }
    this.free.sort().reverse();
  }

  get size(): number {
    return this.names.size;
  }

  hasItem(id: string): boolean {
    return this.names.has(itemName(id));
  }

  jobsOf(consumer: string): number {
    return this.holders.get(consumer) ?? 0;
  }

  hasHolderBesides(consumer: string): boolean {
    return this.holders.size > (this.holders.has(consumer) ? 1 : 0);
  }

  *freeItems(): Generator<FreeItem, void, undefined> {
    for (let i = this.free.length - 1; i >= 0; i--) {
      const rank = this.free[i] as string;
      yield this.describe(rank.slice(rank.indexOf(' ') + 1));
    }
  }

  /** Whether nothing has happened to an item since `freeItems` returned it. */
  isUnchanged({ id, hasMark, tally }: FreeItem): boolean {
    const now = this.describe(id);
    return this.rankIfFree(id) !== null && now.hasMark === hasMark && now.tally === tally;
  }

  /**
   * The records of attempts that no claim will delete: those of an item that an operator or version
   * 0.11.0 has removed, and a mark without a tally, with which its item could never be claimed.
   */
  litter(): FreeItem[] {
    const ids = new Set(this.tallies.keys());
    for (const name of this.names) {
      const child = name.startsWith('tried-') ? parseChild(name) : null;
      if (child !== null) ids.add(child.id);
    }
    const isInUse = (id: string): boolean =>
      this.claims.has(id) || (this.hasItem(id) && this.tallies.has(id));
    return [...ids].filter((id) => !isInUse(id)).map((id) => this.describe(id));
  }

  /** Applies the creation or deletion of a child. */
  apply(name: string, exists: boolean): void {
    if (this.names.has(name) === exists) return;
    const id = parseChild(name)?.id;
    const before = id === undefined ? null : this.rankIfFree(id);
    this.record(name, exists);
    const after = id === undefined ? null : this.rankIfFree(id);
    if (before === after) return;
    if (before !== null) this.free.splice(this.countAfter(before), 1);
    if (after !== null) this.free.splice(this.countAfter(after), 0, after);
  }

  private record(name: string, exists: boolean): void {
    if (exists) this.names.add(name);
    else this.names.delete(name);
    const child = parseChild(name);
    if (child?.is === 'claim') {
      count(this.claims, child.id, exists);
      if (child.consumer !== null) count(this.holders, child.consumer, exists);
    } else if (child?.is === 'tally') {
      if (exists) this.tallies.set(child.id, child.tally);
      else this.tallies.delete(child.id);
    }
  }

  private describe(id: string): FreeItem {
    const tally = this.tallies.get(id) ?? null;
    return { id, key: keyOf(id), hasMark: this.names.has(markName(id)), tally };
  }

  /** Null unless the item is free. */
  private rankIfFree(id: string): string | null {
    if (this.claims.has(id) || !this.hasItem(id)) return null;
    return rankOf(id, this.tallies.get(id) ?? null);
  }

  /** The number of free items that are delivered after this rank. */
  private countAfter(rank: string): number {
    let low = 0;
    let high = this.free.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.free[middle] as string) > rank) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function precedes(one: FreeItem, other: FreeItem): boolean {
  return rankOf(one.id, one.tally) < rankOf(other.id, other.tally);
}

/** A text that sorts in order of delivery, and ends with the id. */
function rankOf(id: string, tally: Tally | null): string {
  // ZooKeeper's negative numbers follow the end of the counter.
  const place = (tally?.behind ?? id).replace('--', '-~');
  return place === id ? id : `${place} ${id}`;
}

function count(counts: Map<string, number>, key: string, isAdded: boolean): void {
  const total = (counts.get(key) ?? 0) + (isAdded ? 1 : -1);
  if (total === 0) counts.delete(key);
  else counts.set(key, total);
}
