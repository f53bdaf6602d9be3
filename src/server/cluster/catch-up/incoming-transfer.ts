import type { Anchor } from '../../../common/base/anchor.ts';
import { equalBytes } from '../../../common/base/bytes.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { DiskError } from '../../../common/io/disk.ts';
import type { Peer } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { BallotRange } from '../../../core/paxos/ballot-ranges.ts';
import { takeEntries } from '../../../core/paxos/codec.ts';
import type { Unchained } from '../../../core/paxos/entry.ts';
import { historyAfter, type PeerHistory, requestEntries } from '../admission/history.ts';
import { dial } from '../transport/dial.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerIo } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import type { LogPinClient } from './log-pin-client.ts';

const HASH_BYTES = 32;

/** Takes a snapshot's bytes, in order. */
export interface SnapshotSink {
  write(bytes: Uint8Array): Promise<void>;
  /** Stops this replica instance. The next one starts from the received snapshot. */
  finish(): Promise<unknown>;
  abort(): Promise<void>;
}

export interface FetchTarget {
  /** The anchor after which entries are fetched. */
  readonly learnFrom: Anchor;
  /** False if the entries do not fit. */
  learn(after: Anchor, entries: readonly Unchained[], hash: Uint8Array): boolean;
  /** True while so many bytes wait to be written or applied that the transfer should pause. */
  readonly hasBacklog: boolean;
  beginInstall(
    announced: Anchor & { zxid: number; bytes: number },
    ballots: readonly BallotRange[],
  ): Promise<SnapshotSink | null>;
}

export interface TransferOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  readonly hello: Omit<Hello, 'purpose' | 'toServerId'>;
  readonly target: FetchTarget;
  /** Null while an empty voter waits for its first snapshot. */
  readonly pin: LogPinClient | null;
  /**
   * A peer whose volume was last used with none of these sends only an anchor. Null for that empty
   * voter, and for a dynamic observer.
   */
  readonly addresses: (() => readonly string[]) | null;
  /** The peer's log after `after` does not fit the log here. Null except on a dynamic observer. */
  readonly onRefused: ((from: number, after: Anchor) => void) | null;
  /**
   * True if `theirs` contradicts the history here, which ends the transfer. Null for the empty
   * voter, which has no history, and for a dynamic observer, which compares in `onRefused`.
   */
  readonly conflicts:
    | ((from: number, address: Peer, theirs: PeerHistory) => Promise<boolean>)
    | null;
}

export interface TransferEvents {
  readonly onEntries: () => void;
  /** Called periodically. False while the transfer has to wait for a local snapshot. */
  readonly makeRoom: () => boolean;
  readonly onInstalled: () => void;
  readonly onEnd: () => void;
}

/** One attempt to fetch entries or a snapshot from one peer. */
export class IncomingTransfer implements FrameHandler {
  readonly peer: PeerAddress;
  readonly beganAtMs: number;
  /** Until the peer sends something after this time, a short silence ends the transfer. */
  doubtedMs: number = Number.NEGATIVE_INFINITY;
  /** Set if the disk had no space for the snapshot. */
  spaceError: DiskError | null = null;
  wasOfferedSnapshot = false;
  /** Whether the transfer has brought entries or a snapshot. */
  helped = false;
  /** Whether the peer has sent all that it had. */
  isComplete = false;
  /** The log that the peer has yet to send. It says so before each frame that has entries. */
  backlogBytes = 0;
  private readonly options: TransferOptions;
  private readonly events: TransferEvents;
  private readonly stopWatching: () => void;
  private frames: FrameStream | null = null;
  private address: Peer | undefined;
  /** Ends the connection or the attempt to dial; null before the first attempt. */
  private hangUp: (() => void) | null = null;
  private sink: SnapshotSink | null = null;
  private bytesLeft = 0;
  /**
   * The processing of the received frames. They are handled one at a time, because the disk is
   * slower than the network.
   */
  private work: Promise<void> = Promise.resolve();
  private tasksLeft = 0;
  /** Whether the peer has another entry where the log here ends. */
  private hasDiverged = false;
  private isOver = false;

  constructor(options: TransferOptions, peer: PeerAddress, events: TransferEvents) {
    this.options = options;
    this.peer = peer;
    this.events = events;
    this.beganAtMs = options.io.nowMs();
    this.stopWatching = startTask(options.clock, 'catchUp', () => this.watch());
  }

  get isConnected(): boolean {
    return this.frames !== null;
  }

  begin(): void {
    this.dial(0);
  }

  /** A host may be reachable by one of its addresses only: all are tried before another peer is. */
  private dial(nth: number): void {
    const { io, clock, hello } = this.options;
    const { serverId: toServerId, addresses } = this.peer;
    const address = addresses[nth];
    this.address = address;
    if (address === undefined) {
      this.finish();
      return;
    }
    const greeting = { ...hello, purpose: Purpose.fetch, toServerId };
    this.hangUp = dial(
      io,
      clock,
      address,
      greeting,
      (frames) => {
        this.frames = frames;
        // Send the request after the hello, which is written when this callback returns.
        clock.afterTurn(() => this.ask());
        return this;
      },
      () => this.dial(nth + 1),
    );
  }

  stop(): void {
    this.finish();
  }

