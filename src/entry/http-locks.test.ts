import { expect, it } from 'vitest';
import { startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { soon, untilChildren } from '../../test/kit/recipes/recipes.test-helper.ts';
import * as q from './client.ts';

type Labelled = { readonly label: string }[];

async function start() {
  const { run, http } = await startHttp();
  const locks = async () =>
    (await http.get('locks')).json.items.map(
      (lock: { path: string; holders: Labelled; waiters: Labelled; holderCount: number }) => ({
        path: lock.path,
        holders: lock.holders.map(({ label }) => label),
        holderCount: lock.holderCount,
        waiters: lock.waiters.map(({ label }) => label),
      }),
    );
  return { zk: await superClient(run), locks };
}

it('shows a semaphore once, and its first waiter as waiting', async () => {
  const { zk, locks } = await start();
  const acquire = (data: string) => new q.Semaphore(zk, '/pool', 2, { data }).acquire();
  await acquire('a');
  await acquire('b');
  for (const data of 'cd') acquire(data).catch(() => {});
  await untilChildren(zk, '/pool/leases', 3);
  await soon(locks).toEqual([
    { path: '/pool/leases', holders: ['a', 'b'], holderCount: 2, waiters: ['c', 'd'] },
  ]);
});

it('shows a downgraded lock as held, ahead of the writer that waited for it', async () => {
  const { zk, locks } = await start();
  const acquire = (data: string) => new q.ReadWriteLock(zk, '/files', { data }).write.acquire();
  const writer = await acquire('a');
  acquire('b').catch(() => {});
  await untilChildren(zk, '/files', 2);
  await writer.downgrade();
  expect(await locks()).toMatchObject([{ holders: ['a'], waiters: ['b'] }]);
});

it('shows every claimed item and every consumer of a queue as a holder', async () => {
  const { zk, locks } = await start();
  const queue = new q.Queue(zk, '/jobs', q.json());
  const acl = [{ scheme: 'world', id: 'anyone', perms: q.Perm.all }];
  // With its own ACL, a queue is a second consumer.
  const other = new q.Queue(zk, '/jobs', q.json(), { acl });
  const jobs = [];
  for (const one of [queue, other]) jobs.push(await one.put(1).then(() => one.take()));
  const held = ['items', 'locks'].map((name) => `/jobs/${name}`);
  await soon(locks).toMatchObject(held.map((path) => ({ path, holderCount: 2, waiters: [] })));
  for (const job of jobs) await job.done();
});

it('does not show barrier members or Dubbo providers as locks', async () => {
  const { zk, locks } = await start();
  await Promise.all([1, 2].map(() => new q.DoubleBarrier(zk, '/step', 2).enter()));
  await zk.createRecursive('/providers/url%26timestamp%3D1766705671234', '', { ephemeral: true });
  expect(await locks()).toEqual([]);
});

it('keeps the locks with waiters when it cuts the list, and says if ACLs hide some', async () => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  const contend = (path: string) =>
    zk.create(`${path}/lock-`, '', { ephemeral: true, sequential: true });
  const paths = Array.from({ length: 450 }, (_, i) => `/lock${i}`);
  await Promise.all(paths.flatMap((path) => [zk.create(path), contend(path)]));
  const busy = ['/lock0', '/lock225', '/lock449'];
  await Promise.all(busy.map(contend));
  const { json } = await http.get('locks');
  expect(json.items.slice(0, 3).map(({ path }) => path)).toEqual(busy);
  expect([json.items.length, json.truncated, json.filtered]).toEqual([200, true, false]);
  await zk.setACL('/lock0', [{ scheme: 'auth', id: '', perms: 31 }]);
  const after = (await http.get('locks')).json;
  expect([after.items[0].path, after.items.length, after.filtered]).toEqual([
    '/lock225',
    200,
    true,
  ]);
});

it('finds a lock by a part of its path, also beyond the first 200', async () => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  const multi = zk.multi();
  for (let i = 0; i <= 201; i++)
    multi
      .create(`/Job-${i}.`)
      .create(`/Job-${i}./lock-`, '', { ephemeral: true, sequential: true });
  await multi.commit();
  const paths = async (query) =>
    (await http.get(`locks?${query}`)).json.items.map(({ path }) => path);
  const listed = await paths('');
  const missing = (await zk.getChildren('/')).find(
    (name) => name.startsWith('Job') && !listed.includes(`/${name}`),
  );
  expect(await paths(`match=${missing.toUpperCase()}`)).toEqual([`/${missing}`]);
});
