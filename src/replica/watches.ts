import { Summary } from '../base/summary.ts';
import { utf8Decode } from '../base/utf8.ts';
import { Event } from '../protocol/constants.ts';
import type { Acl } from '../state/acl.ts';
import { ChangeKind, type Changes } from '../state/outcome.ts';
import { SEE } from '../state/policy/place.ts';
import type { Tenant } from '../state/policy/policy.ts';
import type { WatchedPaths } from './watched-paths.ts';

/** How a connection watches a path. ZooKeeper's two tables, folded into one set of bits. */
export const WatchMode = {
  /** One-shot, set by getData and exists. */
  data: 1,
  /** One-shot, set by getChildren. */
  child: 2,
  persistent: 4,
  recursive: 8,
} as const;

export const DATA_TABLE: number = WatchMode.data | WatchMode.persistent | WatchMode.recursive;
const CHILD_TABLE = WatchMode.child | WatchMode.persistent;
/** Event types of watches are 1 to 4. */
const EVENT_TYPES = 5;
/** Heap estimates, with hash table slack: a path without its text, and one watcher of it. */
const PATH_BYTES = 320;
const WATCHER_BYTES = 80;

/** About 140 watches. A connection with no more holds few, and may use the reserve. */
export const FEW_WATCHES_BYTES = 65_536;

/** The most heap that `count` new watches take, if their paths have `chars` characters in total. */
export function watchBytes(count: number, chars: number): number {
  return count * (PATH_BYTES + WATCHER_BYTES) + 2 * chars;
}

/** A client connection that holds watches. */
export interface Watcher {
  /** Paths this watcher watches, kept by `Watches` so that a closed connection is forgotten. */
  readonly watched: WatchedPaths<PathWatch>;
  /** Owned by `Watches`: the heap that its watches would take if no other watcher shared them. */
  watchedBytes: number;
  /** Owned by `Watches`: the last trigger that reached this watcher. */
  lastTrigger: number;
  /** Where `Watches` counts the watched paths of its tenant. */
  readonly account?: { watches: number } | null;
  /** Null without a tenant policy. */
  readonly tenant: Tenant | null;
  aclAllowsRead(acl: Acl): boolean;
  notify(type: number, path: Uint8Array, from: number, to: number, zxid: number): void;
}

/** All watchers of one path. */
export interface PathWatch {
  readonly path: string;
  readonly modes: Map<Watcher, number>;
}

/**
 * The watches of one replica's connections. They live in memory only. An unwatched write costs one
 * comparison. A watched one costs a lookup of its path and, if there are recursive watches, of its
 * ancestors.
 */
export class Watches {
  private readonly paths = new Map<string, PathWatch>();
  /** The watchers that hold more than a few. */
  private readonly largeHolders = new Set<Watcher>();
  private recursive = 0;
  private trigger = 0;
  /** Where the path of the changed znode ends. An event of its parent has a shorter one. */
  private changedTo = 0;
  /** Watchers of each path, in ZooKeeper's two tables. */
  dataCount = 0;
  childCount = 0;
  /** Notifications per event, by event type. Events without watchers are not recorded. */
  readonly told: readonly Summary[] = Array.from({ length: EVENT_TYPES }, () => new Summary());
  private notifications = 0;
  /** Estimated heap of all watches. */
  heapBytes = 0;

  get count(): number {
    return this.dataCount + this.childCount;
  }

  get pathCount(): number {
    return this.paths.size;
  }

  /** Returns how many connections watch `path` now. */
  add(watcher: Watcher, path: string, mode: number): number {
    let entry = this.paths.get(path);
    if (entry === undefined) {
      entry = { path, modes: new Map() };
      this.paths.set(path, entry);
      this.heapBytes += PATH_BYTES + 2 * path.length;
    }
    const before = entry.modes.get(watcher) ?? 0;
    if ((before & mode) !== mode) this.store(entry, watcher, before, before | mode);
    return entry.modes.size;
  }

  /** The modes in which `watcher` watches exactly `path`. */
  modesOf(watcher: Watcher, path: string): number {
    return this.paths.get(path)?.modes.get(watcher) ?? 0;
  }

  remove(watcher: Watcher, path: string, mode: number): void {
    const entry = this.paths.get(path);
    const before = entry?.modes.get(watcher) ?? 0;
    if (entry !== undefined) this.store(entry, watcher, before, before & ~mode);
  }

  /** Forgets a connection. */
  drop(watcher: Watcher): void {
    for (const entry of [...watcher.watched]) {
      this.store(entry, watcher, entry.modes.get(watcher) ?? 0, 0);
    }
  }

  /** Null if all watchers hold few watches. */
  largestHolder(): Watcher | null {
    let largest: Watcher | null = null;
    for (const watcher of this.largeHolders) {
      if (watcher.watchedBytes > (largest?.watchedBytes ?? 0)) largest = watcher;
    }
    return largest;
  }

  entries(): IterableIterator<PathWatch> {
    return this.paths.values();
  }

  /** Notifies watchers of the changes of one command, in order. */
  match(changes: Changes, zxid: number): void {
    if (this.paths.size === 0) return;
    for (let i = 0; i < changes.count; i++) this.matchOne(changes, i, zxid);
  }

