import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { errorOf, NodeExistsError, NoNodeError } from '../client/errors.ts';
import type { NodeData } from '../client/reply.ts';
import { Err } from '../protocol/constants.ts';
import type { Stat } from '../protocol/records.ts';
import { type Data, isSameData } from './codecs.ts';
import type { AclOptions } from './options.ts';
import { childPath, parentPath } from './paths.ts';
import { childrenOf } from './waiting.ts';

export interface StoredVersion {
  /** The znode's data version. */
  readonly version: number;
  /** When it was written, by the server's clock. */
  readonly timeMs: number;
  readonly data: Uint8Array;
}

interface Entry {
  readonly path: string;
  readonly version: number;
  /** Null if the entry was created together with its version. */
  readonly timeMs: number | null;
}

type Document = NodeData<Uint8Array>;

const NAME = /^version-(\d+)(?:-(\d+))?$/;

/**
 * The versions of a document, as children of its znode. `version-N` is created in the transaction
 * that writes version N. A version that another program wrote is recorded before it is replaced,
 * as `version-N-MTIME`.
 */
export class ConfigHistory {
  private readonly zk: Client;
  private readonly path: string;
  private readonly limit: number;
  private readonly acl: AclOptions;

  constructor(zk: Client, path: string, limit: number, acl: AclOptions) {
    this.zk = zk;
    this.path = path;
    this.limit = limit;
    this.acl = acl;
  }

  get isKept(): boolean {
    return this.limit > 0;
  }

  async readAll(limits: CallOptions): Promise<StoredVersion[]> {
    const present = await this.zk.getData(this.path, limits).catch(nullIfMissing);
    if (present === null) return [];
    const { version, mtime, mzxid } = present.stat;
    const entries = (await this.list(version, limits)).filter((one) => one.version !== version);
    const read = async (entry: Entry): Promise<StoredVersion[]> => {
      const node = await this.zk.getData(entry.path, limits).catch(nullIfMissing);
      // It was pruned, or written, after the document was read.
      if (node === null || (entry.version > version && node.stat.czxid > mzxid)) return [];
      return [{ version: entry.version, timeMs: entry.timeMs ?? node.stat.ctime, data: node.data }];
    };
    const earlier = await Promise.all(entries.map(read));
    return [{ version, timeMs: mtime, data: present.data }, ...earlier.flat()];
  }

  /** The data of a version, or with null, of the newest one before `present`. */
  async read(
    version: number | null,
    present: Document | null,
    limits: CallOptions,
  ): Promise<Uint8Array> {
    if (present !== null && present.stat.version === version) return present.data;
    const current = present?.stat.version ?? -1;
    const entries = await this.list(current, limits);
    const entry = entries.find((one) =>
      version === null ? one.version < current : one.version === version,
    );
    if (entry !== undefined) return (await this.zk.getData(entry.path, limits)).data;
    const what = version === null ? 'no earlier version is' : `version ${version} is not`;
    const fix = this.isKept ? 'history() lists the versions' : 'writers need the `history` option';
    const note = `${what} recorded; ${fix}`;
    throw errorOf({ code: Err.noNode, operation: 'rollback', path: this.path, note });
  }

  /** Replaces `present`. Throws BadVersion, NodeExists or NoNode if another client wrote first. */
  async write(
    present: Document | null,
    data: Data,
    limits: CallOptions,
  ): Promise<Pick<Stat, 'mzxid'>> {
    if (present === null) return this.create(data, limits);
    const { version } = present.stat;
    const acl = await this.entryAcl(limits);
    const entries = await this.record(present, await this.list(version, limits), acl, limits);
    const multi = this.zk.multi().setData(this.path, data, { version });
    const kept = new Set(
      entries.filter((one) => one.version !== version + 1).slice(0, this.limit - 1),
    );
    for (const entry of entries) if (!kept.has(entry)) multi.delete(entry.path);
    const [stat] = await multi.create(this.entryPath(version + 1), data, acl).commit(limits);
    return stat;
  }

  private async create(data: Data, limits: CallOptions): Promise<Pick<Stat, 'mzxid'>> {
    const { zk, path, acl } = this;
    const parent = parentPath(path);
    if ((await zk.exists(parent, limits)) === null) {
      await zk.createRecursive(parent, '', { ...acl, ...limits }).catch((error: unknown) => {
        if (!(error instanceof NodeExistsError)) throw error;
      });
    }
    await zk.multi().create(path, data, acl).create(this.entryPath(0), data, acl).commit(limits);
    return { mzxid: 0 };
  }

  /** Adds `present` unless it is recorded. With the write, it could exceed the request limit. */
  private async record(
    { data, stat }: Document,
    entries: Entry[],
    acl: AclOptions,
    limits: CallOptions,
  ): Promise<Entry[]> {
    const { version, mtime } = stat;
    const multi = this.zk.multi().check(this.path, { version });
    const [newest] = entries;
    if (newest?.version === version) {
      if (isSameData((await this.zk.getData(newest.path, limits)).data, data)) return entries;
      multi.delete(newest.path);
    }
    const path = `${this.entryPath(version)}-${mtime}`;
    await multi.create(path, data, acl).commit(limits);
    return [{ path, version, timeMs: mtime }, ...entries.filter((one) => one.version !== version)];
  }

  /** Newest first. A copy of the znode restarts at version 0, so higher versions are the oldest. */
  private async list(current: number, limits: CallOptions): Promise<Entry[]> {
    const entries = (await childrenOf(this.zk, this.path, limits)).flatMap((name) => {
      const [, version, time] = NAME.exec(name) ?? [];
      if (version === undefined) return [];
      const timeMs = time === undefined ? null : Number(time);
      return [{ path: childPath(this.path, name), version: Number(version), timeMs }];
    });
    const rank = ({ version }: Entry): number => (version > current ? version - 2 ** 32 : version);
    return entries.sort((a, b) => rank(b) - rank(a));
  }

  /** The client's default ACL could expose a protected document, so entries copy the document's. */
  private async entryAcl(limits: CallOptions): Promise<AclOptions> {
    const { acl } = await this.zk.getACL(this.path, limits);
    // The server hides password hashes from a client without ADMIN.
    if (!acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x'))) return { acl };
    if (this.acl.acl !== undefined) return this.acl;
    const note = "copying the document's ACL to its history needs ADMIN; or set the `acl` option";
    throw errorOf({ code: Err.noAuth, operation: 'getACL', path: this.path, note });
  }

  private entryPath(version: number): string {
    return childPath(this.path, `version-${version}`);
  }
}

function nullIfMissing(error: unknown): null {
  if (error instanceof NoNodeError) return null;
  throw error;
}
