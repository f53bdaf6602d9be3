import { describe, expect, it } from 'vitest';
import { viewOf } from '../../../common/base/bytes.ts';
import {
  BATCH_BYTES_MAX,
  IDENTITIES_BYTES_MAX,
  JUTE_MAXBUFFER_MAX,
  LOG_BODY_BYTES_MAX,
} from '../../../common/base/limits.ts';
import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { Op } from '../../../common/protocol/constants.ts';
import {
  COMMAND_HEADER_BYTES,
  CommandFlag,
  CommandHeader,
  CommandKind,
} from '../../../core/state/command.ts';
import { type CommandInput, encodeCommand } from '../../../core/state/commands.test-helper.ts';
import { FULL_BATCH_BYTES } from './batch-builder.ts';
import { ProposalQueue } from './proposal-queue.ts';

const FLAGS = CommandFlag.enforceQuota | CommandFlag.skipACL;

function intakeAt(wallMs = 5_000): ProposalQueue {
  return new ProposalQueue(new SimClock(wallMs), FLAGS);
}

function chunkOf(...commands: CommandInput[]): Uint8Array {
  const writer = new Writer();
  for (const command of commands) writer.buffer(encodeCommand(command));
  return writer.written().slice();
}

function write(sequence: number, opcode: number = Op.create): CommandInput {
  return { kind: CommandKind.write, opcode, high: 1, low: 2, generation: 1, sequence };
}

function arrive(
  proposals: ProposalQueue,
  origin: number,
  number: number,
  bytes: Uint8Array,
): boolean {
  return proposals.arrive(origin, number, bytes, viewOf(bytes), 0, bytes.length);
}

/** The headers of the commands of one batch, as plain values. */
function headers(bytes: Uint8Array): CommandHeader[] {
  const reader = new Reader(bytes);
  const list: CommandHeader[] = [];
  while (reader.remaining > 0) {
    const length = reader.i32();
    const header = new CommandHeader();
    header.decode(new Reader(reader.bytes.subarray(reader.at, reader.at + length)));
    list.push(header);
    reader.skip(length);
  }
  return list;
}

function taken(proposals: ProposalQueue): CommandHeader[] {
  const batch = proposals.take();
  return batch === null ? [] : headers(batch.written().slice());
}

/** The kind and sequence number of each command that the queue hands out. */
function told(proposals: ProposalQueue): [number, number][] {
  return taken(proposals).map(({ kind, sequence }) => [kind, sequence]);
}

