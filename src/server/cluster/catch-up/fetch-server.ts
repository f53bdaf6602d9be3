import type { Anchor } from '../../../common/base/anchor.ts';
import { OBSERVER_FETCHES_MAX } from '../../../common/base/limits.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Logger } from '../../../common/io/logger.ts';
import type { Stream } from '../../../common/io/network.ts';
import { putEntries } from '../../../core/paxos/codec.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import { recordBytesOf } from '../../storage/log/log-size.ts';
import type { SnapshotHandle } from '../../storage/types.ts';
import type { PeerNotesStore } from '../admission/peer-notes-store.ts';
import { takeAddresses } from '../admission/used-addresses.ts';
import { putAnchor, putBallotRanges } from '../transport/fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import { type Greeting, Purpose } from '../transport/hello.ts';
import type { PeerListener } from '../transport/listener.ts';
import { isDynamicObserver } from '../transport/origin.ts';
import type { LogPinSource } from './log-pin-server.ts';

const CHUNK_BYTES = 262_144;
/** The most bytes buffered for a receiver before sending pauses. */
const AHEAD_BYTES = 4_194_304;
/** A snapshot replaces a log of more than this many times its size, plus `SAVED_BYTES_MIN`. */
const LOG_FACTOR_MIN = 1.5;
/** A smaller saving is not worth the restart of the receiver's replica. */
const SAVED_BYTES_MIN = 2_097_152;

/** The log and snapshots that peers can fetch. */
export interface FetchSource extends LogPinSource {
  /** The size of the change buffer, which is assumed for the receiver too. */
  readonly historyBytes: number;
  /** What slot 1 follows. */
  readonly beginning: Anchor;
  /** The log on disk is decided up to this slot, and can no longer change. */
  readonly decidedSlot: number;
  /** See `DataGuard.lastSlotFor`. */
  lastSlotFor(hello: Greeting, stream: Stream): number;
  readLog(fromSlot: number, maxBytes: number): Promise<Entry[] | null>;
  /** About how many bytes the log has from one slot up to another. */
  logBytes(fromSlot: number, toSlot: number): number;
  /** Grows by the size of each record that is appended to the log. */
  readonly bytesAppended: number;
  /** Whether the log reaches back to the anchor of `slot` only for the history, or for a pin. */
  isOld(slot: number): boolean;
  /** Whether the entry of `slot` is pinned for that replica. */
  isPinnedFor(identity: Uint8Array, slot: number): boolean;
  /** The snapshot that the log begins with, if that is the one of `slot`. */
  baseAt(slot: number): Anchor | null;
  /** The latest decided entry at or before `slot` whose hash is known without reading the log. */
  anchorUpTo(slot: number): Anchor | null;
  /** Lets a peer compare histories where the hashes have been trimmed. */
  readonly notes?: Pick<PeerNotesStore, 'ballots' | 'openingUpTo'> | undefined;
  /** True if this volume was last used with none of a peer's addresses; null: it has named none. */
  isForeignTo(addresses: readonly string[] | null): boolean;
  readonly newestSnapshotBytes: number;
  readonly newestSnapshotSlot: number;
  /** A new snapshot would have about this size. */
  readonly stateBytes: number;
  /** The handle stays readable if the snapshot is purged. */
  openNewestSnapshot(): Promise<SnapshotHandle | null>;
  /** Asks for a snapshot of the current state. `repair`: nothing else can serve the peer. */
  ensureSnapshot(need: 'repair' | 'saves-time'): void;
  /** A snapshot transfer begins. */
  onSnapshot(): void;
}

/**
 * Serves decided entries to lagging peers, or the newest snapshot if the log has been trimmed.
 * Every replica serves fetches, which takes load off the leader. The log that is kept as history
 * goes only to a peer that asks for it, because that peer bounds the transfer itself.
 */
