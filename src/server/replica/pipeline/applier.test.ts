import { describe, expect, it } from 'vitest';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { testCrc } from '../../../core/paxos/chain.test-helper.ts';
import { beginStopSign } from '../../../core/paxos/configuration.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import { singleNodeOptions } from '../../../core/paxos/single-node.test-helper.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { encodeCommand, openEpochBody } from '../../../core/state/commands.test-helper.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import { State } from '../../../core/state/state.ts';
import { Applier } from './applier.ts';

/** An entry of chunk markers, numbered from `first`. */
function entry(slot: number, first: number, count: number, kind: number = EntryKind.batch): Entry {
  const writer = new Writer();
  if (kind === EntryKind.configuration) {
    beginStopSign(writer, singleNodeOptions(() => new Uint8Array(32)).state.configuration);
  }
  for (let i = 0; i < count; i++) {
    writer.buffer(encodeCommand({ kind: CommandKind.mark, high: 1, sequence: first + i }));
  }
  const body = writer.written();
  return { slot, round: 1, replica: 1, kind, body, crc: testCrc(body), hash: new Uint8Array(32) };
}

class Bench {
  readonly clock: SimClock = new SimClock();
  readonly state: State = new State({ seed: [1, 2] });
  readonly told: (number | string)[] = [];
  pauses = 0;
  onOutcome: (sequence: number) => void = () => {};
  readonly applier: Applier = new Applier({
    state: this.state,
    clock: this.clock,
    delivery: {
      hasBarriers: false,
      announce: () => {},
      deliver: ({ sequence }) => {
        this.told.push(sequence);
        this.onOutcome(sequence);
        return this.pauses === 0;
      },
      resume: ({ sequence }) => {
        this.told.push(`resume ${sequence}`);
        return --this.pauses === 0;
      },
    },
    onEntry: ({ slot }) => this.told.push(`slot ${slot} ${this.state.slot}`),
    onIdle: () => this.told.push('idle'),
    onTooOld: ({ name }) => this.told.push(name),
  });
}

describe('the applier', () => {
  it('ends its slice after one command if the reads that follow it use up the time', () => {
    const bench = new Bench();
    let nowMs = 0;
    bench.clock.monotonicMs = () => nowMs;
    bench.onOutcome = () => {
      for (let i = 0; i < 1_000; i++) bench.applier.countRead();
      nowMs += 3;
    };
    bench.applier.add([entry(1, 1, 10)]);
    bench.applier.run();
    expect(bench.told).toEqual([1]);
  });

  it('reports each outcome, each slot after its last command, and when it is idle', () => {
    const bench = new Bench();
    bench.applier.add([entry(1, 1, 2), entry(2, 3, 0), entry(3, 3, 1)]);
    expect([bench.told, bench.applier.isBusy]).toEqual([[], true]);
    bench.applier.run();
    expect(bench.told).toEqual([1, 2, 'slot 1 1', 'slot 2 2', 3, 'slot 3 3', 'idle']);
    expect(bench.applier.isBusy).toBe(false);
    bench.applier.run();
    expect(bench.told).toHaveLength(7);
  });

  it('counts the bytes of an entry until all its commands are applied', () => {
    const bench = new Bench();
    const entries = [entry(1, 1, 1), entry(2, 2, 3)];
    bench.onOutcome = (sequence) => {
      bench.pauses = sequence === 2 ? 1 : 0;
    };
    bench.applier.add(entries);
    bench.applier.run();
    expect(bench.applier.pendingBytes).toBe(entries[1]?.body.length);
    bench.clock.settle();
    expect(bench.applier.pendingBytes).toBe(0);
  });

  it('applies nothing while a delivery is paused, nor in the turn after it', () => {
    const bench = new Bench();
    bench.pauses = 2;
    bench.applier.add([entry(1, 1, 1), entry(2, 2, 1)]);
    bench.applier.run();
    bench.applier.run();
    for (let turn = 0; turn < 3; turn++) bench.clock.runTurn();
    expect(bench.told.splice(0)).toEqual([1, 'resume 1', 'resume 1']);
    bench.clock.runTurn();
    expect(bench.told).toEqual(['slot 1 1', 2, 'slot 2 2', 'idle']);
  });

  it('skips the configuration at the start of a stop-sign', () => {
    const bench = new Bench();
    bench.applier.add([entry(1, 5, 2, EntryKind.configuration)]);
    bench.applier.run();
    expect(bench.told).toEqual([5, 6, 'slot 1 1', 'idle']);
  });

  it('yields between two commands after a time slice, and resumes there', () => {
    const bench = new Bench();
    bench.onOutcome = (sequence) => {
      if (sequence === 16) bench.clock.advance(2.5);
    };
    bench.applier.add([entry(1, 1, 200)]);
    bench.applier.run();
    expect([bench.told.length, bench.state.slot, bench.applier.isBusy]).toEqual([16, 0, true]);
    // Entries that are decided in the meantime wait their turn.
    bench.applier.add([entry(2, 201, 1)]);
    bench.applier.run();
    expect(bench.told).toHaveLength(16);
    bench.clock.settle();
    const sequences = bench.told.filter((one) => typeof one === 'number');
    expect(sequences).toEqual(Array.from({ length: 201 }, (_, i) => i + 1));
    expect(bench.told.slice(-3)).toEqual([201, 'slot 2 2', 'idle']);
    expect(bench.told.filter((one) => one === 'idle')).toHaveLength(1);
  });

  it('checks the time after every long command', () => {
    const bench = new Bench();
    bench.onOutcome = () => bench.clock.advance(2.5);
    const writer = new Writer();
    const long = encodeCommand({ kind: CommandKind.mark, body: new Uint8Array(32_768) });
    for (let i = 0; i < 4; i++) writer.buffer(long);
    bench.applier.add([{ ...entry(1, 1, 0), body: writer.written() }]);
    bench.applier.run();
    expect(bench.told).toHaveLength(1);
  });

  it('also yields between entries that have one command each', () => {
    const bench = new Bench();
    bench.onOutcome = () => bench.clock.advance(0.5);
    bench.applier.add(Array.from({ length: 100 }, (_, i) => entry(i + 1, i + 1, 1)));
    bench.applier.run();
    expect(bench.state.slot).toBe(16);
    bench.clock.settle();
    expect([bench.state.slot, bench.told.at(-1)]).toEqual([100, 'idle']);
  });

  it('stops at an entry that needs a higher feature level, and reports it once', () => {
    const bench = new Bench();
    const level = { kind: CommandKind.openEpoch, body: openEpochBody(false, LEVEL_SUPPORTED + 1) };
    const writer = new Writer();
    writer.buffer(encodeCommand(level));
    bench.applier.add([entry(1, 1, 1), { ...entry(2, 2, 0), body: writer.written() }]);
    bench.applier.run();
    bench.applier.add([entry(3, 2, 1)]);
    bench.applier.run();
    bench.clock.settle();
    expect(bench.told).toEqual([1, 'slot 1 1', 'FeatureLevelError']);
  });

  it('records the approximate time of each outcome', () => {
    const bench = new Bench();
    bench.clock.advance(100);
    bench.applier.add([entry(1, 1, 1)]);
    bench.applier.run();
    expect(bench.applier.appliedMs).toBe(100);
  });
});
