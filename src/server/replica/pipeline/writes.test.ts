import { describe, expect, it } from 'vitest';
import { testCrc } from '../../../core/paxos/chain.test-helper.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import type { HardState } from '../../../core/paxos/hard-state.ts';
import type { DiskWrite } from '../../../core/paxos/output.ts';
import { singleNodeOptions } from '../../../core/paxos/single-node.test-helper.ts';
import { DiskWriteQueue } from './writes.ts';

type Done = (error: Error | null) => void;

const STATE: HardState = singleNodeOptions(() => new Uint8Array(32)).state;

function entry(slot: number, bytes = 10): Entry {
  const body = new Uint8Array(bytes);
  return {
    slot,
    round: 1,
    replica: 1,
    kind: 0,
    body,
    crc: testCrc(body),
    hash: new Uint8Array(32),
  };
}

function append(slot: number, decided = 0): DiskWrite {
  return { kind: 'append', entries: [entry(slot)], decided };
}

function adoption(fromSlot: number): DiskWrite {
  const entries = [entry(fromSlot)];
  return { kind: 'adopt', fromSlot, entries, state: STATE, decided: 0, clearsCorruption: true };
}

/** A fake store that records calls, and completes them when the test says so. */
class Bench {
  readonly calls: string[] = [];
  readonly durable: number[] = [];
  readonly appends: (number | null)[] = [];
  readonly fatal: Error[] = [];
  onDurable: () => void = () => {};
  nowMs = 0;
  private done: Done[] = [];
  readonly writes: DiskWriteQueue = new DiskWriteQueue({
    store: {
      append: (entries, decidedSlot, done) => {
        this.start(`append ${entries.map(({ slot }) => slot)} decided ${decidedSlot}`, done);
      },
      saveState: (_state, done) => this.start('state', done),
      adopt: ({ fromSlot, clearsCorruption }, done) => {
        this.start(`adopt ${fromSlot} ${clearsCorruption}`, done);
      },
    },
    clock: { monotonicMs: () => this.nowMs, after: () => () => {} },
    onDurable: (write, report) => {
      this.durable.push(write);
      this.appends.push(report?.bytes ?? null);
      this.onDurable();
    },
    onFatal: (error) => this.fatal.push(error),
  });

  end(error: Error | null = null): void {
    this.done.shift()?.(error);
  }

  get inFlight(): number {
    return this.done.length;
  }

  private start(call: string, done: Done): void {
    this.calls.push(call);
    this.done.push(done);
  }
}

describe('disk writes', () => {
  it('run one at a time and in order', () => {
    const bench = new Bench();
    bench.writes.add([{ kind: 'state', state: STATE }, append(1), adoption(1)]);
    expect([bench.calls, bench.inFlight]).toEqual([['state'], 1]);
    bench.end();
    bench.end();
    expect(bench.calls).toEqual(['state', 'append 1 decided 0', 'adopt 1 true']);
    expect([bench.durable, bench.writes.isIdle]).toEqual([[1, 2], false]);
    bench.end();
    expect([bench.durable, bench.writes.isIdle]).toEqual([[1, 2, 3], true]);
  });

  it('merge appends that accumulated while the disk was busy', () => {
    const bench = new Bench();
    bench.writes.add([append(1), append(2, 1), append(3, 2)]);
    bench.writes.add([adoption(3), append(4, 3)]);
    // An append does not overtake an earlier adoption.
    expect(bench.calls).toEqual(['append 1,2,3 decided 2']);
    expect(bench.writes.pendingBytes).toBe(50);
    bench.end();
    expect([bench.durable, bench.appends]).toEqual([[3], [30]]);
    bench.end();
    bench.end();
    expect(bench.calls.slice(1)).toEqual(['adopt 3 true', 'append 4 decided 3']);
    expect([bench.durable, bench.writes.pendingBytes]).toEqual([[3, 4, 5], 0]);
    expect(bench.appends).toEqual([30, null, 10]);
  });

  it('start before the results of the previous write are processed', () => {
    const bench = new Bench();
    bench.writes.add([{ kind: 'state', state: STATE }, append(1)]);
    bench.onDurable = () => bench.calls.push('carried out');
    bench.end();
    expect(bench.calls).toEqual(['state', 'append 1 decided 0', 'carried out']);
  });

  it('report the write in flight only after a suspension has ended', async () => {
    const bench = new Bench();
    bench.writes.add([append(1)]);
    const paused = bench.writes.suspend();
    bench.end();
    await paused;
    bench.nowMs = 70;
    expect([bench.durable, bench.writes.isIdle, bench.writes.waitedMs]).toEqual([[], false, 70]);
    bench.writes.resume();
    expect([bench.durable, bench.writes.isIdle, bench.writes.waitedMs]).toEqual([[1], true, 0]);
  });

  it('stop at the first error, and acknowledge nothing more', () => {
    const bench = new Bench();
    bench.writes.add([append(1), adoption(2)]);
    bench.end(new Error('EIO'));
    bench.writes.add([append(2)]);
    expect([bench.calls.length, bench.durable, bench.fatal.length]).toEqual([1, [], 1]);
    expect(bench.writes.isIdle).toBe(false);
  });

  it('are settled when none is in flight, or when the disk has failed', () => {
    const bench = new Bench();
    expect(bench.writes.isSettled).toBe(true);
    bench.writes.add([append(1), adoption(2)]);
    bench.end();
    expect(bench.writes.isSettled).toBe(false);
    bench.end(new Error('EIO'));
    expect([bench.writes.isIdle, bench.writes.isSettled]).toEqual([false, true]);
  });

  it('fail an assertion if the store completes one twice', () => {
    const bench = new Bench();
    let twice: Done = () => {};
    const writes = new DiskWriteQueue({
      store: {
        append: (_entries, _decided, done) => {
          twice = done;
        },
        saveState: () => {},
        adopt: () => {},
      },
      clock: { monotonicMs: () => 0, after: () => () => {} },
      onDurable: () => {},
      onFatal: (error) => bench.fatal.push(error),
    });
    writes.add([append(1)]);
    twice(null);
    expect(() => twice(null)).toThrow('a write ended twice');
  });
});
