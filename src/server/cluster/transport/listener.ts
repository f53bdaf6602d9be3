import { sameBytes } from '../../../common/base/bytes.ts';
import { addressText } from '../../../common/base/format.ts';
import { Prng } from '../../../common/base/prng.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { Checksums } from '../../../common/io/checksums.ts';
import { ListenerSet } from '../../../common/io/listener-set.ts';
import type { Logger } from '../../../common/io/logger.ts';
import type { ListenOptions, Network, Peer, Stream } from '../../../common/io/network.ts';
import { LEVEL_WRITTEN_MIN } from '../../../core/state/ensemble.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { EventLoopTurn } from '../../replica/turn.ts';
import type { AuthFailureTracker } from './auth-failure-tracker.ts';
import { type FrameHandler, FrameStream, FrameType } from './frames.ts';
import { ANY_SERVER, decodeHello, type Greeting, type Hello, reachableAt } from './hello.ts';
import type { PeerTimeouts } from './peer-timeouts.ts';
import { traitsOf } from './purposes.ts';
import { JOIN_REFUSALS, type JoinRefusal, type RecentRefusals } from './refusals.ts';

/** Handles a hello. Returns a handler, a reason for refusal, or null if it has already replied. */
export type Acceptance = (hello: Greeting, frames: FrameStream) => FrameHandler | string | null;

export interface PeerAuthorizer {
  /** Returns the reason if the caller's credentials do not permit this hello. */
  authorize(hello: Greeting, stream: Stream): string | null;
}

/** Decides who may call for a purpose that carries data. */
export interface PeerDataGuard {
  readonly refused: RecentRefusals;
  refusalOf(hello: Hello, stream: Stream): JoinRefusal | null;
}

/** How a replica instance checks each kind of `PurposeTraits.caller`. A string is a refusal. */
export interface CallerChecks {
  /** `ensemble`: the hello must have this id. */
  readonly clusterId: Uint8Array;
  /** Applies to every kind of caller, if its purpose `carriesData`. */
  readonly guard: PeerDataGuard;
  /** `replica`: also, on a member, the caller must not take the id of another replica. */
  refuse(hello: Hello): string | null;
  /** `member`: the caller must be the verified process of a member. */
  refuseNonMember(hello: Hello): Promise<string | null> | string | null;
}

/** This server, as its peers see it. */
export interface PeerEndpoint {
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
  /** See `Hello.process`. */
  readonly process: Uint8Array;
}

export interface PeerIo {
  readonly network: Network;
  /** TCP without the handshakes of `network`. Absent: that has none. */
  readonly plainNetwork?: Pick<Network, 'connect'>;
  /** The connections that `network` opens begin with a TLS handshake. */
  readonly dialsTls?: boolean;
  readonly checksums: Checksums;
  readonly turn: EventLoopTurn;
  readonly logger: Logger;
  readonly refusalLog: RefusalLog;
  readonly nowMs: () => number;
  readonly timeouts: PeerTimeouts;
  readonly authFailures?: AuthFailureTracker;
  /** The peers that give this server no data. */
  readonly refusedBy?: RecentRefusals;
}

/** Refusal during startup. Peers compare this text, so it is part of the wire protocol. */
export const NOT_READY = 'this server is not ready yet';
/** The start of the refusal of a hello for another id. Peers compare it too. */
export const OTHER_SERVER = 'this is server';
/** Peers compare this refusal too. */
export const OTHER_ENSEMBLE = 'cluster id mismatch: the peer belongs to another ensemble';
export const NOT_A_MEMBER = "only a verified member may pass on an operator's request";

export function refuseForeign(hello: Hello, clusterId: Uint8Array): string | null {
  return hello.clusterId !== null && sameBytes(hello.clusterId, clusterId) ? null : OTHER_ENSEMBLE;
}

const TOO_OLD =
  'the caller runs a release that is too old for a rolling upgrade: stop all servers, install the new version on each, and start them';

/** Logs a `refused` frame from a peer. `NOT_READY` is normal while a server starts or stops. */
export function noteRefusedBy(io: PeerIo, address: Peer, server: number, reason: string): void {
  const code = reason === NOT_READY ? 'peer-not-ready' : 'refused-by-peer';
  io.refusalLog.note(code, addressText(address), { server, reason }, undefined, `${server}`);
}

