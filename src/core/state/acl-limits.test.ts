import { expect, it, vi } from 'vitest';
import { ACLS_BYTES_MAX } from '../../common/base/limits.ts';
import { Reader } from '../../common/base/reader.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Err, Op, Perm } from '../../common/protocol/constants.ts';
import { decodeMultiReply } from '../../common/protocol/multi.ts';
import { Acl } from './acl.ts';
import { permits } from './acl-rules.ts';
import type { Entry, Write } from './commands.test-helper.ts';
import { Harness, type HarnessClient } from './harness.test-helper.ts';
import { Identities } from './identities.ts';

function start(nameLength: number): { h: Harness; c: HarnessClient } {
  const h = new Harness();
  const c = h.open();
  c.identities = new Identities([{ scheme: 'digest', id: `${'x'.repeat(nameLength)}:hash` }]);
  return { h, c };
}

function auths(count: number): Entry[] {
  return Array.from({ length: count }, (_, perms) => ({
    perms: perms + 1,
    scheme: 'auth',
    id: '',
  }));
}

function codesOf(c: HarnessClient, ops: readonly Write[]): number[] {
  const { body } = c.multi(...ops);
  return decodeMultiReply(new Reader(body)).map(({ err }) => err);
}

it('a long identity cannot expand a short auth ACL to megabytes', () => {
  const { h, c } = start(60_000);
  expect(c.create('/a', '', 0, auths(280)).error).toBe(Err.invalidACL);
  expect(c.create('/a', '', 0, auths(2)).error).toBe(Err.ok);
  expect(c.setACL('/a', auths(9)).error).toBe(Err.invalidACL);
  expect(h.state.acls.bytesUsed).toBeLessThan(1_000_000);
});

it('nor can it expand many different ACLs in one multi', () => {
  const { h, c } = start(60_000);
  const ops = [2, 3, 2, 4].map((count, i) => {
    return { opcode: Op.create, path: `/m${i}`, acl: auths(count) };
  });
  expect(codesOf(c, ops)).toEqual([Err.ok, Err.ok, Err.ok, Err.invalidACL]);
  expect(h.stat('/m0')).toBeNull();
});

it('an ordinary identity can own all znodes of a long multi', () => {
  const { c } = start(200);
  const ops = Array.from({ length: 5_000 }, (_, i) => {
    return { opcode: Op.create, path: `/m${i}`, acl: auths(1 + (i % 5)) };
  });
  expect(new Set(codesOf(c, ops))).toEqual(new Set([Err.ok]));
});

it('a multi decodes each ACL and the identities only once', () => {
  const { h, c } = start(10_000);
  c.create('/a', '', 0, [{ perms: 31, scheme: 'ip', id: '10.0.0.1' }, ...auths(1)]);
  const acl = h.state.acls.get(h.state.tree.acl(h.state.find(utf8Encode('/a'), 0, 2)));
  const looks = vi.fn(() => 'ip');
  Object.defineProperty(acl.entries[0], 'scheme', { get: looks });
  const check = { opcode: Op.check, path: '/a', version: 0 };
  codesOf(c, [check]);
  const looksOfOne = looks.mock.calls.length;
  const decoded = vi.spyOn(Identities, 'decode');
  expect(codesOf(c, [check, check, check, check])).toEqual([0, 0, 0, 0]);
  expect(looks).toHaveBeenCalledTimes(2 * looksOfOne);
  expect(decoded).toHaveBeenCalledTimes(1);
});

it('at the ACL memory limit, only existing ACLs can be used', () => {
  const { h, c } = start(10);
  const ip = (id: string): Entry[] => [{ perms: 31, scheme: 'ip', id }];
  c.create('/a', '', 0, ip('10.0.0.1'));
  h.state.acls.bytesUsed = ACLS_BYTES_MAX;
  expect(c.create('/b', '', 0, ip('10.0.0.2')).error).toBe(Err.invalidACL);
  expect(c.create('/c', '', 0, ip('10.0.0.1')).error).toBe(Err.ok);
  expect(c.create('/d').error).toBe(Err.ok);
});

it("one caller's reads match a long ACL once, and another caller gets its own result", () => {
  const acl = new Acl(
    Array.from({ length: 200 }, (_, i) => ({ perms: Perm.read, scheme: 'ip', id: `10.0.0.${i}` })),
  );
  const reader = new Identities([{ scheme: 'ip', id: '10.0.0.199' }]);
  const stranger = new Identities([{ scheme: 'ip', id: '10.0.1.1' }]);
  const matches = vi.spyOn(reader.list, 'some');
  for (let i = 0; i < 100; i++) expect(permits(acl, Perm.read, reader, 0)).toBe(true);
  expect(matches).toHaveBeenCalledTimes(200);
  expect(permits(acl, Perm.admin, reader, 0)).toBe(false);
  expect(permits(acl, Perm.read, stranger, 0)).toBe(false);
  expect(permits(acl, Perm.read, reader, 0)).toBe(true);
});
