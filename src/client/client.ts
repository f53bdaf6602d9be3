import type { Prng } from '../base/prng.ts';
import type { Clock } from '../io/clock.ts';
import { Err, Op } from '../protocol/constants.ts';
import { onAbort } from './abort.ts';
import { isByteStream, readStream, type Sendable } from './byte-stream.ts';
import { CREATE_RECURSIVE_RULES, DATA_RULES, FOLLOW_RULES } from './call-rules.ts';
import { formatAddress } from './connect-string.ts';
import { Call, ERR_CLOSING } from './core/call.ts';
import type { SessionState, StateChange } from './core/deliveries.ts';
import type { As, Decoded } from './data.ts';
import type { CallOptions, Engine } from './engine.ts';
import { errorOf, type ZooKeeperError } from './errors.ts';
import { Escape } from './escape.ts';
import { Listeners } from './listeners.ts';
import { Following, type FollowOptions } from './members.ts';
import { OPEN_ACL } from './node-options.ts';
import { Operations } from './operations.ts';
import { CALL_RULES, checkOptions, limitsOf } from './options.ts';
import { getQuota, type Quota, type QuotaLimits, removeQuota, setQuota } from './quota.ts';
import { type AclEntry, type NodeData, nothing } from './reply.ts';
import { StateStream } from './state-stream.ts';
import {
  type CreateRecursiveOptions,
  createRecursive,
  deleteRecursive,
  readTree,
  walk,
} from './tree.ts';
import { unlessAborted, within, withOneDeadline } from './within.ts';

/**
 * A client with its session, which it keeps over any number of connections and servers. Made by
 * `connect`.
 */
export class Client extends Operations {
  /** The clock that recipes use for their timeouts and delays. */
  readonly clock: Clock;
  private readonly states = new StateStream();
  private readonly prng: Prng;
  private readonly closeListeners: Listeners<void> = new Listeners();
  private reason: ZooKeeperError | null = null;
  private closing: Promise<void> | null = null;
  private readonly escape: Escape;

  constructor(
    engine: Engine,
    chroot: string,
    prng: Prng,
    defaultAcl: readonly AclEntry[] = OPEN_ACL,
    clock: Clock = engine.clock,
  ) {
    super(engine, chroot, defaultAcl);
    this.clock = clock;
    this.prng = prng;
    this.escape = new Escape(engine);
    engine.onState = (change) => this.changed(change);
    engine.start();
  }

  /** What may be assumed right now; see {@link SessionState}. */
  get state(): SessionState {
    return this.engine.session.state;
  }

  /** 0 while there is none. */
  get sessionId(): bigint {
    return this.engine.session.sessionId;
  }

  /** What the server has granted, in milliseconds; what was asked for while there is no session. */
  get sessionTimeoutMs(): number {
    return this.engine.session.liveness.timeoutMs;
  }

  /** The server that the client is connected to, or tries to reach; null: it waits. */
  get server(): string | null {
    const { server } = this.engine.session;
    return server === null ? null : formatAddress(server);
  }

  /** The server has lost its ensemble: it answers reads, which may be old. */
  get isReadOnly(): boolean {
    return this.engine.session.isReadOnly;
  }

  /** The transaction of the newest state that this session has seen. */
  get lastZxid(): number {
    return this.engine.session.lastZxid;
  }

  /** Calls that wait for an answer. */
  get pendingCalls(): number {
    return this.engine.session.pendingCalls;
  }

  /** Why the client has closed by itself; null: it has not. */
  get closeReason(): ZooKeeperError | null {
    return this.reason;
  }

  /**
   * For how many milliseconds from now the session can't expire on any server, by what has been
   * proved and a clock that runs as fast as theirs. 0 or less: it may have, or is being closed.
   */
  get sessionSafeMs(): number {
    const { liveness, sessionId } = this.engine.session;
    if (sessionId === 0n || this.closing !== null) return 0;
    const nowMs = this.engine.checkClock();
    return liveness.provenMs + liveness.timeoutMs - nowMs;
  }

  /** Calls back when `close` is called, before the session ends; returns the way to stop. */
  onClosing(listener: () => void): () => void {
    return this.closeListeners.add(listener);
  }

  /** A UUID for the name of a znode, which no other client makes; it ends with the session's id. */
  newId(): string {
    const random = [this.prng.u32(), this.prng.u32()].map((part) => hex(part, 8)).join('');
    const digits = random + hex(this.sessionId, 16);
    return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }

  /** Calls back at each change of state; returns the way to stop. */
  onState(listener: (change: StateChange) => void): () => void {
    return this.states.listen(listener);
  }

  /** The changes of state from now on, which end behind `closed`. */
  stateChanges(): AsyncGenerator<StateChange, void, undefined> {
    return this.states.iterate();
  }

  /** Resolves when there is a session on a server. Rejects when the client closes instead. */
  async connected(options: CallOptions = {}): Promise<void> {
    const limits = checkOptions('connected', options, CALL_RULES);
    if (this.state === 'connected') return;
    if (this.state === 'closed') throw this.reason ?? closedError();
    await waitForConnection(this, this.engine, limits);
  }

