import { Writer } from '../base/writer.ts';
import { encodeRecord } from '../protocol/codec.ts';
import { AddWatchMode, Err, Op, WatcherType } from '../protocol/constants.ts';
import type { Stat } from '../protocol/records.ts';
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
import type { Engine } from './engine.ts';
import { errorOf, MarshallingError, NoWatcherError } from './errors.ts';
import { Multi } from './multi.ts';
import { MultiRead } from './multi-read.ts';
import { asRecord, type NodeOptions, newCreate } from './node-options.ts';
import {
  CALL_RULES,
  type CallOptions,
  checkOptions,
  checkValue,
  Option,
  satisfying,
} from './options.ts';
import {
  type AclEntry,
  type CreatedNode,
  type Identity,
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
import { Watch, type Watcher, WatchQueue } from './watch.ts';
import { restoreWidestWatch } from './watch-overlap.ts';

export interface ReadOptions extends CallOptions {
  /** Told once, of the first change after the state that this read shows. */
  readonly watch?: Watcher;
}

export interface GetDataOptions<A extends As> extends ReadOptions {
  readonly as?: A;
}

export interface VersionOptions extends CallOptions {
  /** Only if the znode has this version; left out, whatever version it has. */
  readonly version?: number;
}

export interface SetDataOptions<A extends As> extends VersionOptions {
  readonly as?: A;
}

export interface CreateOptions<A extends As> extends CallOptions, NodeOptions {
  readonly as?: A;
}

export interface WatchOptions extends CallOptions {
  /** Of everything below the path too; then there are no `childrenChanged` events. */
  readonly recursive?: boolean;
  /** Called with each event, instead of taking them by iteration. */
  readonly onEvent?: (event: WatchEvent) => void;
}

/** Which watches: of the data (or the existence), of the children, or lasting ones. */
export type WatchSelection = 'data' | 'children' | 'persistent' | 'recursive' | 'any';

export interface ReconfigOptions extends CallOptions {
  /** Lines such as `server.4=host:2888:3888;2181`. */
  readonly joining?: readonly string[];
  readonly leaving?: readonly number[];
  /** The whole new ensemble instead of joining and leaving ones. */
  readonly members?: readonly string[];
  /** Only if the configuration has this version; left out, whatever it has. */
  readonly fromVersion?: bigint;
}

const ANY_VERSION = -1;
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
  /** What all paths are below; empty: nothing. */
  readonly chroot: string;
  /** The ACL of znodes that are created without one. */
  readonly defaultAcl: readonly AclEntry[];
  protected readonly engine: Engine;
  private readonly watchers = new WeakMap<object, WatchTarget>();

  constructor(engine: Engine, chroot: string, defaultAcl: readonly AclEntry[]) {
    this.defaultAcl = defaultAcl;
    this.engine = engine;
    this.chroot = chroot;
  }

  /**
   * Creates a znode and returns its path. Throws NodeExistsError, and NoNodeError if the parent is
   * missing. Data may be a stream: it is read to its end, and sent then.
   */
  create<const A extends As = 'bytes'>(
    path: string,
    data?: Sendable<A>,
    options?: CreateOptions<A>,
  ): Promise<string> {
    return this.createCall(path, data, options, false);
  }

  /** As {@link create}, with the new znode's stat. */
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
      return this.engine.enqueue(call, checked);
    });
  }

  /** The znode's stat; null if there is none. A watch is told when it comes, goes or changes. */
  exists(path: string, options?: ReadOptions): Promise<Stat | null> {
    return this.read('exists', new Call(Op.exists, path, readStat), options);
  }

  /** The znode's data and stat. Throws NoNodeError; a watch is set only if it does not. */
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

  /** The names of the children, in no promised order. Throws NoNodeError. */
  getChildren(path: string, options?: ReadOptions): Promise<string[]> {
    return this.read('getChildren', new Call(Op.getChildren, path, readNames), options);
  }

  /** As {@link getChildren}, with the stat of the parent. */
  getChildrenWithStat(path: string, options?: ReadOptions): Promise<NodeChildren> {
    return this.read('getChildren', new Call(Op.getChildren2, path, readChildren), options);
  }

  /** How many znodes there are below. */
  getAllChildrenNumber(path: string, options?: CallOptions): Promise<number> {
    return this.engine.submit(new Call(Op.getAllChildrenNumber, path, readCount), options);
  }

  /** The paths of this session's ephemerals that begin with the prefix, as text. */
  getEphemerals(prefix = '/', options?: CallOptions): Promise<string[]> {
    const call = new Call(Op.getEphemerals, prefix, readPaths);
    call.context = this.chroot;
    return this.engine.submit(call, options);
  }

  getACL(path: string, options?: CallOptions): Promise<NodeAcl> {
    return this.engine.submit(new Call(Op.getACL, path, readAcl), options);
  }

  /** The version is the ACL's own, `aversion`. */
  setACL(path: string, acl: readonly AclEntry[], options?: VersionOptions): Promise<Stat> {
    return withOptions('setACL', options, VERSION_RULES, (checked) => {
      const call = new Call(Op.setACL, path, readStat);
      call.acl = checkValue('setACL', 'acl', acl, Option.acl).map(asRecord);
      call.argument = checked.version ?? ANY_VERSION;
      return this.engine.enqueue(call, checked);
    });
  }

  /** After it, this client reads at least what the leader had when it was asked. */
  sync(path = '/', options?: CallOptions): Promise<void> {
    return this.engine.submit(new Call(Op.sync, path, nothing), options);
  }

  /** The identities that this connection has. */
  whoAmI(options?: CallOptions): Promise<Identity[]> {
    return this.engine.submit(new Call(Op.whoAmI, '', readIdentities), options);
  }

  /**
   * Signs in, now and on every later connection: `addAuth('digest', 'user:password')`. Throws
   * AuthFailedError.
   */
  addAuth(scheme: string, auth: Uint8Array | string, options?: CallOptions): Promise<void> {
    return withOptions('addAuth', options, CALL_RULES, (limits) =>
      this.engine.submitCredential(credentialCall(scheme, auth), limits),
    );
  }

  /** Operations that are carried out together, or not at all; see {@link Multi}. */
  multi(): Multi {
    return new Multi(this.engine, this.chroot, this.defaultAcl);
  }

  /** Reads of one moment; see {@link MultiRead}. */
  multiRead(): MultiRead {
    return new MultiRead(this.engine, this.chroot);
  }

  /**
   * Watches a path for good, whether there is a znode or not. Events come in the order of the
   * changes. After each reconnection comes `resync`: what happened meanwhile is not told.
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
   * Ends all of this client's watches of that kind on the path: queues end, functions are not
   * called any more. Throws NoWatcherError if there is none.
   */
  async removeWatches(
    path: string,
    selection: WatchSelection,
    options?: CallOptions,
  ): Promise<void> {
    const { type, kinds } =
      SELECTIONS[checkValue('removeWatches', 'selection', selection, SELECTION)];
    const { session } = this.engine;
    const limits = checkOptions('removeWatches', options, CALL_RULES);
    const hasAny = kinds.some((kind) => session.watching.table.tables[kind].has(path));
    if (!hasAny) throw errorOf({ code: Err.noWatcher, operation: 'removeWatches', path });
    session.dropWatches(path, kinds);
    this.engine.perform();
    await this.removeOnServer(path, type, limits);
  }

  /**
   * One function or queue is told nothing more by its one-shot watches on the path. The server
   * forgets the path when nobody here watches it any more.
   */
  unwatch(path: string, watcher: Watcher): void {
    const { session } = this.engine;
    const target = this.targetOf(watcher);
    const removed = ONE_SHOT.filter((kind) => session.watching.table.remove(kind, path, target));
    // A read that is under way would lose its watch: what comes behind it would take it away.
    if (removed.length === 0 || session.isWatched(path)) return;
    this.removeOnServer(path, WatcherType.any).catch(() => {});
  }

  /** Whether the server has a watch of this connection of that kind. */
  async checkWatches(
    path: string,
    selection: WatchSelection,
    options?: CallOptions,
  ): Promise<boolean> {
    const call = new Call(Op.checkWatches, path, nothing);
    call.argument = SELECTIONS[checkValue('checkWatches', 'selection', selection, SELECTION)].type;
    try {
      await this.engine.submit<void>(call, options);
      return true;
    } catch (error) {
      if (error instanceof NoWatcherError) return false;
      throw error;
    }
  }

  /** The text of the ensemble's configuration, which ends with its version. */
  getConfig(options?: CallOptions): Promise<NodeData<string>> {
    const call = new Call(Op.getData, '/zookeeper/config', readNodeData);
    call.isAbsolute = true;
    call.context = 'string';
    return this.engine.submit(call, options);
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
    return this.engine.submit(call, limits);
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
    options: CallOptions & { readonly as?: As },
  ): Promise<T> {
    if (isByteStream(data, options.as)) return this.submitStream(call, data, options);
    call.data = encodeData(data, options.as);
    return this.engine.enqueue(call, options);
  }

  /** The time that the stream has taken is the call's. */
  private async submitStream<T>(
    call: Call,
    stream: ByteStream,
    options: CallOptions = {},
  ): Promise<T> {
    const { clock } = this.engine;
    const untilMs = clock.monotonicMs() + (options.timeoutMs ?? this.engine.timeoutMs);
    call.data = await readStream(this.engine, detailsOf(call), stream, options);
    return this.engine.enqueue(call, { ...options, timeoutMs: untilMs - clock.monotonicMs() });
  }

  private read<T>(method: string, call: Call, options: ReadOptions | undefined): Promise<T> {
    return withOptions(method, options, READ_RULES, (checked) => this.submitRead(call, checked));
  }

  private submitRead<T>(call: Call, options: ReadOptions): Promise<T> {
    if (options.watch === undefined) return this.engine.enqueue(call, options);
    call.watcher = this.targetOf(options.watch);
    call.argument = 1;
    return this.submitWatching(call, options);
  }

  private submitWatching<T>(call: Call, options: CallOptions): Promise<T> {
    const result = this.engine.enqueue<T>(call, options);
    restoreWidestWatch(this.engine, call);
    return result;
  }

  /** One function is one target, however often it is given: it is told of an event once. */
  private targetOf(watcher: Watcher): WatchTarget {
    if (watcher instanceof WatchQueue) return watcher;
    const known = this.watchers.get(watcher);
    if (known !== undefined) return known;
    const target: WatchTarget = { onEvent: watcher, onEnd: () => {} };
    this.watchers.set(watcher, target);
    return target;
  }

  private async removeWatch(watch: Watch, recursive: boolean): Promise<void> {
    const kind = recursive ? 'recursive' : 'persistent';
    const { session } = this.engine;
    if (!session.watching.table.remove(kind, watch.path, watch)) return;
    // Servers before 3.9 know no other way to remove a lasting watch than with all on its path.
    const { type } = session.isWatched(watch.path) ? SELECTIONS[kind] : SELECTIONS.any;
    try {
      await this.removeOnServer(watch.path, type);
    } catch (error) {
      // There it stays with the others, and what it tells finds nobody here.
      if (!(error instanceof MarshallingError)) throw error;
    }
  }

  /** Where the watch has gone already, or the client is closed, there is nothing to remove. */
  private async removeOnServer(
    path: string,
    type: number,
    options: CallOptions = {},
  ): Promise<void> {
    if (this.engine.session.isClosed) return;
    const call = new Call(Op.removeWatches, path, nothing);
    call.argument = type;
    try {
      await this.submitWatching(call, options);
    } catch (error) {
      if (!(error instanceof NoWatcherError)) throw error;
    }
  }
}

/** The request that signs in; it is sent again on each connection. */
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
