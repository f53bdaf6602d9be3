import { setImmediate } from 'node:timers/promises';
import { describe, expect, expectTypeOf, it, vi } from 'vitest';
import { collectGarbage } from '../../../common/base/garbage.test-helper.ts';
import type { Frozen } from '../../data.ts';
import { ReadOnlyValue } from './read-only-value.ts';

class Account {
  balance = 0;
  deposit(): void {
    this.balance += 1;
  }
}

describe('plain data', () => {
  it('is frozen at every depth, and shared', () => {
    const value = new ReadOnlyValue({ flags: [{ on: true }], none: null });
    const read = value.read();
    expect(read).toEqual({ flags: [{ on: true }], none: null });
    expect([read, read.flags, read.flags[0]].map(Object.isFrozen)).toEqual([true, true, true]);
    expect(value.read()).toBe(read);
  });

  it('is left unfrozen for its owner', () => {
    const given = { tags: ['a'] };
    const value = new ReadOnlyValue(Object.freeze(given));
    value.read();
    given.tags.push('b');
    expect(value.read()).toEqual({ tags: ['a'] });
  });

  it('is not copied if its owner has frozen it and it has no parts', () => {
    const stat = Object.freeze({ version: 1 });
    expect(new ReadOnlyValue({ stat }).read().stat).toBe(stat);
  });

  it('keeps a key named __proto__ as a field', () => {
    const text = '{"__proto__":{"isAdmin":true}}';
    const read = new ReadOnlyValue(JSON.parse(text)).read();
    expect([JSON.stringify(read), read.isAdmin]).toEqual([text, undefined]);
  });

  it('is not examined by a read, even beside a part that is', () => {
    const value = new ReadOnlyValue({ flags: { on: true }, until: new Date(0) });
    const read = value.read();
    const keys = vi.spyOn(Object, 'keys');
    value.read();
    const examined = keys.mock.calls.flat();
    keys.mockRestore();
    expect(examined).toContain(read);
    expect(examined).not.toContainEqual({ on: true });
  });
});

describe('a part that cannot be frozen', () => {
  class Stack extends Array<number> {}

  const make = () => ({
    list: [new Date(0)],
    stack: Stack.of(1),
    frozenDate: Object.freeze(new Date(0)),
    at: new Date(0),
    map: new Map([['a', { n: 1 }]]),
    set: new Set([1]),
    bytes: Buffer.of(1),
  });

  it.each<[string, (value: ReturnType<typeof make>) => unknown]>([
    ['a new field', (value) => Object.assign(value, { extra: 1 })],
    [
      'a renamed field',
      (value) => Reflect.deleteProperty(Object.assign(value, { extra: 1 }), 'list'),
    ],
    ['an array that contains one', ({ list }) => list.pop()],
    ['a subclass of Array', ({ stack }) => stack.push(2)],
    ['a frozen Date', ({ frozenDate }) => frozenDate.setTime(1)],
    ['a Date', ({ at }) => at.setTime(1)],
    ['a Map', ({ map }) => Object.assign(map.get('a') ?? {}, { n: 2 })],
    ['a Set', ({ set }) => set.add(2)],
    ['a Buffer', ({ bytes }) => bytes.fill(0)],
  ])('keeps its identity until a reader modifies it: %s', (_, modify) => {
    const guarded = new ReadOnlyValue(make());
    expect(guarded.read()).toBe(guarded.read());
    modify(guarded.read());
    expect(guarded.read()).toEqual(make());
  });

  it('is shared and left alone if it is an instance of a class', () => {
    const account = new Account();
    new ReadOnlyValue({ account }).read().account.deposit();
    expect(account.balance).toBe(1);
  });

  it('stays the same object while a reader holds it, and is not kept twice afterwards', async () => {
    const value = new ReadOnlyValue({ data: Uint8Array.of(7) });
    const held = [value.read().data];
    const copy = new WeakRef(value.read().data);
    await setImmediate().then(collectGarbage);
    expect(value.read().data).toBe(held.pop());
    await setImmediate().then(collectGarbage);
    expect(copy.deref()).toBeUndefined();
    expect(value.read()).toEqual({ data: Uint8Array.of(7) });
  });
});

it('reads a value with a cycle, or with more levels than the stack has room for', () => {
  const ring: { name: string; next?: unknown } = { name: 'a' };
  ring.next = ring;
  const deep = JSON.parse(`${'['.repeat(5_000)}${']'.repeat(5_000)}`);
  const value = new ReadOnlyValue({ ring, deep });
  const read = value.read();
  expect(read.ring.name).toBe('a');
  expect(value.read()).toBe(read);
  expect(Object.isFrozen(ring)).toBe(false);
});

it('has a type that is read-only where the value is frozen', () => {
  type Json = string | Json[] | { [key: string]: Json };
  type Others = Uint8Array | Date | Map<string, string[]> | Account | string | null;
  expectTypeOf<Frozen<{ list: { id?: number }[]; pair: [string, number[]] }>>().toEqualTypeOf<{
    readonly list: readonly { readonly id?: number }[];
    readonly pair: readonly [string, readonly number[]];
  }>();
  expectTypeOf<Frozen<Others>>().toEqualTypeOf<Others>();
  expectTypeOf<Frozen<unknown>>().toBeUnknown();
  expectTypeOf<Frozen<ReturnType<typeof JSON.parse>>>().toBeAny();
  expectTypeOf<Json>().toExtend<Frozen<Json>>();
});
