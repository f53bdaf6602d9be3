import { afterAll, expect, it } from 'vitest';
import {
  build,
  exactly,
  intercepted,
  plain,
  raise,
  treeOf,
} from '../../../test/kit/subtree.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { GUARD_CLIENT_SHARE, GUARDS_MAX } from '../base/limits.ts';
import { VERSION_MIN } from '../base/znode-version.ts';
import { GuardAction } from '../protocol/exact.ts';
import { checkPlan } from './check.ts';
import { dumpLines, parseDump } from './dump-file.ts';
import { SubtreeError } from './errors.ts';
import { releaseGuards } from './guard.ts';
import { moveSubtree } from './move.ts';
import { sortByPath } from './pace.ts';
import { readSubtree } from './read.ts';
import { applyUndo, planUndo } from './undo.ts';
import { copySubtree, writeSubtree } from './write.ts';

const server = await startServer({ config: { extendedTypesEnabled: true, enforceQuota: true } });
const [zk, other] = [await connect(server.connectString), await connect(server.connectString)];
const tree = treeOf(zk);
const small = treeOf(zk, 600);
const at = (path: string, via = tree) => ({ tree: via, path });
const world = (perms: number) => [{ scheme: 'world', id: 'anyone', perms }];

afterAll(async () => {
  await Promise.all([zk.close(), other.close()]);
  await server.close();
});

async function application(root: string) {
  await build(zk, root, { '/queue': '', '/closed/child': 'x', '/config': '1' });
  await raise(zk, `${root}/queue`, 2 ** 30 + 5);
  await zk.create(`${root}/queue/n-`, '', { sequential: true });
  await zk.create(`${root}/box`, '', { mode: 'container' });
  await zk.create(`${root}/lease`, 'x', { ttlMs: 3_600_000 });
  await zk.setData(`${root}/config`, '2');
  await zk.setACL(`${root}/config`, world(31));
  return exactly(zk, root);
}

it.each([
  ['one multi', '/one', tree],
  ['several', '/several', small],
])('copies exactly in %s, also below a parent that denies creates', async (_, root, via) => {
  await application(root);
  await zk.setACL(`${root}/closed`, world(1));
  const expected = await exactly(zk, root);
  await copySubtree(at(root), at(`${root}-copy`, via), { exact: true });
  expect(await exactly(zk, `${root}-copy`)).toEqual(expected);
  expect((await tree.announcement())?.guards).toEqual([]);
});

const WRAPPED = VERSION_MIN + 5;

function createAt(path: string, { version = 0, aversion = 0, perms = 31, text = '' }) {
  const exact = {
    counter: 0,
    stat: { version, aversion, ctime: 1, mtime: 1 },
    advancesParent: true,
  };
  return tree.commit([{ kind: 'create', path, data: Buffer.from(text), acl: world(perms), exact }]);
}

/** Copies `root` exactly over `root-copy`, and returns the notes. */
async function overwrite(root: string) {
  const notes: string[] = [];
  const onNote = (note: string) => notes.push(note);
  await copySubtree(at(root), at(`${root}-copy`), {
    exact: true,
    existing: 'overwrite',
    onNote,
  });
  return notes;
}

it.each([
  ['/wrap-data', { version: WRAPPED }, {}, true],
  ['/wrap-acl-once', { aversion: VERSION_MIN, perms: 29 }, {}, true],
  ['/wrap-acl', { aversion: WRAPPED }, {}, true],
  ['/wrap-unwritable', { version: WRAPPED, perms: 29 }, { perms: 29 }, false],
])('copies the wrapped version of %s, or says that it cannot', async (root, from, to, isExact) => {
  await createAt(root, from);
  await createAt(`${root}-copy`, to);
  expect(await overwrite(root)).toEqual(isExact ? [] : [expect.stringContaining('has wrapped')]);
  const { version, aversion } = await zk.exists(root);
  if (isExact) expect(await zk.exists(`${root}-copy`)).toMatchObject({ version, aversion });
});

it('does not take a wrapped ACL version back to 0', async () => {
  await createAt('/young', { perms: 29, text: 'new' });
  await createAt('/young-copy', { aversion: WRAPPED });
  await overwrite('/young');
  expect((await zk.exists('/young-copy'))?.aversion).toBe(WRAPPED + 1);
});

it('says where a copy cannot keep a version', async () => {
  await build(zk, '/ids', { '/fresh': '' });
  await createAt('/ids/used', { version: 7 });
  await zk.createRecursive('/ids-denied/used', '', { acl: world(15) });
  const notes: string[] = [];
  const options = { existing: 'merge', acl: false, onNote: (n) => notes.push(n) } as const;
  await copySubtree(at('/ids/fresh'), at('/ids-fresh', plain(tree)), options);
  await copySubtree(at('/ids'), at('/ids-old', plain(tree)), options);
  await copySubtree(at('/ids'), at('/ids-denied'), options);
  expect(notes).toEqual([
    expect.stringMatching(/cannot set versions.*: \/ids-old\/used$/),
    expect.stringMatching(/admin permission.*: \/ids-denied\/used$/),
  ]);
});

