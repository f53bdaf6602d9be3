import { describe, expect, it } from 'vitest';
import { viewOf } from '../../../common/base/bytes.ts';
import { BATCH_BYTES_MAX } from '../../../common/base/limits.ts';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { EntryKind } from '../../../core/paxos/entry.ts';
import type { Paxos } from '../../../core/paxos/paxos.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { type CommandInput, encodeCommand } from '../../../core/state/commands.test-helper.ts';
import { State } from '../../../core/state/state.ts';
import { ReplicaStats } from '../stats.ts';
import { GroupCommit } from './group-commit.ts';
import { ProposalQueue } from './proposal-queue.ts';
import { Proposer } from './proposer.ts';

/** A proposer with a fake Paxos core that records the proposals. */
class Bench {
  readonly clock: SimClock = new SimClock(9_000);
  readonly proposals: ProposalQueue = new ProposalQueue(this.clock, 0);
  readonly state: State = new State({ seed: [1, 2] });
  private chunks = 0;
  readonly proposed: { kind: number; body: Uint8Array }[] = [];
  readonly paxos = {
    propose: (kind: number, body: Uint8Array): number => {
      this.proposed.push({ kind, body });
      return ++this.paxos.status.lastSlot;
    },
    status: {
      wantsOpening: false,
      isOpen: true,
      isAlone: false,
      lastSlot: 0,
      decidedSlot: Number.POSITIVE_INFINITY,
      releasedSlot: 0,
      progress: [],
      configuration: { id: 1, quorums: { voters: [] }, observers: [] },
    },
  };
  readonly groupCommit = new GroupCommit({
    clock: this.clock,
    proposals: this.proposals,
    onDue() {},
  });
  readonly proposer: Proposer = new Proposer({
    serverId: 1,
    state: this.state,
    paxos: this.paxos as unknown as Paxos,
    clock: this.clock,
    proposals: this.proposals,
    stats: new ReplicaStats(),
    identityOf: () => undefined,
    reconfigSyncMs: 0,
    groupCommit: this.groupCommit,
  });

  get lastBody(): Uint8Array {
    return this.proposed[this.proposed.length - 1]?.body ?? new Uint8Array(0);
  }

  arrive(...commands: CommandInput[]): void {
    const writer = new Writer();
    for (const command of commands) writer.buffer(encodeCommand(command));
    const bytes = writer.written().slice();
    this.proposals.arrive(2, ++this.chunks, bytes, viewOf(bytes), 0, bytes.length);
  }
}

const WRITE: CommandInput = { kind: CommandKind.write, opcode: Op.create, high: 1, sequence: 1 };
const RECONFIG: CommandInput = { ...WRITE, opcode: Op.reconfig, sequence: 2 };

