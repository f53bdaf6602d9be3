// A client must get a watch event before any reply that shows the change. Sending every event
// during apply would guarantee that, but one write can have thousands of watchers, and would then
// stall the event loop long enough to miss heartbeats.
//
// So the two steps are separate. A change is always matched with its watchers before the next
// command is applied and before any watch is set, which fixes who gets the event. The events are
// then sent at once, or wait in an inbox for each connection if the turn has had many. A
// connection's inbox is emptied before its next reply. If matching alone takes too long, the
// command pauses until the next turn. `README.md` lists the rules that hide this from clients.

import { CHECKS, check } from '../../../common/base/check.ts';
import { Summary } from '../../../common/base/summary.ts';
import { utf8Encode, utf8Write } from '../../../common/base/utf8.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { slicesOf, type Work } from '../../../common/io/slices.ts';
import { Event } from '../../../common/protocol/constants.ts';
import { Acl } from '../../../core/state/acl.ts';
import { ChangeKind, type ChangeList } from '../../../core/state/outcome.ts';
import { EventSeries, WatchEventBacklog } from './backlog.ts';
import { isHidden, recordNotified, sendEvent, type TriggeredWatchEvent } from './event.ts';
import { WatchTable } from './table.ts';
import { CHILD_TABLE, DATA_TABLE, type Watcher, WatchMode } from './watcher.ts';

/** Event types of watches are 1 to 4. */
const EVENT_TYPES = 5;
/** An event that would take a turn beyond so many notifications goes to the backlog. */
const DIRECT_PER_TURN = 8_192;
/** Once a turn has matched so many watches, the remaining changes of a command wait. */
const MATCHES_PER_TURN = 12_288;
/** Sending an event to so few watchers costs no more than keeping it. */
const FEW_WATCHERS = 4;
/** Watches that are released in one step, and in one unit of cost. */
const RELEASE_STEP = 64;
const RELEASES_PER_UNIT = 3;
const SLASH = 0x2f;
const NO_ACL = new Acl([]);
const SCRATCH = new Uint8Array(3_072);

export type WatchTuning = Pick<WatchManager, 'directPerTurn' | 'matchesPerTurn' | 'fewWatchers'>;

export interface WatchManagerOptions {
  readonly clock: Pick<Clock, 'afterTurn'>;
  readonly turn: { readonly number: number };
  /** The secret key of the table's hash function. */
  readonly hashKey: readonly [number, number];
  /** Absent: the defaults. */
  readonly tuning?: WatchTuning | undefined;
}

/** The watches of one replica's connections. They live in memory only. */
export class WatchManager {
  readonly table: WatchTable;
  /** Notifications per event, by event type. Events without watchers are not recorded. */
  readonly told: readonly Summary[] = Array.from({ length: EVENT_TYPES }, () => new Summary());
  directPerTurn: number;
  matchesPerTurn: number;
  fewWatchers: number;
  /** True from when `match` returns false until `resume` returns true. */
  isPaused = false;
  private backlogBytesMax = Number.POSITIVE_INFINITY;
  private readonly options: WatchManagerOptions;
  private readonly backlog: WatchEventBacklog;
  /** Series that further events may join, by the table and the paths that they have matched. */
  private readonly recent = new Map<string, EventSeries>();
  private turnNumber = 0;
  private directCount = 0;
  private matchCount = 0;
  /** The changes of the paused command, and the first that has not been matched. */
  private unmatched: ChangeList | null = null;
  private unmatchedFrom = 0;
  private readonly waiters = new Set<Watcher>();
  private isReleasing = false;
  /** The event that is being matched, its watched ancestors, and its watchers. */
  private readonly event: TriggeredWatchEvent = {
    type: 0,
    bytes: SCRATCH,
    from: 0,
    to: 0,
    changedTo: 0,
    zxid: 0,
    acl: NO_ACL,
    trigger: 0,
    notified: 0,
  };
  private readonly ancestors: number[] = [];
  private readonly audience: (Watcher | null)[] = [];
  private audienceSize = 0;