describe('the proposal queue', () => {
  it('makes batches that fit a log record, even with the largest request', () => {
    const body = (bytes: number) => ({ ...write(1), body: new Uint8Array(bytes) });
    const emptyBytes = chunkOf(body(0)).length;
    const probe = intakeAt();
    arrive(probe, 2, 1, chunkOf(body(0)));
    const markBytes = (probe.take()?.at ?? 0) - emptyBytes;
    // Both the leader's batch and the sender's chunk are one byte short of being closed.
    const gathered = body(FULL_BATCH_BYTES - 1 - emptyBytes - markBytes);
    const sentAhead = body(BATCH_BYTES_MAX - 1 - emptyBytes);
    const longest = body(JUTE_MAXBUFFER_MAX + IDENTITIES_BYTES_MAX);
    const proposals = intakeAt();
    arrive(proposals, 2, 1, chunkOf(gathered));
    arrive(proposals, 3, 1, chunkOf(sentAhead, longest));
    const batchBytes = proposals.take()?.at ?? 0;
    expect(batchBytes).toBeGreaterThan(JUTE_MAXBUFFER_MAX + FULL_BATCH_BYTES + BATCH_BYTES_MAX - 2);
    expect(batchBytes).toBeLessThanOrEqual(LOG_BODY_BYTES_MAX);
  });

  it('rejects a chunk that would crash the servers that log or apply it', () => {
    const identitiesLengthAt = 4 + COMMAND_HEADER_BYTES - 4;
    for (const length of [-1, 1_000]) {
      const bytes = chunkOf(write(1));
      viewOf(bytes).setInt32(identitiesLengthAt, length);
      expect(arrive(intakeAt(), 300, 1, bytes)).toBe(false);
    }
    const tooLong = chunkOf({ ...write(1), body: new Uint8Array(LOG_BODY_BYTES_MAX) });
    expect(arrive(intakeAt(), 300, 1, tooLong)).toBe(false);
  });

  it('keeps one copy of a resent chunk', () => {
    const proposals = intakeAt();
    const [first, second] = [chunkOf(write(1), write(2)), chunkOf(write(3))];
    for (let i = 0; i < 100; i++) {
      arrive(proposals, 3, 77, first);
      arrive(proposals, 3, 78, second);
    }
    expect(proposals.pendingBytes).toBe(first.length + second.length);
    const writes = told(proposals).filter(([kind]) => kind === CommandKind.write);
    expect(writes.map(([, sequence]) => sequence)).toEqual([1, 2, 3]);
  });

  it("sets the leader's time and flags, and appends a marker to each chunk", () => {
    const proposals = intakeAt();
    arrive(proposals, 3, 77, chunkOf({ ...write(1), timeMs: 1, flags: 128 }, write(2)));
    const commands = taken(proposals);
    expect(commands.map(({ timeMs, flags }) => [timeMs, flags])).toEqual([
      [5_000, FLAGS],
      [5_000, FLAGS],
      [5_000, FLAGS],
    ]);
    const [first, , mark] = commands;
    expect([first?.sessionHigh, first?.sessionLow, first?.generation]).toEqual([1, 2, 1]);
    expect([mark?.kind, mark?.sessionHigh, mark?.sequence]).toEqual([CommandKind.mark, 3, 77]);
  });

  it('keeps chunks in order, and counts their bytes until they are taken', () => {
    const proposals = intakeAt();
    const chunk = chunkOf(write(1));
    arrive(proposals, 2, 5, chunk);
    arrive(proposals, 3, 9, chunkOf(write(1), write(2)));
    expect(proposals.pendingBytes).toBe(3 * chunk.length);
    const { write: w, mark: m } = CommandKind;
    expect(told(proposals)).toEqual([
      [w, 1],
      [m, 5],
      [w, 1],
      [w, 2],
      [m, 9],
    ]);
    expect(proposals.pendingBytes).toBe(0);
  });

  it('accepts only whole commands of the kinds that clients can cause', () => {
    const proposals = intakeAt();
    const good = chunkOf(write(1));
    const longer = good.slice();
    longer[3] = (longer[3] as number) + 1;
    const bad = [
      good.subarray(0, good.length - 1),
      Uint8Array.from([...good, 0]),
      longer,
      new Uint8Array(4).fill(255),
      chunkOf(write(1), { kind: CommandKind.expireSession, high: 1, low: 2 }),
      chunkOf({ kind: CommandKind.genesis }),
      chunkOf({ kind: CommandKind.mark, high: 2, sequence: 4 }),
      chunkOf({ kind: CommandKind.sessionAges }),
    ];
    for (const bytes of bad) expect(arrive(proposals, 2, 1, bytes)).toBe(false);
    expect([proposals.pendingBytes, proposals.take()]).toEqual([0, null]);
    expect(arrive(proposals, 2, 1, good)).toBe(true);
  });

  it('holds later commands until a reconfig has got its own slot', () => {
    const proposals = intakeAt();
    arrive(proposals, 2, 5, chunkOf(write(1), write(2, Op.reconfig), write(3)));
    arrive(proposals, 3, 6, chunkOf(write(1)));
    const { write: w, mark: m } = CommandKind;
    expect(told(proposals)).toEqual([[w, 1]]);
    expect(told(proposals)).toEqual([]);
    const [pendingReconfig] = headers(proposals.pendingReconfig?.bytes ?? new Uint8Array(0));
    expect([pendingReconfig?.opcode, pendingReconfig?.flags, pendingReconfig?.timeMs]).toEqual([
      Op.reconfig,
      FLAGS,
      5_000,
    ]);
    expect(proposals.pendingBytes).toBeGreaterThan(0);
    proposals.resume();
    expect(told(proposals)).toEqual([
      [w, 3],
      [m, 5],
      [w, 1],
      [m, 6],
    ]);
  });

  it('puts the marker after a final reconfig, so that a failover cannot lose it', () => {
    const proposals = intakeAt();
    arrive(proposals, 2, 5, chunkOf(write(1), write(2, Op.reconfig)));
    expect(told(proposals)).toEqual([[CommandKind.write, 1]]);
    expect(told(proposals)).toEqual([]);
    proposals.resume();
    expect(told(proposals)).toEqual([[CommandKind.mark, 5]]);
  });

  it("lets the leader's own commands overtake a waiting reconfig", () => {
    const proposals = intakeAt();
    arrive(proposals, 2, 5, chunkOf(write(1, Op.reconfig)));
    expect(told(proposals)).toEqual([]);
    proposals.begin(CommandKind.expireSession, 1, 2, 3, 0, Op.closeSession);
    proposals.end();
    const [command] = taken(proposals);
    expect([command?.kind, command?.generation, command?.timeMs, command?.flags]).toEqual([
      CommandKind.expireSession,
      3,
      5_000,
      FLAGS,
    ]);
  });

  it("drops one sender's chunks up to the applied one", () => {
    const proposals = intakeAt();
    for (const number of [5, 6, 7]) arrive(proposals, 2, number, chunkOf(write(number)));
    arrive(proposals, 3, 6, chunkOf(write(1)));
    proposals.forget(2, 9);
    proposals.forget(1, 6);
    expect(proposals.pendingBytes).toBe(4 * chunkOf(write(1)).length);
    proposals.forget(2, 6);
    const { write: w, mark: m } = CommandKind;
    expect(told(proposals)).toEqual([
      [w, 7],
      [m, 7],
      [w, 1],
      [m, 6],
    ]);
    expect(proposals.pendingBytes).toBe(0);
  });

  it('drops everything when leadership is lost', () => {
    const proposals = intakeAt();
    arrive(proposals, 2, 5, chunkOf(write(1), write(2, Op.reconfig), write(3)));
    proposals.take();
    proposals.begin(CommandKind.expireSession, 1, 2, 3);
    proposals.end();
    proposals.clear();
    expect([proposals.pendingBytes, proposals.pendingReconfig, proposals.take()]).toEqual([
      0,
      null,
      null,
    ]);
  });
});
