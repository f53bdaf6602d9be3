import { Reader } from '../../common/base/reader.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { decodeRecord, encodeRecord } from '../../common/protocol/codec.ts';
import { Op } from '../../common/protocol/constants.ts';
import { encodePolicy, type PolicyDocument } from '../../common/protocol/policy.ts';
import type { Stat } from '../../common/protocol/records.ts';
import { parseServerLine, type ServerLine } from '../../common/protocol/server-line.ts';
import type { WriteOpcode } from '../../common/protocol/traits.ts';
import { CommandHeader, CommandKind } from './command.ts';
import { Identities } from './identities.ts';
import { encodeMembership, type Membership } from './membership.ts';

/** Commands for tests, from plain values. */
export interface CommandInput {
  readonly kind: number;
  readonly flags?: number;
  readonly opcode?: number;
  readonly high?: number;
  readonly low?: number;
  readonly generation?: number;
  readonly sequence?: number;
  readonly timeMs?: number;
  readonly identities?: Identities;
  readonly body?: Uint8Array;
}

export function encodeCommand(input: CommandInput): Uint8Array {
  const header = new CommandHeader();
  header.kind = input.kind;
  header.flags = input.flags ?? 0;
  header.opcode = input.opcode ?? 0;
  header.sessionHigh = input.high ?? 0;
  header.sessionLow = input.low ?? 0;
  header.generation = input.generation ?? 0;
  header.sequence = input.sequence ?? 0;
  header.timeMs = input.timeMs ?? 0;
  const writer = new Writer();
  header.encode(writer, (input.identities ?? Identities.none).encoded);
  if (input.body !== undefined) writer.raw(input.body);
  return writer.written().slice();
}

export interface Entry {
  readonly perms: number;
  readonly scheme: string | null;
  readonly id: string | null;
}

export const OPEN_ENTRIES: readonly Entry[] = [{ perms: 31, scheme: 'world', id: 'anyone' }];

/** -1 in every field, which checkStat does not compare. */
export const ANY_STAT: Stat = decodeRecord(new Reader(new Uint8Array(68).fill(0xff)), 'Stat');

/** One client write; what an opcode does not use is left out. */
export interface Write {
  readonly opcode: number;
  readonly path?: string | Uint8Array | null;
  readonly data?: string | Uint8Array | null;
  readonly acl?: readonly Entry[] | null;
  readonly flags?: number;
  readonly ttl?: number;
  readonly version?: number;
  readonly limit?: number;
  /** Of checkStat. A missing field matches any value. */
  readonly stat?: Partial<Stat>;
  readonly ops?: readonly Write[];
  /** Of createExact and setExact. */
  readonly newVersion?: number;
  readonly aversion?: number;
  readonly counter?: number;
  readonly ctime?: number;
  readonly mtime?: number;
  readonly advancesParent?: boolean;
  readonly hasData?: boolean;
  /** Of guard. */
  readonly action?: number;
  readonly label?: string;
  /** Of setPolicy. */
  readonly policy?: PolicyDocument | null;
}

export function encodeWrite(write: Write): Uint8Array {
  const writer = new Writer();
  writeRequest(writer, write);
  return writer.written().slice();
}

function writeRequest(writer: Writer, write: Write): void {
  const opcode = write.opcode as WriteOpcode | (typeof Op)['multiRead' | 'getData' | 'getChildren'];
  switch (opcode) {
    case Op.multi:
    case Op.multiRead:
      for (const op of write.ops ?? []) {
        writeMultiHeader(writer, op.opcode, false);
        writeRequest(writer, op);
      }
      writeMultiHeader(writer, -1, true);
      return;
    case Op.create:
    case Op.create2:
    case Op.createContainer:
    case Op.createTTL:
    case Op.createIfNotExists:
      writer.buffer(bytesOf(write.path));
      writer.buffer(bytesOf(write.data));
      writeAcl(writer, write.acl);
      writer.i32(write.flags ?? 0);
      if (write.opcode === Op.createTTL) writer.i64(write.ttl ?? -1);
      return;
    case Op.setData:
      writer.buffer(bytesOf(write.path));
      writer.buffer(bytesOf(write.data));
      writer.i32(write.version ?? -1);
      return;
    case Op.setACL:
      writer.buffer(bytesOf(write.path));
      writeAcl(writer, write.acl);
      writer.i32(write.version ?? -1);
      return;
    case Op.removeRecursive:
      writer.buffer(bytesOf(write.path));
      writer.i32((write.limit ?? -1) | 0);
      return;
    case Op.checkStat:
      writer.buffer(bytesOf(write.path));
      writer.i32(write.version ?? -1);
      encodeRecord(writer, 'Stat', { ...ANY_STAT, ...write.stat });
      return;
    case Op.createExact:
    case Op.setExact:
      writeExact(writer, write);
      return;
    case Op.guard:
      writer.buffer(bytesOf(write.path));
      writer.ustring(write.label ?? 'undo');
      writer.i32(write.action ?? 0);
      return;
    case Op.setPolicy:
      writer.buffer(write.policy ? encodePolicy(write.policy) : null);
      writer.i64(write.version ?? -1);
      return;
    case Op.closeSession:
      return;
    case Op.getData:
    case Op.getChildren:
      writer.buffer(bytesOf(write.path));
      writer.bool(false);
      return;
    case Op.reconfig:
      for (let i = 0; i < 3; i++) writer.buffer(null);
      writer.i64(-1);
      return;
    default:
      opcode satisfies (typeof Op)['delete' | 'tryRemove' | 'check' | 'checkNotExists'];
      writer.buffer(bytesOf(write.path));
      writer.i32(write.version ?? -1);
  }
}