  constructor(options: WatchManagerOptions) {
    this.options = options;
    this.directPerTurn = options.tuning?.directPerTurn ?? DIRECT_PER_TURN;
    this.matchesPerTurn = options.tuning?.matchesPerTurn ?? MATCHES_PER_TURN;
    this.fewWatchers = options.tuning?.fewWatchers ?? FEW_WATCHERS;
    this.table = new WatchTable(options.hashKey);
    this.backlog = new WatchEventBacklog(options.clock, this.told);
  }

  get count(): number {
    return this.table.dataCount + this.table.childCount;
  }

  get backlogBytes(): number {
    return this.backlog.bytes;
  }

  /** Events that do not fit are sent without a pause, which slows down the writers. */
  limitBacklog(bytesMax: number): void {
    this.backlogBytesMax = bytesMax;
  }

  /** For a shutdown, which does not wait for slices: all events are sent at once from now on. */
  removeBudget(): void {
    this.directPerTurn = this.matchesPerTurn = Number.POSITIVE_INFINITY;
    this.finishMatch();
    this.backlog.shrinkTo(0);
  }

  /** Returns how many connections watch `path` now. */
  add(watcher: Watcher, path: string, mode: number): number {
    this.finishMatch();
    this.closeSeries();
    if (3 * path.length <= SCRATCH.length)
      return this.table.add(watcher, SCRATCH, 0, utf8Write(path, SCRATCH, 0), mode);
    const bytes = utf8Encode(path);
    return this.table.add(watcher, bytes, 0, bytes.length, mode);
  }

  /** Like `add`, for the path in `bytes[from, to)`. */
  addEncoded(watcher: Watcher, bytes: Uint8Array, from: number, to: number, mode: number): number {
    this.finishMatch();
    this.closeSeries();
    return this.table.add(watcher, bytes, from, to, mode);
  }

  /** The modes in which `watcher` watches exactly `path`. */
  modesOf(watcher: Watcher, path: string): number {
    this.finishMatch();
    return this.table.modesOf(watcher, this.find(path));
  }

  remove(watcher: Watcher, path: string, mode: number): void {
    this.finishMatch();
    this.closeSeries();
    this.table.remove(watcher, this.find(path), mode);
  }

  /** Forgets a connection for good. Its watches end now, and their memory is released in slices. */
  drop(watcher: Watcher): void {
    this.table.drop(watcher);
    this.backlog.settle(watcher);
    this.startReleasing();
  }

  /** Releases some watches that have ended now. False if there are none. */
  reclaim(): boolean {
    if (!this.table.canRelease) return false;
    this.table.release(RELEASE_STEP);
    return true;
  }

  /** Sends the events that wait for a watcher. Call it before its identities change. */
  settle(watcher: Watcher): void {
    if (this.isPaused && watcher.watched.size > 0) this.finishMatch();
    if (watcher.watched.isBehind) this.backlog.settle(watcher);
  }

  /** A request waits for the watcher's events, so they go before those of other watchers. */
  prioritize(watcher: Watcher): void {
    this.backlog.prioritize(watcher);
  }

  /** True while a command is paused. The watcher's `onCaughtUp` is then called after it. */
  holds(watcher: Watcher): boolean {
    if (this.isPaused) this.waiters.add(watcher);
    return this.isPaused;
  }

  /** Makes the next events look up their watchers again. Call it when the policy changes. */
  closeSeries(): void {
    if (this.recent.size > 0) this.recent.clear();
  }

  /**
   * Notifies watchers of the changes of one command, in order. False if the turn has matched too
   * many watches. The caller must then keep the changes, apply nothing, and `resume` in later
   * turns.
   */
  match(changes: ChangeList, zxid: number): boolean {
    if (CHECKS) check(!this.isPaused, 'a command is matched before the next is applied');
    if (this.count === 0) return true;
    if (this.options.turn.number !== this.turnNumber) {
      this.beginTurn();
      this.closeSeries();
    }
    this.event.zxid = zxid;
    this.matchFrom(changes, 0, this.matchesPerTurn);
    if (this.unmatched === null) return true;
    // Sending each change by itself would cost a socket write for each event, and delay the end.
    this.isPaused = this.backlog.isHeld = true;
    return false;
  }

