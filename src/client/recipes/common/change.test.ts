import { describe, expect, test } from 'vitest';
import { callsTaking } from '../../../../test/kit/public-calls.mjs';
import { anything } from '../../../../test/kit/recipes/contract.test-helper.ts';
import {
  inSimulatedTime,
  SimulatedRecipeTestbed,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import * as q from '../../../entry/client.ts';

let zk: q.Client;
const it = inSimulatedTime(async () => {
  zk = await (await SimulatedRecipeTestbed.standalone()).client();
});

type Change = (value: never) => unknown;

/** Each updates the znode `/values/k`. */
const UPDATES: Record<string, (as: never, change: never) => Promise<unknown>> = {
  AtomicValue: (as, change) => new q.AtomicValue(zk, '/values/k', as, null).update(change),
  SharedValue: (as, change) => new q.SharedValue(zk, '/values/k', as, null).update(change),
  LiveConfig: (as, change) => new q.LiveConfig(zk, '/values/k', anything, { as }).update(change),
  SharedMap: (as, change) => new q.SharedMap(zk, '/values', { as }).update('k', change),
};
/** A number cannot be edited, and a registration's `change` is no function. */
const WITHOUT_EDITS = ['Counter', 'SharedCount', 'Registration'];

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const stored = async () => (await zk.getData('/values/k', { as: 'string' })).data;

let salt = 0;
/** Like encryption, it never gives the same encoding twice. */
const salted = {
  encode: (names: Set<string>) => `${++salt} ${[...(names ?? [])]}`,
  decode: (bytes: Uint8Array) => new Set(text(bytes).split(' ')[1]?.split(',')),
};
const url = { encode: String, decode: (bytes: Uint8Array) => new URL(text(bytes)) };

const EDITS: [name: string, as: unknown, data: string, edit: Change][] = [
  ['a list', 'json', '[ "ann" ]', (names: string[]) => void names.push('bo')],
  ['a nested field', 'json', '{"a":{"n":1e400}}', async ({ a }) => void Object.assign(a, { n: 2 })],
  ['what JSON cannot store', 'json', '[]', (all: number[]) => void all.push(Number.NaN)],
  ['bytes', 'bytes', 'abc', (bytes: Uint8Array) => void bytes.fill(0)],
  ['private state', url, 'http://a/', (one: URL) => void one.searchParams.set('b', 'c')],
  ['a value whose encoding varies', salted, '0 ann', (names: Set<string>) => void names.add('bo')],
];

test('the tests cover every update', () => {
  const owners = callsTaking('change').map(({ owner }) => owner);
  expect(new Set(owners)).toEqual(new Set([...Object.keys(UPDATES), ...WITHOUT_EDITS]));
});

describe.each(Object.entries(UPDATES))('%s.update', (_, update) => {
  it.each(EDITS)('refuses an edit of %s that is not returned', async (_, as, data, edit) => {
    await zk.put('/values/k', data);
    const error = await update(as as never, edit as never).catch((thrown) => thrown);
    expect(String(error)).toMatch(/^TypeError: .*changed its argument.*return the new value/);
    expect(await stored()).toBe(data);
  });

  it('stores an edit that is returned', async () => {
    await zk.put('/values/k', '["ann"]');
    const add = (names: string[]) => Object.assign(names, { 1: 'bo' });
    await update('json' as never, add as never);
    expect(await stored()).toBe('["ann","bo"]');
  });
});

describe.each(['AtomicValue', 'SharedValue', 'LiveConfig'])('%s.update', (name) => {
  it.each([
    ['bytes', (bytes: Uint8Array) => void bytes.fill(49)],
    ['string', (value: string) => void value.replace('1', '2')],
    ['json', () => {}],
    [{ encode: String, decode: text }, () => {}],
  ])('refuses a missing result that %o cannot store, even without an edit', async (as, change) => {
    await zk.put('/values/k', '1');
    const updated = UPDATES[name](as as never, change as never);
    await expect(updated).rejects.toThrow(/returned nothing.*return the new value/);
    expect(await stored()).toBe('1');
  });

  it('stores undefined with a codec that reads it back', async () => {
    await zk.put('/values/k', '1');
    const optional = {
      encode: (value = '') => value,
      decode: (bytes: Uint8Array) => text(bytes) || undefined,
    };
    await UPDATES[name](optional as never, (() => undefined) as never);
    expect(await stored()).toBe('');
  });
});

it('refuses an edit of the initial value that is not returned', async () => {
  const value = new q.AtomicValue(zk, '/new', q.json<string[]>(), []);
  await expect(value.update((names) => void names.push('bo') as never)).rejects.toThrow('return');
  expect(await zk.exists('/new')).toBeNull();
});

it.each(EDITS)('a map deletes %s if the function leaves it alone', async (_, as, data) => {
  await zk.put('/values/k', data);
  await UPDATES.SharedMap(as as never, (() => {}) as never);
  expect(await zk.exists('/values/k')).toBeNull();
});

it('a map says how to delete after an edit', async () => {
  const map = new q.SharedMap<string[]>(zk, '/values');
  await map.set('k', ['ann']);
  const removeLast = (names: string[] = []) =>
    names.pop() && names.length > 0 ? names : undefined;
  await expect(map.update('k', removeLast)).rejects.toThrow('edit a copy');
  await map.update('k', (names = []) => removeLast([...names]));
  expect(await zk.exists('/values/k')).toBeNull();
});