/** The most connections that may be open without an accepted hello. */
const UNIDENTIFIED_MAX = 64;

/** The peer port. Checks each caller, and dispatches by the purpose in its hello. */
export class PeerListener {
  /** A hello has arrived, so other servers can reach this port. */
  hasBeenCalled = false;
  /** Null without a replica instance. The purposes that need these checks are then refused. */
  callerChecks: CallerChecks | null = null;
  private readonly io: PeerIo;
  private readonly serverId: number;
  private readonly authorizer: PeerAuthorizer | null;
  /** The handler of incoming connections for each `Purpose`. */
  private readonly acceptances = new Map<number, Acceptance>();
  /** The connections that have not sent their hello yet. */
  private readonly unidentified = new Set<FrameStream>();
  /** The other connections, each with its hello. */
  private readonly known = new Map<FrameStream, Greeting>();
  private readonly prng = new Prng(1);
  private readonly sockets: ListenerSet;

  /** `authorizer` is null if callers have no credentials, because quorum TLS and SASL are off. */
  constructor(io: PeerIo, serverId: number, authorizer: PeerAuthorizer | null) {
    this.authorizer = authorizer;
    this.io = io;
    this.serverId = serverId;
    this.sockets = new ListenerSet(io.network, (stream) => this.accept(stream));
  }

  async open(host: string | undefined, port: number): Promise<void> {
    const [error] = await this.listenOn([{ host, port, backlog: undefined }]);
    if (error !== undefined) throw error;
  }

  /** See `ListenerSet.listenOn`. */
  listenOn(addresses: readonly ListenOptions[]): Promise<Error[]> {
    return this.sockets.listenOn(addresses);
  }

  get port(): number {
    return this.sockets.first?.port ?? 0;
  }

  /** The bound address as the OS reports it, since a name may resolve unexpectedly. */
  get address(): string {
    return this.sockets.first?.address ?? '';
  }

  /** Sets the handler for connections of this purpose; null removes it. */
  serve(purpose: number, acceptance: Acceptance | null): void {
    if (acceptance === null) this.acceptances.delete(purpose);
    else this.acceptances.set(purpose, acceptance);
  }

  /** Closes connections that sent no hello in time. Call it periodically. */
  sweep(): void {
    const nowMs = this.io.nowMs();
    for (const frames of this.unidentified) {
      const caller = { host: frames.stream.remoteAddress, port: 0 };
      if (this.io.timeouts.hasExpired('hello', caller, nowMs - frames.heardMs))
        frames.drop('peer-unidentified');
    }
  }

  /**
   * Checks the open connections again. Call it when the members change, because a caller may have
   * claimed an id before it had an owner, and when the tree becomes protected.
   */
  reauthorize(): void {
    for (const [frames, hello] of this.known) {
      const { stream } = frames;
      const reason = this.authorize(hello, stream) ?? this.refuseData(hello, stream);
      if (reason === null) continue;
      this.noteRefused(stream, hello.serverId, reason);
      frames.destroy();
    }
  }

  /** For a handler that answers everyone, but has data for some. */
  mayGiveData(hello: Hello, stream: Stream): boolean {
    return this.callerChecks?.guard.refusalOf(hello, stream) === null;
  }

  async close(): Promise<void> {
    this.acceptances.clear();
    this.callerChecks = null;
    for (const frames of [...this.unidentified, ...this.known.keys()]) frames.destroy();
    await this.sockets.close();
  }

  private authorize(hello: Greeting, stream: Stream): string | null {
    return this.authorizer === null ? null : this.authorizer.authorize(hello, stream);
  }

  private accept(stream: Stream): FrameStream | null {
    this.sweep();
    // Evict one, so that silent connections cannot lock out real peers. Pick at random: if a
    // thousand distant observers keep reconnecting, evicting the oldest lets none finish its hello.
    if (this.unidentified.size >= UNIDENTIFIED_MAX)
      this.prng.pick([...this.unidentified]).drop('peer-port-full');
    const frames: FrameStream = new FrameStream(stream, this.io, {
      onFrame: (type, payload) => this.greet(frames, type, payload),
      onClose: () => this.unidentified.delete(frames),
    });
    this.unidentified.add(frames);
    return frames;
  }