it('loads an exact dump exactly', async () => {
  const expected = await application('/dumped');
  const text = [...dumpLines(await readSubtree(tree, '/dumped'), true)].join('');
  const dump = await parseDump(Buffer.from(text));
  await writeSubtree(dump, at('/loaded'), { exact: true });
  expect(await exactly(zk, '/loaded')).toEqual(expected);
  const bad = Buffer.from(text.replace('"counter": 5', '"counter": -5'));
  await expect(parseDump(bad)).rejects.toThrow('"counter" of /dumped is not an integer');
});

it.each([
  ['in one multi', '/near', tree],
  ['between sessions', '/far', treeOf(other)],
])('moves exactly %s, with the quota', async (_, root, via) => {
  const expected = await application(root);
  await zk.setQuota(`${root}/closed`, { hardCount: 9 });
  await moveSubtree(at(root), at(`${root}-moved`, via));
  expect(await exactly(zk, `${root}-moved`)).toEqual(expected);
  const quota = { limits: { hardCount: 9 }, used: { count: 2, bytes: 1 } };
  expect(await zk.getQuota(`${root}-moved/closed`)).toEqual(quota);
  expect(await zk.exists(`/zookeeper/quota${root}`)).toBeNull();
});

it('refuses a move whose counter would stay too low, and says what else differs', async () => {
  await application('/stuck');
  const notes: string[] = [];
  const move = (force: boolean) =>
    moveSubtree(at('/stuck'), at('/unstuck', plain(tree)), { force, onNote: (n) => notes.push(n) });
  await expect(move(false)).rejects.toMatchObject({ code: 'lowCounter' });
  expect(notes.join()).toMatch(
    /cannot set versions.*sequence counter of 1 znode.*: \/unstuck\/queue/,
  );
  expect(await zk.exists('/unstuck')).toBeNull();
  expect(await move(true)).toMatchObject({ kept: [] });
});

it('raises a counter step by step without the admin permission', async () => {
  await zk.create('/steps');
  await raise(zk, '/steps', 700);
  await zk.create('/steps-copy', '', { acl: world(15) });
  await copySubtree(at('/steps'), at('/steps-copy'), { existing: 'merge', acl: false });
  expect(await exactly(zk, '/steps-copy')).toMatchObject({ '': { counter: 700 } });
});

it('guards only what it creates, and stops when it loses the guard', async () => {
  await application('/guarded/app');
  await zk.create('/live');
  const seen: unknown[] = [];
  const racing = intercepted(small, async (changes) => {
    if (!changes.some(({ path }) => path === '/live/app/queue')) return;
    for (const path of ['/live/app/intruder', '/live/neighbour'])
      seen.push(await other.create(path).catch((error) => error.code));
    await releaseGuards(treeOf(other), '/live');
  });
  const copied = copySubtree(at('/guarded'), at('/live', racing), { existing: 'merge' });
  await expect(copied).rejects.toThrow('released or taken over');
  expect(seen).toEqual([-7, '/live/neighbour']);
});

/** Tries a write beside each znode that `small` creates below an earlier transaction's. */
function intruded(root: string) {
  const outcomes = new Set<unknown>();
  const via = intercepted(small, async (changes) => {
    for (const { kind, path } of changes) {
      const parent = path.slice(0, path.lastIndexOf('/'));
      if (
        kind !== 'create' ||
        !parent.startsWith(`${root}/`) ||
        changes.some((one) => one.kind === kind && one.path === parent)
      )
        continue;
      outcomes.add(await other.setData(parent, 'intruder').catch((error) => error.code));
      await other.getChildren(root);
    }
  });
  return { via, outcomes };
}

it('guards more new subtrees than a client may at once, without the admin permission', async () => {
  const many = zk.multi().create('/forest');
  for (let i = 0; i < 70; i++) {
    many.create(`/forest/t${i}`);
    for (let k = 0; k < 3; k++) many.create(`/forest/t${i}/k${k}`, 'x'.repeat(80));
  }
  await many.commit();
  await zk.create('/planted', '', { acl: world(15) });
  const { via, outcomes } = intruded('/planted');
  await copySubtree(at('/forest'), at('/planted', via), { existing: 'merge', acl: false });
  expect([...outcomes]).toEqual([-7]);
  expect(await zk.getAllChildrenNumber('/planted')).toBe(280);
  expect((await tree.announcement())?.guards).toEqual([]);
});

