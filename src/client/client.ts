import { addressText } from '../common/base/format.ts';
import type { Prng } from '../common/base/prng.ts';
import { unlessAborted } from '../common/io/abort.ts';
import type { Clock } from '../common/io/clock.ts';
import { withResolvers } from '../common/io/resolvers.ts';
import type { AclEntry } from '../common/protocol/acl.ts';
import { OPEN_ACL } from '../common/protocol/acl.ts';
import { Err, Op } from '../common/protocol/constants.ts';
import type { Stat } from '../common/protocol/records.ts';
import { isByteStream, readStream, type Sendable } from './byte-stream.ts';
import { timeoutOf } from './call-errors.ts';
import {
  CREATE_IF_ABSENT_RULES,
  CREATE_RECURSIVE_RULES,
  DATA_RULES,
  FOLLOW_RULES,
  GET_DATA_RULES,
  PUT_RULES,
} from './call-rules.ts';
import { ChangeFeeds, FEEDS, probe } from './changes/feed.ts';
import { ChangeStream } from './changes/stream.ts';
import type { ChangesOptions } from './changes/types.ts';
import { type ConnectionError, LoginError } from './connection-error.ts';
import { Call, ERR_CLOSING } from './core/call.ts';
import type { SessionState } from './core/deliveries.ts';
import { createIfAbsent } from './create-if-absent.ts';
import { type As, type Decoded, encodeData } from './data.ts';
import { deleteRecursive } from './delete-recursive.ts';
import { errorOf, type ZooKeeperError } from './errors.ts';
import { KeeperExtensions } from './extensions.ts';
import { inspectAsJson } from './inspect.ts';
import { Listeners, type ListenOptions } from './listeners.ts';
import { type ChildrenWithData, getChildrenWithData, type Listing } from './listing.ts';
import { INSTRUMENTATION } from './observers.ts';
import { type CreateOptions, type GetDataOptions, Operations } from './operations.ts';
import { CALL_RULES, checkOptions } from './options.ts';
import { type PutOptions, put } from './put.ts';
import { getQuota, type Quota, type QuotaLimits, removeQuota, setQuota } from './quota.ts';
import { hasRecursiveWatches } from './recursive-watches.ts';
import { type NodeData, nothing } from './reply.ts';
import { type FollowOptions, ServerListUpdater } from './server-list-updater.ts';
import type { CallOptions, SessionDriver } from './session-driver.ts';
import type { StateChange } from './state-change.ts';
import { StateStream } from './state-stream.ts';
import { RunningTasks } from './tasks.ts';
import { type CreateRecursiveOptions, createRecursive, listEach, readTree, walk } from './tree.ts';
import { warnOf } from './warnings.ts';
import { within, withOneDeadline } from './within.ts';
import { WritableServerSearch } from './writable-server-search.ts';

/** The report of tasks that outlast `close` names at most this many. */
const TASKS_NAMED_MAX = 10;

/**
 * A client and its session, which it keeps across connections and servers. Created by `connect`.
 */
export class Client extends Operations {
  /** The clock that recipes use for their timeouts and delays. */
  readonly clock: Clock;
  /** @internal The recipes register their tasks here. */
  readonly tasks: RunningTasks = new RunningTasks();
  /** @internal The default data of a lock's znode. */
  readonly processName: string;
  private readonly states = new StateStream();
  private readonly prng: Prng;
  private readonly closeListeners: Listeners<void> = new Listeners();
  private reason: ZooKeeperError | null = null;
  private closing: Promise<void> | null = null;
  private isEndingSession = false;
  private readonly writableSearch: WritableServerSearch;
  private readonly feeds: ChangeFeeds;
  private readonly extensions: KeeperExtensions;

  constructor(
    driver: SessionDriver,
    chroot: string,
    prng: Prng,
    defaultAcl: readonly AclEntry[] = OPEN_ACL,
    clock: Clock = driver.clock,
    processName = '',
  ) {
    super(driver, chroot, defaultAcl);
    this.clock = clock;
    this.processName = processName;
    this.prng = prng;
    this.writableSearch = new WritableServerSearch(driver);
    this.feeds = new ChangeFeeds(driver);
    FEEDS.set(this, this.feeds);
    this.extensions = new KeeperExtensions(driver);
    INSTRUMENTATION.set(this, driver.instrumentation);
    driver.onState = (change) => this.changed(change);
    driver.start();
  }

