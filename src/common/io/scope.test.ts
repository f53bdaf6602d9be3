import { expect, it } from 'vitest';
import { SimClock } from './memory/clock.ts';
import { withResolvers } from './resolvers.ts';
import { Scope } from './scope.ts';

it('ends each entry once, the latest first, and a late one at once', () => {
  const scope = new Scope();
  const ended: string[] = [];
  scope.add(() => ended.push('first'));
  scope.child().own({ stop: () => ended.push('child') });
  scope.add(() => ended.push('early'))();
  const endLast = scope.add(() => ended.push('last'));
  void scope.end();
  void scope.end();
  endLast();
  scope.add(() => ended.push('late'));
  expect(ended).toEqual(['early', 'last', 'child', 'first', 'late']);
});

it('stops its timers without waiting for an entry that takes time', async () => {
  const [scope, clock, closing] = [new Scope(), new SimClock(), withResolvers<void>()];
  const seen: string[] = [];
  for (const ms of [1, 3]) scope.after(clock, ms, () => seen.push(`${ms} ms`));
  scope.add(() => closing.promise);
  clock.advance(2);
  const ended = scope.end().then(() => seen.push('ended'));
  clock.advance(2);
  await new Promise(setImmediate);
  expect(seen).toEqual(['1 ms']);
  closing.resolve();
  await ended;
  expect(seen).toEqual(['1 ms', 'ended']);
});

it('ends the other entries if one throws', async () => {
  const scope = new Scope();
  const child = scope.child();
  scope.add(() => JSON.parse(''));
  await expect(scope.end()).rejects.toThrow(SyntaxError);
  expect(child.isEnded).toBe(true);
});
