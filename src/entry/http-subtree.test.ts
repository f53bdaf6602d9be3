import { readFileSync } from 'node:fs';
import { text as readText } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { digestOf } from '../../test/kit/running-server.test-helper.ts';
import { HeldGuards } from '../common/subtree/guard.ts';
import { JOB_ZNODES_MAX } from '../server/admin/http/api/subtree-job.ts';

const ANN_ONLY = [{ perms: 31, scheme: 'digest', id: digestOf('ann', 'pw') }];

async function start(...lines: string[]) {
  const { run, http } = await startHttp(...lines);
  const zk = await superClient(run);
  await zk.createRecursive('/app/a/b', Buffer.of(0xff, 0));
  await zk.create('/app/owner', 'me', { ephemeral: true });
  const post = async (route: string, body: unknown, client = http) => {
    const { status, json } = await client.send('POST', `subtree/${route}`, body);
    return { status, ...json };
  };
  return { run, http, zk, post };
}

it('deletes a subtree only up to the confirmed count', async () => {
  const { zk, post } = await start();
  const counted = { status: 200, znodes: 4, ephemerals: 1, bytes: 4 };
  expect(await post('delete?path=/app', { dryRun: true })).toMatchObject(counted);
  expect(await post('delete?path=/app', {})).toMatchObject({ status: 400 });
  expect(await post('delete?path=/app', { znodes: 3 })).toMatchObject({
    status: 409,
    code: 'conflict',
  });
  for (const path of ['/', '/zookeeper'])
    expect(await post(`delete?path=${path}`, { znodes: 99 })).toMatchObject({ status: 400 });
  expect(await post('delete?path=/app', { znodes: 4 })).toEqual(counted);
  expect(await zk.getChildren('/')).toEqual(['zookeeper']);
});

it('copies and moves after a dry run that writes nothing', async () => {
  const { zk, post } = await start();
  const copied = { created: { count: 3 }, skippedEphemerals: { paths: ['/app/owner'] } };
  expect(await post('copy?path=/app', { to: '/copy', dryRun: true })).toMatchObject(copied);
  expect(await post('copy?path=/app', { to: '/copy' })).toMatchObject(copied);
  expect(await post('copy?path=/app', { to: '/copy' })).toMatchObject({
    status: 409,
    code: 'nodeExists',
  });
  expect(await post('move?path=/app', { to: '/moved' })).toMatchObject({
    status: 409,
    code: 'hasEphemerals',
  });
  expect(await post('move?path=/copy', { to: '/copy/a' })).toMatchObject({ status: 400 });
  expect(await post('move?path=/copy', { to: '/moved' })).toMatchObject({ deleted: 3 });
  expect((await zk.getChildren('/')).sort()).toEqual(['app', 'moved', 'zookeeper']);
  expect([...(await zk.getData('/moved/a/b')).data!]).toEqual([0xff, 0]);
});

it('tells a partial copy from a refused one', async () => {
  const { zk, post } = await start();
  for (const name of 'xyz') await zk.create(`/app/${name}`, name.repeat(600_000));
  await zk.create('/copy');
  const { holdOnly } = HeldGuards.prototype;
  // Another client creates the last znode between the comparison and the first batch.
  const spy = vi.spyOn(HeldGuards.prototype, 'holdOnly');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: HeldGuards, roots) {
    await zk.create('/copy/z');
    return holdOnly.call(this, roots);
  });
  const copy = (existing: string) => post('copy?path=/app', { to: '/copy', existing });
  expect((await copy('refuse')).error).not.toContain('partly');
  const error = expect.stringContaining('partly done; to finish it, repeat it');
  expect(await copy('overwrite')).toMatchObject({ status: 409, code: 'conflict', error });
  expect(await zk.exists('/copy/x')).not.toBeNull();
  expect(await copy('overwrite')).toMatchObject({ updated: { paths: ['/copy/z'] } });
});

it('exports counters and versions, unless the export is plain', async () => {
  const { http } = await start();
  const rootOf = async (query) => (await http.get(`subtree/export?${query}`)).json.znodes[0];
  expect(await rootOf('path=/app')).toHaveProperty('counter');
  expect(await rootOf('path=/app&plain=true')).not.toHaveProperty('counter');
});