  /** Goes on with the paused command. True once all its changes are matched. */
  resume(): boolean {
    if (CHECKS) check(this.isPaused, 'only a paused command is resumed');
    this.beginTurn();
    if (this.unmatched !== null)
      this.matchFrom(this.unmatched, this.unmatchedFrom, this.matchesPerTurn);
    if (this.unmatched !== null) return false;
    this.isPaused = this.backlog.isHeld = false;
    this.options.clock.afterTurn(() => this.backlog.scheduleNew());
    for (const waiter of this.waiters) {
      if (waiter.watched.isBehind) this.backlog.prioritize(waiter);
      else waiter.onCaughtUp?.();
    }
    this.waiters.clear();
    return true;
  }

  /** Requests wait for a paused command. This keeps the order for anything that does not. */
  private finishMatch(): void {
    if (this.unmatched !== null)
      this.matchFrom(this.unmatched, this.unmatchedFrom, Number.POSITIVE_INFINITY);
  }

  private beginTurn(): void {
    this.turnNumber = this.options.turn.number;
    this.directCount = this.matchCount = 0;
  }

  private matchFrom(changes: ChangeList, from: number, matchesMax: number): void {
    // Sending may close a client, which must not enter this loop again through `finishMatch`.
    this.unmatched = null;
    let i = from;
    for (; i < changes.count && this.matchCount <= matchesMax; i++) this.matchOne(changes, i);
    if (i < changes.count) {
      this.unmatched = changes;
      this.unmatchedFrom = i;
    }
    // These would keep a log entry and an ACL alive.
    this.event.bytes = SCRATCH;
    this.event.acl = NO_ACL;
    this.startReleasing();
  }

  private find(path: string): number {
    const bytes = utf8Encode(path);
    return this.table.paths.find(bytes, 0, bytes.length);
  }

  private startReleasing(): void {
    // Releasing would take a third of the time for which a paused command holds the clients.
    if (this.isReleasing || this.unmatched !== null || !this.table.canRelease) return;
    this.isReleasing = true;
    slicesOf(this.options.clock).run(this.releaseAll());
  }

  private *releaseAll(): Work {
    while (this.table.canRelease) yield 1 + this.table.release(RELEASE_STEP) / RELEASES_PER_UNIT;
    this.isReleasing = false;
  }

  private matchOne(changes: ChangeList, i: number): void {
    const { event } = this;
    const kind = changes.kind(i);
    event.bytes = changes.pathBuffer(i);
    event.from = changes.pathFrom(i);
    event.to = event.changedTo = changes.pathTo(i);
    event.acl = changes.acl(i);
    event.trigger++;
    if (kind === ChangeKind.dataChanged) {
      this.fire(DATA_TABLE, Event.nodeDataChanged);
      return;
    }
    const created = kind === ChangeKind.created;
    this.fire(DATA_TABLE, created ? Event.nodeCreated : Event.nodeDeleted);
    if (this.table.childCount === 0) return;
    // Reuse the trigger number, so that a watcher in both tables gets the deletion only once.
    if (!created) this.fire(CHILD_TABLE, Event.nodeDeleted);
    event.trigger++;
    event.to = Math.max(event.bytes.lastIndexOf(SLASH, event.to - 1), event.from + 1);
    event.acl = changes.parentAcl(i);
    this.fire(CHILD_TABLE, Event.nodeChildrenChanged);
  }