export function serveFetches(listener: PeerListener, source: FetchSource, logger: Logger): void {
  let forObservers = 0;
  /** Which snapshot each member was sent last. */
  const sent = new Map<number, number>();
  let doubtedSlot = 0;
  listener.serve(Purpose.fetch, (hello, frames) => {
    const { serverId } = hello;
    if (!isDynamicObserver(hello)) {
      // Verify each snapshot at most once: that takes seconds, and a peer with a full disk asks
      // many times a second.
      const isDoubtful = (slot: number): boolean => {
        const hadIt = sent.get(serverId) === slot;
        sent.set(serverId, slot);
        if (!hadIt || slot === doubtedSlot) return false;
        doubtedSlot = slot;
        return true;
      };
      return new FetchRequestHandler(hello, frames, source, logger, () => {}, isDoubtful);
    }
    // A thousand observers may ask at once. Limit them, because decisions depend on the members.
    if (forObservers >= OBSERVER_FETCHES_MAX)
      return 'too many observers are catching up from this server';
    forObservers++;
    return new FetchRequestHandler(hello, frames, source, logger, () => forObservers--);
  });
}

/** The length of log that is worth replacing with a snapshot of that size. */
function costOf(snapshotBytes: number): number {
  return LOG_FACTOR_MIN * snapshotBytes + SAVED_BYTES_MIN;
}

/** Answers one peer's catch-up request with decided entries or a snapshot. */
class FetchRequestHandler implements FrameHandler {
  private readonly hello: Greeting;
  private readonly frames: FrameStream;
  private readonly source: FetchSource;
  private readonly logger: Logger;
  private readonly onClosed: () => void;
  /** Whether the snapshot of that slot, about to be sent, may be corrupt. */
  private readonly isDoubtful: (slot: number) => boolean;
  /** The log that is still to be sent, and the least that it has been. */
  private backlogBytes = 0;
  private backlogBytesMin = 0;
  private lastSent: Anchor | null = null;
  private isBusy = false;
  private isClosed = false;
  /** Resumes the transfer when the connection's output has drained. */
  private onDrained: (() => void) | null = null;
  private stopWaiting: (() => void) | null = null;

  constructor(
    hello: Greeting,
    frames: FrameStream,
    source: FetchSource,
    logger: Logger,
    onClosed: () => void,
    isDoubtful: (slot: number) => boolean = () => false,
  ) {
    this.hello = hello;
    this.frames = frames;
    this.isDoubtful = isDoubtful;
    this.onClosed = onClosed;
    this.source = source;
    this.logger = logger;
    frames.onOutputDrained = () => this.onDrained?.();
    this.resetTimeout();
  }

  onFrame(type: number, payload: Reader): void {
    if (type !== FrameType.fetch || this.isBusy) {
      this.frames.drop('peer-invalid-frame');
      return;
    }
    this.isBusy = true;
    this.resetTimeout();
    const fromSlot = payload.f64();
    const isForeign = this.source.isForeignTo(takeAddresses(payload));
    this.serve(fromSlot, isForeign).catch((error: unknown) => {
      this.logger.warn({ error }, 'failed to send catch-up data to peer');
      this.frames.destroy();
    });
  }

  onClose(): void {
    this.isClosed = true;
    this.stopWaiting?.();
    this.onClosed();
    this.onDrained?.();
  }

  private get lastSlot(): number {
    return this.source.lastSlotFor(this.hello, this.frames.stream);
  }

