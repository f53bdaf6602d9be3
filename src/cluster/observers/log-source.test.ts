import { beforeEach, describe, expect, it } from 'vitest';
import { LogSourceSelector } from './log-source.ts';

let nowMs = 0;
const tree = { isThere: true, isReceiving: false };

beforeEach(() => {
  nowMs = 0;
  tree.isThere = true;
});

/** An observer that receives the log from the broadcast tree. */
function used(): LogSourceSelector {
  const broadcast = new LogSourceSelector(tree, () => nowMs, 1_000);
  nowMs = 2_000;
  broadcast.changes(5, true);
  expect(broadcast.isUsed).toBe(true);
  return broadcast;
}

describe('an observer', () => {
  it('is fed by its voter at first, and tries the tree after a while', () => {
    const broadcast = new LogSourceSelector(tree, () => nowMs, 1_000);
    expect(broadcast.changes(5, true)).toBe(false);
    nowMs = 2_000;
    expect([broadcast.changes(5, true), broadcast.isUsed]).toEqual([true, true]);
  });

  it('does not try the tree without neighbours, or before it has caught up', () => {
    const broadcast = new LogSourceSelector(tree, () => nowMs, 1_000);
    nowMs = 10_000;
    expect(broadcast.changes(5, false)).toBe(false);
    tree.isThere = false;
    expect(broadcast.changes(5, true)).toBe(false);
  });

  it('goes back to its voter when the tree is a second late', () => {
    const broadcast = used();
    broadcast.heard(7, 5);
    nowMs += 1_000;
    expect(broadcast.changes(6, false)).toBe(false);
    nowMs += 1;
    expect([broadcast.changes(6, false), broadcast.isUsed]).toEqual([true, false]);
  });

  it('stays with the tree while it delivers the decided entries', () => {
    const broadcast = used();
    for (let slot = 6; slot < 100; slot++) {
      broadcast.heard(slot, slot - 1);
      nowMs += 900;
      expect(broadcast.changes(slot, false)).toBe(false);
    }
    expect(broadcast.isUsed).toBe(true);
  });

  it('returns to its voter immediately when it has no neighbours', () => {
    const broadcast = used();
    tree.isThere = false;
    expect(broadcast.changes(5, false)).toBe(true);
  });

  it('retries the tree with exponential backoff', () => {
    const broadcast = used();
    const pauses: number[] = [];
    for (let i = 0; i < 3; i++) {
      broadcast.heard(7, 5);
      nowMs += 1_001;
      broadcast.changes(5, false);
      const failedMs = nowMs;
      while (!broadcast.isUsed) {
        nowMs += 100;
        broadcast.changes(7, true);
      }
      pauses.push(nowMs - failedMs);
    }
    expect(pauses).toEqual([2_000, 4_000, 8_000]);
  });
});
