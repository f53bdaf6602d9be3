import { afterAll, expect, it } from 'vitest';
import { z } from 'zod';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { exactly } from '../../../test/kit/subtree.test-helper.ts';
import { VERSION_MAX, VERSION_MIN } from '../../common/base/znode-version.ts';
import { AtomicValue, connect, json, LiveConfig, SharedValue } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';

const run = await TestRun.start([]);
const server = `127.0.0.1:${run.server.port}`;
const zk = await connect(server);
let paths = 0;

afterAll(async () => {
  await zk.close();
  await run.end();
});

const versionOf = async (path: string) => (await zk.exists(path))?.version;

async function quoll([command = '', ...args]: string[], streams = {}) {
  const { code, err } = await runWithStdio([command, '--server', server, ...args], streams);
  expect(code, err).toBe(0);
}

async function znodeAt(version: number, { text = '0', path = `/z${++paths}` } = {}) {
  const znodes = [{ path, text, counter: 0, version, aversion: version, ctime: 1, mtime: 1 }];
  const input = JSON.stringify({ format: 'quoll-subtree', version: 2, root: path, znodes });
  await quoll(['load', '-', '--overwrite'], { input });
  return path;
}

it('set, txn, the shell and rm accept a negative version, and check it', async () => {
  const path = await znodeAt(VERSION_MIN);
  await quoll(['set', path, 'a', '--if-version', `${VERSION_MIN}`]);
  await quoll(['txn', '-'], { input: `set -v ${VERSION_MIN + 1} ${path} b\n` });
  await quoll(['shell'], { input: `set -v ${VERSION_MIN + 2} ${path} c\n` });
  await quoll(['shell'], { input: `setAcl -v ${VERSION_MIN} ${path} world:anyone:cdrwa\n` });
  const remove = async (version: number) =>
    (await runWithStdio(['rm', path, '-v', `${version}`, '--server', server])).code;
  expect([await remove(-1), await remove(VERSION_MIN - 1), await remove(-5)]).toEqual([2, 2, 1]);
  expect(await remove(VERSION_MIN + 3)).toBe(0);
});

it.each([
  [0, VERSION_MIN + 5, '0', VERSION_MIN + 5],
  [VERSION_MAX, VERSION_MIN + 5, 'other', VERSION_MIN + 5],
  [VERSION_MIN + 5, VERSION_MAX - 5, 'other', VERSION_MIN + 6],
  [-5, 3, 'other', 3],
  [3, -5, 'other', 4],
])('a load over version %i with %i keeps the later one', async (live, loaded, text, expected) => {
  const path = await znodeAt(loaded, { text, path: await znodeAt(live) });
  const { data, stat } = await zk.getData(path, { as: 'string' });
  expect([data, stat.version]).toEqual([text, expected]);
});

it.each([
  [VERSION_MAX - 2, 'changed', VERSION_MIN + 2],
  [VERSION_MAX - 2, 'deleted', VERSION_MIN + 2],
  [VERSION_MAX - 2, 'replaced', VERSION_MIN + 2],
  [-6, 'deleted', 0],
])('an undo from version %i of a %s znode uses a new version', async (first, fate, expected) => {
  const path = await znodeAt(first);
  const to = `${(await zk.exists(path))?.mzxid}`;
  for (const data of 'abcd') await zk.setData(path, data);
  if (fate !== 'changed') await zk.delete(path);
  if (fate === 'replaced') await zk.create(path, 'new');
  await quoll(['undo', path, '--from', `${run.directory}/data`, '--to', to, '--yes']);
  const { data, stat } = await zk.getData(path, { as: 'string' });
  expect([data, stat.version]).toEqual(['0', expected]);
});

it.each([VERSION_MAX - 2, -4])('cp --follow keeps versions that wrap from %i', async (first) => {
  const root = await znodeAt(first);
  const child = await znodeAt(first, { path: `${root}/child` });
  const [kept, others] = [new Kept(), process.listeners('SIGTERM')];
  const ended = quoll(['cp', root, `${root}-copy`, '--follow'], { kept });
  await expect.poll(() => kept.out + kept.err).toContain('following');
  const multi = zk.multi();
  for (const data of 'abcde') multi.setData(root, data).setData(child, data);
  await multi.commit();
  for (const perms of [23, 31, 23, 31, 23])
    for (const path of [root, child])
      await zk.setACL(path, [{ scheme: 'world', id: 'anyone', perms }]);
  for (const listener of process.listeners('SIGTERM'))
    if (!others.includes(listener)) listener('SIGTERM');
  await ended;
  expect(await exactly(zk, `${root}-copy`, false)).toEqual(await exactly(zk, root, false));
});

it.each([VERSION_MAX - 2, -4])('a configuration keeps its history from %i on', async (first) => {
  const path = await znodeAt(first);
  const config = new LiveConfig(zk, path, z.number(), { history: 4 });
  const versions = [];
  for (let value = 1; value <= 5; value++) {
    await config.set(value);
    versions.unshift(await versionOf(path));
  }
  expect((await config.history()).map(({ version }) => version)).toEqual(versions.slice(0, 4));
  expect(await zk.getChildren(path)).toHaveLength(4);
  await config.rollback(versions[2]);
  expect((await zk.getData(path, { as: 'json' })).data).toBe(3);
});

it('a shared value loads at version -1, and concurrent updates from there all count', async () => {
  const path = await znodeAt(-1, { text: '7' });
  const shared = await new SharedValue(zk, path, json<number>(), 0).start();
  expect(shared.value).toBe(7);
  const other = await connect(server);
  const values = [shared, new AtomicValue(other, path, json<number>(), 0)];
  await Promise.all(values.map((value) => value.update((count) => count + 1)));
  expect((await shared.get()).value).toBe(9);
  await Promise.all([shared.close(), other.close()]);
});
