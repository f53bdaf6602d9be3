import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { SecureContext, TLSSocket } from 'node:tls';
import { errorOf } from '../../../common/base/error-of.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { PeerCredentials, Stream, StreamHandler } from '../../../common/io/network.ts';
import { readOpenSocket } from '../../../common/io/node/sockets/open-socket.ts';
import { queuedBytesOf } from '../../../common/io/node/sockets/queued-bytes.ts';
import { SocketStream } from '../../../common/io/node/sockets/socket-stream.ts';
import { DECODE_ERROR_ALERT, EMPTY_CLIENT_HELLO } from '../../../common/io/tls-probe.ts';
import type { TlsConfig } from './config.ts';
import { HANDSHAKE_MS_MAX, type HandshakeLimiter } from './handshakes.ts';
import { matchesHost, subjectOf, urisOf } from './names.ts';

/** The record type of a ClientHello. No four-letter word or valid frame starts with this byte. */
const TLS_HANDSHAKE = 0x16;
/** The first four bytes of a PROXY header in versions 1 and 2. */
const PROXY_HEADER = /^(PROX|\r\n\r\n)$/;
/** Far more than a ClientHello, after which the caller must wait for the server. */
const EARLY_BYTES_MAX = 65_536;
/** A caller that rejects a certificate hangs up well within this time. */
const SLOW_HANDSHAKE_MS = 1_000;
const NO_BYTES = Buffer.alloc(0);
/** The caller has sent nothing, as a health check may, or its turn has not come. */
export const NOT_BEGUN = 'the handshake did not begin in time';

export interface AcceptPolicy {
  readonly context: {
    material: { readonly secureContext: SecureContext };
    readonly config: Pick<TlsConfig, 'clientAuth'>;
  };
  readonly clock: Clock;
  readonly handshakes: HandshakeLimiter;
  /** Absent: `HANDSHAKE_MS_MAX`. */
  readonly handshakeMsMax?: number;
  readonly acceptsPlaintext: boolean;
  /** Host name verification of a trusted certificate. */
  readonly verifyCaller: (certificate: X509Certificate, address: string) => Promise<boolean>;
  readonly onFailure: (address: string, reason: string) => void;
}

/**
 * A connection to a TLS port. Its handler is attached before the handshake, so that connection
 * limits apply before any cryptography. The handler gets data only from a verified caller.
 */
export class AcceptedStream implements Stream {
  readonly remoteAddress: string;
  readonly remotePort: number;
  credentials: PeerCredentials | undefined;
  private readonly policy: AcceptPolicy;
  private readonly tcpSocket: Socket;
  private socket: Socket;
  /** Null until the handshake is complete. */
  private stream: SocketStream | null = null;
  private handler: StreamHandler | null = null;
  private isPaused = false;
  /** What arrived before the handshake started. */
  private early: Buffer = NO_BYTES;
  /** Set while an error counts as a failed handshake. */
  private isAttempt = false;
  private cancelTimeout: () => void = () => {};
  /** Set while a handshake is queued or running. */
  private release: (() => void) | null = null;

  constructor(socket: Socket, policy: AcceptPolicy) {
    this.socket = this.tcpSocket = socket;
    this.policy = policy;
    ({ remoteAddress: this.remoteAddress, remotePort: this.remotePort } = new SocketStream(socket));
  }

  get rawBytesRead(): number {
    return this.tcpSocket.bytesRead;
  }

  attach(handler: StreamHandler): void {
    const { socket, policy } = this;
    this.handler = handler;
    this.cancelTimeout = policy.clock.after(policy.handshakeMsMax ?? HANDSHAKE_MS_MAX, () =>
      this.isAttempt ? this.fail('timeout') : this.turnAway(NOT_BEGUN),
    );
    const acceptedMs = policy.clock.monotonicMs();
    socket.once('close', () => {
      if (this.stream !== null) return;
      this.fail(reasonOfClose(policy.clock.monotonicMs() - acceptedMs));
      handler.onClose();
    });
    socket.on('data', this.receiveEarly);
    socket.resume();
  }

  /** The caller speaks first in every protocol that uses this, so nothing is written early. */
  write(bytes: Uint8Array): boolean {
    if (this.stream !== null) return this.stream.write(bytes);
    this.destroy();
    return true;
  }

  queuedBytes(): number {
    return queuedBytesOf(this.tcpSocket);
  }

  pause(): void {
    this.isPaused = true;
    this.stream?.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.stream?.resume();
  }

  end(): void {
    if (this.stream === null) this.destroy();
    else this.stream.end();
  }

  destroy(): void {
    this.endHandshake();
    this.socket.destroy();
  }

