import { expect, it } from 'vitest';
import { startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { digestOf } from '../../test/kit/running-server.test-helper.ts';
import { treeOf } from '../../test/kit/subtree.test-helper.ts';

const generated = (bytes: number) => Buffer.alloc(bytes, 'secret').toString('base64');
const digest = (id: string, more = {}) => ({ scheme: 'digest', id, perms: 'cdrwa', ...more });
const AMBIGUOUS = digest(`ann:${generated(32)}`);
const ROUTES = ['create', 'put', 'set', 'add'] as const;

async function start() {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  await zk.create('/a');
  const write = (route: string, acl: object[], auth = 'super:pw') => {
    const client = http.with({ auth });
    if (route === 'create') return client.send('POST', 'node?path=/a/new', { acl });
    if (route === 'put') return client.send('PUT', 'acl?path=/a', { acl, version: -1 });
    return client.send('POST', 'subtree/acl?path=/a', { acl, mode: route });
  };
  const storedBy = async (route: string) =>
    (await zk.getACL(route === 'create' ? '/a/new' : '/a')).acl.map(({ id }) => id);
  // The library's setACL refuses an id that holds a password.
  const store = (...ids: string[]) =>
    treeOf(zk).setAcl(
      '/a',
      ids.map((id) => ({ scheme: 'digest', id, perms: 31 })),
      -1,
    );
  return { zk, http, write, storedBy, store };
}

it.each(ROUTES)('%s hashes every explicit password, and no explicit hash', async (route) => {
  const { write, storedBy } = await start();
  const passwords = [generated(16), generated(20), generated(32), 'x', 'pä:ss'];
  const acl = [
    ...passwords.map((password) => digest('ann', { password })),
    ...[20, 32].map((bytes) => digest('bob', { hash: generated(bytes) })),
  ];
  expect((await write(route, acl)).json.warnings).toBeUndefined();
  expect((await storedBy(route)).slice(-acl.length)).toEqual([
    ...passwords.map((password) => digestOf('ann', password)),
    `bob:${generated(20)}`,
    `bob:${generated(32)}`,
  ]);
});

it.each(ROUTES)('%s refuses a password that --auth-file would change', async (route) => {
  const { write, store, storedBy } = await start();
  for (const entry of [digest('ann', { password: 'pw ' }), digest('ann:pw ')]) {
    const { status, json } = await write(route, [entry]);
    expect([status, json.code]).toEqual([400, 'invalidACL']);
    await store(digestOf('ann', 'pw '), digestOf('bob', 'pw'));
    await write('remove', [entry]);
    expect(await storedBy('remove')).toEqual([digestOf('bob', 'pw')]);
  }
});

it.each([
  ['digest', 'utf8', 'grÃ¼n'],
  ['digest', 'latin1', 'grün'],
  ['Basic', 'utf8', 'grün'],
  ['Basic', 'latin1', 'gr\uFFFDn'],
] as const)('%s in %s logs in with the password, and still as %s', async (scheme, charset, was) => {
  const { http, store } = await start();
  const data = Buffer.from('ann:grün', charset).toString(scheme === 'Basic' ? 'base64' : 'latin1');
  const client = http.with({ headers: { authorization: `${scheme} ${data}` } });
  const statuses = [];
  for (const password of ['grün', was, 'grön']) {
    await store(digestOf('ann', password));
    statuses.push((await client.send('GET', 'node?path=/a')).status);
  }
  expect(statuses).toEqual([200, 200, 403]);
});

it.each(ROUTES)('%s takes an ambiguous id only beside a usable one', async (route) => {
  const { zk, write, storedBy } = await start();
  const before = await zk.exists('/a');
  for (const other of [digest('bob:pw'), digest('ann:pw', { perms: '' })]) {
    const { status, json, text } = await write(route, [AMBIGUOUS, other]);
    expect([status, json.code]).toEqual([400, 'invalidACL']);
    expect(json.error).toMatch(/"password".*"hash"/);
    expect(text).not.toContain(generated(32));
  }
  expect(await zk.exists('/a')).toEqual(before);
  const { json, text } = await write(route, [AMBIGUOUS, digest('ann:pw')]);
  expect(json.warnings).toEqual([expect.stringContaining('ann')]);
  expect(text).not.toContain(generated(32));
  expect(await storedBy(route)).toContain(AMBIGUOUS.id);
});

it("counts an auth entry as usable for the caller's own user", async () => {
  const { write } = await start();
  const acl = [AMBIGUOUS, { scheme: 'auth', id: '', perms: 'r' }];
  expect((await write('put', acl, 'bob:pw')).status).toBe(400);
  expect((await write('put', acl, 'ann:pw')).json.warnings).toHaveLength(1);
});

it('judges a grant by the resulting ACL of each znode', async () => {
  const { zk, write, store } = await start();
  await store(digestOf('ann', 'pw'));
  await zk.create('/a/open');
  expect((await write('add', [AMBIGUOUS])).status).toBe(400);
  await zk.delete('/a/open');
  expect((await write('add', [AMBIGUOUS])).json.warnings).toHaveLength(1);
});

it.each(ROUTES)('%s accepts a stored id that is ambiguous or no hash', async (route) => {
  const { write, store, storedBy } = await start();
  await store(AMBIGUOUS.id, 'bob:clear');
  const { status, json } = await write(route, [AMBIGUOUS, digest('bob', { hash: 'clear' })]);
  expect([status! < 300, json.warnings]).toEqual([true, undefined]);
  expect(await storedBy(route)).toEqual([AMBIGUOUS.id, 'bob:clear']);
});

it('removes any id', async () => {
  const { write, store, storedBy } = await start();
  await store(AMBIGUOUS.id, 'bob:clear', 'eve:stays');
  const acl = [AMBIGUOUS, digest('bob', { hash: 'clear' }), digest(`joe:${generated(16)}`)];
  expect((await write('remove', acl)).json.warnings).toBeUndefined();
  expect(await storedBy('remove')).toEqual(['eve:stays']);
});

it('removes user:password both as a hash and as clear text', async () => {
  const { write, store, storedBy } = await start();
  await store(digestOf('bob', 'clear'), 'bob:clear', AMBIGUOUS.id, 'eve:stays');
  await write('remove', [digest('bob:clear'), digest('ann', { password: generated(32) })]);
  expect(await storedBy('remove')).toEqual(['eve:stays']);
});

it('an import names the ids that no login matches, without repeating them', async () => {
  const { http } = await start();
  const dump = (await http.get('subtree/export?path=/a')).text;
  const load = (path: string, id: string) =>
    http.send(
      'POST',
      `subtree/import?path=${path}`,
      JSON.parse(dump.replace('world:anyone', `digest:${id}`)),
    );
  const warned = (await load('/b', AMBIGUOUS.id)).text;
  expect(warned).toMatch(/"warnings".*ann.*digestAlg/);
  expect(warned).not.toContain(generated(32));
  expect((await load('/c', digestOf('ann', 'pw'))).text).not.toContain('digestAlg');
  expect((await load('/d&acl=false', AMBIGUOUS.id)).text).not.toContain('digestAlg');
  const refused = (await load('/e', 'hunter2')).text;
  expect(refused).toContain('invalidACL');
  expect(refused).not.toContain('hunter2');
});

it('warns of an explicit hash that no login matches', async () => {
  const { write } = await start();
  const { json } = await write('put', [digest('ann', { hash: generated(32) })]);
  expect(json.warnings).toEqual([expect.stringContaining('digestAlg')]);
});

it('refuses a malformed entry without repeating it', async () => {
  const { write } = await start();
  for (const item of [
    digest('hunter2'),
    digest('ann', { hash: 'hunter2' }),
    digest('ann', { hash: 'x' }),
    digest('ann', { password: '' }),
    digest('ann:hunter2', { password: 'pw' }),
    digest('ann', { password: 'hunter2', hash: generated(20) }),
    digest('anyone', { scheme: 'world', password: 'hunter2' }),
  ]) {
    const { status, text } = await write('put', [item]);
    expect([status, text.includes('hunter2')]).toEqual([400, false]);
  }
});
