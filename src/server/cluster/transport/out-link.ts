import { Backoff } from '../../../common/base/backoff.ts';
import { sameBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { decodeId } from '../../../core/state/membership.ts';
import { dialLink } from './dial-link.ts';
import { takeRest } from './fields.ts';
import { type FrameHandler, type FrameStream, FrameType } from './frames.ts';
import type { Welcome } from './gate.ts';
import type { Hello } from './hello.ts';
import { noteRefusedBy, type PeerIo } from './listener.ts';
import { OutageEndDetector } from './outage.ts';

const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 500;
/**
 * After this much silence, the network is probed for an outage. A keepalive is due every 500 ms.
 */
const KEEPALIVE_MISSED_MS = 700;

export interface OutLinkOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  /** Where the other server may be reached, in the order to be tried. Resolved at each dial. */
  readonly addresses: readonly Peer[];
  /** Other addresses at which the peer has been seen. */
  readonly seenAt: () => readonly Peer[];
  readonly hello: Hello;
  /** The identity that the peer must have; null accepts any. */
  readonly identity: Uint8Array | null;
  /** Returns the reason if the process that answers is the wrong one. */
  readonly check: (welcome: Welcome) => string | null;
  /** The link opens when the result resolves, or at once if that is null. */
  readonly beforeOpen: (welcome: Welcome) => Promise<void> | null;
  /** Writes the payload of a keepalive. */
  readonly keepalive: (writer: Writer) => void;
  /** Handles the frames that follow an accepted welcome, even while `beforeOpen` waits. */
  readonly onFrame: (type: number, payload: Reader) => void;
  /** Also called, without `onClosed`, when a connection to the same process replaces the last. */
  readonly onOpen: () => void;
  readonly onClosed: () => void;
}

/**
 * The outgoing connection to one peer, redialled until `close`. The peer sends only the welcome,
 * keepalives and session frames on it. After a network outage, a new connection is dialled beside
 * the open one, and replaces it once the peer has accepted it.
 */
