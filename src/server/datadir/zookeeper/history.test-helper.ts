import { viewOf } from '../../../common/base/bytes.ts';
import { crc32 } from '../../../common/base/crc32.ts';
import { Reader } from '../../../common/base/reader.ts';
import { utf8Decode, utf8Encode } from '../../../common/base/utf8.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Disk } from '../../../common/io/disk.ts';
import type { AclEntry } from '../../../common/protocol/acl.ts';
import { Op, Perm } from '../../../common/protocol/constants.ts';
import { encodeAcl } from '../../../core/state/acl.ts';
import { findPath } from '../../../core/state/policy/subtrees.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import type { SessionId } from '../../replica/sessions/session-ids.ts';
import { createAtomically, writeAll } from '../../storage/files.ts';
import { adler32 } from './adler32.ts';
import {
  DIGEST_VERSION,
  END_OF_ENTRY,
  epochOf,
  FILE_VERSION,
  LOG_MAGIC,
  ZXIDS_PER_EPOCH,
} from './format.ts';
import { snapshotBlocks } from './snapshot-writer.ts';
import { Transaction } from './transaction.ts';
import { TreeBuilder } from './tree-builder.ts';

const OPTIONS = { seed: [1, 2] } as const;
const OPEN = [{ perms: Perm.all, scheme: 'world', id: 'anyone' }];
const START_MS = 1_700_000_000_000;

export interface CreateOptions {
  readonly owner?: SessionId;
  readonly acl?: readonly AclEntry[];
}

/** Transactions as ZooKeeper logs them, from which tests write any server's files. */
export class TransactionLogBuilder {
  readonly entries: { readonly zxid: number; readonly bytes: Uint8Array }[] = [];
  zxid: number;
  /** False for the logs of ZooKeeper 3.4 and 3.5. */
  hasDigests = true;
  /** How the digest encodes a path; null for UTF-8. */
  pathBytes: ((path: string) => Uint8Array) | null = null;
  private readonly builder = new TreeBuilder(OPTIONS);
  private session: SessionId = { high: 0x0100_0042, low: 0 };

  constructor(epoch = 1) {
    this.zxid = epoch * ZXIDS_PER_EPOCH;
  }

  newEpoch(): void {
    this.zxid = (epochOf(this.zxid) + 1) * ZXIDS_PER_EPOCH;
  }

  openSession(timeoutMs = 10_000, high: number = this.session.high): SessionId {
    this.session = { high, low: this.session.low + 1 };
    this.add(Op.createSession, (writer) => writer.i32(timeoutMs));
    return this.session;
  }

  closeSession(session: SessionId): number {
    return this.add(Op.closeSession, () => {}, session);
  }

  create(path: string, data = '', options: CreateOptions = {}): number {
    const record = this.createRecord(path, data, options, 1);
    return this.add(Op.create, (writer) => writer.raw(record), options.owner);
  }

  /** One multi. The parents must exist. */
  createAll(paths: readonly string[], options: CreateOptions = {}): number {
    const write = (writer: Writer): void => {
      writer.i32(paths.length);
      for (const [i, path] of paths.entries()) {
        const siblings = paths.slice(0, i).filter((one) => parentOf(one) === parentOf(path));
        writer.i32(Op.create);
        writer.buffer(this.createRecord(path, '', options, siblings.length + 1));
      }
    };
    return this.add(Op.multi, write, options.owner);
  }

  setData(path: string, data: string): number {
    return this.add(Op.setData, (writer) => {
      writer.ustring(path);
      writer.ustring(data);
      writer.i32(this.builder.tree.version(this.find(path)) + 1);
    });
  }

  delete(path: string): number {
    return this.add(Op.delete, (writer) => writer.ustring(path));
  }

  /** Appends a transaction of any type, a second after the previous one, and returns its zxid. */
  add(type: number, write: (record: Writer) => void, session: SessionId = this.session): number {
    const body = new Writer();
    body.i64Halves(session.high, session.low);
    body.i32(0);
    body.i64(++this.zxid);
    body.i64(START_MS + this.entries.length * 1_000);
    body.i32(type);
    write(body);
    applyBody(this.builder, body.written());
    if (this.hasDigests) {
      body.i32(DIGEST_VERSION);
      const { tree } = this.builder;
      if (this.pathBytes === null) body.i64Halves(tree.digestHigh, tree.digestLow);
      else body.i64(digestWith(tree, this.pathBytes));
    }
    this.entries.push({ zxid: this.zxid, bytes: body.written() });
    return this.zxid;
  }

