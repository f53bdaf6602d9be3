import { Writer } from '../common/base/writer.ts';
import { ANY_VERSION } from '../common/base/znode-version.ts';
import type { AclEntry, Identity } from '../common/protocol/acl.ts';
import { encodeRecord } from '../common/protocol/codec.ts';
import { AddWatchMode, Err, Op, WatcherType } from '../common/protocol/constants.ts';
import type { Stat } from '../common/protocol/records.ts';
import { type ByteStream, isByteStream, readStream, type Sendable } from './byte-stream.ts';
import { detailsOf } from './call-errors.ts';
import {
  CREATE_RULES,
  GET_DATA_RULES,
  READ_RULES,
  RECONFIG_RULES,
  SET_DATA_RULES,
  VERSION_RULES,
  WATCH_RULES,
  withOptions,
} from './call-rules.ts';
import { Call } from './core/call.ts';
import type { WatchEvent, WatchKind, WatchTarget } from './core/watch-table.ts';
import { type As, type Decoded, encodeData } from './data.ts';
import {
  errorOf,
  MarshallingError,
  NoWatcherError,
  OperationTimeoutError,
  unless,
} from './errors.ts';
import { Multi } from './multi.ts';
import { MultiRead } from './multi-read.ts';
import { aclRecords, type NodeOptions, newCreate } from './node-options.ts';
import {
  CALL_RULES,
  type CallOptions,
  checkOptions,
  checkValue,
  Option,
  satisfying,
} from './options.ts';
import {
  type CreatedNode,
  type NodeAcl,
  type NodeChildren,
  type NodeData,
  nothing,
  readAcl,
  readChildren,
  readCount,
  readIdentities,
  readNames,
  readNodeData,
  readPaths,
  readStat,
} from './reply.ts';
import type { SessionDriver } from './session-driver.ts';
import { warnOfRefusal } from './warnings.ts';
import { Watch, type Watcher, WatchQueue } from './watch.ts';
import { restoreWidestWatch } from './watch-overlap.ts';

export interface ReadOptions extends CallOptions {
  /** Notified once, of the first change after the state that this read returns. */
  readonly watch?: Watcher | undefined;
}

export interface GetDataOptions<A extends As> extends ReadOptions {
  readonly as?: A | undefined;
}

export interface VersionOptions extends CallOptions {
  /**
   * The version that the znode must have. Default: any. The type excludes `undefined`, so that a
   * missing version does not make a write unconditional by mistake.
   */
  readonly version?: number;
}

export interface SetDataOptions<A extends As> extends VersionOptions {
  readonly as?: A | undefined;
}

export interface CreateOptions<A extends As> extends CallOptions, NodeOptions {
  readonly as?: A | undefined;
}

export interface WatchOptions extends CallOptions {
  /** Also watches all descendants. There are then no `childrenChanged` events. */
  readonly recursive?: boolean | undefined;
  /** Receives each event, as an alternative to iterating over the watch. */
  readonly onEvent?: ((event: WatchEvent) => void) | undefined;
}

/** A kind of watch. `data` includes the watches that `exists` sets. */
export type WatchSelection = 'data' | 'children' | 'persistent' | 'recursive' | 'any';

export interface ReconfigOptions extends CallOptions {
  /** Lines such as `server.4=host:2888:3888;2181`. */
  readonly joining?: readonly string[] | undefined;
  readonly leaving?: readonly number[] | undefined;
  /** The whole new membership, as an alternative to `joining` and `leaving`. */
  readonly members?: readonly string[] | undefined;
  /** The version that the configuration must have. Default: any. */
  readonly fromVersion?: bigint;
}

const ONE_SHOT: readonly WatchKind[] = ['data', 'exist', 'child'];

const SELECTIONS: Readonly<
  Record<WatchSelection, { readonly type: number; readonly kinds: readonly WatchKind[] }>
> = {
  data: { type: WatcherType.data, kinds: ['data', 'exist'] },
  children: { type: WatcherType.children, kinds: ['child'] },
  persistent: { type: WatcherType.persistent, kinds: ['persistent'] },
  recursive: { type: WatcherType.persistentRecursive, kinds: ['recursive'] },
  any: { type: WatcherType.any, kinds: ['data', 'exist', 'child', 'persistent', 'recursive'] },
};

const SELECTION = Option.oneOf(...Object.keys(SELECTIONS));
const SECRET = satisfying(
  'a string or bytes',
  (value) => typeof value === 'string' || ArrayBuffer.isView(value),
);

