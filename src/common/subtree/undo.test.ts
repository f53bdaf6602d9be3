// What an undo writes. The tests of the command cover its sources, flags and messages.

import { expect, it, onTestFinished } from 'vitest';
import {
  build,
  contents,
  intercepted,
  plain,
  treeOf,
} from '../../../test/kit/subtree.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { GuardAction } from '../protocol/exact.ts';
import { checkPlan } from './check.ts';
import { ConcurrentWriteError, SubtreeError } from './errors.ts';
import { readSubtree, ZNODE_HEAP_BYTES } from './read.ts';
import { applyUndo, type Earlier, type EarlierZnode, planUndo, type UndoOptions } from './undo.ts';

const DATA = { '': 'root', '/a': '1', '/a/x': '2', '/b': '3' };
const ONLY_MISSING = { onlyMissing: true };
const world = (perms: number) => [{ scheme: 'world', id: 'anyone', perms }];

async function checked(...args: Parameters<typeof planUndo>) {
  const plan = await planUndo(...args);
  return { ...plan, write: await checkPlan(plan.write, { command: 'undo' }) };
}

/** A server with DATA at /r, and that state as the point to return to. */
async function setUp() {
  const server = await startServer();
  const zk = await connect(server.connectString);
  onTestFinished(async () => {
    await zk.close();
    await server.close();
  });
  await build(zk, '/r', DATA);
  const tree = treeOf(zk);
  const { znodes } = await readSubtree(tree, '/r');
  const earlier: Earlier = {
    root: '/r',
    znodes: znodes.map((one) => ({ ...one, czxid: one.stat.czxid })),
    ancestors: [],
    zxid: Math.max(...znodes.map(({ stat }) => stat.czxid)),
    timeMs: Math.max(...znodes.map(({ stat }) => stat.ctime)),
    explained: new Set(),
  };
  /** The same point, except that the source has other facts about /r/b. */
  const withB = (change: (b: EarlierZnode) => Partial<EarlierZnode>): Earlier => ({
    ...earlier,
    znodes: earlier.znodes.map((one) => (one.path === '/r/b' ? { ...one, ...change(one) } : one)),
  });
  const plan = async (options: UndoOptions = {}, source = earlier) =>
    checked(source, tree, options);
  const undo = async (options: UndoOptions = {}, source = earlier) => {
    const planned = await plan(options, source);
    await applyUndo(source, planned.write, options);
    for (const { path, stat } of planned.write.targets) {
      if (stat === undefined) continue;
      const { version, aversion } = stat;
      expect(await zk.exists(path), `the planned versions of ${path}`).toMatchObject({
        version,
        aversion,
      });
    }
    return planned;
  };
  return { server, zk, tree, earlier, withB, plan, undo };
}

it.each([
  ['by default', {}, DATA, ['/r/a', '/r/a/x', '/r/b data', '/r/new', '/r/new/child']],
  [
    'with keepsNew',
    { keepsNew: true },
    { ...DATA, '/new': '', '/new/child': '' },
    ['/r/a', '/r/a/x', '/r/b data'],
  ],
  [
    'with onlyMissing',
    ONLY_MISSING,
    { ...DATA, '/b': 'wrong', '/new': '', '/new/child': '' },
    ['/r/a', '/r/a/x'],
  ],
])('writes what it shows, %s', async (_, options, expected, shown) => {
  const { zk, undo } = await setUp();
  await zk.deleteRecursive('/r/a');
  await zk.setData('/r/b', 'wrong');
  await build(zk, '/r/new', { '/child': '' });
  const { differences } = await undo(options);
  expect(differences.map(({ path, fields }) => [path, ...fields].join(' '))).toEqual(shown);
  expect(differences.filter(({ note }) => note !== undefined)).toEqual([]);
  expect(await contents(zk, '/r')).toEqual(expected);
});

it('recreates a subtree that is gone, and then has nothing to write', async () => {
  const { zk, plan, undo } = await setUp();
  await zk.deleteRecursive('/r');
  await undo();
  expect(await contents(zk, '/r')).toEqual(DATA);
  expect(await plan()).toMatchObject({ write: { changes: [] }, contradiction: null });
});

