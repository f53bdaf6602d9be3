import { sipHash32 } from '../../base/siphash.ts';
import { check } from './check.ts';
import { Claims } from './claims.ts';
import {
  H_COUNT,
  H_DATA_BYTES_HIGH,
  H_DATA_BYTES_LOW,
  H_DIGEST_HIGH,
  H_DIGEST_LOW,
  H_ROOT,
} from './format.ts';
import {
  BLOB,
  BLOB_CHUNK,
  CHILD_COUNT,
  DATA_LENGTH,
  DESCENDANT_BYTES,
  DESCENDANT_COUNT,
  DIGEST,
  FIRST_CHILD,
  FLAG_SYSTEM,
  FREE,
  LIST,
  LIST_NEXT,
  LIST_PREVIOUS,
  NEXT_SIBLING,
  OFFSET_MASK,
  PARENT,
  PATH_HASH,
  PREVIOUS_SIBLING,
  ROOT_HASH,
  ROW_FLOATS,
  ROW_IN_CHUNK,
  ROW_WORDS,
  ROWS_PER_CHUNK_LOG2,
  type Row,
} from './layout.ts';
import type { Parts, Totals } from './parts.ts';
import type { Rows } from './rows.ts';
import { isSystemParent } from './system.ts';

const TWO_32 = 4_294_967_296;
const ZNODE_FLOATS = 5;
const SLASH = 0x2f;
const TWINS = 'duplicate znode name';

export interface VerifyOptions {
  readonly seed: readonly [number, number];
  readonly verifyContent: boolean;
}

/**
 * Checks all that the tree relies on, and builds what an image leaves out: the free rows, the free
 * slots, the path hashes under this process's own key, the index.
 */
export function verify(
  parts: Parts,
  header: Int32Array,
  listed: number,
  options: VerifyOptions,
): Totals {
  const root = header[H_ROOT] as number;
  const count = header[H_COUNT] as number;
  check(parts.rows.isLive(root) && parts.rows.int(root, PARENT) === 0, 'no root');
  const dataBytes = new Walk(parts, options).all(root, count);
  check(freeRows(parts.rows, count) === count, 'znodes outside the tree');
  const expected =
    (header[H_DATA_BYTES_HIGH] as number) * TWO_32 + ((header[H_DATA_BYTES_LOW] as number) >>> 0);
  check(dataBytes === expected, 'data size mismatch');
  const { digest } = parts;
  const isDigest =
    digest.high === (header[H_DIGEST_HIGH] as number) >>> 0 &&
    digest.low === (header[H_DIGEST_LOW] as number) >>> 0;
  check(isDigest, 'wrong digest');
  verifyLists(parts, listed);
  return { root, count, dataBytes };
}

/** Given the number of rows that were met in the tree, returns how many hold a znode. */
function freeRows(rows: Rows, met: number): number {
  // Nothing to look for, mostly: a pass over the rows is a tenth of the time that loading takes.
  if (met === rows.end - rows.first) return met;
  let live = 0;
  for (let row = rows.end - 1; row >= rows.first; row--) {
    if (rows.int(row, PARENT) === FREE) {
      rows.setInt(row, BLOB, 0);
      rows.give(row);
    } else live++;
  }
  return live;
}

/**
 * From the root down. Each row met names as parent the row under which it is met, and as previous
 * sibling the one before it, so none is met twice; as many are met as live, so none is left out.
 */
class Walk {
  private readonly parts: Parts;
  private readonly claims: Claims;
  private readonly keyLow: number;
  private readonly keyHigh: number;
  private readonly verifyContent: boolean;
  /** Met, with children that are not: a row and the length of its path. */
  private readonly parents: number[] = [];
  /** Rows whose children have been met, each behind its own parent. */
  private readonly done: Row[] = [];
  private met = 0;
  private dataBytes = 0;

  constructor(parts: Parts, { seed, verifyContent }: VerifyOptions) {
    this.parts = parts;
    this.claims = new Claims(parts.rows, parts.arena);
    this.verifyContent = verifyContent;
    this.keyLow = seed[0] | 0;
    this.keyHigh = seed[1] | 0;
  }

  /** Returns the bytes of all paths and data. */
  all(root: Row, count: number): number {
    this.enterRoot(root);
    const { parents } = this;
    while (parents.length > 0) {
      const pathLength = parents.pop() as number;
      this.enterChildren(parents.pop() as Row, pathLength, count);
    }
    check(this.met === count, 'fewer znodes than announced');
    this.sumSizes();
    check(this.parts.index.settle(), TWINS);
    this.claims.freeOthers();
    return this.dataBytes;
  }

  /** From the deepest up: what lies below a row lies below its parent, too. */
  private sumSizes(): void {
    const { rows } = this.parts;
    const { sizes } = rows;
    for (let i = this.done.length - 1; i > 0; i--) {
      const row = this.done[i] as Row;
      sizes.addLong(rows.int(row, PARENT), DESCENDANT_BYTES, sizes.getLong(row, DESCENDANT_BYTES));
    }
  }

