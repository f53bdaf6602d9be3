import { expect, it } from 'vitest';
import { startHttp, superClient } from '../../test/kit/http.test-helper.ts';

const OWNER = [{ scheme: 'auth', id: '', perms: 31 }];
const WORLD = [{ scheme: 'world', id: 'anyone', perms: 'r' }];

async function start() {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  for (const root of ['/from', '/to']) {
    await zk.create(root, 'same');
    await zk.create(`${root}/differs`, root);
  }
  const admin = http.with({ auth: 'super:pw' });
  const dump = (await admin.get('subtree/export?path=/from&acl=false')).json;
  const transfer = (name, step) =>
    name === 'import'
      ? admin.send(
          'POST',
          `subtree/import?path=/to&existing=overwrite&${new URLSearchParams(step)}`,
          dump,
        )
      : admin.send('POST', `subtree/${name}?path=/from`, {
          to: '/to',
          existing: 'overwrite',
          ...step,
        });
  return { zk, admin, dump, transfer };
}

it.each([
  ['copy', 'an equal znode is edited', (zk) => zk.setData('/to', 'theirs')],
  ['import', 'an equal znode is edited', (zk) => zk.setData('/to', 'theirs')],
  ['copy', 'an overwritten znode is edited', (zk) => zk.setData('/to/differs', 'theirs')],
  ['move', 'an overwritten znode is protected', (zk) => zk.setACL('/to/differs', OWNER)],
  ['move', 'the source grows', (zk) => zk.create('/from/late')],
])('%s is refused if %s after its dry run', async (name, _, change) => {
  const { zk, transfer } = await start();
  const { plan } = (await transfer(name, { dryRun: true })).json;
  await change(zk);
  const stats = () => Promise.all(['/from', '/to', '/to/differs'].map((path) => zk.exists(path)));
  const before = await stats();
  expect(await transfer(name, { plan })).toMatchObject({ status: 409, json: { code: 'conflict' } });
  expect(await stats()).toEqual(before);
  const again = (await transfer(name, { dryRun: true })).json;
  expect(await transfer(name, { plan: again.plan })).toMatchObject({ status: 200, json: again });
});

it('is refused if a missing ancestor would get another ACL than in the dry run', async () => {
  const { zk, transfer } = await start();
  const { plan, warnings } = (await transfer('move', { to: '/pub/db', dryRun: true })).json;
  expect(warnings).toEqual([expect.stringContaining('with the ACL world:anyone:cdrwa: /pub')]);
  await zk.setACL('/from', OWNER);
  expect((await transfer('move', { to: '/pub/db', plan })).status).toBe(409);
});

it('copies data that has changed in the source since the dry run', async () => {
  const { zk, transfer } = await start();
  const { plan } = (await transfer('copy', { dryRun: true })).json;
  await zk.setData('/from/differs', 'newer');
  expect((await transfer('copy', { plan })).status).toBe(200);
  expect((await zk.getData('/to/differs', { as: 'string' })).data).toBe('newer');
});

it('reports the znodes that become readable by everyone, and holds an ACL change to that', async () => {
  const { zk, admin, dump } = await start();
  await zk.setACL('/from/differs', OWNER);
  const post = async (route, body) => (await admin.send('POST', `subtree/${route}`, body)).json;
  const copy = { to: '/new', dryRun: true };
  expect((await post('copy?path=/from', copy)).madePublic.paths).toEqual([]);
  expect((await post('copy?path=/from', { ...copy, acl: false })).madePublic.count).toBe(1);
  expect((await post('import?path=/new&dryRun=true', dump)).madePublic.count).toBe(2);
  const grant = { mode: 'add', acl: WORLD };
  const { madePublic, plan } = await post('acl?path=/from', { ...grant, dryRun: true });
  expect(madePublic.paths).toEqual(['/from/differs']);
  await zk.create('/from/late', '', { acl: OWNER });
  expect(await post('acl?path=/from', { ...grant, plan })).toMatchObject({ code: 'conflict' });
  expect((await zk.exists('/from/late'))?.aversion).toBe(0);
});

it('protects a subtree in which locks have come and gone since the dry run', async () => {
  const { zk, admin } = await start();
  const protect = (step) =>
    admin.send('POST', 'subtree/acl?path=/from', {
      mode: 'set',
      acl: [{ scheme: 'auth', id: '', perms: 'cdrwa' }],
      ...step,
    });
  await zk.create('/from/lock-1', '', { ephemeral: true });
  const { plan } = (await protect({ dryRun: true })).json;
  await zk.delete('/from/lock-1');
  await zk.create('/from/lock-2', '', { ephemeral: true });
  expect((await protect({ plan })).status).toBe(200);
  expect((await zk.exists('/from/lock-2'))?.aversion).toBe(1);
});

it.each([
  [[], 'at least one entry'],
  [[{ scheme: 'auth', id: '', perms: 'r' }], 'log in'],
  [[...WORLD, { scheme: 'wrld', id: 'anyone', perms: 'r' }], 'entry 2 of the ACL'],
  [[{ scheme: 'ip', id: 'host', perms: 'r' }], 'needs an address'],
])('says what is wrong with the ACL %j', async (acl, problem) => {
  const { http } = await startHttp();
  const { json } = await http.send('POST', 'node?path=/a', { acl });
  expect(json).toEqual({ code: 'invalidACL', error: expect.stringContaining(problem) });
});
