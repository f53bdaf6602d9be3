import { expect, it, vi } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import { ConditionSampler } from './condition-sampler.ts';

it('reuses the result of a costly source until it is too old, or is expired', () => {
  const clock = new SimClock();
  const sampler = new ConditionSampler(clock);
  const costly = vi.fn(() => [{ code: 'slow-disk' as const }]);
  const cheap = vi.fn(() => []);
  const remove = sampler.add(costly, 1_000);
  sampler.add(cheap);
  const callsAfter = (ms: number) => {
    clock.advance(ms);
    expect(sampler.current()).toEqual([{ code: 'slow-disk' }]);
    return [costly.mock.calls.length, cheap.mock.calls.length];
  };
  expect([0, 0, 999, 1].map(callsAfter)).toEqual([
    [1, 1],
    [1, 2],
    [1, 3],
    [2, 4],
  ]);
  sampler.expire();
  expect(callsAfter(0)).toEqual([3, 5]);
  remove();
  expect(sampler.current()).toEqual([]);
});

it.each(['leader-serves-no', 'tree-full', 'writes-delayed', 'log-missing'] as const)(
  'refuses to sample %s, which changes what the server does',
  (code) => {
    const sampler = new ConditionSampler(new SimClock());
    sampler.add(() => [{ code }]);
    expect(() => sampler.current()).toThrow(`${code} only informs`);
  },
);