it.each([
  [{}, ['/r/a', '/r/new/deep/lock']],
  [{ keepsNew: true }, ['/r/a']],
])(
  'with %j, leaves ephemerals and their ancestors, and names those in the way',
  async (options, named) => {
    const { zk, undo } = await setUp();
    await zk.deleteRecursive('/r/a');
    await zk.createRecursive('/r/new/deep');
    for (const path of ['/r/a', '/r/b/lock', '/r/new/deep/lock'])
      await zk.create(path, 'e', { ephemeral: true });
    const before = await contents(zk, '/r');
    await zk.setData('/r/b', 'wrong');
    expect((await undo(options)).inTheWay.toSorted()).toEqual(named);
    expect(await contents(zk, '/r')).toEqual(before);
  },
);

it.each([
  // The live znode's writes, or null if it is gone; the highest later version; the result.
  ['was deleted unchanged', null, undefined, 0],
  ['was changed and deleted', null, 5, 6],
  ['is unchanged', [], undefined, 0],
  ['has other data', ['wrong'], undefined, 2],
  ['has its data again', ['wrong', '3'], 2, 2],
  ['has its data at a version that other data had', ['3'], 5, 6],
])('gives a znode that %s a version that no other data had', async (_, writes, later, version) => {
  const { zk, withB, undo } = await setUp();
  if (writes === null) await zk.delete('/r/b');
  for (const text of writes ?? []) await zk.setData('/r/b', text);
  await undo(
    {},
    withB(() => ({ laterVersion: later })),
  );
  expect(await zk.exists('/r/b')).toMatchObject({ version, aversion: 0 });
  expect(await contents(zk, '/r')).toEqual(DATA);
});

it.each([
  ['was changed and deleted', null, 5, 6],
  ['has another ACL', [29], undefined, 2],
  ['has its ACL again', [29, 31], 2, 2],
  ['has its ACL at a version that another ACL had', [31], 5, 6],
])(
  'gives a znode that %s an ACL version that no other ACL had',
  async (_, perms, later, aversion) => {
    const { zk, withB, undo } = await setUp();
    if (perms === null) await zk.delete('/r/b');
    for (const one of perms ?? []) await zk.setACL('/r/b', world(one));
    await undo(
      {},
      withB(() => ({ laterAversion: later })),
    );
    expect(await zk.getACL('/r/b')).toMatchObject({
      acl: world(31),
      stat: { version: 0, aversion },
    });
  },
);

it.each([
  [undefined, 2],
  [2, 3],
])(
  'completes an ACL one version too low, if the later version is %s, at %i',
  async (later, aversion) => {
    const { zk, withB, undo } = await setUp();
    await zk.setACL('/r/b', world(29));
    await undo(
      {},
      withB(({ stat }) => ({ stat: { ...stat, aversion: 2 }, laterAversion: later })),
    );
    expect(await zk.getACL('/r/b')).toMatchObject({ acl: world(31), stat: { aversion } });
  },
);

it('raises the version of a znode that another client has created again', async () => {
  const { zk, withB, undo } = await setUp();
  await undo(
    {},
    withB(({ stat }) => ({ stat: { ...stat, version: 5 } })),
  );
  expect((await zk.exists('/r/b'))?.version).toBe(6);
});

it('counts the earlier state against the limit on the heap', async () => {
  const { plan } = await setUp();
  // The live subtree alone takes more than three znodes' worth, and the earlier one takes two.
  await expect(plan({ heapBytesMax: 5 * ZNODE_HEAP_BYTES })).rejects.toThrow('too large');
  expect((await plan({ heapBytesMax: 7 * ZNODE_HEAP_BYTES })).differences).toEqual([]);
});

it('warns if it cannot guard the existing znodes, unless it leaves them alone', async () => {
  const { zk, earlier } = await setUp();
  await zk.deleteRecursive('/r/a');
  await zk.delete('/r/b');
  await zk.setACL('/r', world(15));
  const notesOf = async (options: UndoOptions) =>
    (await planUndo(earlier, treeOf(zk, 200), options)).write.notes.join();
  expect(await notesOf({})).toContain('existing znodes of /r');
  expect(await notesOf(ONLY_MISSING)).toBe('');
});