  private async serve(fromSlot: number, isForeign: boolean): Promise<void> {
    const { source } = this;
    if (this.hello.isUrgent === true && !isForeign) this.prepareSnapshot(fromSlot);
    let slot = fromSlot;
    // Only the start is estimated, so that the receiver sees its exact pace.
    this.backlogBytesMin = source.logBytes(slot, source.decidedSlot);
    let doneBytes = source.bytesAppended - this.backlogBytesMin;
    while (!this.isClosed) {
      // Take the decided slot before reading: an entry read earlier may be replaced by a decided
      // one.
      const decidedSlot = Math.min(source.decidedSlot, this.lastSlot);
      if (slot > decidedSlot || isForeign) {
        if (slot === fromSlot) this.sendAnchor(Math.min(slot - 1, decidedSlot));
        break;
      }
      this.backlogBytes = Math.max(0, source.bytesAppended - doneBytes);
      this.backlogBytesMin = Math.min(this.backlogBytesMin, this.backlogBytes);
      const after = this.mayRead(slot) ? await this.anchorAt(slot - 1) : null;
      const entries = after === null ? null : await source.readLog(slot, 4 * CHUNK_BYTES);
      if (entries === null || after === null) {
        this.sendAnchor(slot - 1);
        await this.sendSnapshot(slot);
        break;
      }
      if (slot === fromSlot && (await this.sendsSnapshotInstead(after))) break;
      const decided = entries.filter((entry) => entry.slot <= decidedSlot);
      const last = decided[decided.length - 1];
      if (last === undefined) break;
      this.sendBacklog();
      this.sendEntries(after, decided, last);
      doneBytes += recordBytesOf(decided);
      this.lastSent = last;
      slot = last.slot + 1;
      await this.hasCapacity();
    }
    this.frames.begin(FrameType.fetchEnd);
    this.frames.end();
    this.frames.finish();
  }

  /** A receiver that gives up a slow log would still need all of it after an old snapshot. */
  private prepareSnapshot(fromSlot: number): void {
    const { source } = this;
    // `sendsSnapshotInstead` would not use it.
    if (source.logBytes(fromSlot, source.decidedSlot) < source.historyBytes) return;
    const firstSlot = Math.max(fromSlot, source.newestSnapshotSlot + 1);
    const savedBytes = source.logBytes(firstSlot, source.decidedSlot);
    if (savedBytes > costOf(source.stateBytes)) source.ensureSnapshot('saves-time');
  }

  /** A pin does not serve a receiver that has lost more ground than another snapshot costs. */
  private mayRead(slot: number): boolean {
    const { source, hello } = this;
    if (hello.wantsHistory === true || !source.isOld(slot)) return true;
    const lostBytes = this.backlogBytes - this.backlogBytesMin;
    return (
      source.isPinnedFor(hello.identity, slot) && lostBytes < costOf(source.newestSnapshotBytes)
    );
  }

  private sendBacklog(): void {
    if (this.hello.readsBacklog !== true) return;
    this.frames.begin(FrameType.backlog).f64(this.backlogBytes);
    this.frames.end();
  }

  /** Sends the newest snapshot if the receiver allows it and the log is much longer. */
  private async sendsSnapshotInstead(after: Anchor): Promise<boolean> {
    const { source } = this;
    const slot = after.slot + 1;
    if (this.hello.prefersSnapshot !== true) return false;
    // An empty server receives slot 1 when it joins.
    const isEmpty = after.slot <= 1;
    // A snapshot empties the receiver's change buffer, which must survive a short restart.
    const missedBytesMin = Math.max(SAVED_BYTES_MIN, isEmpty ? 0 : source.historyBytes);
    if (source.logBytes(slot, source.decidedSlot) < missedBytesMin) return false;
    // The log can serve the peer even if the snapshot is unreadable.
    const snapshot = await source.openNewestSnapshot().catch(() => null);
    if (snapshot === null) return false;
    await snapshot.close();
    if (source.logBytes(slot, snapshot.slot) < costOf(snapshot.bytes)) return false;
    if (after.slot > 0) this.sendEntries(after, [], after);
    await this.sendSnapshot(slot);
    return true;
  }

  /** The anchor of the entries, which the receiver compares with its own log. */
  private async anchorAt(slot: number): Promise<Anchor | null> {
    const { source } = this;
    if (slot === 0) return source.beginning;
    // Reading it again would scan its segment from the start, unless that has an index.
    if (slot === this.lastSent?.slot) return this.lastSent;
    return (await source.readLog(slot, 1))?.[0] ?? source.baseAt(slot);
  }

