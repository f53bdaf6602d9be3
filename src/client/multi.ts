import { DecodeError, type Reader } from '../common/base/reader.ts';
import { Writer } from '../common/base/writer.ts';
import { ANY_VERSION } from '../common/base/znode-version.ts';
import type { AclEntry } from '../common/protocol/acl.ts';
import { encodeRecord } from '../common/protocol/codec.ts';
import { Err, Op } from '../common/protocol/constants.ts';
import { operations } from '../common/protocol/operations.ts';
import type { Stat } from '../common/protocol/records.ts';
import { invalidPathError } from './call-errors.ts';
import { CREATE_PART_RULES, SET_DATA_PART_RULES, VERSION_PART_RULES } from './call-rules.ts';
import { Call, type Decode } from './core/call.ts';
import { encodeBody } from './core/request.ts';
import { type As, type Encodable, encodeData } from './data.ts';
import { errorOf, type ZooKeeperError } from './errors.ts';
import { type NodeOptions, newCreate } from './node-options.ts';
import { checkOptions } from './options.ts';
import { nothing, readPath, readPathOfCreated, readStat } from './reply.ts';
import type { CallOptions, SessionDriver } from './session-driver.ts';

export interface MultiVersion {
  /** The version that the znode must have. Default: any. */
  readonly version?: number;
}

export interface MultiCreated {
  readonly path: string;
  /** Null with ZooKeeper before 3.9, which does not return it. */
  readonly stat: Stat | null;
}

/** A znode that must exist for a transaction to be applied. */
interface Precondition {
  readonly path: string;
  /** The error to throw if it does not. */
  readonly missing: (cause: ZooKeeperError) => Error;
}

const END = { type: -1, done: true, err: -1 } as const;

/**
 * A transaction: its operations are applied at one zxid, or not at all. Each method adds one, and
 * `commit` returns their typed results in order:
 *
 * `const [path, stat] = await zk.multi().create('/a').setData('/b', '1').commit()`
 */
export class Multi<R extends readonly unknown[] = []> {
  private readonly driver: SessionDriver;
  private readonly chroot: string;
  private readonly defaultAcl: readonly AclEntry[];
  private readonly writer: Writer = new Writer();
  private readonly parts: Call[] = [];
  private precondition: Precondition | null = null;

  constructor(driver: SessionDriver, chroot: string, defaultAcl: readonly AclEntry[]) {
    this.defaultAcl = defaultAcl;
    this.driver = driver;
    this.chroot = chroot;
  }

  /**
   * @internal Begins an empty transaction with a check that has no result and no index, so that the
   * caller sees only the operations that it adds.
   */
  static requiring(multi: Multi, precondition: Precondition): Multi {
    appendPart(multi.writer, checkOf(precondition.path, ANY_VERSION), multi.chroot);
    multi.precondition = precondition;
    return multi;
  }

  /** How many operations there are. */
  get length(): number {
    return this.parts.length;
  }

  /** Result: the path. */
  create<const A extends As = 'bytes'>(
    path: string,
    data?: Encodable<A>,
    options?: NodeOptions & { readonly as?: A },
  ): Multi<[...R, string]> {
    this.addCreate(path, data, options, false);
    return this as unknown as Multi<[...R, string]>;
  }

  /** Result: the path, and the stat if the server returns it. */
  createWithStat<const A extends As = 'bytes'>(
    path: string,
    data?: Encodable<A>,
    options?: NodeOptions & { readonly as?: A },
  ): Multi<[...R, MultiCreated]> {
    this.addCreate(path, data, options, true);
    return this as unknown as Multi<[...R, MultiCreated]>;
  }

  /** Result: the stat. */
  setData<const A extends As = 'bytes'>(
    path: string,
    data: Encodable<A>,
    options?: MultiVersion & { readonly as?: A },
  ): Multi<[...R, Stat]> {
    const part = new Call(Op.setData, path, readStat);
    const { version = ANY_VERSION, as } = checkOptions(
      'multi setData',
      options,
      SET_DATA_PART_RULES,
    );
    part.argument = version;
    part.data = encodeData(data, as);
    this.add(part);
    return this as unknown as Multi<[...R, Stat]>;
  }

  /** Result: undefined. */
  delete(path: string, options?: MultiVersion): Multi<[...R, undefined]> {
    const part = new Call(Op.delete, path, nothing);
    part.argument = versionOf(options);
    this.add(part);
    return this as unknown as Multi<[...R, undefined]>;
  }

