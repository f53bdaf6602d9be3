import type { Reader } from '../base/reader.ts';
import { utf8Decode, utf8Encode, utf8Length } from '../base/utf8.ts';
import { AddWatchMode, Err, Event, Op, WatcherType } from '../protocol/constants.ts';
import { WatchMode } from '../replica/watches/watcher.ts';
import { SEE } from '../state/policy/place.ts';
import type { Row } from '../state/tree/layout.ts';
import type { Caller } from './caller.ts';
import { recordWatch } from './policy/record-use.ts';
import {
  admitRestoredWatches,
  exceedsWatchLimit,
  isAtTenantLimit,
  tenantWatchError,
  WATCH_REFUSED,
} from './watch-limits.ts';

/** Catch-up events carry no transaction of their own. */
const NO_ZXID = -1;
/** Of each list of a setWatches. Recording costs a lookup, and a sample shows the subtrees. */
const RECORDED_MAX = 64;

export function addWatch(caller: Caller, reader: Reader): number {
  const path = reader.ustring();
  const mode = reader.i32();
  const recursive = mode === AddWatchMode.persistentRecursive;
  if (path === null || (!recursive && mode !== AddWatchMode.persistent)) {
    return Err.marshallingError;
  }
  const error = isAtTenantLimit(caller, 1) ? tenantWatchError(caller, [path]) : Err.ok;
  if (error !== Err.ok) return error;
  if (exceedsWatchLimit(caller, 1, utf8Length(path))) return WATCH_REFUSED;
  const { watches } = caller.context.replica;
  watches.add(caller, path, recursive ? WatchMode.recursive : WatchMode.persistent);
  recordWatch(caller, path, recursive);
  caller.replies.writer.i32(Err.ok);
  return Err.ok;
}

/** The modes that a watcher type of checkWatches and removeWatches stands for; 0: no such type. */
function modesOf(type: number): number {
  switch (type) {
    case WatcherType.children:
      return WatchMode.child;
    case WatcherType.data:
      return WatchMode.data;
    case WatcherType.persistent:
      return WatchMode.persistent;
    case WatcherType.persistentRecursive:
      return WatchMode.recursive;
    case WatcherType.any:
      return WatchMode.child | WatchMode.data | WatchMode.persistent | WatchMode.recursive;
    default:
      return 0;
  }
}

export function checkWatches(caller: Caller, reader: Reader): number {
  const path = reader.ustring();
  const wanted = modesOf(reader.i32());
  if (path === null || wanted === 0) return Err.marshallingError;
  const held = caller.context.replica.watches.modesOf(caller, path);
  return held & wanted ? Err.ok : Err.noWatcher;
}

export function removeWatches(caller: Caller, reader: Reader): number {
  const path = reader.ustring();
  const wanted = modesOf(reader.i32());
  if (path === null || wanted === 0) return Err.marshallingError;
  const { watches } = caller.context.replica;
  if ((watches.modesOf(caller, path) & wanted) === 0) return Err.noWatcher;
  watches.remove(caller, path, wanted);
  return Err.ok;
}

/**
 * Sets the watches of a client that has reconnected. As in ZooKeeper, events that it missed since
 * `relativeZxid` are sent before the reply. All lists are decoded before any takes effect.
 */
export function setWatches(caller: Caller, reader: Reader, opcode: number): number {
  const withPersistent = opcode === Op.setWatches2;
  const relativeZxid = reader.i64();
  const asked = countPaths(reader, withPersistent ? 5 : 3);
  if (!admitRestoredWatches(caller, asked, reader.end - reader.at)) return WATCH_REFUSED;
  const data = decodePaths(reader);
  const exist = decodePaths(reader);
  const child = decodePaths(reader);
  const persistent = withPersistent ? decodePaths(reader) : [];
  const recursive = withPersistent ? decodePaths(reader) : [];
  for (const path of data)
    if (!keepHidden(caller, path, WatchMode.data)) setData(caller, path, relativeZxid);
  for (const path of exist) if (!keepHidden(caller, path, WatchMode.data)) setExist(caller, path);
  for (const path of child)
    if (!keepHidden(caller, path, WatchMode.child)) setChild(caller, path, relativeZxid);
  const { watches } = caller.context.replica;
  for (const path of persistent) watches.add(caller, path, WatchMode.persistent);
  for (const path of recursive) watches.add(caller, path, WatchMode.recursive);
  for (const paths of [data, exist, child, persistent, recursive])
    for (const path of paths.slice(0, RECORDED_MAX)) recordWatch(caller, path, paths === recursive);
  return Err.ok;
}

/** Reads ahead without allocating: one large request can name more paths than the heap holds. */
function countPaths(reader: Reader, lists: number): number {
  const from = reader.at;
  let paths = 0;
  for (let list = 0; list < lists; list++) {
    for (let count = reader.i32(); count > 0; count--, paths++) reader.span();
  }
  reader.at = from;
  return paths;
}

function decodePaths(reader: Reader): string[] {
  const paths: string[] = [];
  for (let count = reader.i32(); count > 0; count--) {
    const from = reader.span();
    if (reader.length >= 0) paths.push(utf8Decode(reader.bytes, from, from + reader.length));
  }
  return paths;
}

/**
 * Sets a watch on a path that the policy hides, without a missed event: even a deletion would show
 * whether the znode exists. The watch works again if the client regains access.
 */
function keepHidden(caller: Caller, path: string, mode: number): boolean {
  const { tenant } = caller;
  if (tenant === null || tenant.policy.places.of(path).allows(tenant, SEE)) return false;
  caller.context.replica.watches.add(caller, path, mode);
  return true;
}

function setData(caller: Caller, path: string, relativeZxid: number): void {
  const { tree } = caller.context.state;
  const row = find(caller, path);
  if (row === 0) emit(caller, Event.nodeDeleted, path);
  else if (tree.mzxid(row) > relativeZxid) emitIfReadable(caller, row, Event.nodeDataChanged, path);
  else caller.context.replica.watches.add(caller, path, WatchMode.data);
}

function setExist(caller: Caller, path: string): void {
  const row = find(caller, path);
  if (row !== 0) emitIfReadable(caller, row, Event.nodeCreated, path);
  else caller.context.replica.watches.add(caller, path, WatchMode.data);
}

function setChild(caller: Caller, path: string, relativeZxid: number): void {
  const { tree } = caller.context.state;
  const row = find(caller, path);
  if (row === 0) emit(caller, Event.nodeDeleted, path);
  else if (tree.pzxid(row) > relativeZxid)
    emitIfReadable(caller, row, Event.nodeChildrenChanged, path);
  else caller.context.replica.watches.add(caller, path, WatchMode.child);
}

function find(caller: Caller, path: string): number {
  const bytes = utf8Encode(path);
  return caller.context.state.find(bytes, 0, bytes.length);
}

/**
 * Like a live event, a missed one needs READ and uses up the watch either way. A deleted znode has
 * no ACL left, and any client can learn from getData that it is missing.
 */
function emitIfReadable(caller: Caller, row: Row, type: number, path: string): void {
  const { tree, acls } = caller.context.state;
  if (caller.aclAllowsRead(acls.get(tree.acl(row)))) emit(caller, type, path);
}

function emit(caller: Caller, type: number, path: string): void {
  const bytes = utf8Encode(path);
  caller.notify(type, bytes, 0, bytes.length, NO_ZXID);
}