it('imports an export, also as a Windows editor saves it, and refuses a truncated one', async () => {
  const { http, zk, post } = await start();
  await zk.create('/app/large', 'x'.repeat(200_000));
  const { text } = await http.get('subtree/export?path=/app');
  const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`;
  expect(await post('import?path=/new', text.slice(0, -20))).toMatchObject({
    status: 400,
    code: 'badFile',
  });
  expect(await post('import?path=/new', windows)).toMatchObject({ created: { count: 4 } });
  expect([...(await zk.getData('/new/a/b')).data!]).toEqual([0xff, 0]);
  await zk.setData('/app/a', 'changed');
  expect(await post('import?existing=overwrite', text)).toMatchObject({
    path: '/app',
    updated: { paths: ['/app/a'] },
  });
  const form = http.with({ headers: { 'content-type': 'text/plain' } });
  expect(await post('import?path=/form', text, form)).toMatchObject({ status: 415 });
});

it.each([
  ['quoll.keeperExtensions=false', /delete.*owner/],
  ['quoll.keeperExtensions=true', /deleteRecursive.*\/app\b/],
])("applies the caller's ACLs, and audits its writes, with %s", async (line, deletion) => {
  const { run, http, zk, post } = await start(
    'audit.enable=true',
    'quoll.auditLogFile=$DIR/audit',
    line,
  );
  await zk.setACL('/app/a/b', ANN_ONLY);
  const grant = { mode: 'add', acl: [{ scheme: 'digest', id: 'bob:secret', perms: 'r' }] };
  const { text } = await http.with({ auth: 'ann:pw' }).get('subtree/export?path=/app/a');
  const requests = Object.entries({
    'acl?path=/app/a': grant,
    'copy?path=/app/a': { to: '/copy' },
    'import?path=/app/a/b/imported': text,
    'move?path=/app/a': { to: '/moved' },
    'delete?path=/app': { znodes: 99 },
  });
  const before = (await http.get('search')).json;
  expect((await http.get('subtree/export?path=/app')).status).toBe(403);
  for (const [route, body] of requests) expect((await post(route, body)).status, route).toBe(403);
  expect((await http.get('search')).json).toEqual(before);
  for (const [route, body] of requests)
    expect((await post(route, body, http.with({ auth: 'ann:pw' }))).status, route).toBe(200);
  expect((await http.with({ auth: 'bob:secret' }).get('node?path=/moved/b')).status).toBe(200);
  await run.server.close();
  const audit = readFileSync(`${run.directory}/audit`, 'utf8');
  const lines = audit.split('\n').filter((line) => line.includes('ann'));
  for (const pattern of [/setAcl.*\/app\/a\/b/, /\/copy\/b/, /imported/, /\/moved/, deletion])
    expect(
      lines.some((line) => pattern.test(line)),
      String(pattern),
    ).toBe(true);
  expect(audit).not.toContain('secret');
});

it.each([
  ['in parts', false],
  ['atomically', true],
])(
  'deletes a subtree beyond the size limit %s, and refuses other operations',
  async (_, isAtomic) => {
    const { http, zk, post } = await start(`quoll.keeperExtensions=${isAtomic}`);
    for (let from = 0; from <= JOB_ZNODES_MAX; from += 1_000)
      await Promise.all(Array.from({ length: 1_000 }, (_, i) => zk.create(`/app/a/${from + i}`)));
    expect(await post('copy?path=/app', { to: '/copy' })).toMatchObject({ status: 413 });
    expect(await post('acl?path=/app', { mode: 'add', acl: [] })).toMatchObject({ status: 413 });
    const hidden = await zk.create('/app/a/7/hidden', '', { acl: ANN_ONLY });
    expect(await post('delete?path=/app', { znodes: 10 ** 6 })).toMatchObject({ status: 403 });
    await zk.delete(hidden);
    await zk.create(hidden);
    await zk.setACL('/app/a/7', [{ scheme: 'world', id: 'anyone', perms: 17 }]);
    for (const body of [{ dryRun: true }, { znodes: 10 ** 6 }])
      expect(await post('delete?path=/app', body)).toMatchObject({ status: 403 });
    await zk.setACL('/app/a/7', [{ scheme: 'world', id: 'anyone', perms: 31 }]);
    await zk.delete(hidden);
    const result = { znodes: JOB_ZNODES_MAX + 1_004, ephemerals: 1, bytes: 4 };
    expect(await post('delete?path=/app', { dryRun: true })).toMatchObject(result);
    expect(await post('delete?path=/app', { znodes: result.znodes - 1 })).toMatchObject({
      status: 409,
    });
    const deletedAt = new Set<number | null>();
    for (const path of ['/app', '/app/a/10000'])
      await zk.exists(path, { watch: ({ zxid }) => deletedAt.add(zxid) });
    const streaming = http.with({ headers: { accept: 'application/x-ndjson' } });
    const before = await zk.setData('/', '');
    const response = await streaming.open('POST', 'subtree/delete?path=/app', {
      znodes: result.znodes,
    });
    const lines = (await readText(response)).trimEnd().split('\n');
    expect(JSON.parse(lines.at(-1)!)).toEqual({ result });
    expect(await zk.getChildren('/')).toEqual(['zookeeper']);
    expect(deletedAt.size).toBe(isAtomic ? 1 : 2);
    const transactions = (await zk.setData('/', '')).mzxid - before.mzxid;
    expect(transactions).toBeLessThan(result.znodes / 100);
  },
);

it('refuses a long destination, and a dump with too many values', async () => {
  const { post } = await start();
  const to = `/${'x'.repeat(1_024)}`;
  expect(await post('copy?path=/app', { to, dryRun: true })).toMatchObject({ status: 400 });
  const dump = { format: 'quoll-subtree', version: 1, root: to, znodes: [] };
  const many = { ...dump, root: '/many', znodes: Array(30 * JOB_ZNODES_MAX).fill(0) };
  expect(await post('import', many)).toMatchObject({ status: 413 });
});

it('counts large shared ACLs against the limit of a subtree', async () => {
  const { zk, post } = await start();
  const ids = Array.from({ length: 900 }, (_, i) => digestOf(`${'u'.repeat(900)}${i}`, 'pw'));
  const acl = [
    { perms: 31, scheme: 'world', id: 'anyone' },
    ...ids.map((id) => ({ perms: 1, scheme: 'digest', id })),
  ];
  await zk.create('/wide');
  for (let i = 0; i < 80; i++) await zk.create(`/wide/${i}`, '', { acl });
  expect(await post('copy?path=/wide', { to: '/copy', dryRun: true })).toMatchObject({
    status: 413,
  });
});

it('keeps an explicit hash of another algorithm', async () => {
  const { zk, post } = await start();
  const hash = Buffer.alloc(32, 7).toString('base64');
  const id = `ann:${hash}`;
  const acl = [{ scheme: 'digest', id: 'ann', hash, perms: 'r' }];
  await post('acl?path=/app/a/b', { mode: 'add', acl });
  expect((await zk.getACL('/app/a/b')).acl).toContainEqual({ perms: 1, scheme: 'digest', id });
});