  onFrame(type: number, payload: Reader): void {
    switch (type) {
      case FrameType.entries:
        this.takeEntries(payload);
        return;
      case FrameType.snapshot:
        this.takeSnapshot(payload);
        return;
      case FrameType.snapshotChunk:
        this.takeChunk(payload.bytes.subarray(payload.at, payload.end));
        return;
      case FrameType.backlog:
        this.backlogBytes = payload.f64();
        return;
      default:
        this.isComplete = type === FrameType.fetchEnd;
        this.hangUp?.();
    }
  }

  onClose(): void {
    void this.work.then(() => this.finish());
  }

  private ask(): void {
    if (this.isOver || this.frames === null) return;
    const { slot } = this.options.target.learnFrom;
    requestEntries(this.frames, slot + 1, this.options.addresses?.());
  }

  private takeEntries(payload: Reader): void {
    const after = { slot: payload.f64(), hash: payload.raw(HASH_BYTES) };
    const hash = payload.raw(HASH_BYTES);
    if (!this.options.target.learn(after, takeEntries(payload), hash)) {
      const own = this.options.target.learnFrom;
      this.hasDiverged ||=
        after.slot === own.slot && !equalBytes(after.hash, 0, own.hash, 0, HASH_BYTES);
      this.options.onRefused?.(this.peer.serverId, after);
      this.compare(historyAfter(after, payload));
      return;
    }
    this.helped = true;
    this.options.pin?.noteProgress(this.options.target.learnFrom.slot);
    if (this.options.target.hasBacklog || !this.events.makeRoom()) this.frames?.stream.pause();
    this.events.onEntries();
  }

  /** A snapshot that follows waits for the result, because it would overwrite the other history. */
  private compare(theirs: PeerHistory): void {
    const { address, peer } = this;
    const { conflicts } = this.options;
    if (conflicts === null || address === undefined) return;
    this.inOrder(async () => {
      if (await conflicts(peer.serverId, address, theirs)) this.finish();
    });
  }

  private takeSnapshot(payload: Reader): void {
    const slot = payload.f64();
    const hash = payload.raw(HASH_BYTES).slice();
    const announced = { slot, hash, zxid: payload.f64(), bytes: payload.f64() };
    this.bytesLeft = announced.bytes;
    this.wasOfferedSnapshot = true;
    const theirs = historyAfter(null, payload);
    // A sender that knows no anchor may still know the ballots.
    this.compare(theirs);
    this.inOrder(async () => {
      const { prefersSnapshot, wantsHistory } = this.options.hello;
      // A snapshot that only saves bytes must not hide a divergence, which the log would show.
      if (wantsHistory === true || (this.hasDiverged && prefersSnapshot === true)) this.finish();
      if (this.isOver) return;
      this.sink = await this.options.target.beginInstall(announced, theirs.ballots);
      if (this.sink === null) this.hangUp?.();
      else if (!this.isOver) this.onReceiving(slot);
    });
  }

  private onReceiving(slot: number): void {
    const { io, hello, pin } = this.options;
    io.logger.info({ server: this.peer.serverId, slot }, 'receiving snapshot from peer');
    const { peer: sender, address: pinAddress } = this;
    if (pinAddress !== undefined) pin?.begin({ io, slot, sender, pinAddress, hello });
  }

  private takeChunk(bytes: Uint8Array): void {
    this.bytesLeft -= bytes.length;
    if (this.bytesLeft < 0) throw new DecodeError('snapshot exceeds its announced size');
    const isLast = this.bytesLeft === 0;
    this.inOrder(async () => {
      await this.sink?.write(bytes);
      const { sink } = this;
      if (sink === null) return;
      const { pin } = this.options;
      pin?.noteProgress();
      if (!isLast) return;
      this.sink = null;
      await sink.finish().catch((error: unknown) => {
        pin?.end();
        throw error;
      });
      this.helped = true;
      this.events.onInstalled();
    });
  }

  private inOrder(task: () => Promise<void>): void {
    this.frames?.stream.pause();
    this.tasksLeft++;
    const done = this.work.then(task).finally(() => this.tasksLeft--);
    this.work = done.then(
      () => this.frames?.stream.resume(),
      (error: unknown) => {
        // The anchor that precedes a snapshot is no progress.
        this.helped = false;
        if (error instanceof DiskError && error.code === 'ENOSPC') this.spaceError = error;
        else this.options.io.logger.warn({ error }, 'failed to install snapshot from peer');
        this.hangUp?.();
      },
    );
  }

  private watch(): void {
    const { frames } = this;
    const hasRoom = this.events.makeRoom();
    if (frames === null || this.isOver) return;
    this.options.pin?.noteBehind();
    // During a snapshot only `inOrder` resumes, or a stalled disk would leave the chunks in memory.
    if (this.bytesLeft === 0 && hasRoom && !this.options.target.hasBacklog) frames.stream.resume();
    const nowMs = this.options.io.nowMs();
    // Do not count the time in which reading is paused for the local disk or snapshot.
    const isExcused = !hasRoom && frames.heardMs >= this.doubtedMs;
    if (this.tasksLeft > 0 || isExcused) frames.heardMs = nowMs;
    const { timeouts } = this.options.io;
    const silentMs = nowMs - frames.heardMs;
    const isGone = frames.heardMs < this.doubtedMs && silentMs > timeouts.configured.callerAliveMs;
    if (isGone || timeouts.hasExpired('fetchSilence', this.peer.serverId, silentMs))
      this.hangUp?.();
  }

  private finish(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.stopWatching();
    this.hangUp?.();
    if (this.sink !== null) this.options.pin?.end();
    void this.sink?.abort();
    this.events.onEnd();
  }
}
