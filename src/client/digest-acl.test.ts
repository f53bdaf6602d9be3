import { createHash } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect, digestAcl, NoAuthError, Perm } from '../entry/client.ts';
import { startServer } from '../entry/testing.ts';
import { lacksHash } from '../protocol/acl.ts';

const entry = (id: string) => ({ scheme: 'digest', id, perms: Perm.all });

async function started() {
  const server = await startServer();
  const zk = await connect(server.connectString, { sessionTimeoutMs: 30_000 });
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(async () => {
    warn.mockRestore();
    await zk.close();
    await server.close();
  });
  return { zk, warn };
}

it('makes an ACL that admits the user with that password, without a warning', async () => {
  const { zk, warn } = await started();
  const login = { user: 'zoë', password: 'se:cret 🔑' };
  await zk.create('/a', 'x', { acl: digestAcl({ ...login, perms: Perm.read }) });
  await expect(zk.getData('/a')).rejects.toBeInstanceOf(NoAuthError);
  await zk.addAuth('digest', `${login.user}:${login.password}`);
  expect((await zk.getData('/a', { as: 'string' })).data).toBe('x');
  await expect(zk.setData('/a', 'y')).rejects.toBeInstanceOf(NoAuthError);
  expect(digestAcl(login)).toMatchObject([{ perms: Perm.all }]);
  expect(warn).not.toHaveBeenCalled();
});

it.each([
  [{ user: 'ann:secret', password: 'x' }, /user must be a string without a colon$/],
  [{ user: 'ann' }, /password must be a string/],
  [{ user: 'ann', password: 'x', perms: 'cdrwa' }, /perms must be a sum of Perm bits/],
])('refuses %j', (options, message) => {
  expect(() => digestAcl(options)).toThrow(message);
});

it('stores a password as given, and warns once for each operation without showing it', async () => {
  const { zk, warn } = await started();
  await expect(zk.create('/a', '', { acl: [entry('secret')] })).rejects.toThrow('InvalidACL');
  await zk
    .multi()
    .create('/a', '', { acl: [entry('ann:secret')] })
    .create('/b')
    .commit();
  await zk.create('/c', '', { acl: [entry('bob:secret')] });
  await zk.setACL('/b', [entry('eve:secret')]);
  expect(warn.mock.calls).toEqual(
    [/^create: .*"ann".*digestAcl/, /^setACL: .*"eve".*digestAcl/].map((text) => [
      expect.stringMatching(text),
      { type: 'QuollWarning', code: 'QUOLL_DIGEST_NOT_HASHED' },
    ]),
  );
  expect(JSON.stringify(warn.mock.calls)).not.toContain('secret');
});

it('takes for a hash exactly the base64 of a known size', () => {
  for (let bytes = 0; bytes <= 70; bytes++) {
    for (const seed of 'abcdefgh') {
      const hash = createHash('shake256', { outputLength: bytes }).update(seed).digest('base64');
      expect(lacksHash(entry(`u:${hash}`))).toBe(![16, 20, 28, 32, 48, 64].includes(bytes));
    }
  }
  for (const id of [`u:${'B'.repeat(27)}=`, `u:${'-'.repeat(64)}`, 'A'.repeat(64), 'u:x'])
    expect(lacksHash(entry(id))).toBe(true);
});