function writeExact(writer: Writer, write: Write): void {
  writer.buffer(bytesOf(write.path));
  writer.buffer(bytesOf(write.data));
  if (write.opcode === Op.createExact) {
    writeAcl(writer, write.acl);
    writer.i32(write.flags ?? 0);
    writer.i64(write.ttl ?? -1);
    writer.i64(write.ctime ?? -1);
    writer.bool(write.advancesParent ?? false);
  } else {
    writer.i32(write.version ?? -1);
    writer.bool(write.hasData ?? false);
  }
  for (const value of [write.newVersion, write.aversion, write.counter]) writer.i32(value ?? 0);
  writer.i64(write.mtime ?? -1);
}

function writeMultiHeader(writer: Writer, type: number, done: boolean): void {
  writer.i32(type);
  writer.bool(done);
  writer.i32(-1);
}

function writeAcl(writer: Writer, acl: readonly Entry[] | null = OPEN_ENTRIES): void {
  if (acl === null) {
    writer.i32(-1);
    return;
  }
  writer.i32(acl.length);
  for (const { perms, scheme, id } of acl) {
    writer.i32(perms);
    writer.ustring(scheme);
    writer.ustring(id);
  }
}

export function bytesOf(value: string | Uint8Array | null | undefined): Uint8Array | null {
  if (value === null) return null;
  return typeof value === 'string' || value === undefined ? utf8Encode(value ?? '') : value;
}

export function openingBody(timeoutMs: number, passwordHash: Uint8Array): Uint8Array {
  const writer = new Writer();
  writer.i32(timeoutMs);
  writer.buffer(passwordHash);
  return writer.written().slice();
}

export function reapCommand(path: string, timeMs: number): Uint8Array {
  const writer = new Writer();
  writer.ustring(path);
  const body = writer.written().slice();
  return encodeCommand({ kind: CommandKind.reapNode, timeMs, body });
}

export function rejectBody(code: number): Uint8Array {
  const writer = new Writer();
  writer.i32(code);
  return writer.written().slice();
}

/** Three voters and an observer; identities are the id, sixteen times. */
export const GENESIS_TEXT: string =
  'server.1=zk1:2888:3888:participant;0.0.0.0:2181\n' +
  'server.2=zk2:2888:3888:participant;0.0.0.0:2181\n' +
  'server.3=zk3:2888:3888:participant;0.0.0.0:2181\n' +
  'server.4=zk4:2888:3888:observer;0.0.0.0:2181';

export function genesisMembership(): Membership {
  const members = GENESIS_TEXT.split('\n').map((line, i) => ({
    id: i + 1,
    ...(parseServerLine(line.slice('server.N='.length)) as ServerLine),
    weight: 1,
    group: 0,
    identity: identityOf(i + 1),
  }));
  return { number: 1, version: 0, members, hierarchical: false, electionSize: 0, writeSize: 0 };
}

export function identityOf(id: number): Uint8Array {
  return new Uint8Array(16).fill(id);
}

export function genesisBody(membership: Membership = genesisMembership()): Uint8Array {
  const writer = new Writer();
  writer.raw(new Uint8Array(16).fill(0xc1));
  encodeMembership(writer, membership);
  return writer.written().slice();
}

export function openEpochBody(opensEpoch: boolean, level = 0): Uint8Array {
  const writer = new Writer();
  writer.i32(opensEpoch ? 1 : 0);
  writer.i32(level);
  return writer.written().slice();
}

/** [high, low, generation, age] of each session. */
export function agesBody(ages: readonly (readonly [number, number, number, number])[]): Uint8Array {
  const writer = new Writer();
  writer.i32(ages.length);
  for (const [high, low, generation, age] of ages) {
    writer.i32(high);
    writer.i32(low);
    writer.i32(generation);
    writer.u8(age);
  }
  return writer.written().slice();
}
