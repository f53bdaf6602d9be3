import { bytesText } from '../../../common/base/format.ts';
import { LOG_BODY_BYTES_MAX } from '../../../common/base/limits.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import { StorageError } from '../../storage/errors.ts';

/** "ZKLG" */
export const LOG_MAGIC = 0x5a4b_4c47;
/** "ZKSN" */
export const SNAPSHOT_MAGIC = 0x5a4b_534e;
export const FILE_VERSION = 2;
export const FILE_HEADER_BYTES = 16;
export const DIGEST_VERSION = 2;
export const END_OF_ENTRY = 0x42;
/** Stands for world:anyone with all permissions, which a snapshot's ACL table may omit. */
export const OPEN_ACL_ID = -1;
/** The largest znode, ACL or log entry that is read. */
export const RECORD_BYTES_MAX: number = LOG_BODY_BYTES_MAX;
export const RECORD_LIMIT_TEXT: string = `the limit of ${bytesText(RECORD_BYTES_MAX)}`;
export const ZXIDS_PER_EPOCH = 4_294_967_296;
/** Quoll has 2^21 epochs; this leaves room for about 100,000 elections. */
export const EPOCH_MAX = 2_000_000;

export interface FilePosition {
  readonly file: string;
  /** -1 for the whole file. In a compressed snapshot, an offset in the decompressed stream. */
  readonly offset: number;
}

/** ZooKeeper's tree digest after a transaction, as unsigned halves. */
export interface ZxidDigest {
  readonly zxid: number;
  readonly high: number;
  readonly low: number;
}

export function epochOf(zxid: number): number {
  return Math.floor(zxid / ZXIDS_PER_EPOCH);
}

/** Whether `zxid` is the first transaction of an epoch after that of `previous`. */
export function opensEpoch(previous: number, zxid: number): boolean {
  return epochOf(zxid) > epochOf(previous) && zxid % ZXIDS_PER_EPOCH === 1;
}

export function gapText(previous: number, zxid: number): string {
  return `gap in the log: zxid ${zxidText(zxid)} follows ${zxidText(previous)}`;
}

export function zxidText(zxid: number): string {
  return `0x${zxid.toString(16)}`;
}

export function readFileHeader(reader: Reader, magic: number): void {
  if (reader.i32() !== magic) throw new DecodeError('bad magic number');
  const version = reader.i32();
  if (version !== FILE_VERSION) throw new DecodeError(`unsupported file version ${version}`);
  reader.skip(8);
}

/** A zxid or a time, which the tree stores as a float. */
export function readExactLong(reader: Reader): number {
  const value = reader.i64();
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) throw new DecodeError('zxid or time exceeds 2^53');
  return value;
}

export function corruption(
  { file, offset }: FilePosition,
  what: string,
  advice = 'Use the directory of another ZooKeeper server, or a backup',
): StorageError {
  return new StorageError('damage', file, offset, -1, what, advice);
}

export function isCorruption(error: unknown): error is StorageError {
  return error instanceof StorageError && error.kind === 'damage';
}