it('undoes without the admin permission: guards what it recreates, and says so in the plan', async () => {
  await zk.create('/humble', '', { acl: world(15) });
  for (const name of ['a', 'b']) await application(`/humble/${name}`);
  const { znodes } = await readSubtree(tree, '/humble');
  const earlier = {
    root: '/humble',
    znodes: znodes.map((one) => ({ ...one, czxid: one.stat.czxid })),
    ancestors: [],
    zxid: Number(zk.lastZxid),
    timeMs: 0,
    explained: new Set<string>(),
  };
  for (const name of ['a', 'b']) await zk.deleteRecursive(`/humble/${name}`);
  const { via, outcomes } = intruded('/humble');
  const plan = await planUndo(earlier, via);
  expect(plan.write.notes).toEqual([expect.stringContaining('existing znodes of /humble')]);
  const notes: string[] = [];
  await applyUndo(earlier, await checkPlan(plan.write, { command: 'undo' }), {
    onNote: (note) => notes.push(note),
  });
  expect([[...outcomes], notes]).toEqual([[-7], []]);
  expect(await zk.getAllChildrenNumber('/humble')).toBe(znodes.length - 1);
});

it('writes nothing, and says why, when its client has too many guards', async () => {
  await application('/crowded');
  const paths = Array.from({ length: GUARD_CLIENT_SHARE * GUARDS_MAX }, (_, i) => `/full/${i}`);
  await Promise.all(paths.map((path) => treeOf(other).guard(path, GuardAction.blockWrites, 'cp')));
  const copy = () => copySubtree(at('/crowded'), at('/crowded-copy', small));
  await expect(copy()).rejects.toThrow('too many guards');
  expect(await zk.exists('/crowded-copy')).toBeNull();
  const neighbour = await connect(server.connectString);
  await neighbour.addAuth('digest', 'neighbour:secret');
  await copySubtree(at('/crowded'), at('/crowded-neighbour', treeOf(neighbour, 600)));
  await neighbour.close();
  await releaseGuards(tree, '/full');
  expect((await copy()).created).toContain('/crowded-copy');
});

it.each([true, false])('continues after a lost transaction (applied: %s)', async (isApplied) => {
  const root = `/lost-${isApplied}`;
  const expected = await application(root);
  let losses = 0;
  const commit: typeof small.commit = async (changes) => {
    const isLost = changes.some(({ path }) => path === `${root}-copy/config`) && losses++ === 0;
    if (!isLost || isApplied) await small.commit(changes);
    if (!isLost) return;
    await server.expire(zk);
    throw new SubtreeError('connectionLoss', 'lost');
  };
  await copySubtree(at(root), at(`${root}-copy`, { ...small, commit }), { exact: true });
  expect(await exactly(zk, `${root}-copy`)).toEqual(expected);
  expect((await tree.announcement())?.guards).toEqual([]);
});

it('reads a subtree as of one zxid while a client writes', async () => {
  await zk.create('/busy');
  const many = zk.multi();
  for (let i = 0; i < 600; i++) many.create(`/busy/k${i}`, 'x'.repeat(1_500));
  await many.commit();
  let isDone = false;
  const writer = (async () => {
    for (let i = 0; !isDone; i++)
      await other.multi().setData('/busy/k0', `${i}`).setData('/busy/k599', `${i}`).commit();
  })();
  for (let i = 0; i < 3; i++) {
    const { znodes } = await readSubtree(tree, '/busy');
    expect([znodes.length, znodes[1]?.stat.version]).toEqual([601, znodes[600]?.stat.version]);
  }
  isDone = true;
  await writer;
});

it.each([true, false])(
  'lists what single reads return, also to a spread, with acl=%s',
  async (acl) => {
    const root = `/listed-${acl}`;
    await tree.commit([{ kind: 'create', path: root, data: null, acl: world(31) }]);
    await zk.create(`${root}/empty`, '');
    await zk.create(`${root}/ephemeral`, 'text', { mode: 'ephemeral' });
    await zk.create(`${root}/large`, Buffer.alloc(100_000, 'abc'), { acl: world(1) });
    await zk.create(`${root}/timed`, 'text', { ttlMs: 600_000 });
    const read = async (via: typeof tree) => {
      const { znodes } = await readSubtree(via, root, { acl });
      return znodes.map(({ data, ...rest }) => ({ ...rest, data: data && Buffer.from(data) }));
    };
    const listed = await read(tree);
    expect(listed.map(({ data }) => data?.length)).toEqual([undefined, 0, 4, 100_000, 4]);
    expect(listed).toEqual(await read({ ...tree, list: async () => null }));
  },
);

it('sorts more paths than one run holds', async () => {
  const paths = Array.from({ length: 10_000 }, (_, i) => ({ path: `/n-${(i * 7_919) % 10_000}` }));
  expect((await sortByPath(paths)).every(({ path }, i) => path === `/n-${i}`)).toBe(true);
});