it('recreates an unreadable znode only if an interrupted run can have created it', async () => {
  const { zk, tree, earlier } = await setUp();
  await zk.setACL('/r/b', world(30));
  await tree.guard('/r', GuardAction.blockAll, 'undo');
  await expect(planUndo(earlier, tree)).rejects.toThrow('cannot read /r/b');
  // A run that has znodes left to delete has not changed the ACL of an existing znode yet.
  await zk.create('/r/new');
  const { targets } = (await planUndo(earlier, tree)).write;
  expect(targets.filter(({ isRecreated }) => isRecreated)).toMatchObject([{ path: '/r/b' }]);
});

it('finishes the work of an interrupted run, whose guard blocks reads', async () => {
  const { server, zk, undo } = await setUp();
  await zk.setData('/r/b', 'wrong');
  const interrupted = await connect(server.connectString);
  await treeOf(interrupted).guard('/r', GuardAction.blockAll, 'undo');
  await interrupted.close();
  await undo();
  expect(await contents(zk, '/r')).toEqual(DATA);
});

it("sends none of Quoll's own requests to ZooKeeper", async () => {
  const { zk, tree, earlier } = await setUp();
  await zk.setData('/r/b', 'wrong');
  const older = { ...plain(tree), getExact: () => Promise.reject(new Error('unknown opcode')) };
  await applyUndo(earlier, (await checked(earlier, older)).write);
  expect(await contents(zk, '/r')).toEqual(DATA);
});

it('counts the znodes of a transaction whose reply was lost', async () => {
  const { zk, earlier } = await setUp();
  const tree = treeOf(zk, 200);
  await zk.deleteRecursive('/r');
  const first = await checked(earlier, tree, ONLY_MISSING);
  let losses = 0;
  const commit: typeof tree.commit = async (changes) => {
    await tree.commit(changes);
    if (losses++ === 0) throw new SubtreeError('connectionLoss', 'lost');
  };
  const created = await applyUndo(
    earlier,
    { ...first.write, tree: { ...tree, commit } },
    ONLY_MISSING,
  );
  expect([created, await contents(zk, '/r')]).toEqual([4, DATA]);
});

it('with onlyMissing, gives a missing znode a new version, and leaves those of the others', async () => {
  const { zk, earlier, undo } = await setUp();
  await zk.delete('/r/b');
  const znodes = earlier.znodes.map((one) => ({ ...one, laterVersion: 5 }));
  await undo(ONLY_MISSING, { ...earlier, znodes });
  expect([(await zk.exists('/r/a'))?.version, (await zk.exists('/r/b'))?.version]).toEqual([0, 6]);
});

it('finds an old znode that the source lacks, or has from another creation', async () => {
  const { tree, earlier, withB } = await setUp();
  const found = async (source: Earlier) => (await planUndo(source, tree)).contradiction;
  const { czxid, stat } = earlier.znodes.find(({ path }) => path === '/r/b') as EarlierZnode;
  const lacking = { ...earlier, znodes: earlier.znodes.filter(({ path }) => path !== '/r/b') };
  expect(await found(earlier)).toBeNull();
  expect(await found(lacking)).toBe('/r/b');
  expect(await found(withB(() => ({ czxid: czxid + 100 })))).toBe('/r/b');
  expect(await found(withB(() => ({ stat: { ...stat, ctime: stat.ctime + 1 } })))).toBe('/r/b');
  expect(await found({ ...lacking, explained: new Set([`${czxid} ${stat.ctime}`]) })).toBeNull();
  expect(await found({ ...lacking, explained: new Set([`${czxid} 0`]) })).toBe('/r/b');
  // By its zxid the znode is newer than the source, and leaders' clocks may differ by five minutes.
  const later = (ms: number) => ({ zxid: czxid - 1, timeMs: stat.ctime + ms });
  expect(await found({ ...lacking, ...later(300_000) })).toBeNull();
  expect(await found({ ...lacking, ...later(300_001) })).toBe('/r/b');
  expect(await found({ ...earlier, ...later(300_001) })).toBeNull();
});

it('does not expect an old ephemeral znode in the source', async () => {
  const { zk, plan, earlier } = await setUp();
  await zk.create('/r/lock', '', { ephemeral: true });
  expect((await plan({}, { ...earlier, zxid: Number(zk.lastZxid) })).contradiction).toBeNull();
});

