import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Stream } from '../../../common/io/network.ts';
import { withResolvers } from '../../../common/io/resolvers.ts';
import { XID_CHANGES } from '../../../common/protocol/changes.ts';
import { Err, Op, Xid } from '../../../common/protocol/constants.ts';
import {
  type Body,
  beginFrame,
  decodeReply,
  encodeRecordFrame,
  encodeRequest,
  endFrame,
} from '../../../common/protocol/frames.ts';
import type { RecordOf } from '../../../common/protocol/records.ts';
import type { Connection } from '../../port/connection.ts';
import type { ClientAccess } from '../process-status.ts';
import { HttpError, httpFailureOf } from './errors.ts';

const TIMEOUT_MS = 10_000;
const LENGTH_BYTES = 4;
/** In a reply, after the xid and the zxid. */
const ERR_AT = 12;

/** Who sent an HTTP request. */
export interface Principal {
  readonly address: string;
  /** Of a certificate that the client port would accept. */
  readonly subject: string | undefined;
  readonly uris: readonly string[];
  /** The session logs in with each text in `readings`. */
  readonly auth: { readonly scheme: string; readonly readings: readonly string[] } | null;
}

export type SessionUse = NonNullable<Stream['inProcess']>;

interface Waiter {
  resolve(payload: Buffer): void;
  reject(error: HttpError): void;
}

/**
 * A ZooKeeper session on an in-memory connection to the client port. HTTP requests thereby pass the
 * same authentication, ACL checks, limits and audit log as any client's. A request with a signal is
 * dropped if that aborts before the server has begun to run it.
 */
export class InProcessSession {
  readonly connection: Connection;
  readonly closed: Promise<void>;
  onEvent: (event: RecordOf<'WatcherEvent'>) => void = () => {};
  onPage: (err: number, page: Reader) => void = () => {};
  private readonly waiters: Waiter[] = [];
  /** Separate from the other requests, because a ping's reply can overtake a slow write. */
  private readonly pingWaiters: Waiter[] = [];
  /** The frames of the waiters that the connection has not been given, because it is paused. */
  private readonly unsent = new Map<Waiter, Uint8Array>();
  /** Rejects each `sync` that waits. */
  private readonly syncs = new Set<Waiter['reject']>();
  /** Only this request can be waiting in the connection. `bytes` includes the pings behind it. */
  private lastSent: { readonly waiter: Waiter; bytes: number } | null = null;
  private isPaused = false;
  private input: Buffer = Buffer.alloc(0);
  private xid = 0;
  private isClosed = false;
  private readonly closing = withResolvers<void>();