  /** The socket keeps flowing while the handshake waits, or its end would go unnoticed. */
  private readonly receiveEarly = (bytes: Buffer): void => {
    const isFirst = this.early.length === 0;
    this.early = Buffer.concat([this.early, bytes]);
    if (isFirst) this.detect(bytes[0] === TLS_HANDSHAKE);
    else if (this.early.length > EARLY_BYTES_MAX)
      this.turnAway('too much data before the handshake');
  };

  /** Leaves the input so far in the socket, for its next reader. */
  private returnEarly(): void {
    this.socket.off('data', this.receiveEarly).pause().unshift(this.early);
    this.early = NO_BYTES;
  }

  private detect(isTls: boolean): void {
    const { acceptsPlaintext, handshakes } = this.policy;
    if (!isTls && acceptsPlaintext) {
      this.returnEarly();
      this.open();
      return;
    }
    if (!isTls) {
      this.isAttempt = true;
      this.fail(
        PROXY_HEADER.test(this.early.toString('latin1', 0, 4))
          ? 'PROXY protocol header; turn that protocol off in the load balancer'
          : 'plaintext on a TLS port; enable TLS on the caller',
      );
      return;
    }
    // A peer's probe is not a failed handshake, and must not wait behind the real ones.
    if (this.early.equals(EMPTY_CLIENT_HELLO)) {
      this.socket.end(DECODE_ERROR_ALERT, () => this.destroy());
      return;
    }
    const displace = (): void => this.turnAway('too many concurrent handshakes');
    this.release = handshakes.admit({ start: () => this.startTls(), displace });
    if (this.release === null) displace();
  }

  /** Not through `tls.Server`, which takes no ready context and drops `allowPartialTrustChain`. */
  private startTls(): void {
    if (this.socket.destroyed || this.socket.readableEnded) return;
    this.isAttempt = true;
    this.returnEarly();
    const { material, config } = this.policy.context;
    const socket = new (process.getBuiltinModule('node:tls').TLSSocket)(this.socket, {
      isServer: true,
      secureContext: material.secureContext,
      requestCert: config.clientAuth !== 'none',
      rejectUnauthorized: config.clientAuth === 'need',
    });
    this.socket = socket;
    const fail = (error: unknown): void => this.fail(reasonOf(error));
    // Without a `tls.Server`, protocol errors after the handshake arrive only as `_tlsError`.
    socket.on('error', fail).on('_tlsError', fail);
    socket.once('secure', () => void this.verify(socket).then(() => this.open(), fail));
  }

  private async verify(socket: TLSSocket): Promise<void> {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) {
      if (this.policy.context.config.clientAuth === 'need') throw new Error('no certificate');
      this.credentials = {};
      return;
    }
    // `tls.Server` makes the same call. A runtime without it throws, which rejects the caller.
    const error = (
      socket as TLSSocket & { ssl: { verifyError(): Error | null } }
    ).ssl.verifyError();
    if (error !== null) throw error;
    const subject = subjectOf(certificate.raw);
    if (!(await this.policy.verifyCaller(certificate, this.remoteAddress))) {
      throw new Error(`certificate ${subject} does not name the caller's host`);
    }
    const uris = urisOf(certificate);
    this.credentials = { subject, uris, matchesHost: (host) => matchesHost(certificate, host) };
  }

  private open(): void {
    const { socket, handler } = this;
    if (socket.destroyed || handler === null) return;
    this.endHandshake();
    this.stream = new SocketStream(socket);
    deliver(socket, this.stream, handler);
    if (this.isPaused) socket.pause();
  }

  /** A caller that sent nothing, such as a TCP health check, or left the queue, is not counted. */
  private fail(reason: string): void {
    if (this.isAttempt) {
      this.policy.handshakes.noteFailed();
      this.policy.onFailure(this.remoteAddress, reason);
    }
    this.destroy();
  }

  /** Closes the connection before its handshake, so no failed handshake is counted. */
  private turnAway(reason: string): void {
    this.policy.onFailure(this.remoteAddress, reason);
    this.destroy();
  }

  private endHandshake(): void {
    this.cancelTimeout();
    this.release?.();
    this.release = null;
    this.isAttempt = false;
  }
}

function reasonOfClose(afterMs: number): string {
  return afterMs < SLOW_HANDSHAKE_MS
    ? 'the caller closed the connection; it has timed out or rejected this server, see its log'
    : `the caller gave up after ${Math.round(afterMs)} ms; check for a slow network or a starved CPU`;
}

export function deliver(socket: Socket, stream: SocketStream, handler: StreamHandler): void {
  readOpenSocket(socket, (bytes) => handler.onData(bytes));
  stream.attach(handler);
}

/** OpenSSL's short reason, where there is one. */
export function reasonOf(thrown: unknown): string {
  const error: Error & { reason?: string } = errorOf(thrown);
  return error.reason ?? error.message;
}