it.each(['/r/b', '/r/new'])('writes nothing if %s changes after the plan', async (path) => {
  const { zk, earlier, plan } = await setUp();
  await zk.setData('/r/b', 'wrong');
  await zk.create('/r/new');
  const recreate = async () => {
    await zk.delete(path);
    await zk.create(path, 'theirs');
  };
  for (const change of [() => zk.setACL(path, world(31)), recreate, recreate]) {
    const planned = await plan();
    await change();
    const before = await contents(zk, '/r');
    await expect(applyUndo(earlier, planned.write)).rejects.toThrow(
      `another client changed ${path}`,
    );
    expect(await contents(zk, '/r')).toEqual(before);
  }
});

it('syncs before it looks for changes after the plan, as its server may lag', async () => {
  const { zk, tree, earlier, plan } = await setUp();
  await zk.setData('/r/b', 'wrong');
  const { write } = await plan();
  let syncs = 0;
  // The first sync precedes the guards, so it cannot show every change.
  const sync = async () => void (++syncs > 1 && (await zk.setACL('/r/b', world(31))));
  await expect(applyUndo(earlier, { ...write, tree: { ...tree, sync } })).rejects.toThrow(
    'another client changed /r/b',
  );
});

it('keeps a change after the plan to a znode that it does not write', async () => {
  const { zk, earlier, plan } = await setUp();
  await zk.setData('/r/b', 'wrong');
  const planned = await plan();
  await zk.setData('/r/a', 'theirs');
  await applyUndo(earlier, planned.write);
  expect(await contents(zk, '/r')).toEqual({ ...DATA, '/a': 'theirs' });
});

it('plans again if a missing znode appears, and recreates only what it has shown', async () => {
  const { zk, earlier, plan } = await setUp();
  await zk.deleteRecursive('/r/a');
  const first = await plan(ONLY_MISSING);
  await zk.create('/r/a', 'theirs');
  await zk.delete('/r/b');
  expect(await applyUndo(earlier, first.write, ONLY_MISSING)).toBe(1);
  expect(await contents(zk, '/r')).toEqual({ '': 'root', '/a': 'theirs', '/a/x': '2' });
});

it('counts the znodes that an outdated plan has already recreated', async () => {
  const { zk, earlier } = await setUp();
  await zk.deleteRecursive('/r/a');
  await zk.delete('/r/b');
  const tree = intercepted(treeOf(zk, 120), async (changes) => {
    const isOutdated = changes.some(({ path }) => path === '/r/b');
    if (isOutdated && !(await zk.exists('/r/b'))) await zk.create('/r/b', 'theirs');
  });
  const first = await checked(earlier, tree, ONLY_MISSING);
  expect(await applyUndo(earlier, first.write, ONLY_MISSING)).toBe(2);
  expect(await contents(zk, '/r')).toEqual({ ...DATA, '/b': 'theirs' });
});

it('does not count the children that raise a counter as recreated znodes', async () => {
  const { zk, tree, withB } = await setUp();
  const [source, older] = [withB(() => ({ counter: 3 })), plain(tree)];
  for (const path of ['/r/a/x', '/r/b']) await zk.delete(path);
  const first = await checked(source, older, ONLY_MISSING);
  await zk.create('/r/a/x');
  expect(await applyUndo(source, first.write, ONLY_MISSING)).toBe(1);
  expect(await zk.create('/r/b/n-', '', { sequential: true })).toBe('/r/b/n-0000000003');
});

it.each([
  ['ten plans that other clients outdate', new ConcurrentWriteError('outdated'), 10],
  ['any other error', new Error('broken'), 1],
])('gives up after %s', async (_, error, expected) => {
  const { zk, tree, earlier, plan } = await setUp();
  await zk.delete('/r/b');
  let attempts = 0;
  const failing = intercepted(tree, () => {
    attempts++;
    throw error;
  });
  const { write } = await plan(ONLY_MISSING);
  const recreated = applyUndo(earlier, { ...write, tree: failing }, ONLY_MISSING);
  await expect(recreated).rejects.toThrow(error.message);
  expect(attempts).toBe(expected);
});