  /**
   * Without entries the receiver has nothing else to compare its history with. A server that began
   * with a snapshot may know no hash that early, and then sends its ballot ranges after slot 0.
   */
  private sendAnchor(slot: number): void {
    const { source } = this;
    const anchor = source.anchorUpTo(slot) ?? source.beginning;
    const hasRanges = slot > 0 && (source.notes?.ballots.length ?? 0) > 0;
    if (anchor.slot > 0 || hasRanges) this.sendEntries(anchor, [], anchor);
  }

  private sendEntries(after: Anchor, entries: readonly Entry[], last: Anchor): void {
    const writer = this.frames.begin(FrameType.entries);
    writer.f64(after.slot);
    writer.raw(after.hash);
    writer.raw(last.hash);
    putEntries(writer, entries);
    const { notes } = this.source;
    if (entries.length === 0 && notes !== undefined) {
      putBallotRanges(writer, notes.ballots);
      const opening = notes.openingUpTo(after.slot);
      if (opening !== null) putAnchor(writer, opening);
    }
    this.frames.end();
  }

  /**
   * Sends the newest snapshot, or requests a new one if it is too old. That happens when an entry
   * covered by the snapshot is corrupt, so that the next entry has no anchor. If this is the leader
   * and a quorum lacks that next entry, no write would ever trigger another snapshot.
   */
  private async sendSnapshot(slot: number): Promise<void> {
    const snapshot = await this.source.openNewestSnapshot();
    if (snapshot === null || snapshot.slot < slot) {
      await snapshot?.close();
      this.source.ensureSnapshot('repair');
      return;
    }
    if (snapshot.slot > this.lastSlot) return await snapshot.close();
    this.announce(snapshot);
    // This receiver asks its other peers for the log before it takes a snapshot.
    if (this.hello.wantsHistory === true) await snapshot.close();
    else await this.sendContent(snapshot);
  }

  private announce(snapshot: SnapshotHandle): void {
    this.sendBacklog();
    const writer = this.frames.begin(FrameType.snapshot);
    writer.f64(snapshot.slot);
    writer.raw(snapshot.hash);
    writer.f64(snapshot.zxid);
    writer.f64(snapshot.bytes);
    putBallotRanges(writer, this.source.notes?.ballots ?? []);
    this.frames.end();
  }

  private async sendContent(snapshot: SnapshotHandle): Promise<void> {
    const isDoubtful = this.isDoubtful(snapshot.slot);
    this.source.onSnapshot();
    const release = this.source.pinLog(this.hello.identity, snapshot.slot);
    try {
      const chunk = new Uint8Array(CHUNK_BYTES);
      for (let at = 0; at < snapshot.bytes && !this.isClosed; ) {
        const count = await snapshot.read(chunk, at);
        this.frames.begin(FrameType.snapshotChunk).raw(chunk, 0, count);
        this.frames.end();
        at += count;
        await this.hasCapacity();
      }
    } finally {
      release();
      // A peer that asks for the same snapshot again could not use it, so verify it. If no other
      // peer has one, the retries would otherwise continue until the scrubber finds the corruption.
      if (isDoubtful && !(await snapshot.isIntact())) this.source.ensureSnapshot('repair');
      await snapshot.close();
    }
  }

  private async hasCapacity(): Promise<void> {
    while (!this.isClosed && this.frames.bufferedBytes > AHEAD_BYTES) {
      await new Promise<void>((resolve) => {
        this.onDrained = resolve;
      });
    }
    this.resetTimeout();
  }

  private resetTimeout(): void {
    this.stopWaiting?.();
    if (this.isClosed) return;
    this.stopWaiting = this.source.clock.after(this.source.idleMs, () =>
      this.frames.drop('peer-silent'),
    );
  }
}
