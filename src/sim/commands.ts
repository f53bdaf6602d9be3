import { Reader } from '../common/base/reader.ts';
import { decodeRecord } from '../common/protocol/codec.ts';
import { Op } from '../common/protocol/constants.ts';
import { decodeMultiRequest } from '../common/protocol/multi.ts';
import { operations } from '../common/protocol/operations.ts';
import { decodePolicy } from '../common/protocol/policy.ts';
import type { ACL } from '../common/protocol/records.ts';
import { type Configuration, configurationIn } from '../core/paxos/configuration.ts';
import { EntryKind } from '../core/paxos/entry.ts';
import { CommandHeader, CommandKind } from '../core/state/command.ts';
import { OpenEpoch } from '../core/state/ensemble-commands.ts';
import { decodeId, decodeMembership, type Membership } from '../core/state/membership.ts';
import type { PlainCommand, PlainWrite } from '../core/state/model-parts.test-helper.ts';
import { decodeIdentities, decodeReconfig, type ReconfigRequest } from '../core/state/reconfig.ts';
import type { DecidedEntry } from './decided.ts';

/** A command of the log as plain values, for the naive model. */
export interface LoggedCommand extends PlainCommand {
  readonly slot: number;
  readonly decidedUs: number;
  /** Set if the command's entry is a stop-sign. */
  readonly configuration?: Configuration;
  /** The client's xid. */
  readonly cxid: number;
  readonly session: bigint;
  /** For genesis and setMembership. */
  readonly membership?: Membership;
  /** For reconfig: the request, and the identities that the leader has appended. */
  readonly reconfig?: {
    readonly request: ReconfigRequest;
    readonly identities: ReadonlyMap<number, Uint8Array>;
  };
  /** For openEpoch: the new feature level, or 0 if it is unchanged. */
  readonly level?: number;
  /** For sessionAges: how long each session has been idle, in quarters of its timeout. */
  readonly ages?: readonly { readonly session: bigint; readonly age: number }[];
}

/** The commands of an entry, in order. */
export function commandsOf(entry: DecidedEntry): LoggedCommand[] {
  const commands: LoggedCommand[] = [];
  const reader = new Reader(entry.body);
  const isStopSign = entry.kind === EntryKind.configuration;
  // A stop-sign names the next configuration ahead of its commands.
  if (isStopSign) reader.skip(reader.i32());
  while (reader.remaining > 0) {
    const length = reader.i32();
    const from = reader.at;
    reader.skip(length);
    const command = decodeCommand(new Reader(entry.body.slice(from, from + length)), entry);
    commands.push(
      isStopSign ? { ...command, configuration: configurationIn(entry.body) } : command,
    );
  }
  return commands;
}

function decodeCommand(reader: Reader, { slot, atUs }: DecidedEntry): LoggedCommand {
  const header = new CommandHeader();
  header.decode(reader);
  const { kind, opcode, sessionHigh: high, sessionLow: low } = header;
  const { bytes } = reader;
  const identities = new Reader(
    bytes.slice(header.identitiesAt, header.identitiesAt + header.identitiesLength),
  );
  return {
    kind,
    opcode,
    high,
    low,
    flags: header.flags,
    generation: header.generation,
    sequence: header.sequence,
    timeMs: header.timeMs,
    cxid: header.cxid,
    slot,
    decidedUs: atUs,
    session: sessionOf(high, low),
    identities: identitiesOf(identities),
    ...bodyOf(kind, opcode, reader),
  };
}

function identitiesOf(reader: Reader): { scheme: string; id: string }[] {
  const count = reader.remaining === 0 ? 0 : reader.i32();
  return Array.from({ length: Math.max(count, 0) }, () => {
    const { scheme, id } = decodeRecord(reader, 'Id');
    return { scheme: scheme ?? '', id: id ?? '' };
  });
}

function sessionOf(high: number, low: number): bigint {
  return BigInt.asUintN(64, (BigInt(high) << 32n) | BigInt(low >>> 0));
}

type CommandBody = Pick<
  LoggedCommand,
  | 'write'
  | 'opening'
  | 'path'
  | 'code'
  | 'opensEpoch'
  | 'level'
  | 'membership'
  | 'reconfig'
  | 'ages'
>;

function bodyOf(kind: number, opcode: number, reader: Reader): CommandBody {
  switch (kind) {
    case CommandKind.openSession:
    case CommandKind.attachSession: {
      const timeoutMs = reader.i32();
      return { opening: { timeoutMs, hash: String(reader.buffer()) } };
    }
    case CommandKind.write:
      return opcode === Op.reconfig ? reconfigOf(reader) : { write: writeOf(opcode, reader) };
    case CommandKind.genesis:
      decodeId(reader);
      return { membership: decodeMembership(reader) };
    case CommandKind.setMembership:
      return { membership: decodeMembership(reader) };
    case CommandKind.reapNode:
      return { path: reader.ustring() ?? '' };
    case CommandKind.reject:
      return { code: reader.i32() };
    case CommandKind.openEpoch:
      return { opensEpoch: (reader.i32() & OpenEpoch.opensEpoch) !== 0, level: reader.i32() };
    case CommandKind.sessionAges:
      return { ages: agesIn(reader) };
    default:
      return {};
  }
}

function reconfigOf(reader: Reader): CommandBody {
  const request = decodeReconfig(reader);
  return {
    write: { opcode: Op.reconfig },
    reconfig: { request, identities: decodeIdentities(reader) },
  };
}

function agesIn(reader: Reader): { session: bigint; age: number }[] {
  return Array.from({ length: reader.i32() }, () => {
    const session = sessionOf(reader.i32(), reader.i32());
    reader.i32();
    return { session, age: reader.u8() };
  });
}

function writeOf(opcode: number, reader: Reader): PlainWrite {
  if (opcode === Op.multi) {
    const ops = decodeMultiRequest(reader).map(({ type, request }) => plain(type, request));
    return { opcode, ops };
  }
  if (opcode === Op.setPolicy) {
    const { policy, version } = decodeRecord(reader, 'SetPolicyRequest');
    return { opcode, policy: policy && decodePolicy(policy), version };
  }
  const shape = operations.get(opcode)?.request;
  if (shape === null || shape === undefined || shape === 'multi') return { opcode };
  return plain(opcode, decodeRecord(reader, shape));
}

/** The model stores data as strings, because workloads write ASCII. */
function plain(opcode: number, record: unknown): PlainWrite {
  const fields = record as Record<string, unknown> & { data?: Uint8Array | null; acl?: ACL[] };
  const { data, acl, ...rest } = fields;
  return {
    opcode,
    ...rest,
    ...(data === undefined ? {} : { data: textOf(data) }),
    ...(acl === undefined ? {} : { acl: acl?.map(({ perms, id }) => ({ perms, ...id })) ?? null }),
  } as PlainWrite;
}

const decoder = new TextDecoder();

export function textOf(data: Uint8Array | null): string | null {
  return data === null ? null : decoder.decode(data);
}