  /**
   * From now on the client knows all servers of the ensemble, observers that joined included,
   * beside those of its connect string. The options say which it is to use if it can. Returns the
   * way to stop.
   */
  async followMembers(options: FollowOptions = {}): Promise<() => void> {
    const checked = checkOptions('followMembers', options, FOLLOW_RULES);
    const following = new Following(this, this.engine, this.prng.fork(), checked);
    const late = (): Error =>
      errorOf({ code: Err.operationTimeout, operation: 'followMembers', path: null });
    try {
      await within(this.engine, checked, late, (signal) => unlessAborted(following.look(), signal));
    } catch (error) {
      following.stop();
      throw error;
    }
    return () => following.stop();
  }

  /**
   * Creates a znode and whatever parents are missing. Throws NodeExistsError if the znode itself
   * is there.
   */
  async createRecursive<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options: CreateRecursiveOptions<A> = {},
  ): Promise<string> {
    const call = { operation: 'createRecursive', path };
    const checked = checkOptions(call.operation, options, CREATE_RECURSIVE_RULES);
    const limits = this.deadlineOf(checked);
    const whole = isByteStream(data, checked.as)
      ? await readStream(this.engine, call, data, limits)
      : data;
    return createRecursive(this, path, whole as Sendable<A>, checked, limits);
  }

  /** Deletes a znode and all below it; nothing happens if there is none. */
  async deleteRecursive(path: string, options: CallOptions = {}): Promise<void> {
    if (path === '/' && this.chroot === '') {
      throw errorOf({
        code: Err.badArguments,
        operation: 'deleteRecursive',
        path,
        note: 'refusing to delete the root',
      });
    }
    const limits = this.deadlineOf(checkOptions('deleteRecursive', options, CALL_RULES));
    await deleteRecursive(this, path, limits);
  }

  /** The paths of a znode and all below it, each parent before its children. */
  walk(path: string, options: CallOptions = {}): AsyncGenerator<string, void, undefined> {
    return walk(this, path, options);
  }

  /** Data and stat of a znode and all below it, by path. They are not of one moment. */
  async readTree<const A extends As = 'bytes'>(
    path: string,
    options: CallOptions & { readonly as?: A } = {},
  ): Promise<Map<string, NodeData<Decoded<A>>>> {
    const checked = checkOptions('readTree', options, DATA_RULES);
    return readTree(this, path, checked, this.deadlineOf(checked));
  }

  /** The limits of a subtree and what it uses; null if it has none. */
  getQuota(path: string, options?: CallOptions): Promise<Quota | null> {
    return getQuota(this.engine, this.chroot, path, options);
  }

  /** Limits a subtree. What is left out is not limited. */
  setQuota(path: string, limits: QuotaLimits, options?: CallOptions): Promise<void> {
    return setQuota(this.engine, this.chroot, path, limits, options);
  }

  /** Ends the limits of a subtree. */
  removeQuota(path: string, options?: CallOptions): Promise<void> {
    return removeQuota(this.engine, this.chroot, path, options);
  }

  /**
   * Ends the session: its ephemerals go at once. Calls made before are answered first. Never
   * throws: a server that can't be reached lets the session expire.
   */
  close(): Promise<void> {
    if (this.closing !== null) return this.closing;
    let follow: (end: Promise<void>) => void = () => {};
    // It is there before anybody is told: a listener that closes the client waits for the same end.
    this.closing = new Promise((resolve) => {
      follow = resolve;
    });
    this.closeListeners.tell();
    follow(this.engine.close(new Call(Op.closeSession, '', nothing)));
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** One deadline for all requests of a method. */
  private deadlineOf(options: CallOptions): CallOptions {
    return withOneDeadline(this.engine, limitsOf(options));
  }

  private changed(change: StateChange): void {
    if (change.state === 'closed' && change.code !== 0) {
      const note = `authentication with ${serversOf(this.engine)} failed; check the auth and sasl options`;
      this.reason = errorOf({ code: change.code, operation: 'connect', path: null, note });
    }
    this.escape.look();
    this.states.tell(change);
  }
}

function waitForConnection(
  client: Client,
  engine: Engine,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: CallOptions,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const endings: (() => void)[] = [];
    const stop = (): void => {
      for (const end of endings) end();
    };
    const fail = (error: unknown): void => {
      stop();
      reject(error);
    };
    const abort = (): void => fail(signal?.reason);
    if (signal?.aborted === true) return abort();
    endings.push(onAbort(signal, abort));
    if (timeoutMs !== Number.POSITIVE_INFINITY) {
      endings.push(engine.clock.after(timeoutMs, () => fail(connectTimeout(engine, timeoutMs))));
    }
    const stopListening = client.onState(({ state }) => {
      if (state === 'closed') fail(client.closeReason ?? closedError());
      if (state !== 'connected') return;
      stop();
      resolve();
    });
    endings.push(stopListening);
  });
}

function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

function closedError(): ZooKeeperError {
  return errorOf({ code: ERR_CLOSING, operation: 'connect', path: null });
}

function serversOf({ session }: Engine): string {
  return session.options.hosts.map(formatAddress).join(',') + session.options.chroot;
}

function connectTimeout(engine: Engine, timeoutMs: number): ZooKeeperError {
  const problem = `no session with ${serversOf(engine)} after ${Math.round(timeoutMs)} ms`;
  const note = `${problem}; ${engine.describeConnection()}`;
  const cause = engine.connectionError;
  return errorOf({ code: Err.operationTimeout, operation: 'connect', path: null, note, cause });
}
