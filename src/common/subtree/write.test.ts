import { afterAll, describe, expect, it } from 'vitest';
import {
  build,
  contents,
  intercepted,
  plain,
  treeOf,
} from '../../../test/kit/subtree.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { entryText, parseAcl } from './acl.ts';
import { changeAcls } from './change-acl.ts';
import { deleteSubtree } from './delete.ts';
import { diffSubtrees } from './diff.ts';
import { hashPasswords } from './digest.ts';
import { readSubtree } from './read.ts';
import { copySubtree, writeSubtree } from './write.ts';

const server = await startServer();
const zk = await connect(server.connectString);
const owner = await connect(server.connectString);
await owner.addAuth('digest', 'user:password');
const tree = treeOf(zk);
const acl = (text: string) => hashPasswords(parseAcl(text, expect.unreachable));
const aclOf = async (path: string) => (await owner.getACL(path)).acl.map(entryText).join();
const copy = (from: string, to: string, options = {}, via = tree) =>
  copySubtree({ tree: via, path: from }, { tree: via, path: to }, options);
const DATA = { '': 'root', '/a': '1', '/a/x': '2', '/b': '3' };
await build(zk, '/source', DATA);

afterAll(async () => {
  await Promise.all([zk.close(), owner.close()]);
  await server.close();
});

describe.each([
  ['one multi', '/one', tree],
  ['several requests', '/many', treeOf(zk, 200)],
])('a copy in %s', (_, base, via) => {
  it('creates missing parents, and writes nothing in a dry run', async () => {
    const planned = await copy('/source', `${base}/p/q`, { dryRun: true }, via);
    expect(await zk.exists(base)).toBeNull();
    expect(await copy('/source', `${base}/p/q`, {}, via)).toEqual(planned);
    expect(await contents(zk, `${base}/p/q`)).toEqual(DATA);
  });

  it('replaces existing data only with overwrite', async () => {
    const to = `${base}/existing`;
    const own = { '': 'root', '/b': 'other', '/own': '4' };
    await build(zk, to, own);
    await expect(copy('/source', to, {}, via)).rejects.toMatchObject({ code: 'nodeExists' });
    await expect(copy('/source', to, { existing: 'merge' }, via)).rejects.toThrow(`${to}/b`);
    expect(await contents(zk, to)).toEqual(own);
    await copy('/source', to, { existing: 'skip' }, via);
    expect(await contents(zk, to)).toEqual({ ...DATA, ...own });
    await copy('/source', to, { existing: 'overwrite' }, via);
    expect(await contents(zk, to)).toEqual({ ...own, ...DATA });
  });

  it.each([
    ['sets', (to) => owner.setData(`${to}/b`, 'racer')],
    ['creates', (to) => owner.create(`${to}/a`, 'racer')],
  ])('keeps a znode that another client %s meanwhile', async (name, race) => {
    const to = `${base}/${name}`;
    await build(zk, to, { '/b': 'old' });
    let raced: unknown;
    const racing = intercepted(via, () => (raced ??= race(to)));
    const copied = copy('/source', to, { existing: 'overwrite' }, racing);
    await expect(copied).rejects.toMatchObject({ code: 'conflict' });
    expect(Object.values(await contents(zk, to))).toContain('racer');
  });
});

it.each([
  ['an anonymous client', '/anonymous', tree],
  ['an authenticated client', '/authenticated', treeOf(owner)],
])('lets %s create children below a read-only ACL, across an interruption', async (_, to, via) => {
  const { znodes } = await readSubtree(tree, '/source');
  const source = {
    root: '/source',
    znodes: znodes.map((z) => ({ ...z, acl: acl('world:anyone:r') })),
  };
  const failing = intercepted(
    { ...via, requestBytesMax: 400 },
    (changes) => changes.some(({ path }) => path === `${to}/a/x`) && Promise.reject('x'),
  );
  await expect(writeSubtree(source, { tree: failing, path: to })).rejects.toBe('x');
  await writeSubtree(source, { tree: via, path: to }, { existing: 'merge' });
  expect(await diffSubtrees(source, await readSubtree(tree, to))).toEqual([]);
});