  private fire(modes: number, type: number): void {
    const { event, table, ancestors } = this;
    const { bytes, from, to } = event;
    if (ancestors.length > 0) ancestors.length = 0;
    const exact =
      modes === DATA_TABLE && table.recursiveCount > 0
        ? table.paths.findWithAncestors(bytes, from, to, ancestors)
        : table.paths.find(bytes, from, to);
    if (exact === 0 && ancestors.length === 0) return;
    event.type = type;
    event.notified = 0;
    const count = this.countWatchers(exact);
    if (this.directCount + count <= this.directPerTurn || count <= this.fewWatchers) {
      this.collect(exact, modes, false);
      this.directCount += this.audienceSize;
      this.dispatch(null);
    } else this.postpone(exact, modes);
    if (this.backlog.bytes > this.backlogBytesMax)
      this.matchCount += this.backlog.shrinkTo(this.backlogBytesMax);
    if (CHECKS) check(this.backlog.bytes <= this.backlogBytesMax, 'the backlog is bounded');
  }

  private countWatchers(exact: number): number {
    let count = exact === 0 ? 0 : this.table.watchersOf(exact);
    for (const path of this.ancestors) count += this.table.watchersOf(path);
    return count;
  }

  /** An event for the same lasting watches as an earlier one costs nothing for each watcher. */
  private postpone(exact: number, modes: number): void {
    const key = `${modes} ${exact} ${this.ancestors.join()}`;
    const known = this.recent.get(key);
    if (known?.isOpen === true) {
      this.backlog.append(known, this.event);
      return;
    }
    const series = new EventSeries();
    if (this.collect(exact, modes, true)) {
      // The first one is not counted, because a pause between two commands would end its sharing.
      if (this.recent.size === 0) this.matchCount -= this.audienceSize;
      this.recent.set(key, series);
    }
    this.dispatch(series);
  }

  /**
   * Fills `audience`, and uses up one-shot watches. Sending may close a client and release its
   * watches, so it must not begin before the lists have been read. Returns false if the next event
   * of these paths may have other watchers.
   */
  private collect(exact: number, modes: number, isPostponed: boolean): boolean {
    const { table, audience } = this;
    const oneShot = modes === DATA_TABLE ? WatchMode.data : WatchMode.child;
    let isPersistent = true;
    let size = 0;
    for (let watch = exact === 0 ? 0 : table.firstOf(exact), next = 0; watch !== 0; watch = next) {
      next = table.nextOf(watch);
      const held = table.modesAt(watch);
      if ((held & modes) === 0) continue;
      const watcher = table.watcherAt(watch);
      audience[size++] = watcher;
      if ((held & oneShot) === 0) continue;
      isPersistent = false;
      // A change that the policy hides does not use up a watch, which would otherwise be lost.
      if (isHidden(this.event, watcher.tenant)) continue;
      if (isPostponed) table.retire(watch, oneShot);
      else table.clear(watch, oneShot);
    }
    for (const path of this.ancestors) {
      for (let watch = table.firstOf(path); watch !== 0; watch = table.nextOf(watch))
        if (table.modesAt(watch) & WatchMode.recursive) audience[size++] = table.watcherAt(watch);
    }
    this.audienceSize = size;
    this.matchCount += size;
    return isPersistent;
  }

  /**
   * Passes the event to the audience: through `postponed` if given, or else as soon as possible.
   */
  private dispatch(postponed: EventSeries | null): void {
    const { audience, audienceSize, event, backlog } = this;
    let series = postponed;
    let waiting = 0;
    for (let i = 0; i < audienceSize; i++) {
      const watcher = audience[i] as Watcher;
      audience[i] = null;
      if (postponed !== null || watcher.watched.isBehind) audience[waiting++] = watcher;
      else sendEvent(event, watcher, watcher.tenant);
    }
    for (let i = 0; i < waiting; i++) {
      const watcher = audience[i] as Watcher;
      audience[i] = null;
      series ??= new EventSeries();
      if (!watcher.watched.isDropped) backlog.join(series, watcher);
    }
    if (series !== null && series.readers > 0) backlog.append(series, event);
    else recordNotified(event, this.told);
  }
}