  private enterRoot(root: Row): void {
    const { rows, index, digest } = this.parts;
    const ints = rows.ints[root >>> ROWS_PER_CHUNK_LOG2] as Int32Array;
    const at = (root & ROW_IN_CHUNK) * ROW_WORDS;
    const isAlone = ints[at + NEXT_SIBLING] === 0 && ints[at + PREVIOUS_SIBLING] === 0;
    const nameLength = this.claims.claim(root, ints, at);
    const isPlain = ((ints[at + BLOB] as number) & FLAG_SYSTEM) === 0;
    check(isAlone && nameLength === 0 && isPlain, 'invalid root');
    ints[at + PATH_HASH] = ROOT_HASH;
    index.gather(ROOT_HASH, root);
    this.met = 1;
    this.dataBytes = 1 + Math.max(ints[at + DATA_LENGTH] as number, 0);
    if (this.verifyContent) this.verifyZnode(root, -1);
    digest.add((ints[at + DIGEST] as number) >>> 0);
    this.enterFamily(root, 0);
  }

  /** Keeps a row with children for later; one without must not count any. */
  private enterFamily(row: Row, pathLength: number): void {
    const { families } = this.parts.rows;
    if (families.get(row, FIRST_CHILD) !== 0) {
      this.parents.push(row, pathLength);
      return;
    }
    check(families.get(row, CHILD_COUNT) === 0, 'wrong number of children');
    check(families.get(row, DESCENDANT_COUNT) === 0, 'wrong number of descendants');
  }

  private enterChildren(parent: Row, pathLength: number, count: number): void {
    const { rows, names, digest } = this.parts;
    const { families } = rows;
    const isSystem = isSystemParent(names, parent);
    const prefix = digest.prefixOfChildren(parent);
    const parentHash = rows.int(parent, PATH_HASH);
    let children = 0;
    let descendants = 0;
    let bytes = 0;
    let previous = 0;
    for (let row = families.get(parent, FIRST_CHILD); row !== 0; ) {
      check(row >= rows.first && row < rows.end, 'child of another parent');
      const chunk = row >>> ROWS_PER_CHUNK_LOG2;
      const ints = rows.ints[chunk] as Int32Array;
      const at = (row & ROW_IN_CHUNK) * ROW_WORDS;
      check(ints[at + PARENT] === parent, 'child of another parent');
      check(ints[at + PREVIOUS_SIBLING] === previous, 'siblings out of order');
      this.met++;
      check(this.met <= count, 'more znodes than announced');
      const nameLength = this.claims.claim(row, ints, at);
      check((((ints[at + BLOB] as number) & FLAG_SYSTEM) !== 0) === isSystem, 'wrong flag');
      this.enterName(row, ints, at, nameLength, parentHash);
      if (this.verifyContent) this.verifyZnode(row, isSystem ? null : prefix);
      digest.add((ints[at + DIGEST] as number) >>> 0);
      const length = pathLength + 1 + nameLength;
      const size = Math.max(ints[at + DATA_LENGTH] as number, 0);
      this.dataBytes += length + size;
      bytes += size;
      children++;
      descendants++;
      if (families.hasPage(chunk)) {
        descendants += families.get(row, DESCENDANT_COUNT);
        this.enterFamily(row, length);
      }
      previous = row;
      row = ints[at + NEXT_SIBLING] as number;
    }
    check(families.get(parent, CHILD_COUNT) === children, 'wrong number of children');
    check(families.get(parent, DESCENDANT_COUNT) === descendants, 'wrong number of descendants');
    rows.sizes.addLong(parent, DESCENDANT_BYTES, bytes);
    this.done.push(parent);
  }

  /** `ints` and `at` are where the row lies. */
  private enterName(
    row: Row,
    ints: Int32Array,
    at: number,
    nameLength: number,
    parentHash: number,
  ): void {
    const { arena, index } = this.parts;
    const bytes = arena.chunks[ints[at + BLOB_CHUNK] as number] as Uint8Array;
    const from = (ints[at + BLOB] as number) & OFFSET_MASK;
    const to = from + nameLength;
    check(nameLength > 0, 'znode without a name');
    const hash = sipHash32(this.keyLow, this.keyHigh, parentHash, bytes, from, to);
    ints[at + PATH_HASH] = hash;
    check(index.gather(hash, row), TWINS);
  }

  /** What the row says of its znode, beyond where things lie. */
  private verifyZnode(row: Row, prefix: number | null): void {
    const { rows, names, digest } = this.parts;
    const floats = rows.floats[row >>> ROWS_PER_CHUNK_LOG2] as Float64Array;
    const at = (row & ROW_IN_CHUNK) * ROW_FLOATS;
    for (let i = 0; i < ZNODE_FLOATS; i++) {
      check(Number.isSafeInteger(floats[at + i]), 'zxid or time is not an integer');
    }
    const bytes = names.bytes(row);
    const from = names.offset(row);
    const to = from + rows.nameLength(row);
    for (let i = from; i < to; i++) check(bytes[i] !== SLASH, 'slash in a name');
    const expected = prefix === null ? 0 : digest.behindPrefix(row, prefix);
    check(rows.int(row, DIGEST) === expected, 'znode digest mismatch');
  }
}

function verifyLists(parts: Parts, listed: number): void {
  const { rows, lists } = parts;
  let met = 0;
  for (let list = 1; list < lists.end; list++) {
    if (!lists.isList(list)) continue;
    let size = 0;
    let previous = 0;
    for (let row = lists.first(list); row !== 0; row = rows.extras.get(row, LIST_NEXT)) {
      check(rows.isLive(row) && rows.extras.get(row, LIST) === list, 'row of another list');
      check(rows.extras.get(row, LIST_PREVIOUS) === previous, 'list out of order');
      previous = row;
      size++;
    }
    check(lists.size(list) === size && lists.last(list) === previous, 'wrong size of a list');
    met += size;
  }
  check(met === listed, 'row refers to a missing list');
}