it('raises the counter of a plain copy past the copied names, on ZooKeeper within a limit', async () => {
  await build(zk, '/queues', { '/a/n-0000001200': '', '/b/n-0900000000': '', '/c/1700000000': '' });
  await copy('/queues', '/queues3', { plain: true });
  expect(await zk.create('/queues3/b/n-', '', { sequential: true })).toMatch(/n-0900000001$/);
  expect((await copy('/queues', '/queues2', { plain: true }, plain(tree))).counters).toEqual([
    { path: '/queues2/a', next: 1201, isRaised: true },
    { path: '/queues2/b', next: 900_000_001, isRaised: false },
  ]);
  expect(await zk.create('/queues2/a/n-', '', { sequential: true })).toMatch(/n-0000001201$/);
});

it('skips ephemerals unless they are to persist', async () => {
  await zk.createRecursive('/live/e', '1', { ephemeral: true });
  expect((await copy('/live', '/live2')).skippedEphemerals).toEqual(['/live/e']);
  expect(await zk.getChildren('/live2')).toEqual([]);
  await copy('/live', '/live3', { ephemerals: 'persist' });
  expect((await zk.exists('/live3/e'))?.ephemeralOwner).toBe(0n);
});

it('refuses hidden hashes, unreadable znodes and /zookeeper', async () => {
  await owner.create('/hidden', '', { acl: acl('digest:user:password:cdrwa,world:anyone:r') });
  await expect(copy('/hidden', '/h2')).rejects.toThrow('hides its password hashes');
  await copy('/hidden', '/h2', { acl: false });
  await owner.create('/h2/secret', '', { acl: acl('digest:user:password:cdrwa') });
  await expect(copy('/h2', '/h3')).rejects.toThrow('cannot read /h2/secret');
  await expect(copy('/source', '/zookeeper/x')).rejects.toThrow('reserved');
  const paths = (await readSubtree(treeOf(owner), '/')).znodes.map(({ path }) => path);
  expect(paths).toContain('/h2/secret');
  expect(paths).not.toContain('/zookeeper');
});

it('sets, adds and removes ACL entries over a subtree', async () => {
  await copy('/source', '/acl');
  const change = (mode, text, via = treeOf(owner)) =>
    changeAcls(via, '/acl', { mode, acl: acl(text) });
  await expect(change('remove', 'world:anyone:cdrwa')).rejects.toThrow('would be empty');
  expect((await change('set', 'digest:user:password:cdrwa', tree)).changed).toHaveLength(4);
  expect((await change('add', 'world:anyone:rw')).madePublic).toHaveLength(4);
  expect((await change('remove', 'world:anyone:w')).madePublic).toEqual([]);
  expect(await aclOf('/acl/a/x')).toBe(
    'digest:user:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=:cdrwa,world:anyone:r',
  );
  expect(await change('add', 'world:anyone:r')).toEqual({
    changed: [],
    unchanged: 4,
    madePublic: [],
  });
});

it('deletes no more znodes than were confirmed', async () => {
  await copy('/source', '/doomed');
  const counted = { znodes: 4, ephemerals: 0, bytes: 7 };
  expect(await deleteSubtree(tree, '/doomed', { dryRun: true })).toEqual(counted);
  await expect(deleteSubtree(tree, '/doomed', { confirmedZnodes: 3 })).rejects.toThrow('now has 4');
  await expect(deleteSubtree(tree, '/doomed', { znodesMax: 3 })).rejects.toThrow('more than 3');
  expect(await deleteSubtree(tree, '/doomed', { confirmedZnodes: 4 })).toEqual(counted);
  expect(await zk.exists('/doomed')).toBeNull();
});