describe('a leader proposes', () => {
  it.each([
    [4_000, 1, 'batch'],
    [10_000, 1, 'taggedBatch'],
    [10_000, 1_000, 'batch'],
    [70_000, 1_000, 'taggedBatch'],
  ])('%i bytes after an append of %i ms as a %s', (bytes, appendMs, kind) => {
    const bench = new Bench();
    bench.groupCommit.noteAppend(appendMs, 0);
    bench.arrive({ ...WRITE, body: new Uint8Array(bytes) });
    bench.proposer.propose(true);
    expect(bench.proposed.map((one) => one.kind)).toEqual([EntryKind[kind]]);
  });

  it('its first entry before anything else, however busy the disk is', () => {
    const bench = new Bench();
    bench.arrive(WRITE);
    bench.paxos.status.wantsOpening = true;
    bench.paxos.status.isOpen = false;
    expect(bench.proposer.propose(false)).toBe(true);
    bench.paxos.status.wantsOpening = false;
    expect(bench.proposer.propose(true)).toBe(false);
    expect(bench.proposed.map(({ kind }) => kind)).toEqual([EntryKind.opening]);
    bench.paxos.status.isOpen = true;
    expect(bench.proposer.propose(true)).toBe(true);
    expect(bench.proposed.map(({ kind }) => kind)).toEqual([EntryKind.opening, EntryKind.batch]);
  });

  it('a batch only while the disk is idle', () => {
    const bench = new Bench();
    bench.arrive(WRITE);
    expect(bench.proposer.propose(false)).toBe(false);
    bench.arrive(WRITE);
    expect([bench.proposer.propose(true), bench.proposer.propose(true)]).toEqual([true, false]);
  });

  it('no third batch until the first is decided', () => {
    const bench = new Bench();
    bench.paxos.status.decidedSlot = 0;
    const proposeOne = (): boolean => {
      bench.arrive(WRITE);
      return bench.proposer.propose(true);
    };
    expect([proposeOne(), proposeOne(), proposeOne()]).toEqual([true, true, false]);
    const { length } = bench.lastBody;
    bench.arrive(WRITE);
    bench.paxos.status.decidedSlot = 1;
    expect(bench.proposer.propose(true)).toBe(true);
    expect(bench.lastBody.length).toBe(2 * length);
  });

  it('one more batch at each tick while decisions are slow, up to a limit', () => {
    const bench = new Bench();
    const { proposer, paxos } = bench;
    paxos.status.lastSlot = 2;
    paxos.status.decidedSlot = 0;
    expect(proposer.tick()).toBe(false);
    for (let slot = 3; slot <= 65; slot++) {
      bench.arrive(WRITE);
      expect([proposer.propose(true), proposer.tick()]).toEqual([false, true]);
      expect([proposer.propose(false), proposer.propose(true)]).toEqual([false, slot <= 64]);
    }
  });

  it('a full batch immediately, however many are undecided', () => {
    const bench = new Bench();
    bench.paxos.status.decidedSlot = 0;
    const filled = { ...WRITE, body: new Uint8Array(BATCH_BYTES_MAX) };
    for (let slot = 1; slot < 5; slot++) {
      bench.arrive(filled);
      expect(bench.proposer.propose(true)).toBe(true);
    }
  });

  it('a reconfig in its own slot, once all earlier slots are applied', () => {
    const bench = new Bench();
    bench.arrive(WRITE, RECONFIG, { ...WRITE, sequence: 3 });
    expect(bench.proposer.propose(true)).toBe(true);
    // The reconfig's outcome depends on the batch in slot 1.
    expect(bench.proposer.propose(true)).toBe(false);
    bench.state.applied(1);
    expect(bench.proposer.propose(true)).toBe(true);
    expect([bench.proposed.length, bench.proposals.pendingReconfig]).toEqual([2, null]);
    expect(bench.proposer.propose(true)).toBe(true);
    expect(bench.proposed).toHaveLength(3);
  });

  it('from buffers that are reused only when nothing refers to them', () => {
    const bench = new Bench();
    const buffers: ArrayBufferLike[] = [];
    const next = (): void => {
      bench.arrive(WRITE);
      bench.proposer.propose(true);
      buffers.push(bench.lastBody.buffer);
    };
    next();
    next();
    // Both are applied here, but Paxos still keeps the first for a follower.
    bench.proposer.release(2);
    next();
    expect(new Set(buffers).size).toBe(3);
    bench.paxos.status.releasedSlot = 1;
    bench.proposer.release(3);
    next();
    next();
    expect(new Set(buffers.slice(1)).size).toBe(4);
    expect(buffers.slice(3)).toContain(buffers[0]);
  });

  it('from buffers that are never reused after leadership is lost', () => {
    const bench = new Bench();
    bench.arrive(WRITE);
    bench.proposer.propose(true);
    const first = bench.lastBody.buffer;
    bench.proposer.forget();
    bench.proposals.clear();
    bench.paxos.status.releasedSlot = 9;
    bench.proposer.release(9);
    for (let i = 0; i < 6; i++) {
      bench.arrive(WRITE);
      bench.proposer.propose(true);
    }
    const later = bench.proposed.slice(1).map(({ body }) => body.buffer);
    expect(later).not.toContain(first);
  });
});