  /** The current state of the session; see {@link SessionState}. */
  get state(): SessionState {
    return this.driver.session.state;
  }

  /** 0 while there is no session. */
  get sessionId(): bigint {
    return this.driver.session.sessionId;
  }

  /** The timeout that the server granted, or the requested one while there is no session. */
  get sessionTimeoutMs(): number {
    return this.driver.session.timeouts.timeoutMs;
  }

  /** The server that the client is connected or connecting to; null between attempts. */
  get server(): string | null {
    return this.driver.server;
  }

  /** Why the last connection or attempt failed; null while the client is connected. */
  get connectionError(): ConnectionError | null {
    return this.driver.connectionError;
  }

  /** Whether the server has lost its quorum and serves only reads, which may be stale. */
  get isReadOnly(): boolean {
    return this.driver.session.isReadOnly;
  }

  /** The zxid of the newest state that this session has seen. */
  get lastZxid(): number {
    return this.driver.session.lastZxid;
  }

  /** @internal Whether this connection has had an event with a zxid, as from ZooKeeper 3.9 on. */
  get hasSeenEventZxid(): boolean {
    return this.driver.session.watching.hasSeparateModes;
  }

  /** The number of calls that are waiting for a reply. */
  get pendingCalls(): number {
    return this.driver.session.pendingCalls;
  }

  /** The error that made the client close itself, or null. */
  get closeReason(): ZooKeeperError | null {
    return this.reason;
  }

  /**
   * The time for which no server can expire the session, given the last answered request and clocks
   * that run at the same rate. 0 or less if it may have expired or is being closed.
   */
  get sessionSafeMs(): number {
    const { timeouts, sessionId } = this.driver.session;
    if (sessionId === 0n || this.isEndingSession) return 0;
    const nowMs = this.driver.checkClock();
    return timeouts.provenMs + timeouts.timeoutMs - nowMs;
  }

  /** @internal Whether `close` has been called. The session lasts until the tasks have returned. */
  get isClosing(): boolean {
    return this.closing !== null;
  }

  /** @internal Whether the session has ended or is ending, because the client has closed. */
  get hasEndedSession(): boolean {
    return this.isEndingSession || this.state === 'closed';
  }

  /** Calls `listener` on `close`, before the session ends. Returns a function that unsubscribes. */
  onClosing(listener: () => void): () => void {
    return this.closeListeners.add(listener);
  }

  /** A unique id in UUID format, for znode names. It ends with the session id. */
  newId(): string {
    const random = [this.prng.u32(), this.prng.u32()].map((part) => hex(part, 8)).join('');
    const digits = random + hex(this.sessionId, 16);
    return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }

  /** Reports each change of state. Returns a function that unsubscribes. */
  onState(listener: (change: StateChange) => void, options?: ListenOptions): () => void {
    return this.states.listen(listener, options);
  }

  /** The state changes from now on. The last one is `closed`. */
  stateChanges(options?: ListenOptions): AsyncGenerator<StateChange, void, undefined> {
    return this.states.iterate(options);
  }

  /** Resolves when there is a session on a server. Rejects when the client closes instead. */
  async connected(options: CallOptions = {}): Promise<void> {
    const limits = checkOptions('connected', options, CALL_RULES);
    if (this.state === 'connected') return;
    if (this.state === 'closed') throw this.reason ?? closedError();
    const late = (): Error => connectTimeout(this.driver, limits.timeoutMs ?? 0);
    await within(this.driver, limits, late, (signal) => waitForConnection(this, signal));
  }

  /**
   * Adds all servers of the ensemble, including dynamic observers, to those of the connect string,
   * and keeps the list current. The options say which to prefer. Returns a function that stops it.
   */
  async followMembers(options: FollowOptions = {}): Promise<() => void> {
    const checked = checkOptions('followMembers', options, FOLLOW_RULES);
    const serverListUpdater = new ServerListUpdater(this, this.driver, this.prng.fork(), checked);
    const late = (): Error => timeoutOf(this, { operation: 'followMembers', path: null });
    try {
      await within(this.driver, checked, late, (signal) =>
        unlessAborted(serverListUpdater.look(signal), signal),
      );
    } catch (error) {
      serverListUpdater.stop();
      throw error;
    }
    return () => serverListUpdater.stop();
  }

  /**
   * Streams the changes of a subtree, with their values. A `for await` loop over it throws
   * PositionError rather than skip a change, and UnimplementedError on ZooKeeper.
   */
  changes<const A extends As = 'bytes'>(
    path: string,
    options?: ChangesOptions<A>,
  ): ChangeStream<Decoded<A>> {
    return new ChangeStream(this.feeds, path, options);
  }

