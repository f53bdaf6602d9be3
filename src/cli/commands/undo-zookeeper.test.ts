import { rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { contents } from '../../../test/kit/subtree.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { connect } from '../../entry/client.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { FENCE_NAME } from '../../server/storage/directory/zookeeper-fence.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const quoll = (...args: string[]) => runWithStdio(args);
const failure = (text: string) => ({ code: 3, err: expect.stringContaining(text) });
const GOOD = { '': '', '/config': 'good' };
const GOOD_TIME = new Date(1_700_000_004_500).toISOString();

/** The newest snapshot is named before the good point, but has the bad write that follows it. */
async function site(hasDigests = true, hasElection = false) {
  const history = new TransactionLogBuilder();
  history.hasDigests = hasDigests;
  const owner = history.openSession();
  history.create('/app');
  history.create('/app/config', 'first');
  const named = history.create('/app/lock', '', { owner });
  const good = history.setData('/app/config', 'good');
  if (hasElection) history.newEpoch();
  const bad = history.setData('/app/config', 'bad');
  history.create('/app/n-0000000002');
  for (const name of ['/config', '/lock', '/n-0000000002', '']) history.delete(`/app${name}`);
  const root = newDirectory();
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files = { ...history.files(), [`snapshot.${named.toString(16)}`]: history.snapshot(bad) };
  await writeFiles(new NodeDisk(), `${root}/zk/version-2`, files);
  return { root, source: `${root}/zk`, good: String(good), bad: String(bad), end: history.zxid };
}

async function serve(directory: string) {
  const run = await TestRun.start([], { directory });
  const server = `127.0.0.1:${run.server.port}`;
  const zk = await connect(server);
  onTestFinished(async () => {
    await zk.close();
    await run.server.close();
  });
  return { server, zk };
}

it("undoes from ZooKeeper's files, and issues no later number again", async () => {
  const { root, source, good } = await site();
  await quoll('import', source, '--into', `${root}/data`);
  const { server, zk } = await serve(root);
  const from = ['--from', source, '--until', good];
  const undone = await quoll('undo', '/app', ...from, '-y', '--server', server);
  expect(undone.code, undone.err).toBe(0);
  expect(await contents(zk, '/app')).toEqual(GOOD);
  expect((await zk.exists('/app/config'))?.version).toBe(3);
  expect(await zk.create('/app/n-', '', { sequential: true })).toBe('/app/n-0000000003');
});

it('undoes the first transaction of an epoch, which follows no zxid', async () => {
  const { root, source, bad } = await site(true, true);
  await quoll('import', source, '--into', `${root}/data`);
  const { server, zk } = await serve(root);
  const from = ['--from', source, '--before', bad];
  const undone = await quoll('undo', '/app', ...from, '-y', '--server', server);
  expect([undone.code, await contents(zk, '/app')], undone.err).toEqual([0, GOOD]);
});

it("restores ZooKeeper's files up to a time", async () => {
  const { root, source, end } = await site();
  const restored = await quoll('restore', source, '--until', GOOD_TIME, '--into', `${root}/data`);
  expect(restored).toMatchObject({ code: 0, err: '' });
  const { zk } = await serve(root);
  expect(await contents(zk, '/app')).toEqual(GOOD);
  expect(await zk.getData('/app/config')).toMatchObject({ stat: { version: 1 } });
  expect((await zk.setData('/app', 'x')).mzxid).toBeGreaterThan(end);
});

it("refuses a point that ZooKeeper's files cannot give exactly", async () => {
  const { source, good, end } = await site();
  const restore = (until: string, from = source) => quoll('restore', from, '--until', until, '-n');
  expect((await restore('1s')).err).toContain('before --until');
  expect(await restore(String(end + 1))).toMatchObject(failure('has no zxid'));
  expect(await restore(good, (await site(false)).source)).toMatchObject(failure('digests'));
  rmSync(`${source}/version-2/snapshot.0`);
  for (const until of [good, GOOD_TIME])
    expect(await restore(until)).toMatchObject(failure('digests'));
  writeFileSync(`${source}/version-2/${FENCE_NAME}`, '');
  expect(await restore(String(end))).toMatchObject(failure('no Quoll data'));
});