export class OutLink {
  readonly serverId: number;
  /** The open connection, or null while there is none. */
  frames: FrameStream | null = null;
  /** The peer's welcome on the open connection, or null while there is none. */
  welcome: Welcome | null = null;
  /** Why the last connection was refused; null once one is accepted. */
  refusal: string | null = null;
  private readonly options: OutLinkOptions;
  /** The connection that waits for the peer's welcome. */
  private dialled: FrameStream | null = null;
  /** The welcome of the connection that is being replaced, even if that has closed meanwhile. */
  private replaced: Welcome | null = null;
  /** The welcome of the latest connection that has opened. */
  private latest: Welcome | null = null;
  /** Where the current attempt has begun a TLS or SASL handshake. */
  private handshakeAt: Peer | null = null;
  private outages: OutageEndDetector | null = null;
  /** When the current attempt began to connect, or began its latest handshake. */
  private stepBegunAtMs = 0;
  private nextAddress = 0;
  /** The configured addresses that have refused or closed a connection, or do not resolve. */
  private readonly refusing = new Set<Peer>();
  /** Attempts since a server last answered at any address. */
  private unanswered = 0;
  private readonly backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);
  /** Cancels the current attempt, or the wait for the next one. */
  private giveUp: (() => void) | null = null;
  private isClosed = false;
  /** True between connection attempts. */
  private isWaiting = false;

  constructor(options: OutLinkOptions) {
    this.options = options;
    this.serverId = options.hello.toServerId;
    this.dial();
  }

  /**
   * True if this link still matches the member's addresses and identity. A reconfiguration may have
   * moved the member or removed its vote. A non-voter may have any identity, and a link that still
   * required the old one would refuse the server forever after it loses its disk.
   */
  leadsTo(addresses: readonly Peer[], identity: Uint8Array | null): boolean {
    const { options } = this;
    // Until the log has been read, the peer's identity is the one that it presented.
    const present = this.welcome?.identity ?? options.identity;
    const isSame = identity !== null && (present === null || sameBytes(identity, present));
    return (
      (isSame || (identity === null && options.identity === null)) &&
      addresses.length === options.addresses.length &&
      addresses.every(({ host, port }, i) => {
        const known = options.addresses[i];
        return host === known?.host && port === known.port;
      })
    );
  }

  /** The server has answered, or each configured address has refused. A timeout is neither. */
  get hasTried(): boolean {
    return this.latest !== null || this.options.addresses.every((one) => this.refusing.has(one));
  }

  /** Closes a connection that has been silent for its limit, and for at least `leastMs`. */
  checkSilence(nowMs: number, leastMs: number): void {
    const { timeouts } = this.options.io;
    const check = (name: 'welcome' | 'linkSilence', frames: FrameStream | null): void => {
      if (frames === null) return;
      const silentMs = nowMs - frames.heardMs;
      if (timeouts.hasExpired(name, this.serverId, silentMs, leastMs))
        frames.drop('peer-silent', { server: this.serverId });
    };
    check('welcome', this.dialled);
    check('linkSilence', this.frames);
    this.outages?.check(nowMs);
  }

  sendKeepalive(): void {
    const { frames } = this;
    if (frames === null) return;
    const writer = frames.begin(FrameType.alive);
    this.options.keepalive(writer);
    frames.end();
  }

  /** Starts again with the first address. */
  redial(): void {
    this.nextAddress = 0;
    this.dialled?.destroy();
    this.frames?.destroy();
  }

  /**
   * Dials now, because the peer's `process` has called. That also ends an attempt that only a
   * raised limit has kept going, since it may have begun during an outage. A handshake with that
   * same process continues: it is merely slow, and a new one would take as long again.
   */
  hurry(process: Uint8Array): void {
    const { io } = this.options;
    const { latest } = this;
    const isProgressing =
      latest?.address === this.handshakeAt && sameBytes(latest.process, process);
    const isOverdue =
      !isProgressing &&
      this.dialled === null &&
      this.frames === null &&
      io.nowMs() - this.stepBegunAtMs > io.timeouts.configured.handshake.normalMs;
    if (!(this.isWaiting || isOverdue) || this.isClosed) return;
    this.giveUp?.();
    this.dial();
  }

  close(): void {
    this.isClosed = true;
    this.giveUp?.();
    this.dialled?.destroy();
    this.frames?.destroy();
  }

  private receive(frames: FrameStream, address: Peer, type: number, payload: Reader): void {
    if (type === FrameType.refused) {
      this.refuse(frames, address, payload.ustring() ?? '');
      return;
    }
    if (type !== FrameType.welcome) {
      if (frames.isTrusted) this.options.onFrame(type, payload);
      return;
    }
    if (frames !== this.dialled) return;
    const identity = decodeId(payload);
    const process = decodeId(payload);
    const welcome = { address, identity, process, extra: takeRest(payload).slice() };
    const reason = sameBytes(identity, this.options.identity ?? identity)
      ? this.options.check(welcome)
      : 'peer identity does not match the ensemble configuration';
    if (reason !== null) this.refuse(frames, address, reason);
    if (frames !== this.dialled) return;
    frames.trust();
    const wait = this.options.beforeOpen(welcome);
    if (wait === null) this.open(frames, welcome);
    else void wait.then(() => this.open(frames, welcome));
  }

  private closed(frames: FrameStream): void {
    if (frames === this.dialled) {
      this.dialled = null;
      this.attemptFailed();
      return;
    }
    if (frames !== this.frames) return;
    this.release();
    // The peer closes the old connection when it accepts the new one, whose welcome comes later.
    if (this.isClosed || this.dialled !== null) return;
    this.giveUp?.();
    this.replaced = null;
    this.options.onClosed();
    this.retry();
  }

  private attemptFailed(): void {
    const { replaced } = this;
    this.replaced = null;
    if (this.isClosed || this.frames !== null) return;
    if (replaced !== null) this.options.onClosed();
    this.retry();
  }

  private release(): void {
    const { frames } = this;
    this.outages?.stop();
    this.outages = null;
    this.frames = null;
    this.welcome = null;
    frames?.destroy();
  }

  private open(frames: FrameStream, welcome: Welcome): void {
    if (this.isClosed || this.dialled !== frames) return;
    const { io, clock, onOpen, onClosed } = this.options;
    const { replaced } = this;
    this.dialled = null;
    this.replaced = null;
    this.release();
    if (replaced !== null && !sameBytes(replaced.process, welcome.process)) onClosed();
    this.welcome = welcome;
    this.latest = welcome;
    this.refusal = null;
    this.backoff.reset();
    this.frames = frames;
    this.outages = new OutageEndDetector({
      io,
      clock,
      address: welcome.address,
      hello: this.options.hello,
      frames,
      silenceMs: KEEPALIVE_MISSED_MS,
      onReturned: () => this.replace(welcome),
    });
    onOpen();
  }

  /** Closing the open connection first would make both servers take the other for dead. */
  private replace(welcome: Welcome): void {
    if (this.replaced !== null) return;
    this.replaced = welcome;
    this.options.io.logger.info({ server: this.serverId }, 'network outage ended: reconnecting');
    this.connect(welcome.address, false);
  }

  private refuse(frames: FrameStream, address: Peer, reason: string): void {
    noteRefusedBy(this.options.io, address, this.serverId, reason);
    this.refusal = reason;
    this.noteRefusing(address);
    this.backoff.delay = RETRY_MS_MAX;
    frames.destroy();
  }

  private noteRefusing(address: Peer): void {
    if (this.options.addresses.includes(address)) this.refusing.add(address);
  }

  private dial(): void {
    this.isWaiting = false;
    const { io, addresses, seenAt } = this.options;
    // Try configured addresses first, so that forged ones cannot divert the connection.
    const all = [...addresses, ...seenAt()];
    const address = all[this.nextAddress++ % all.length];
    this.stepBegunAtMs = io.nowMs();
    if (address === undefined) {
      // The server has to call first.
      this.isWaiting = true;
      return;
    }
    // Dead addresses have raised limits too, which must not delay the attempt at a live one.
    this.connect(address, all.length > 1 && this.unanswered++ < all.length);
  }

  private connect(address: Peer, isBrief: boolean): void {
    const { io, clock, hello } = this.options;
    const begin = (frames: FrameStream): FrameHandler => {
      this.dialled = frames;
      this.unanswered = 0;
      return {
        onFrame: (type, payload) => this.receive(frames, address, type, payload),
        onClose: () => {
          // A proxy in front of a stopped server accepts the connection, and then closes it.
          if (!frames.isDestroyed) this.noteRefusing(address);
          this.closed(frames);
        },
      };
    };
    const onHandshake = (): void => {
      this.handshakeAt = address;
      this.stepBegunAtMs = io.nowMs();
    };
    const failed = (isUnanswered: boolean): void => {
      if (!isUnanswered) this.noteRefusing(address);
      this.attemptFailed();
    };
    this.handshakeAt = null;
    const dialOptions = { isTrusted: false, isBrief, onHandshake };
    this.giveUp = dialLink(io, clock, address, hello, begin, failed, dialOptions);
  }

  private retry(): void {
    if (this.isClosed) return;
    this.isWaiting = true;
    this.giveUp = this.options.clock.after(this.backoff.next(), () => this.dial());
  }
}
