import type { Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Clock } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import { dial } from './dial.ts';
import { takeRest } from './fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from './frames.ts';
import type { Welcome } from './gate.ts';
import { type Hello, sameId, takeId } from './hello.ts';
import { logRefusal, type PeerIo } from './listener.ts';

const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 500;
/** One for each address, and some that change. */
const REASONS_MAX = 8;
/** Nothing heard for so long: the other host, or the way to it, is gone without a word. */
export const SILENCE_MS_MAX = 2_500;

export interface OutLinkOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  /** Where the other server may be reached, in the order to be tried. Names are resolved anew. */
  readonly addresses: readonly Peer[];
  /** Where else this replica has been seen since. */
  readonly seenAt?: () => readonly Peer[];
  readonly hello: Hello;
  /** The feature level to report, if it can change. */
  readonly level?: () => number;
  /** The identity that the other one must have; null: whichever. */
  readonly identity: Uint8Array | null;
  /** Returns the reason if the process that answers is the wrong one. */
  readonly check?: (welcome: Welcome) => string | null;
  /** Writes the payload of a keepalive. */
  readonly keepalive?: (writer: Writer) => void;
  readonly onOpen: () => void;
  readonly onClosed: () => void;
}

/**
 * The way to one other replica: dials it, again and again, until `close`. Only what this replica
 * sends travels on it, but for signs of life.
 */
export class OutLink implements FrameHandler {
  readonly serverId: number;
  /** Null while there is no connection. */
  frames: FrameStream | null = null;
  /** Null while there is no connection. */
  welcome: Welcome | null = null;
  /** Why the other one did not let us in, as it says; null if it did. */
  refusal: string | null = null;
  private readonly options: OutLinkOptions;
  /** Each reason is said once: whoever answers at another address may give another one. */
  private readonly loggedReasons = new Set<string>();
  private dialled: FrameStream | null = null;
  private address: Peer | undefined;
  private nextAddress = 0;
  private failures = 0;
  private retryMs = RETRY_MS_MIN;
  private giveUp: () => void = () => {};
  private isClosed = false;
  /** Nothing is under way until the next attempt. */
  private isWaiting = false;

  constructor(options: OutLinkOptions) {
    this.options = options;
    this.serverId = options.hello.toServerId;
    this.dial();
  }

  /**
   * Whether this is the way to `member` as it is now: a reconfiguration may have moved it, or have
   * taken its vote. Then it may be whichever replica, and a link that goes on to ask for the one
   * that had the vote would refuse a server for ever whose disk is lost after that.
   */
  leadsTo(addresses: readonly Peer[], identity: Uint8Array | null): boolean {
    const { options } = this;
    // Before the log is read the identity of the other one is what it says it is.
    const present = this.welcome?.identity ?? options.identity;
    const isSame = identity !== null && (present === null || sameId(identity, present));
    return (
      (isSame || (identity === null && options.identity === null)) &&
      addresses.length === options.addresses.length &&
      addresses.every(({ host, port }, i) => {
        const known = options.addresses[i];
        return host === known?.host && port === known.port;
      })
    );
  }

  /** The server has answered, or an attempt at each of its configured addresses has failed. */
  get hasTried(): boolean {
    return this.frames !== null || this.failures >= this.options.addresses.length;
  }

  /** Closes a silent connection, and sends a keepalive on any other. */
  check(nowMs: number): void {
    const frames = this.dialled;
    if (frames !== null && nowMs - frames.heardMs > SILENCE_MS_MAX) frames.destroy();
    else this.sendKeepalive();
  }

  sendKeepalive(): void {
    const { frames } = this;
    if (frames === null) return;
    const writer = frames.begin(FrameType.alive);
    this.options.keepalive?.(writer);
    frames.end();
  }

  /** Starts again with the first address. */
  redial(): void {
    this.nextAddress = 0;
    this.dialled?.destroy();
  }

  /** The other server has shown that it is there: the next attempt need not wait any longer. */
  hurry(): void {
    if (!this.isWaiting || this.isClosed) return;
    this.giveUp();
    this.dial();
  }

  close(): void {
    this.isClosed = true;
    this.giveUp();
    this.dialled?.destroy();
  }

  onFrame(type: number, payload: Reader): void {
    if (type === FrameType.refused) {
      this.refuse(payload.ustring() ?? '');
      return;
    }
    const { address } = this;
    if (type !== FrameType.welcome || this.frames !== null || address === undefined) return;
    const identity = takeId(payload);
    const process = payload.remaining > 0 ? takeId(payload) : undefined;
    const welcome = { address, identity, process, extra: takeRest(payload).slice() };
    const reason = sameId(identity, this.options.identity ?? identity)
      ? (this.options.check?.(welcome) ?? null)
      : 'peer identity does not match the ensemble configuration';
    if (reason !== null) this.refuse(reason);
    if (reason !== null || this.dialled === null) return;
    this.welcome = welcome;
    this.refusal = null;
    this.loggedReasons.clear();
    this.retryMs = RETRY_MS_MIN;
    this.dialled.trust();
    this.frames = this.dialled;
    this.options.onOpen();
  }

  onClose(): void {
    const wasOpen = this.frames !== null;
    this.frames = null;
    this.dialled = null;
    this.welcome = null;
    if (this.isClosed) return;
    if (wasOpen) this.options.onClosed();
    this.retry();
  }

  private refuse(reason: string): void {
    const { io } = this.options;
    if (!this.loggedReasons.has(reason) && this.loggedReasons.size < REASONS_MAX) {
      this.loggedReasons.add(reason);
      logRefusal(io.logger, { server: this.serverId, reason }, 'connection rejected by peer');
    }
    this.refusal = reason;
    this.retryMs = RETRY_MS_MAX;
    this.dialled?.destroy();
  }

  private dial(): void {
    this.isWaiting = false;
    const { clock, addresses, seenAt, level } = this.options;
    const io = level === undefined ? this.options.io : { ...this.options.io, level: level() };
    // What the configuration says comes first: whoever makes up the rest leads nobody astray.
    const all = [...addresses, ...(seenAt?.() ?? [])];
    const address = all[this.nextAddress++ % all.length];
    this.address = address;
    if (address === undefined) {
      // The server has to call first.
      this.isWaiting = true;
      return;
    }
    const begin = (frames: FrameStream): FrameHandler => {
      this.dialled = frames;
      return this;
    };
    this.giveUp = dial(io, clock, address, this.options.hello, begin, () => this.retry(), false);
  }

  private retry(): void {
    if (this.isClosed) return;
    this.failures++;
    this.isWaiting = true;
    this.giveUp = this.options.clock.after(this.retryMs, () => this.dial());
    this.retryMs = Math.min(this.retryMs * 2, RETRY_MS_MAX);
  }
}
