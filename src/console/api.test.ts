import { expect, it } from 'vitest';
import { write } from './api.ts';

it.each([
  ['PUT', 'node', {}, { version: -1 }, 'quoll edit'],
  ['PUT', 'acl', {}, { version: -1 }, 'quoll acl --set'],
  ['DELETE', 'node', { version: -1 }, undefined, 'quoll rm'],
] as const)('refuses %s %s at version -1', async (method, route, query, body, advice) => {
  await expect(write(method, route, { path: '/a', ...query }, body)).rejects.toThrow(advice);
});
