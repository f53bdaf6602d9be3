/**
 * As objects, the stat of a znode and the view of its data take 250 bytes, more than most values.
 * A listing therefore keeps both as bytes, and makes the objects when they are asked for.
 */
import { Reader } from '../base/reader.ts';
import type { Stat } from '../protocol/records.ts';
import type { AclList } from './acl.ts';
import type { Data, Lifetime, LiveZnode } from './tree.ts';

export const STAT_BYTES = 68;

/** The views of a buffer, which its znodes share, because making one costs more than a stat. */
interface Pool {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

const statReader = new Reader();
let pool: Pool = { bytes: statReader.bytes, view: statReader.view };

export class PackedZnode implements LiveZnode {
  /** They become each znode's own properties, because a spread would skip those of the class. */
  static readonly #data: PropertyDescriptor = {
    enumerable: true,
    get(this: PackedZnode): Data {
      if (this.#dataBytes < 0) return null;
      return Buffer.from(this.#pool.view.buffer, this.#at + STAT_BYTES, this.#dataBytes);
    },
  };
  static readonly #stat: PropertyDescriptor = {
    enumerable: true,
    get(this: PackedZnode): Stat {
      statReader.reset(this.#pool.bytes, this.#pool.view, this.#at, this.#at + STAT_BYTES);
      return readStat(statReader);
    },
  };

  readonly path: string;
  declare readonly data: Data;
  readonly acl: AclList | null;
  readonly isEphemeral: boolean;
  readonly lifetime: Lifetime | undefined;
  readonly counter: number;
  declare readonly stat: Stat;
  readonly perms: number | undefined;
  readonly #pool: Pool;
  readonly #at: number;
  /** Negative without data. */
  readonly #dataBytes: number;

  /** Copies the data, and `encodedStat`, which is the znode's stat as the protocol has it. */
  constructor(znode: LiveZnode, encodedStat: Uint8Array) {
    const { data } = znode;
    // Small buffers share a pool.
    const bytes = Buffer.allocUnsafe(STAT_BYTES + (data?.length ?? 0));
    bytes.set(encodedStat);
    if (data !== null) bytes.set(data, STAT_BYTES);
    const { buffer } = bytes;
    if (pool.view.buffer !== buffer)
      pool = { bytes: new Uint8Array(buffer), view: new DataView(buffer) };
    this.#pool = pool;
    this.#at = bytes.byteOffset;
    this.#dataBytes = data?.length ?? -1;
    this.path = znode.path;
    this.acl = znode.acl;
    this.isEphemeral = znode.isEphemeral;
    this.lifetime = znode.lifetime;
    this.counter = znode.counter;
    this.perms = znode.perms;
    Object.defineProperty(this, 'data', PackedZnode.#data);
    Object.defineProperty(this, 'stat', PackedZnode.#stat);
  }
}

/** `decodeRecord` takes several times as long, and its result twice the memory. */
export function readStat(reader: Reader): Stat {
  return {
    czxid: reader.i64(),
    mzxid: reader.i64(),
    ctime: reader.i64(),
    mtime: reader.i64(),
    version: reader.i32(),
    cversion: reader.i32(),
    aversion: reader.i32(),
    ephemeralOwner: readOwner(reader),
    dataLength: reader.i32(),
    numChildren: reader.i32(),
    pzxid: reader.i64(),
  };
}

/** Persistent znodes share one 0n. */
function readOwner(reader: Reader): bigint {
  const { at } = reader;
  reader.skip(8);
  return reader.view.getBigInt64(at) || 0n;
}
