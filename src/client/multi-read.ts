import type { Reader } from '../common/base/reader.ts';
import { Writer } from '../common/base/writer.ts';
import { Err, Op } from '../common/protocol/constants.ts';
import { READ_PART_RULES } from './call-rules.ts';
import { Call } from './core/call.ts';
import type { As, Decoded } from './data.ts';
import { errorOf, type ZooKeeperError } from './errors.ts';
import { appendPart, bodyOf, nameOf, readHeader } from './multi.ts';
import { checkOptions } from './options.ts';
import { type NodeData, readChildren, readNames, readNodeData } from './reply.ts';
import type { CallOptions, SessionDriver } from './session-driver.ts';

/** The result of one read: its value, or why there is none. */
export type ReadResult<T> =
  | { readonly status: 'fulfilled'; readonly value: T }
  | { readonly status: 'rejected'; readonly reason: ZooKeeperError };

/**
 * Several reads of one state of one server, with no write between them. Each can fail on its own.
 *
 * `const [a, names] = await zk.multiRead().getData('/a').getChildren('/').run()`
 */
export class MultiRead<R extends readonly unknown[] = []> {
  private readonly driver: SessionDriver;
  private readonly chroot: string;
  private readonly writer: Writer = new Writer();
  private readonly parts: Call[] = [];

  constructor(driver: SessionDriver, chroot: string) {
    this.driver = driver;
    this.chroot = chroot;
  }

  getData<const A extends As = 'bytes'>(
    path: string,
    options?: { readonly as?: A },
  ): MultiRead<[...R, ReadResult<NodeData<Decoded<A>>>]> {
    const part = new Call(Op.getData, path, readNodeData);
    part.context = checkOptions('multiRead getData', options, READ_PART_RULES).as;
    this.add(part);
    return this as unknown as MultiRead<[...R, ReadResult<NodeData<Decoded<A>>>]>;
  }

  /** The names of the children. */
  getChildren(path: string): MultiRead<[...R, ReadResult<string[]>]> {
    this.add(new Call(Op.getChildren, path, readNames));
    return this as unknown as MultiRead<[...R, ReadResult<string[]>]>;
  }

  run(options?: CallOptions): Promise<R> {
    return this.driver.submit(callOf(this.writer, [...this.parts]), options);
  }

  private add(part: Call): void {
    appendPart(this.writer, part, this.chroot);
    this.parts.push(part);
  }
}

/** The children of several znodes, in the form that ClickHouse sends to Keeper. */
export function listingCall(paths: readonly string[], chroot: string): Call {
  const writer = new Writer();
  const parts = paths.map((path) => new Call(Op.getChildren2, path, readChildren));
  for (const part of parts) appendPart(writer, part, chroot);
  return callOf(writer, parts);
}

function callOf(writer: Writer, parts: readonly Call[]): Call {
  const call = new Call(Op.multiRead, '', readResults);
  call.body = bodyOf(writer);
  call.context = parts;
  return call;
}

function readResults(reader: Reader, call: Call): ReadResult<unknown>[] {
  return (call.context as readonly Call[]).map((part) => {
    const { type, err } = readHeader(reader);
    // After discovery the server uses Keeper's form: a failed part keeps its type and has no body.
    const code = type === Op.error ? reader.i32() : err;
    if (type !== Op.error && code === Err.ok) {
      return { status: 'fulfilled', value: part.decode(reader, part) };
    }
    const details = { code, operation: `multiRead ${nameOf(part)}`, path: part.path };
    return { status: 'rejected', reason: errorOf(details) };
  });
}