  constructor(
    clients: ClientAccess,
    { address, subject, uris }: Principal,
    use: SessionUse = 'requests',
  ) {
    this.closed = this.closing.promise;
    // The server calls the stream while it applies or flushes, and must not be re-entered then.
    const end = (): void => queueMicrotask(() => this.onClose());
    const stream: Stream = {
      remoteAddress: address,
      remotePort: 0,
      inProcess: use,
      credentials: subject === undefined ? undefined : { subject, uris },
      write: (bytes) => {
        const copy = Buffer.from(bytes);
        queueMicrotask(() => this.receive(copy));
        return true;
      },
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
        queueMicrotask(() => this.sendUnsent());
      },
      end,
      destroy: end,
    };
    const connection = clients.accept(stream);
    if (connection === null) {
      throw new HttpError(429, 'tooManyConnections', 'maxClientCnxns or maxCnxns is reached');
    }
    this.connection = connection;
  }

  /** Rejects unless the client port accepts requests from this principal. */
  async open({ auth }: Principal): Promise<void> {
    const writer = new Writer();
    encodeRecordFrame(writer, 'ConnectRequest', {
      protocolVersion: 0,
      lastZxidSeen: 0,
      timeOut: TIMEOUT_MS,
      sessionId: 0n,
      passwd: new Uint8Array(16),
      readOnly: true,
    });
    await this.exchange(writer);
    if (auth !== null) {
      for (const text of auth.readings)
        await this.call(Op.auth, { type: 0, scheme: auth.scheme, auth: Buffer.from(text) });
    }
    await this.call(Op.ping, null);
    const { attachment, readOnlySession } = this.connection;
    const timeoutMs = (attachment ?? readOnlySession)?.timeoutMs ?? TIMEOUT_MS;
    const pings = setInterval(() => this.send(Op.ping), timeoutMs / 3).unref();
    void this.closed.then(() => clearInterval(pings));
  }

  async call<T extends Body>(type: number, body: Body, signal?: AbortSignal): Promise<T> {
    const writer = new Writer();
    this.xid = (this.xid % 2 ** 30) + 1;
    encodeRequest(writer, { xid: type === Op.ping ? Xid.ping : this.xid, type, body });
    const payload = type === Op.ping ? this.ping(writer) : this.exchange(writer, signal);
    const reply = decodeReply(await payload, type);
    // The client port refuses a watch with the code that otherwise means a full disk.
    if (type === Op.addWatch && reply.err === Err.systemError) throw httpFailureOf(Err.throttledOp);
    if (reply.err !== Err.ok) throw httpFailureOf(reply.err);
    return reply.body as T;
  }

  /**
   * Waits for a read index outside the session's order: a sync request would hold the reads of
   * every caller that shares the session. The client port answers where there is no leader to ask.
   */
  async sync(signal?: AbortSignal): Promise<void> {
    const { context, readOnlySession } = this.connection;
    if (this.isClosed || readOnlySession !== null || context.replica.paxos.status.isAlone) {
      await this.call(Op.sync, { path: '/' }, signal);
      return;
    }
    const { promise, resolve, reject } = withResolvers<void>();
    this.syncs.add(reject);
    context.replica.requestBarrier({ onBarrier: () => resolve() }, 0);
    await promise.finally(() => this.syncs.delete(reject));
  }

  /** A request of Quoll's own, whose reply has no body. */
  async callExtension(type: number, body: Uint8Array, signal?: AbortSignal): Promise<void> {
    const writer = new Writer();
    this.xid = (this.xid % 2 ** 30) + 1;
    const at = beginFrame(writer);
    writer.i32(this.xid);
    writer.i32(type);
    writer.raw(body);
    endFrame(writer, at);
    const err = (await this.exchange(writer, signal)).readInt32BE(ERR_AT);
    if (err !== Err.ok) throw httpFailureOf(err);
  }

  /** Drops the requests that still wait. */
  close(): void {
    for (const waiter of [...this.waiters]) this.drop(waiter);
    this.send(Op.closeSession);
  }

  /** A failure closes the connection, which `closed` reports. */
  private send(type: number): void {
    this.call(type, null).catch(() => {});
  }

  /** A ping ignores a pause, because the session must outlast the wait. */
  private ping(writer: Writer): Promise<Buffer> {
    if (this.isClosed) return Promise.reject(httpFailureOf(Err.connectionLoss));
    return new Promise((resolve, reject) => {
      this.pingWaiters.push({ resolve, reject });
      if (this.lastSent !== null) this.lastSent.bytes += writer.at;
      this.connection.onData(writer.written());
    });
  }

  private exchange(writer: Writer, signal?: AbortSignal): Promise<Buffer> {
    const limit = this.connection.context.limits.frameBytesMax;
    if (writer.at - LENGTH_BYTES > limit) {
      throw new HttpError(413, 'tooLarge', `the request exceeds jute.maxbuffer (${limit} bytes)`);
    }
    if (this.isClosed || signal?.aborted) return Promise.reject(httpFailureOf(Err.connectionLoss));
    let drop = (): void => {};
    const reply = new Promise<Buffer>((resolve, reject) => {
      const waiter = { resolve, reject };
      drop = () => this.drop(waiter);
      this.waiters.push(waiter);
      this.unsent.set(waiter, writer.written());
      this.sendUnsent();
    });
    if (!this.isPaused || signal === undefined) return reply;
    signal.addEventListener('abort', drop);
    return reply.finally(() => signal.removeEventListener('abort', drop));
  }

  private sendUnsent(): void {
    for (const [waiter, frame] of this.unsent) {
      if (this.isPaused) return;
      this.unsent.delete(waiter);
      this.lastSent = { waiter, bytes: frame.length };
      this.connection.onData(frame);
    }
  }

  /** Does nothing to a request that has been submitted. */
  private drop(waiter: Waiter): void {
    const { lastSent, waiters } = this;
    if (lastSent?.waiter === waiter && this.connection.withdraw(lastSent.bytes))
      this.lastSent = null;
    else if (!this.unsent.delete(waiter)) return;
    waiters.splice(waiters.indexOf(waiter), 1);
    waiter.reject(httpFailureOf(Err.connectionLoss));
  }

  private receive(bytes: Buffer): void {
    this.input = this.input.length === 0 ? bytes : Buffer.concat([this.input, bytes]);
    while (this.input.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + this.input.readInt32BE(0);
      if (this.input.length < end) return;
      const payload = this.input.subarray(LENGTH_BYTES, end);
      this.input = this.input.subarray(end);
      const xid = payload.readInt32BE(0);
      if (xid === XID_CHANGES) {
        this.onPage(payload.readInt32BE(ERR_AT), new Reader(payload.subarray(ERR_AT + 4)));
      } else if (xid === Xid.ping) this.pingWaiters.shift()?.resolve(payload);
      else if (xid !== Xid.notification) this.waiters.shift()?.resolve(payload);
      else this.onEvent(decodeReply(payload, Op.notification).body as RecordOf<'WatcherEvent'>);
    }
  }

  private onClose(): void {
    this.isClosed = true;
    this.unsent.clear();
    this.connection.onClose();
    const unanswered = [...this.waiters.splice(0), ...this.pingWaiters.splice(0)];
    for (const waiter of unanswered) waiter.reject(httpFailureOf(Err.connectionLoss));
    for (const reject of this.syncs) reject(httpFailureOf(Err.connectionLoss));
    this.closing.resolve();
  }
}