  private matchOne(changes: Changes, i: number, zxid: number): void {
    const bytes = changes.pathBuffer(i);
    const from = changes.pathFrom(i);
    const to = changes.pathTo(i);
    const acl = changes.acl(i);
    const kind = changes.kind(i);
    const path = utf8Decode(bytes, from, to);
    this.changedTo = to;
    this.trigger++;
    if (kind === ChangeKind.dataChanged) {
      this.fire(path, DATA_TABLE, Event.nodeDataChanged, acl, bytes, from, to, zxid);
      return;
    }
    const created = kind === ChangeKind.created;
    const type = created ? Event.nodeCreated : Event.nodeDeleted;
    this.fire(path, DATA_TABLE, type, acl, bytes, from, to, zxid);
    // Reuse the trigger number, so that a watcher in both tables gets the deletion only once.
    if (!created) this.fire(path, CHILD_TABLE, type, acl, bytes, from, to, zxid);
    this.trigger++;
    const slash = path.lastIndexOf('/');
    const parent = slash === 0 ? '/' : path.slice(0, slash);
    const parentTo = slash === 0 ? from + 1 : bytes.lastIndexOf(0x2f, to - 1);
    const parentAcl = changes.parentAcl(i);
    this.fire(
      parent,
      CHILD_TABLE,
      Event.nodeChildrenChanged,
      parentAcl,
      bytes,
      from,
      parentTo,
      zxid,
    );
  }

  private fire(
    path: string,
    table: number,
    type: number,
    acl: Acl,
    bytes: Uint8Array,
    from: number,
    to: number,
    zxid: number,
  ): void {
    const notifications = this.notifications;
    const exact = this.paths.get(path);
    if (exact !== undefined) {
      for (const [watcher, modes] of exact.modes) {
        if ((modes & table) === 0 || this.hides(watcher, bytes, from, to)) continue;
        // Remove the watch first: notifying a slow client may close it and drop all its watches.
        const oneShot = table === DATA_TABLE ? WatchMode.data : WatchMode.child;
        if (modes & oneShot) this.store(exact, watcher, modes, modes & ~oneShot);
        this.emit(watcher, type, acl, bytes, from, to, zxid);
      }
    }
    if (this.recursive > 0 && table === DATA_TABLE) {
      this.fireAncestors(path, type, acl, bytes, from, to, zxid);
    }
    if (this.notifications > notifications)
      this.told[type]?.record(this.notifications - notifications);
  }

  private fireAncestors(
    path: string,
    type: number,
    acl: Acl,
    bytes: Uint8Array,
    from: number,
    to: number,
    zxid: number,
  ): void {
    let ancestor = path;
    while (ancestor.length > 1) {
      const slash = ancestor.lastIndexOf('/');
      ancestor = slash === 0 ? '/' : ancestor.slice(0, slash);
      const entry = this.paths.get(ancestor);
      if (entry === undefined) continue;
      for (const [watcher, modes] of entry.modes) {
        if ((modes & WatchMode.recursive) === 0 || this.hides(watcher, bytes, from, to)) continue;
        this.emit(watcher, type, acl, bytes, from, to, zxid);
      }
    }
  }

  /** A change that the policy hides does not use up a watch, which would otherwise be lost. */
  private hides({ tenant }: Watcher, bytes: Uint8Array, from: number, to: number): boolean {
    if (tenant === null) return false;
    if (!tenant.may(SEE, bytes, from, this.changedTo)) return true;
    return to !== this.changedTo && !tenant.may(SEE, bytes, from, to);
  }

  private emit(
    watcher: Watcher,
    type: number,
    acl: Acl,
    bytes: Uint8Array,
    from: number,
    to: number,
    zxid: number,
  ): void {
    if (watcher.lastTrigger === this.trigger) return;
    watcher.lastTrigger = this.trigger;
    if (!watcher.aclAllowsRead(acl)) return;
    this.notifications++;
    watcher.notify(type, bytes, from, to, zxid);
  }

  private charge(watcher: Watcher, { path }: PathWatch, sign: number): void {
    const wasLarge = watcher.watchedBytes > FEW_WATCHES_BYTES;
    this.heapBytes += sign * WATCHER_BYTES;
    if (watcher.account) watcher.account.watches += sign;
    watcher.watchedBytes += sign * watchBytes(1, path.length);
    if (wasLarge === watcher.watchedBytes > FEW_WATCHES_BYTES) return;
    if (wasLarge) this.largeHolders.delete(watcher);
    else this.largeHolders.add(watcher);
  }

  private store(entry: PathWatch, watcher: Watcher, before: number, after: number): void {
    this.dataCount += Number(isIn(DATA_TABLE, after)) - Number(isIn(DATA_TABLE, before));
    this.childCount += Number(isIn(CHILD_TABLE, after)) - Number(isIn(CHILD_TABLE, before));
    this.recursive += ((after & WatchMode.recursive) - (before & WatchMode.recursive)) / 8;
    if (before === 0 || after === 0)
      this.charge(watcher, entry, Math.sign(after) - Math.sign(before));
    if (after !== 0) {
      entry.modes.set(watcher, after);
      if (before === 0) watcher.watched.add(entry);
      return;
    }
    entry.modes.delete(watcher);
    watcher.watched.delete(entry);
    if (entry.modes.size > 0) return;
    this.paths.delete(entry.path);
    this.heapBytes -= PATH_BYTES + 2 * entry.path.length;
  }
}

function isIn(table: number, modes: number): boolean {
  return (modes & table) !== 0;
}