  /** Fails the transaction unless the znode exists and has the version, if one is given. */
  check(path: string, options?: MultiVersion): Multi<[...R, undefined]> {
    this.add(checkOf(path, versionOf(options)));
    return this as unknown as Multi<[...R, undefined]>;
  }

  /**
   * Applies the transaction. If an operation fails, nothing is applied, and this throws that
   * operation's error with its path and `failedPart`.
   */
  commit(options?: CallOptions): Promise<R> {
    const { precondition, chroot } = this;
    const call = new Call(Op.multi, '', (reader, sent) => {
      if (precondition !== null) readPrecondition(reader, precondition, chroot);
      return readResults(reader, sent);
    });
    call.body = bodyOf(this.writer);
    call.context = [...this.parts];
    return this.driver.submit(call, options);
  }

  private addCreate(
    path: string,
    data: unknown,
    options: (NodeOptions & { readonly as?: As }) | undefined,
    withStat: boolean,
  ): void {
    const checked = checkOptions('multi create', options, CREATE_PART_RULES);
    const part = newCreate(path, checked, withStat, this.defaultAcl);
    part.data = encodeData(data, checked.as);
    this.add(part);
  }

  private add(part: Call): void {
    part.context = this.chroot;
    appendPart(this.writer, part, this.chroot);
    this.parts.push(part);
  }
}

function checkOf(path: string, version: number): Call {
  const part = new Call(Op.check, path, nothing);
  part.argument = version;
  return part;
}

function versionOf(options: MultiVersion | undefined): number {
  return checkOptions('multi', options, VERSION_PART_RULES).version ?? ANY_VERSION;
}

/** Appends one operation. For an invalid path it throws BadArgumentsError and appends nothing. */
export function appendPart(writer: Writer, part: Call, chroot: string): void {
  const { at } = writer;
  encodeRecord(writer, 'MultiHeader', { type: part.op, done: false, err: -1 });
  let isWhole = false;
  try {
    isWhole = encodeBody(writer, part, chroot);
  } finally {
    if (!isWhole) writer.at = at;
  }
  part.data = null;
  if (!isWhole) throw invalidPathError(nameOf(part), part.path);
}

/** Returns a copy, so that operations can be added after a commit. */
export function bodyOf(writer: Writer): Uint8Array {
  const { at } = writer;
  encodeRecord(writer, 'MultiHeader', END);
  const body = writer.written().slice();
  writer.at = at;
  return body;
}

export function nameOf(part: Call): string {
  return part.op === Op.check ? 'check' : (operations.get(part.op)?.name ?? 'multi');
}

function readPrecondition(reader: Reader, { path, missing }: Precondition, chroot: string): void {
  const { type, err } = readHeader(reader);
  const code = type === Op.error ? reader.i32() : err;
  if (code === Err.ok) return;
  const error = errorOf({ code, operation: 'multi check', path, chroot });
  throw code === Err.noNode ? missing(error) : error;
}

function readResults(reader: Reader, call: Call): unknown[] {
  const parts = call.context as readonly Call[];
  const results: unknown[] = [];
  const codes: number[] = [];
  for (const part of parts) {
    const { type, err } = readHeader(reader);
    codes.push(type === Op.error ? reader.i32() : err);
    results.push(type === Op.error ? undefined : decodeOf(part, type)(reader, part));
  }
  const index = codes.findIndex((code) => code !== 0);
  const failed = parts[index];
  if (failed === undefined) return results;
  throw errorOf({
    code: codes[index] as number,
    operation: `multi ${nameOf(failed)}`,
    path: failed.path,
    chroot: failed.context as string,
    failedPart: { index, codes },
  });
}

/** Servers before 3.9 answer some creations inside a multi without a stat. */
function decodeOf(part: Call, type: number): Decode {
  if (type !== Op.create || part.op === Op.create) return part.decode;
  return part.decode === readPathOfCreated ? readPath : readPathAlone;
}

function readPathAlone(reader: Reader, part: Call): MultiCreated {
  return { path: readPath(reader, part), stat: null };
}

/** Reads a result's header. The end marker must not come before the last result. */
export function readHeader(reader: Reader): { readonly type: number; readonly err: number } {
  const type = reader.i32();
  const isEnd = reader.bool();
  const err = reader.i32();
  if (isEnd) throw new DecodeError('fewer results than operations');
  return { type, err };
}
