import { Reader } from '../base/reader.ts';
import { ANY_VERSION } from '../base/znode-version.ts';
import { CreateMode, Err, Op } from '../protocol/constants.ts';
import { EXACT_PATH, GuardAction, NO_VERSION, NOW } from '../protocol/exact.ts';
import type { Body } from '../protocol/frames.ts';
import type { MultiOp, MultiResult } from '../protocol/multi.ts';
import type { RecordOf, Stat } from '../protocol/records.ts';
import type { AclList } from './acl.ts';
import { requestError, SubtreeError, unless } from './errors.ts';
import { aclOfRecords, exactZnode, LISTING_FLAGS, ListingCollector } from './listing.ts';
import { readStat, STAT_BYTES } from './packed-znode.ts';
import { absolutePath } from './paths.ts';
import {
  type ExactFields,
  expectsMinusOne,
  isRecreation,
  type ListingOptions,
  type LiveZnode,
  type PlannedChange,
  type PlannedRead,
  type TreeClient,
} from './tree.ts';

/**
 * Sends requests of the client protocol, with absolute paths. It rejects with a `code` such as
 * `noNode`, and with `isUnanswered` if that is not the server's answer.
 */
export interface ProtocolSession {
  /** Absent if a request may wait forever. */
  readonly timeoutMs?: number;
  call<T extends Body>(type: number, body: Body): Promise<T>;
  /** The zxid in the latest reply's header. */
  lastZxid?(): number;
  /**
   * Subscribes to a subtree, and passes each page to the function that `start` returns until that
   * returns true. A new connection calls `start` again. False if the server refuses.
   */
  subscribe?(
    path: string,
    flags: number,
    start: () => (page: Reader) => boolean,
    signal: AbortSignal | undefined,
  ): Promise<boolean>;
}

export function protocolTree(
  session: ProtocolSession,
  requestBytesMax: number,
  hasRemoveRecursive = false,
  chroot = '',
): TreeClient {
  const tree = new ProtocolTree(session, chroot);
  const deleteAtomically = (path: string, limit: number): Promise<void> =>
    tree.run('delete', Op.removeRecursive, { path, limit });
  return {
    ...(hasRemoveRecursive ? { deleteAtomically } : {}),
    chroot,
    requestBytesMax,
    requestTimeoutMs: session.timeoutMs ?? Number.POSITIVE_INFINITY,
    sync: () => tree.run('sync', Op.sync, { path: '/' }),
    lastZxid: () => session.lastZxid?.() ?? null,
    stat: (path) => tree.stat(path),
    getData: (path) =>
      tree.call<RecordOf<'GetDataResponse'>>('read', Op.getData, { path, watch: false }),
    async getChildren(path) {
      type Reply = RecordOf<'GetChildren2Response'>;
      const reply = await tree.call<Reply>('read', Op.getChildren2, { path, watch: false });
      return { children: (reply.children ?? []) as readonly string[], stat: reply.stat };
    },
    async getAcl(path) {
      const reply = await tree.call<RecordOf<'GetACLResponse'>>('read', Op.getACL, { path });
      return { acl: aclOfRecords(reply.acl), stat: reply.stat };
    },
    multiRead: (reads) => tree.multiRead(reads),
    setAcl: (path, acl, version) =>
      tree.run('set the ACL of', Op.setACL, { path, acl: aclRecords(acl), version }),
    commit: (changes) => tree.commit(changes),
    async ownAddress() {
      const request = session.call<RecordOf<'WhoAmIResponse'>>(Op.whoAmI, null);
      const reply = await unless(named('read', "this client's address", request), 'unimplemented');
      return reply?.clientInfo?.find(({ authScheme }) => authScheme === 'ip')?.user ?? undefined;
    },
    unrooted: () => protocolTree(session, requestBytesMax, hasRemoveRecursive),
    announcement: () => readServerJson(protocolTree(session, requestBytesMax), EXACT_PATH),
    async getExact(path) {
      const { data, stat, details } = await tree.getExact(path, false);
      return exactZnode(path, data, stat, details);
    },
    getExactChildren: async (path) => (await tree.getExact(path, true)).children as string[],
    list: (root, options) => tree.list(root, options),
    guard(path, action, label) {
      const verb = action === GuardAction.release ? 'release the guard of' : 'guard';
      return tree.run(verb, Op.guard, { path, label, action });
    },
  };
}