/** Every operation of the protocol, as methods that return promises. */
export class Operations {
  /** The prefix of all this client's paths; empty if there is none. */
  readonly chroot: string;
  /** The ACL of znodes that are created without one. */
  readonly defaultAcl: readonly AclEntry[];
  protected readonly driver: SessionDriver;
  private readonly watchers = new WeakMap<object, WatchTarget>();

  constructor(driver: SessionDriver, chroot: string, defaultAcl: readonly AclEntry[]) {
    this.defaultAcl = defaultAcl;
    this.driver = driver;
    this.chroot = chroot;
  }

  /**
   * Creates a znode and returns its path. Throws NodeExistsError, or NoNodeError if the parent is
   * missing. The data may be a stream, which is read to its end before it is sent.
   */
  create<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options?: CreateOptions<A>,
  ): Promise<string> {
    return this.createCall(path, data, options, false);
  }

  /** Like {@link create}, but also returns the new znode's stat. */
  createWithStat<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options?: CreateOptions<A>,
  ): Promise<CreatedNode> {
    return this.createCall(path, data, options, true);
  }

  /** Deletes a znode without children. Throws NoNodeError, BadVersionError, NotEmptyError. */
  delete(path: string, options?: VersionOptions): Promise<void> {
    return withOptions('delete', options, VERSION_RULES, (checked) => {
      const call = new Call(Op.delete, path, nothing);
      call.argument = checked.version ?? ANY_VERSION;
      return this.driver.enqueue(call, checked);
    });
  }

  /** The znode's stat, or null. A watch reports its creation, deletion or next write. */
  exists(path: string, options?: ReadOptions): Promise<Stat | null> {
    return this.read('exists', new Call(Op.exists, path, readStat), options);
  }

  /**
   * The znode's data and stat. For text, call `getData(path, { as: 'string' })`; the default is a
   * Uint8Array. Throws NoNodeError, in which case no watch is set.
   */
  getData<const A extends As = 'bytes'>(
    path: string,
    options?: GetDataOptions<A>,
  ): Promise<NodeData<Decoded<A>>> {
    return withOptions('getData', options, GET_DATA_RULES, (checked) => {
      const call = new Call(Op.getData, path, readNodeData);
      call.context = checked.as;
      return this.submitRead(call, checked);
    });
  }

  /** Replaces the znode's data; it may be a stream. Throws NoNodeError, BadVersionError. */
  setData<const A extends As = 'bytes'>(
    path: string,
    data: Sendable<A>,
    options?: SetDataOptions<A>,
  ): Promise<Stat> {
    return withOptions('setData', options, SET_DATA_RULES, (checked) => {
      const call = new Call(Op.setData, path, readStat);
      call.argument = checked.version ?? ANY_VERSION;
      return this.submitData(call, data, checked);
    });
  }

  /** The names of the children, in no particular order. Throws NoNodeError. */
  getChildren(path: string, options?: ReadOptions): Promise<string[]> {
    return this.read('getChildren', new Call(Op.getChildren, path, readNames), options);
  }

  /** Like {@link getChildren}, but also returns the parent's stat. */
  getChildrenWithStat(path: string, options?: ReadOptions): Promise<NodeChildren> {
    return this.read('getChildren', new Call(Op.getChildren2, path, readChildren), options);
  }

  /**
   * @internal Like {@link getChildrenWithStat}, but `maxFrameBytes` does not apply. A queue that
   * could not be listed could never become shorter.
   */
  getChildrenUnlimited(path: string, options?: ReadOptions): Promise<NodeChildren> {
    const call = new Call(Op.getChildren2, path, readChildren);
    call.isUnlimited = true;
    return this.read('getChildren', call, options);
  }

  /** The number of descendants. */
  getAllChildrenNumber(path: string, options?: CallOptions): Promise<number> {
    return this.driver.submit(new Call(Op.getAllChildrenNumber, path, readCount), options);
  }

  /** The paths of this session's ephemerals that start with the string `prefix`. */
  getEphemerals(prefix = '/', options?: CallOptions): Promise<string[]> {
    const call = new Call(Op.getEphemerals, prefix, readPaths);
    call.context = this.chroot;
    return this.driver.submit(call, options);
  }

  getACL(path: string, options?: CallOptions): Promise<NodeAcl> {
    return this.driver.submit(new Call(Op.getACL, path, readAcl), options);
  }

  /** The version is the ACL's own, `aversion`. */
  setACL(path: string, acl: readonly AclEntry[], options?: VersionOptions): Promise<Stat> {
    return withOptions('setACL', options, VERSION_RULES, (checked) => {
      const call = new Call(Op.setACL, path, readStat);
      call.acl = aclRecords(checkValue('setACL', 'acl', acl, Option.acl));
      call.argument = checked.version ?? ANY_VERSION;
      return this.driver.enqueue(call, checked);
    });
  }

  /** Later reads of this client see at least what the leader had when it received the sync. */
  sync(path = '/', options?: CallOptions): Promise<void> {
    return this.driver.submit(new Call(Op.sync, path, nothing), options);
  }

  /** The identities that this connection has. */
  whoAmI(options?: CallOptions): Promise<Identity[]> {
    return this.driver.submit(new Call(Op.whoAmI, '', readIdentities), options);
  }

  /**
   * Authenticates this connection and every later one: `addAuth('digest', 'user:password')`. Throws
   * AuthFailedError.
   */
  addAuth(scheme: string, auth: Uint8Array | string, options?: CallOptions): Promise<void> {
    return withOptions('addAuth', options, CALL_RULES, (limits) =>
      this.driver.submitCredential(credentialCall(scheme, auth), limits),
    );
  }

  /** Starts a transaction; see {@link Multi}. */
  multi(): Multi {
    return new Multi(this.driver, this.chroot, this.defaultAcl);
  }

  /** Starts an atomic group of reads; see {@link MultiRead}. */
  multiRead(): MultiRead {
    return new MultiRead(this.driver, this.chroot);
  }

  /**
   * Sets a persistent watch on a path, which need not exist. Events come in the order of the
   * changes. Changes during a disconnection are not reported; a `resync` event follows instead.
   */
  async watch(path: string, options: WatchOptions = {}): Promise<Watch> {
    const checked = checkOptions('watch', options, WATCH_RULES);
    const { recursive = false, onEvent = null } = checked;
    const watch = new Watch(path, onEvent, (closed) => this.removeWatch(closed, recursive));
    const call = new Call(Op.addWatch, path, nothing);
    call.argument = recursive ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
    call.watcher = watch;
    await this.submitWatching(call, checked);
    return watch;
  }

  /**
   * Removes all of this client's watches of one kind on the path: queues end, and functions are no
   * longer called. Throws NoWatcherError if there is none.
   */
  async removeWatches(
    path: string,
    selection: WatchSelection,
    options?: CallOptions,
  ): Promise<void> {
    const { type, kinds } =
      SELECTIONS[checkValue('removeWatches', 'selection', selection, SELECTION)];
    const { session } = this.driver;
    const limits = checkOptions('removeWatches', options, CALL_RULES);
    const hasAny = kinds.some((kind) => session.watching.table.tables[kind].has(path));
    if (!hasAny) throw errorOf({ code: Err.noWatcher, operation: 'removeWatches', path });
    session.dropWatches(path, kinds);
    this.driver.perform();
    await this.removeOnServer(path, type, limits);
  }

  /**
   * Removes the one-shot watches of one function or queue on the path. The server's watch is
   * removed when this client has no other watcher there.
   */
  unwatch(path: string, watcher: Watcher): void {
    const { session } = this.driver;
    const target = this.targetOf(watcher);
    const removed = ONE_SHOT.filter((kind) => session.watching.table.remove(kind, path, target));
    // The removal would also cancel the watch of a read that is in flight.
    if (removed.length === 0 || session.isWatched(path)) return;
    this.removeOnServer(path, WatcherType.any).catch((error: unknown) => {
      // The timeout of an outage, after which the server has no watch.
      if (error instanceof OperationTimeoutError) return;
      warnOfRefusal(this.driver, 'unwatch', error, 'the server keeps the watch until it fires');
    });
  }

  /** Whether the server has a watch of that kind for this connection. */
  async checkWatches(
    path: string,
    selection: WatchSelection,
    options?: CallOptions,
  ): Promise<boolean> {
    const call = new Call(Op.checkWatches, path, nothing);
    call.argument = SELECTIONS[checkValue('checkWatches', 'selection', selection, SELECTION)].type;
    return (await unless(this.driver.submit<void>(call, options), NoWatcherError)) !== null;
  }

  /** The text of the ensemble's configuration, which ends with its version. */
  getConfig(options?: CallOptions): Promise<NodeData<string>> {
    const call = new Call(Op.getData, '/zookeeper/config', readNodeData);
    call.isAbsolute = true;
    call.context = 'string';
    return this.driver.submit(call, options);
  }

  /** Changes the ensemble, and returns its new configuration. */
  async reconfig(options: ReconfigOptions): Promise<NodeData<string>> {
    const { joining, leaving, members, fromVersion, ...limits } = checkOptions(
      'reconfig',
      options,
      RECONFIG_RULES,
    );
    const call = new Call(Op.reconfig, '', readNodeData);
    const writer = new Writer();
    const request = {
      joiningServers: joining?.join(',') ?? null,
      leavingServers: leaving?.join(',') ?? null,
      newMembers: members?.join(',') ?? null,
      curConfigId: fromVersion === undefined ? -1 : Number(fromVersion),
    };
    encodeRecord(writer, 'ReconfigRequest', request);
    call.body = writer.written();
    call.context = 'string';
    return this.driver.submit(call, limits);
  }

  private createCall<T, A extends As>(
    path: string,
    data: Sendable<A> | undefined,
    options: CreateOptions<A> | undefined,
    withStat: boolean,
  ): Promise<T> {
    return withOptions('create', options, CREATE_RULES, (checked) => {
      const call = newCreate(path, checked, withStat, this.defaultAcl);
      call.context = this.chroot;
      return this.submitData(call, data, checked);
    });
  }

  private submitData<T>(
    call: Call,
    data: unknown,
    options: CallOptions & { readonly as?: As | undefined },
  ): Promise<T> {
    if (isByteStream(data, options.as)) return this.submitStream(call, data, options);
    call.data = encodeData(data, options.as);
    return this.driver.enqueue(call, options);
  }

  /** Reading the stream counts against the call's timeout. */
  private async submitStream<T>(
    call: Call,
    stream: ByteStream,
    options: CallOptions = {},
  ): Promise<T> {
    const { clock } = this.driver;
    const untilMs = clock.monotonicMs() + (options.timeoutMs ?? this.driver.timeoutMs);
    call.data = await readStream(this.driver, detailsOf(call), stream, options);
    return this.driver.enqueue(call, { ...options, timeoutMs: untilMs - clock.monotonicMs() });
  }

  private read<T>(method: string, call: Call, options: ReadOptions | undefined): Promise<T> {
    return withOptions(method, options, READ_RULES, (checked) => this.submitRead(call, checked));
  }

  private submitRead<T>(call: Call, options: ReadOptions): Promise<T> {
    if (options.watch === undefined) return this.driver.enqueue(call, options);
    call.watcher = this.targetOf(options.watch);
    call.argument = 1;
    return this.submitWatching(call, options);
  }

  private submitWatching<T>(call: Call, options: CallOptions): Promise<T> {
    const result = this.driver.enqueue<T>(call, options);
    restoreWidestWatch(this.driver, call);
    return result;
  }

  /**
   * Maps a function to one target, so that it is called once per event however often it watches.
   */
  protected targetOf(watcher: Watcher): WatchTarget {
    if (watcher instanceof WatchQueue) return watcher;
    const known = this.watchers.get(watcher);
    if (known !== undefined) return known;
    const target: WatchTarget = { onEvent: watcher, onEnd: () => {} };
    this.watchers.set(watcher, target);
    return target;
  }

  private async removeWatch(watch: Watch, recursive: boolean): Promise<void> {
    const kind = recursive ? 'recursive' : 'persistent';
    const { session } = this.driver;
    if (!session.watching.table.remove(kind, watch.path, watch)) return;
    // Before ZooKeeper 3.9, a persistent watch can only be removed with all watches on its path.
    const { type } = session.isWatched(watch.path) ? SELECTIONS[kind] : SELECTIONS.any;
    // Such a server keeps the watch with the others, and the client ignores its events.
    await unless(this.removeOnServer(watch.path, type), MarshallingError);
  }

  /** Succeeds if the watch is already gone or the client is closed. */
  private async removeOnServer(
    path: string,
    type: number,
    options: CallOptions = {},
  ): Promise<void> {
    if (this.driver.session.isClosed) return;
    const call = new Call(Op.removeWatches, path, nothing);
    call.argument = type;
    await unless(this.submitWatching(call, options), NoWatcherError);
  }
}

/** The auth request for a credential. It is sent again on each connection. */
export function credentialCall(scheme: string, auth: Uint8Array | string): Call {
  checkValue('credential', 'auth scheme', scheme, Option.string);
  checkValue('credential', 'auth', auth ?? '', SECRET);
  const call = new Call(Op.auth, '', nothing);
  const writer = new Writer();
  writer.i32(0);
  writer.ustring(scheme);
  if (typeof auth === 'string') writer.ustring(auth);
  else writer.buffer(auth);
  call.body = writer.written().slice();
  call.xid = -4;
  return call;
}
