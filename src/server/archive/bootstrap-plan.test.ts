import { expect, it } from 'vitest';
import { planBootstrap } from './bootstrap-plan.ts';
import type { Range } from './ranges.ts';

const NOW = 1_800_000_000_000;
const history = (id: string, ageMs = 0, ranges = [{ end: { zxid: 0x1_0000_0007 } } as Range]) => ({
  id,
  ranges,
  writtenMs: NOW - ageMs,
});
const FACTS = { candidates: [history('a')], obstacle: null, nowMs: NOW, silenceMs: 90_000 };

it.each([
  [{ candidates: [] }, 'start-empty'],
  [{}, 'wait'],
  [{ unchangedMs: 90_000 }, 'restore'],
  // This server's clock may be ahead.
  [{ candidates: [history('a', 200_000)] }, 'wait'],
  [{ candidates: [history('a', 3_600_000)] }, 'restore'],
  [{ candidates: [history('a', 3_600_000)], isDisturbed: true }, 'wait'],
  [{ candidates: [history('a', -3_600_000)], unchangedMs: 90_000 }, 'restore'],
  [{ unchangedMs: 90_000, obstacle: 'set the key' }, 'refuse'],
  [{ unchangedMs: 90_000, candidates: [history('a', 0, [])] }, 'refuse'],
  [{ unchangedMs: 90_000, candidates: [history('a'), history('b', 0, [])] }, 'await-choice'],
  [{ obstacle: 'set the key', candidates: [history('a'), history('b')] }, 'refuse'],
])('%j leads to %s', (change, kind) => {
  expect(planBootstrap({ ...FACTS, unchangedMs: 0, ...change }).kind).toBe(kind);
});

it('lists the candidates', () => {
  const candidates = [history('a'), history('b', 0, [])];
  expect(planBootstrap({ ...FACTS, unchangedMs: 0, candidates })).toMatchObject({
    what: expect.stringMatching(/history a: up to zxid 0x100000007.*history b: no complete snap/),
  });
});
