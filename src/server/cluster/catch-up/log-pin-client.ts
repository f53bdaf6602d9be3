import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { dial } from '../transport/dial.ts';
import { type FrameStream, FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerIo } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';

/** A lagging replica is told to fetch at least once a second, so this silence means it is done. */
const CAUGHT_UP_MS = 10_000;
const REDIAL_MS = 5_000;
/** Loading shows no progress, so it may take this many times as long as an idle transfer. */
const LOADING_FACTOR = 5;

export interface IncomingSnapshot {
  readonly io: PeerIo;
  readonly slot: number;
  readonly sender: PeerAddress;
  /** Where the sender was reached. */
  readonly pinAddress: Peer;
  readonly hello: Omit<Hello, 'purpose' | 'toServerId'>;
}

/**
 * Asks the sender of a snapshot to keep the log after it, until this server has received and loaded
 * the snapshot and has caught up. The process owns it, so that the pin lasts while the server
 * starts over. It must not refer to the replica.
 */
export class LogPinClient {
  /** Null unless the sender should be asked first for the log. */
  preferredPeer: PeerAddress | null = null;
  private readonly clock: Clock;
  private snapshot: IncomingSnapshot | null = null;
  /** The snapshot's slot, and then that of the last entry fetched. */
  private reachedSlot = 0;
  private progressAtMs = 0;
  /** When the new instance last had to fetch; null until it has started. */
  private behindAtMs: number | null = null;
  private dialledAtMs = 0;
  private frames: FrameStream | null = null;
  private hangUp: (() => void) | null = null;
  private stopRenewing: (() => void) | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isActive(): boolean {
    return this.snapshot !== null;
  }

  begin(snapshot: IncomingSnapshot): void {
    this.end();
    this.snapshot = snapshot;
    this.preferredPeer = snapshot.sender;
    this.behindAtMs = null;
    this.noteProgress(snapshot.slot);
    this.stopRenewing = startTask(this.clock, 'logPin', () => this.renew());
    this.connect(snapshot);
  }

  noteLoaded(): void {
    this.behindAtMs = this.progressAtMs = this.clock.monotonicMs();
  }

  noteBehind(): void {
    if (this.behindAtMs !== null) this.behindAtMs = this.clock.monotonicMs();
  }

  noteProgress(reachedSlot: number = this.reachedSlot): void {
    this.reachedSlot = reachedSlot;
    this.progressAtMs = this.clock.monotonicMs();
    this.noteBehind();
  }

  /** A sender that has failed is not preferred until it answers again. */
  noteUnhelpful(serverId: number): void {
    if (this.preferredPeer?.serverId === serverId) this.preferredPeer = null;
  }

  end(): void {
    this.snapshot = this.preferredPeer = null;
    this.stopRenewing?.();
    this.stopRenewing = null;
    this.hangUp?.();
    this.onClosed();
  }

  private renew(): void {
    const { snapshot, behindAtMs } = this;
    if (snapshot === null) return;
    const nowMs = this.clock.monotonicMs();
    const { fetchIdleMs } = snapshot.io.timeouts.configured;
    const stuckMs = behindAtMs === null ? LOADING_FACTOR * fetchIdleMs : fetchIdleMs;
    const hasCaughtUp = behindAtMs !== null && nowMs - behindAtMs > CAUGHT_UP_MS;
    if (hasCaughtUp || nowMs - this.progressAtMs > stuckMs) this.end();
    else if (this.hangUp !== null) this.ask();
    else if (nowMs - this.dialledAtMs >= REDIAL_MS) this.connect(snapshot);
  }

  private connect({ io, sender, pinAddress, hello }: IncomingSnapshot): void {
    this.dialledAtMs = this.clock.monotonicMs();
    const greeting = { ...hello, purpose: Purpose.logPin, toServerId: sender.serverId };
    const onClose = (): void => this.onClosed();
    const onFrame = (type: number): void => {
      if (type === FrameType.logPin) this.preferredPeer = sender;
    };
    const open = (frames: FrameStream) => {
      this.frames = frames;
      // Send the request after the hello, which is written when this callback returns.
      this.clock.afterTurn(() => this.ask());
      return { onFrame, onClose };
    };
    this.hangUp = dial(io, this.clock, pinAddress, greeting, open, onClose);
  }

  private ask(): void {
    if (this.frames === null || this.snapshot === null) return;
    this.frames.begin(FrameType.logPin).f64(this.reachedSlot);
    this.frames.end();
  }

  private onClosed(): void {
    this.frames = this.hangUp = null;
  }
}