type PathRequest = { readonly path: string; readonly [field: string]: unknown };

/** Adds the chroot to requests, and names the znode in their errors. */
class ProtocolTree {
  private readonly session: ProtocolSession;
  readonly chroot: string;

  constructor(session: ProtocolSession, chroot: string) {
    this.session = session;
    this.chroot = chroot;
  }

  call<T extends Body>(verb: string, type: number, body: PathRequest): Promise<T> {
    const request = this.chroot === '' ? body : { ...body, path: absolutePath(this, body.path) };
    return named(verb, body.path, this.session.call<T>(type, request));
  }

  async run(verb: string, type: number, body: PathRequest): Promise<void> {
    await this.call(verb, type, body);
  }

  async stat(path: string): Promise<Stat | null> {
    // One kind of session answers null for a missing znode, and the other rejects.
    type Reply = RecordOf<'ExistsResponse'> | null;
    const request = this.call<Reply>('read', Op.exists, { path, watch: false });
    return (await unless(request, 'noNode'))?.stat ?? null;
  }

  getExact(path: string, withChildren: boolean): Promise<RecordOf<'GetExactResponse'>> {
    return this.call('read', Op.getExact, { path, withChildren });
  }

  async multiRead(reads: readonly PlannedRead[]): Promise<MultiResult['result'][]> {
    const parts = reads.map(({ type, path }) => ({
      type,
      request: { path: absolutePath(this, path), watch: false },
    }));
    const request = this.session.call<MultiResult[]>(Op.multiRead, parts);
    const results = await named('read', reads[0]?.path ?? '/', request);
    return results.map(({ type, result }) => (type === Op.error ? null : result));
  }

  async commit(changes: readonly PlannedChange[]): Promise<void> {
    const parts = changes.map((change) => multiOps(change, absolutePath(this, change.path)));
    const owners = changes.flatMap((change, index) => parts[index]?.map(() => change) ?? []);
    const request = this.session.call<MultiResult[]>(Op.multi, parts.flat());
    const results = await named('write', changes[0]?.path ?? '/', request);
    for (const [index, { kind, path }] of owners.entries()) {
      const err = results[index]?.err ?? Err.marshallingError;
      if (err === Err.badVersion && kind === 'check the guard of')
        throw new SubtreeError('guarded', `the guard of ${path} was released or taken over`);
      // One operation of a multi fails with SystemError only at a limit of a tenant with
      // `oldClients`.
      if (err === Err.systemError) throw requestError(Err.quotaExceeded, kind, path);
      if (err !== Err.ok) throw requestError(err, kind, path);
    }
  }

  async list(root: string, options: ListingOptions): Promise<Map<string, LiveZnode> | null> {
    const { session, chroot } = this;
    if (session.subscribe === undefined) return null;
    let listing = new ListingCollector(chroot, options);
    const start = (): ((page: Reader) => boolean) => {
      listing = new ListingCollector(chroot, options);
      return (page) => listing.add(page);
    };
    const listed = session.subscribe(
      absolutePath(this, root),
      LISTING_FLAGS,
      start,
      options.signal,
    );
    return (await named('read', root, listed)) ? listing.znodes : null;
  }
}

function named<T>(verb: string, path: string, request: Promise<T>): Promise<T> {
  return request.catch((error: { code?: string; isUnanswered?: boolean }) => {
    const err = Err[error.code as keyof typeof Err] as number | undefined;
    if (err === undefined || error instanceof SubtreeError) throw error;
    throw requestError(err, verb, path, error.isUnanswered);
  });
}

/** Reads a path at which Quoll describes itself. Null on other servers. */
export async function readServerJson<T>(tree: TreeClient, path: string): Promise<T | null> {
  const reply = await unless(tree.getData(path), 'noNode', 'noAuth', 'badArguments');
  // A real znode at that path has a zxid.
  if (reply === null || reply.stat.czxid !== 0 || reply.data === null) return null;
  return JSON.parse(Buffer.from(reply.data).toString()) as T;
}