  /** Whether the current server has change streams. */
  async supportsChanges(options?: CallOptions): Promise<boolean> {
    return (await probe(this.driver, options)) !== null;
  }

  /** @internal Whether the current server is known to have them. */
  hasRecursiveWatches(): Promise<boolean> {
    return hasRecursiveWatches(this.driver);
  }

  /**
   * Creates a znode unless it exists. An existing one keeps its data, ACL and mode, and needs no
   * permission on its parent if the client may read it. Throws NoNodeError if the parent is
   * missing.
   */
  async createIfAbsent<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options?: Omit<CreateOptions<A>, 'sequential'>,
  ): Promise<void> {
    const checked = checkOptions('createIfAbsent', options, CREATE_IF_ABSENT_RULES);
    this.extensions.prefetch();
    await createIfAbsent(this, this.extensions, path, data, checked, this.deadlineOf(checked));
  }

  /**
   * The data and stat of each child. Quoll answers from one state, up to `maxFrameBytes`; otherwise
   * each child is read separately. A watch is that of {@link getChildren}. Throws NoNodeError.
   */
  async getChildrenWithData<const A extends As = 'bytes'>(
    path: string,
    options?: GetDataOptions<A>,
  ): Promise<ChildrenWithData<Decoded<A>>> {
    const checked = checkOptions('getChildrenWithData', options, GET_DATA_RULES);
    const { watch } = checked;
    const target = watch === undefined ? null : this.targetOf(watch);
    return getChildrenWithData(this.listingOf(checked), path, watch, target);
  }

  /** Creates a znode and any missing parents. Throws NodeExistsError if the znode itself exists. */
  async createRecursive<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options: CreateRecursiveOptions<A> = {},
  ): Promise<string> {
    const call = { operation: 'createRecursive', path };
    const checked = checkOptions(call.operation, options, CREATE_RECURSIVE_RULES);
    const limits = this.deadlineOf(checked);
    const whole = isByteStream(data, checked.as)
      ? await readStream(this.driver, call, data, limits)
      : data;
    const create = (how: CreateOptions<A>): Promise<string> =>
      this.create(path, whole as Sendable<A>, how);
    return createRecursive(this, this.extensions, path, create, checked, limits);
  }

  /**
   * Stores a value, whether or not the znode and its parents exist, and returns the new stat. An
   * existing znode keeps its ACL and its mode, and takes one round trip.
   */
  async put<const A extends As = 'bytes'>(
    path: string,
    data: Sendable<A>,
    options?: PutOptions<A>,
  ): Promise<Stat> {
    const checked = checkOptions('put', options, PUT_RULES);
    const { as, acl, signal, timeoutMs = this.driver.timeoutMs } = checked;
    const limits = withOneDeadline(this.driver, { signal, timeoutMs });
    const encoded = isByteStream(data, as)
      ? await readStream(this.driver, { operation: 'put', path }, data, limits)
      : encodeData(data, as);
    // The caller may reuse its buffer before a second request is sent.
    const own = encoded instanceof Uint8Array ? new Uint8Array(encoded) : encoded;
    return put(this, this.extensions, path, own, acl, limits);
  }

  /**
   * Deletes a znode and its descendants. Does nothing if it does not exist. It is atomic if the
   * subtree fits one transaction. After a partial deletion, the error has `isOutcomeUnknown`.
   */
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
    await deleteRecursive(this, this.extensions, path, limits);
  }

  /** The paths of a znode and its descendants, each parent before its children. */
  walk(path: string, options: CallOptions = {}): AsyncGenerator<string, void, undefined> {
    return walk(path, (paths) => listEach(this, paths, checkOptions('walk', options, CALL_RULES)));
  }

  /** The data and stat of a znode and its descendants, by path. Not an atomic snapshot. */
  async readTree<const A extends As = 'bytes'>(
    path: string,
    options: CallOptions & { readonly as?: A | undefined } = {},
  ): Promise<Map<string, NodeData<Decoded<A>>>> {
    const checked = checkOptions('readTree', options, DATA_RULES);
    return readTree(this.listingOf(checked), path);
  }

  /** The quota of a subtree and its usage; null if it has no quota. */
  getQuota(path: string, options?: CallOptions): Promise<Quota | null> {
    return getQuota(this.driver, this.chroot, path, options);
  }

  /** Sets the quota of a subtree. An omitted limit is unlimited. */
  setQuota(path: string, limits: QuotaLimits, options?: CallOptions): Promise<void> {
    return setQuota(this.driver, this.chroot, path, limits, options);
  }

  /** Removes the quota of a subtree. */
  removeQuota(path: string, options?: CallOptions): Promise<void> {
    return removeQuota(this.driver, this.chroot, path, options);
  }

  /**
   * Fires the signals of all grants, and rejects the calls that wait for a grant or a job. Waits up
   * to `closeTimeoutMs` for the recipes' tasks, which can use the client meanwhile. Then ends the
   * session, which deletes its ephemerals at once. Earlier requests are answered first. Never
   * throws: if no server is reachable, the session expires instead.
   */
  close(): Promise<void> {
    if (this.closing !== null) return this.closing;
    const { promise, resolve } = withResolvers<void>();
    // Set before the listeners run, so that one which calls `close` gets the same promise.
    this.closing = promise;
    this.closeListeners.tell();
    resolve(this.tasks.size === 0 ? this.endSession() : this.endSessionAfterTasks());
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The state, the session id as a decimal string, and the server. */
  toJSON(): object {
    return this.driver.toJSON();
  }

  static {
    inspectAsJson(Client);
  }

  private async endSessionAfterTasks(): Promise<void> {
    const timeoutMs = this.driver.session.options.closeWithinMs;
    const paths = await this.tasks.drain(this.clock, timeoutMs);
    if (paths.length > 0) warnOf(this, 'QUOLL_TASK_RUNNING', stillRunning(paths, timeoutMs));
    return this.endSession();
  }

  private endSession(): Promise<void> {
    this.isEndingSession = true;
    return this.driver.close(new Call(Op.closeSession, '', nothing));
  }

  /** One deadline for all requests of a method. */
  private deadlineOf({ signal, timeoutMs }: CallOptions): CallOptions {
    return withOneDeadline(this.driver, { signal, timeoutMs });
  }

  private listingOf<A extends As>(
    options: CallOptions & { readonly as?: A | undefined },
  ): Listing<A> {
    const format = options.as === undefined ? {} : { as: options.as };
    return { zk: this, extensions: this.extensions, format, limits: this.deadlineOf(options) };
  }

  private changed(change: StateChange): void {
    if (change.state === 'closed' && change.code !== 0) {
      const cause = change.cause?.cause instanceof LoginError ? change.cause.cause : undefined;
      const why = cause?.message ?? 'check the auth and sasl options';
      const note = `authentication with ${serversOf(this.driver)} failed; ${why}`;
      this.reason = errorOf({ code: change.code, operation: 'connect', path: null, note, cause });
    }
    this.writableSearch.look();
    this.feeds.changed(change, this.reason);
    this.states.tell(change);
  }
}