  private greet(frames: FrameStream, type: number, payload: Reader): void {
    if (type !== FrameType.hello) {
      frames.drop('not-a-peer');
      return;
    }
    const hello = reachableAt(decodeHello(payload), frames.stream.remoteAddress);
    this.hasBeenCalled = true;
    const refusal = this.refuse(hello, frames.stream);
    if (refusal instanceof Promise) {
      this.expectNoFrame(frames);
      void refusal.then((reason) => {
        if (this.unidentified.has(frames)) this.dispatch(hello, frames, reason);
      });
    } else {
      this.dispatch(hello, frames, refusal);
    }
  }

  private expectNoFrame(frames: FrameStream): void {
    frames.handler = { ...frames.handler, onFrame: () => frames.drop('peer-unidentified') };
  }

  private dispatch(hello: Greeting, frames: FrameStream, refusal: string | null): void {
    const acceptance = this.acceptances.get(hello.purpose) ?? (() => NOT_READY);
    const accepted = refusal ?? acceptance(hello, frames);
    if (accepted === null) {
      // A one-off query proves no identity, so it stays under the unidentified limit and timeout.
      frames.finish();
      this.expectNoFrame(frames);
      return;
    }
    if (typeof accepted !== 'string') {
      this.unidentified.delete(frames);
      this.known.set(frames, hello);
      frames.trust();
      frames.handler = {
        poolsFrames: accepted.poolsFrames === true,
        onLongMessage: accepted.onLongMessage,
        onFrame: (frameType, body, buffer) => accepted.onFrame(frameType, body, buffer),
        onClose: () => {
          this.known.delete(frames);
          accepted.onClose();
        },
      };
      return;
    }
    this.noteRefused(frames.stream, hello.serverId, accepted);
    frames.begin(FrameType.refused).ustring(accepted);
    frames.end();
    frames.finish();
  }

  private noteRefused({ remoteAddress }: Stream, server: number, reason: string): void {
    const code = reason === NOT_READY ? 'peer-too-early' : 'peer-refused';
    this.io.refusalLog.note(code, remoteAddress, { server, reason }, undefined, `${server}`);
  }

  /** Applies the purpose's row of `PURPOSES`. Null lets the caller in. */
  private refuse(hello: Greeting, stream: Stream): Promise<string | null> | string | null {
    const { caller, toServerId } = traitsOf(hello.purpose);
    const isForAnyServer = toServerId === 'optional' && hello.toServerId === ANY_SERVER;
    if (hello.toServerId !== this.serverId && !isForAnyServer && toServerId !== 'ignored') {
      return `${OTHER_SERVER} ${this.serverId}, not ${hello.toServerId}: check the addresses of the server lines`;
    }
    const denial = this.authorize(hello, stream);
    if (denial !== null) return denial;
    if (hello.level < LEVEL_WRITTEN_MIN) return TOO_OLD;
    if (!this.acceptances.has(hello.purpose)) return NOT_READY;
    const withheld = this.refuseData(hello, stream);
    if (withheld !== null) return withheld;
    if (caller === 'anyone' || caller === 'admitted') return null;
    if (caller === 'secure')
      return stream.credentials === undefined ? 'gossip keys need a secure connection' : null;
    const checks = this.callerChecks;
    if (checks === null) return NOT_READY;
    if (caller === 'ensemble') return refuseForeign(hello, checks.clusterId);
    return caller === 'replica' ? checks.refuse(hello) : checks.refuseNonMember(hello);
  }

  /** Without a replica instance there is no data, and no handler that could send any. */
  private refuseData(hello: Hello, stream: Stream): string | null {
    const checks = this.callerChecks;
    if (checks === null || !traitsOf(hello.purpose).carriesData) return null;
    const refusal = checks.guard.refusalOf(hello, stream);
    if (refusal === null) return null;
    // Listing a server of another ensemble would not help it.
    const other = checks.refuse(hello);
    if (other === null) checks.guard.refused.note(hello.serverId, refusal);
    return other ?? JOIN_REFUSALS[refusal];
  }
}