  /** A log file with the transactions `from` to `to`, inclusive, without preallocated space. */
  log(from = 0, to: number = this.zxid): Uint8Array {
    const writer = new Writer();
    writer.i32(LOG_MAGIC);
    writer.i32(FILE_VERSION);
    writer.i64(0);
    for (const { zxid, bytes } of this.entries) {
      if (zxid < from || zxid > to) continue;
      writer.i64(adler32(viewOf(bytes), 0, bytes.length));
      writer.buffer(bytes);
      writer.u8(END_OF_ENTRY);
    }
    return writer.written();
  }

  /** A snapshot file. Stored under the name of an earlier zxid, it is a fuzzy one. */
  snapshot(at: number = this.zxid): Uint8Array {
    const builder = new TreeBuilder(OPTIONS);
    for (const { zxid, bytes } of this.entries) if (zxid <= at) applyBody(builder, bytes);
    const { state } = builder;
    state.zxid = at;
    for (const { high, low, timeoutMs, list } of builder.owners.values()) {
      if (timeoutMs !== null) state.sessions.open(high, low, timeoutMs, new Uint8Array(0), list);
    }
    const writer = new Writer();
    for (const { bytes } of snapshotBlocks(state)) writer.raw(bytes);
    return writer.written();
  }

  /** The files of a server that has logged up to `upTo`, by name. */
  files({
    snapshotAt = 0,
    upTo = this.zxid,
  }: {
    snapshotAt?: number;
    upTo?: number;
  } = {}): Record<string, Uint8Array> {
    const epoch = utf8Encode(String(epochOf(upTo)));
    return {
      [`snapshot.${snapshotAt.toString(16)}`]: this.snapshot(snapshotAt),
      [`log.${(this.entries[0]?.zxid ?? 1).toString(16)}`]: this.log(0, upTo),
      currentEpoch: epoch,
      acceptedEpoch: epoch,
    };
  }

  private createRecord(
    path: string,
    data: string,
    { owner, acl = OPEN }: CreateOptions,
    nth: number,
  ): Uint8Array {
    const writer = new Writer();
    writer.ustring(path);
    writer.ustring(data);
    writer.raw(encodeAcl(acl));
    writer.bool(owner !== undefined);
    writer.i32(this.builder.tree.cversion(this.find(parentOf(path))) + nth);
    return writer.written();
  }

  private find(path: string): number {
    return findPath(this.builder.tree, path);
  }
}

/** Creates or replaces the files durably. */
export async function writeFiles(
  disk: Disk,
  directory: string,
  files: Record<string, Uint8Array>,
): Promise<void> {
  await disk.makeDirectory(directory);
  for (const [name, bytes] of Object.entries(files)) {
    await createAtomically(disk, directory, name, async (file) => {
      if (bytes.length > 0) await writeAll(file, [bytes], 0);
    });
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

/** Computed from scratch, as in ZooKeeper's `DigestCalculator`. */
function digestWith(tree: Tree, pathBytes: (path: string) => Uint8Array): number {
  const root = findPath(tree, '/');
  let sum = 0;
  for (let row = root; row !== 0; row = nextInPreorder(tree, row, root)) {
    const writer = new Writer();
    if (row !== root) tree.writePath(row, writer);
    const path = utf8Decode(writer.bytes, 0, writer.at);
    if (path.startsWith('/zookeeper/')) continue;
    writer.clear();
    writer.raw(pathBytes(path));
    tree.writeData(row, writer);
    for (const long of ['czxid', 'mzxid', 'pzxid', 'ctime', 'mtime'] as const)
      writer.i64(tree[long](row));
    for (const int of ['version', 'cversion', 'aversion', 'ownerHigh', 'ownerLow'] as const)
      writer.i32(tree[int](row));
    sum += crc32(writer.bytes, 0, writer.at);
  }
  return sum;
}

function applyBody(builder: TreeBuilder, body: Uint8Array): void {
  const transaction = new Transaction();
  transaction.decode(new Reader(body));
  builder.apply(transaction);
}
