import { Writer } from '../../../common/base/writer.ts';
import type { State } from '../../../core/state/state.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import { adler32 } from './adler32.ts';
import { DIGEST_VERSION, FILE_VERSION, OPEN_ACL_ID, SNAPSHOT_MAGIC } from './format.ts';

const BLOCK_BYTES = 1_048_576;

export interface SnapshotBlock {
  /** Valid until the next block is requested. */
  readonly bytes: Uint8Array;
  /** Written so far. */
  readonly znodes: number;
}

/**
 * Encodes a state, which must not change meanwhile, as a ZooKeeper snapshot. Only znodes below
 * /zookeeper, which the digest does not cover, can be `omitted`.
 */
export function* snapshotBlocks(
  state: State,
  omitted: ReadonlySet<Row> = new Set(),
  hasDigest = true,
): Generator<SnapshotBlock> {
  const { tree } = state;
  const writer = new Writer(4_096);
  let checksum = 1;
  let znodes = 0;
  writeTables(writer, state);
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    if (omitted.has(row)) continue;
    writeZnode(writer, state, row);
    znodes++;
    if (writer.at < BLOCK_BYTES) continue;
    checksum = adler32(writer.view, 0, writer.at, checksum);
    yield { bytes: writer.written(), znodes };
    writer.clear();
  }
  writer.ustring('/');
  writeSeal(writer, checksum);
  if (hasDigest) {
    writer.i64(state.zxid);
    writer.i32(DIGEST_VERSION);
    writer.i64Halves(tree.digestHigh, tree.digestLow);
    writeSeal(writer, checksum);
  }
  yield { bytes: writer.written(), znodes };
}

function writeSeal(writer: Writer, earlierBlocks: number): void {
  writer.i64(adler32(writer.view, 0, writer.at, earlierBlocks));
  writer.ustring('/');
}

function writeTables(writer: Writer, { sessions, acls }: State): void {
  writer.i32(SNAPSHOT_MAGIC);
  writer.i32(FILE_VERSION);
  writer.i64(-1);
  writer.i32(sessions.size);
  for (const { high, low, timeoutMs } of sessions.values()) {
    writer.i64Halves(high, low);
    writer.i32(timeoutMs);
  }
  const stored = acls.capture().filter(({ acl }) => acl !== acls.open);
  writer.i32(stored.length);
  for (const { id, acl } of stored) {
    writer.i64(id);
    writer.raw(acl.encoded);
  }
}

function writeZnode(writer: Writer, { tree, acls }: State, row: Row): void {
  const lengthAt = writer.at;
  writer.i32(0);
  if (row !== tree.root) tree.writePath(row, writer);
  writer.patchI32(lengthAt, writer.at - lengthAt - 4);
  writer.i32(tree.dataLength(row));
  tree.writeData(row, writer);
  writer.i64(tree.acl(row) === acls.open.id ? OPEN_ACL_ID : tree.acl(row));
  writer.i64(tree.czxid(row));
  writer.i64(tree.mzxid(row));
  writer.i64(tree.ctime(row));
  writer.i64(tree.mtime(row));
  writer.i32(tree.version(row));
  writer.i32(tree.cversion(row));
  writer.i32(tree.aversion(row));
  writer.i64Halves(tree.ownerHigh(row), tree.ownerLow(row));
  writer.i64(tree.pzxid(row));
}