function waitForConnection(client: Client, signal: AbortSignal): Promise<void> {
  let stopListening = (): void => {};
  const connected = new Promise<void>((resolve, reject) => {
    stopListening = client.onState(({ state }) => {
      if (state === 'connected') resolve();
      else if (state === 'closed') reject(client.closeReason ?? closedError());
    });
  });
  return unlessAborted(connected, signal).finally(stopListening);
}

function stillRunning(paths: readonly string[], timeoutMs: number): string {
  const others = paths.length - TASKS_NAMED_MAX;
  const list =
    paths.slice(0, TASKS_NAMED_MAX).join(', ') + (others > 0 ? ` and ${others} more` : '');
  return (
    `close: tasks still run after ${timeoutMs} ms, and other clients can now take their place: ` +
    `${list}; make each task return when its signal fires (in a queue, throw), ` +
    'or raise closeTimeoutMs'
  );
}

function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

function closedError(): ZooKeeperError {
  return errorOf({ code: ERR_CLOSING, operation: 'connect', path: null });
}

function serversOf({ session }: SessionDriver): string {
  return session.options.hosts.map(addressText).join(',') + session.options.chroot;
}

function connectTimeout(driver: SessionDriver, timeoutMs: number): ZooKeeperError {
  const problem = `no session with ${serversOf(driver)} after ${Math.round(timeoutMs)} ms`;
  const note = `${problem}; ${driver.describeConnection()}`;
  const cause = driver.connectionError?.cause;
  return errorOf({ code: Err.operationTimeout, operation: 'connect', path: null, note, cause });
}
