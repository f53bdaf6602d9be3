import { expect, it } from 'vitest';
import { Choice } from './choice.ts';

const items = ['a', 'b'].map((id) => ({ id, key: 0, hasMark: false, tally: null }));

it('passes over the first item for less than a second', () => {
  const choice = new Choice();
  expect([0, 500, 1_000].map((nowMs) => choice.pick(items, 1, nowMs).id)).toEqual(['b', 'b', 'a']);
});

it('spreads its choice after a lost race, until it is alone or has long lost none', () => {
  const choice = new Choice();
  choice.noteLoss(0);
  expect([choice.windowAt(1_000, false), choice.windowAt(3_000, false)]).toEqual([4, 1]);
  choice.noteLoss(3_000);
  expect(choice.windowAt(3_000, true)).toBe(1);
});
