import { describe, expect, it } from 'vitest';
import { NO_HASH } from '../paxos/chain.test-helper.ts';
import type { BroadcastEntry } from './entry.ts';
import { LogTail, TAIL_LIMITS } from './log-tail.ts';
import { someLog } from './single-node.test-helper.ts';

const log = someLog(20, 100);
const at = (slot: number): BroadcastEntry => log[slot - 1] as BroadcastEntry;

function tail(limits = {}, hasValidHash: (entry: BroadcastEntry) => boolean = () => true): LogTail {
  return new LogTail({ slot: 0, hash: NO_HASH }, hasValidHash, { ...TAIL_LIMITS, ...limits });
}

describe('the tail of the log', () => {
  it('appends only the next slot, and buffers later ones', () => {
    const one = tail();
    expect(one.offer(at(1), 1)).toBe('next');
    expect(one.offer(at(3), 1)).toBe('ahead');
    expect([one.last, one.firstEarly]).toEqual([1, 3]);
    expect(one.offer(at(2), 1)).toBe('next');
    expect(one.absorb(1).map(({ slot }) => slot)).toEqual([3]);
    expect(one.offer(at(2), 1)).toBe('old');
    expect(one.anchor).toEqual({ slot: 3, hash: at(3).hash });
  });

  it('refuses an entry that follows another history', () => {
    const one = tail();
    one.offer(at(1), 1);
    expect(one.offer({ ...at(2), previous: at(5).hash }, 1)).toBe('foreign');
    expect(one.last).toBe(1);
  });

  it('refuses an entry whose hash does not cover it', () => {
    const one = tail({}, ({ slot }) => slot !== 2);
    one.offer(at(1), 1);
    expect(one.offer(at(2), 1)).toBe('foreign');
  });

  it('drops a mismatching buffered entry, and waits for the right one', () => {
    const one = tail();
    one.offer({ ...at(2), previous: at(9).hash }, 1);
    one.offer(at(1), 1);
    expect(one.absorb(1)).toEqual([]);
    expect(one.offer(at(2), 1)).toBe('next');
  });

  it('retains its window, and at least one entry of any size', () => {
    const one = tail({ windowBytes: 350 });
    for (const entry of log.slice(0, 10)) one.offer(entry, 1);
    expect([one.first, one.last, one.bytesFrom(1)]).toEqual([8, 10, 300]);
    const small = tail({ windowBytes: 10 });
    for (const entry of log.slice(0, 3)) small.offer(entry, 1);
    expect([small.first, small.last]).toEqual([3, 3]);
    expect(tail({ windowSlots: 2 }).first).toBe(1);
  });

  it('bounds the out-of-order buffer', () => {
    const bytes = tail({ aheadBytes: 250 });
    expect([3, 4, 5].map((slot) => bytes.offer(at(slot), 1))).toEqual(['ahead', 'ahead', 'full']);
    const slots = tail({ aheadSlots: 1 });
    expect([3, 4].map((slot) => slots.offer(at(slot), 1))).toEqual(['ahead', 'full']);
    expect(slots.offer(at(3), 1)).toBe('old');
  });

  it('drops a buffered entry once that slot is appended', () => {
    const one = tail({ aheadSlots: 1 });
    expect(one.offer(at(2), 1)).toBe('ahead');
    for (const slot of [1, 2]) one.append(at(slot), 0);
    expect(one.earlyCount).toBe(0);
    expect(one.offer(at(4), 1)).toBe('ahead');
  });

  it('does not pin a whole frame for one short buffered entry', () => {
    const frame = new Uint8Array(1_000_000);
    const viewed = (bytes: Uint8Array, from: number): Uint8Array => {
      frame.set(bytes, from);
      return frame.subarray(from, from + bytes.length);
    };
    const { slot, previous, hash, body } = at(2);
    const one = tail();
    const views = { previous: viewed(previous, 0), hash: viewed(hash, 50) };
    one.offer({ slot, ...views, body: viewed(body, 100) }, 1);
    one.offer(at(1), 1);
    const [entry] = one.absorb(1);
    expect(entry).toEqual(at(2));
    const kept = [entry?.previous, entry?.hash, entry?.body];
    expect(kept.map((bytes) => bytes?.buffer.byteLength)).toEqual([32, 32, 100]);
  });

  it('returns entries up to a size limit, and at least one', () => {
    const one = tail();
    for (const entry of log.slice(0, 5)) one.offer(entry, entry.slot);
    expect(one.from(2, 1).entries.map(({ slot }) => slot)).toEqual([2]);
    expect(one.from(2, 200)).toMatchObject({ entries: [{ slot: 2 }, { slot: 3 }], round: 3 });
    expect(one.from(6, 200).entries).toEqual([]);
  });

  it('continues after a snapshot, keeping the buffered entries beyond it', () => {
    const one = tail();
    for (const slot of [3, 6, 7]) one.offer(at(slot), 1);
    one.reset({ slot: 5, hash: at(5).hash });
    expect([one.first, one.last, one.earlyCount]).toEqual([6, 5, 2]);
    expect(one.absorb(0).map(({ slot }) => slot)).toEqual([6, 7]);
  });
});