function aclRecords(acl: AclList): RecordOf<'ACL'>[] {
  return acl.map(({ scheme, id, perms }) => ({ perms, id: { scheme, id } }));
}

/** To require version -1, one operation writes the znode, and the next requires version 0. */
function multiOps(change: PlannedChange, path: string): MultiOp[] {
  if (isRecreation(change)) return [multiOp({ kind: 'delete', path }, path), multiOp(change, path)];
  if (change.kind === 'prune') {
    const { czxid, mzxid, pzxid } = change;
    return [checkStatOp({ czxid, mzxid, pzxid }, path), multiOp({ kind: 'delete', path }, path)];
  }
  if (!expectsMinusOne(change)) return [multiOp(change, path)];
  const written = { path, version: 0 };
  if (change.kind !== 'set') {
    const request = { path, data: null, version: ANY_VERSION };
    return [
      { type: Op.setData, request },
      { type: Op.delete, request: written },
    ];
  }
  const { exact } = change;
  if (exact === undefined) return [multiOp(change, path), { type: Op.check, request: written }];
  const stat = exact.stat && { ...exact.stat, version: NO_VERSION };
  return [
    multiOp({ ...change, exact: { ...exact, stat } }, path),
    setExactOp({ ...written, data: null, hasData: false }, exact),
  ];
}

function multiOp(change: PlannedChange, path: string): MultiOp {
  switch (change.kind) {
    case 'create':
      return createOp(change, path);
    case 'delete':
      return { type: Op.delete, request: { path, version: change.version ?? ANY_VERSION } };
    case 'check':
      return checkStatOp(change.stat, path);
    case 'raise':
      return setExactOp({ path, data: null, version: ANY_VERSION, hasData: false }, change.exact);
    case 'set': {
      const request = { path, data: change.data, version: change.version };
      if (change.exact === undefined) return { type: Op.setData, request };
      return setExactOp({ ...request, hasData: true }, change.exact);
    }
    default:
      return { type: Op.guard, request: { path, label: null, action: GuardAction.check } };
  }
}

/** The server does not compare a field that is -1. */
const ANY_STAT = readStat(new Reader(new Uint8Array(STAT_BYTES).fill(0xff)));

function checkStatOp(fields: Partial<Stat>, path: string): MultiOp {
  const stat = { ...ANY_STAT, ...fields };
  return { type: Op.checkStat, request: { path, version: ANY_VERSION, stat } };
}

function setExactOp(
  request: RecordOf<'SetDataRequest'> & { hasData: boolean },
  { counter, stat }: ExactFields,
): MultiOp {
  const { version: newVersion = NO_VERSION, aversion = NO_VERSION, mtime = NOW } = stat ?? {};
  return { type: Op.setExact, request: { ...request, newVersion, aversion, counter, mtime } };
}

function createOp(change: Extract<PlannedChange, { kind: 'create' }>, path: string): MultiOp {
  const { data, isEphemeral, lifetime, exact } = change;
  const acl = aclRecords(change.acl);
  const ttl = lifetime !== undefined && 'ttlMs' in lifetime ? lifetime.ttlMs : 0;
  const plain = isEphemeral ? CreateMode.ephemeral : CreateMode.persistent;
  const flags = ttl > 0 ? CreateMode.persistentWithTTL : lifetime ? CreateMode.container : plain;
  if (exact !== undefined) {
    const { counter, advancesParent } = exact;
    const { version: newVersion = 0, aversion = 0, ctime = NOW, mtime = NOW } = exact.stat ?? {};
    return {
      type: Op.createExact,
      request: {
        path,
        data,
        acl,
        flags,
        ttl,
        ctime,
        advancesParent,
        newVersion,
        aversion,
        counter,
        mtime,
      },
    };
  }
  if (ttl > 0) return { type: Op.createTTL, request: { path, data, acl, flags, ttl } };
  return { type: lifetime ? Op.createContainer : Op.create, request: { path, data, acl, flags } };
}
