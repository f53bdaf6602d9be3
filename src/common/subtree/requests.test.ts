// How many requests a delete, a move and a mirror send, and what they do if a batch fails.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { contents, intercepted, plain, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import type { Client } from '../../client/client.ts';
import { ClientSession } from '../../client/core/session.ts';
import { Multi } from '../../client/multi.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { LargeMessageMonitor } from '../../server/port/monitoring/large-messages.ts';
import { Op } from '../protocol/constants.ts';
import { checkPlan } from './check.ts';
import { deleteSubtree } from './delete.ts';
import { FOLLOWING, SubtreeMirror } from './mirror.ts';
import { moveSubtree } from './move.ts';
import { planCopy } from './plan.ts';
import { readSubtree } from './read.ts';
import { requestBytes } from './tree.ts';
import { applyPlan } from './write.ts';

vi.mock('../base/limits.ts', async (original) => ({
  ...(await original()),
  RECURSIVE_DELETE_ZNODES_MAX: 500,
}));

const LIKE_ZOOKEEPER = { 'quoll.keeperExtensions': false };
const READ_ONLY = [{ scheme: 'world', id: 'anyone', perms: 1 }];
/** Eight windows of a move, and four of the client. */
const LEAVES = 1_024;

async function started(config = {}, options = {}) {
  const server = await startServer({ config });
  onTestFinished(() => server.close());
  const open = async (given: object) => {
    const zk = await connect(server.connectString, given);
    onTestFinished(() => zk.close());
    return zk;
  };
  const other = await open({});
  await fill(other, LEAVES);
  return { zk: await open(options), other };
}

async function fill(zk: Client, leaves: number): Promise<void> {
  const multi = zk.multi().create('/p');
  for (let i = 0; i < leaves; i++) multi.create(`/p/${i}`, `data ${i}`);
  await multi.commit();
}

/** Returns a function that counts the requests with some opcodes, or all of them. */
function recordRequests() {
  const submit = vi.spyOn(ClientSession.prototype, 'submit');
  onTestFinished(() => submit.mockRestore());
  return (...opcodes: number[]) =>
    submit.mock.calls.filter(([{ op }]) => opcodes.length === 0 || opcodes.includes(op)).length;
}

/** Runs `step` before the client's second batch. The first multi is its check of permissions. */
function beforeSecondBatch(step: () => Promise<unknown>): void {
  const { commit } = Multi.prototype;
  let commits = 0;
  const spy = vi.spyOn(Multi.prototype, 'commit').mockImplementation(async function (options) {
    if (++commits === 3) await step();
    return commit.call(this, options);
  });
  onTestFinished(() => spy.mockRestore());
}

describe('deleteRecursive', () => {
  it('lists and deletes in batches', async () => {
    const { zk } = await started();
    const sent = recordRequests();
    await zk.deleteRecursive('/p');
    expect([sent(Op.multiRead), sent(Op.multi), sent(Op.delete), sent()]).toEqual([4, 5, 1, 15]);
    expect(await zk.exists('/p')).toBeNull();
  });

  it('sends no multiRead to a server that does not announce it', async () => {
    const { zk } = await started(LIKE_ZOOKEEPER);
    const sent = recordRequests();
    await zk.deleteRecursive('/p');
    expect([sent(Op.multiRead), sent(Op.multi), sent(Op.delete)]).toEqual([0, 5, 1]);
    expect(await zk.exists('/p')).toBeNull();
  });

  it.each([
    ['request', {}, { maxRequestBytes: 1_000 }],
    ['reply', {}, { maxFrameBytes: 10_000 }],
    ['request on the server', { 'jute.maxbuffer': 4_096 }, {}],
  ])('works with a low limit for a %s', async (_, config, options) => {
    const server = await startServer({ config });
    onTestFinished(() => server.close());
    await using zk = await connect(server.connectString, options);
    await zk.create('/p');
    await Promise.all(Array.from({ length: 600 }, (_, i) => zk.create(`/p/${i}`)));
    await zk.deleteRecursive('/p');
    expect(await zk.exists('/p')).toBeNull();
  });

  it('names an unreadable znode, and deletes nothing', async () => {
    const { zk, other } = await started();
    await other.setACL('/p/7', [{ scheme: 'world', id: 'anyone', perms: 30 }]);
    const refusal = { name: 'NoAuthError', path: '/p/7', isOutcomeUnknown: false };
    await expect(zk.deleteRecursive('/p')).rejects.toMatchObject(refusal);
    expect(await zk.getChildren('/p')).toHaveLength(LEAVES);
  });

  it('repeats only the batch in which another client has deleted a znode', async () => {
    const { zk, other } = await started();
    const last = (await other.getChildren('/p'))[0];
    beforeSecondBatch(() => other.delete(`/p/${last}`));
    const sent = recordRequests();
    await zk.deleteRecursive('/p');
    expect(sent(Op.delete)).toBe(1 + 256 + 1);
    expect(await zk.exists('/p')).toBeNull();
  });

  it('also deletes a znode that another client adds', async () => {
    const { zk, other } = await started();
    const last = (await other.getChildren('/p'))[0];
    beforeSecondBatch(() => other.create(`/p/${last}/new`));
    await zk.deleteRecursive('/p');
    expect(await zk.exists('/p')).toBeNull();
  });

  it('counts the batches before a refusal', async () => {
    const { zk, other } = await started();
    beforeSecondBatch(() => other.setACL('/p', READ_ONLY));
    await expect(zk.deleteRecursive('/p')).rejects.toThrow('256 of its znodes are gone');
    expect(await zk.getChildren('/p')).toHaveLength(LEAVES - 256);
  });
});

describe('deleteSubtree', () => {
  it('deletes in batches, and counts only what it has deleted itself', async () => {
    const { zk, other } = await started();
    const sent = recordRequests();
    await deleteSubtree(treeOf(zk), '/p');
    expect(sent(Op.multi)).toBe(8 + 1);
    await fill(other, LEAVES);
    let raced: Promise<unknown> | undefined;
    const tree = intercepted(treeOf(zk), () => {
      raced ??= Promise.all([other.delete('/p/1'), other.create('/p/new')]);
      return raced;
    });
    await expect(deleteSubtree(tree, '/p')).rejects.toThrow(`${LEAVES - 1} of its znodes are gone`);
    expect(await zk.getChildren('/p')).toEqual(['new']);
  });
});

describe('moveSubtree in one session', () => {
  const move = (tree: ReturnType<typeof treeOf>) =>
    moveSubtree({ tree, path: '/p' }, { tree, path: '/q' });

  it('compares and deletes each window in one multi', async () => {
    const { zk, other } = await started();
    await other.create('/p/7/gone');
    await other.delete('/p/7/gone');
    const before = await contents(zk, '/p');
    const sent = recordRequests();
    expect(await move(treeOf(zk))).toMatchObject({ deleted: LEAVES + 1, kept: [], revived: [] });
    expect([sent(Op.multiRead), sent(Op.multi)]).toEqual([0, 8 + 1 + 2]);
    expect([await contents(zk, '/p'), await contents(zk, '/q')]).toEqual([{}, before]);
  });

  it('keeps each znode that changes, or whose copy goes, just before its deletion', async () => {
    const { zk, other } = await started();
    const races = {
      '/p/1': () => other.setData('/p/1', 'new'),
      '/p/2': () => other.multi().delete('/p/2').create('/p/2', 'new').commit(),
      '/p/3': () => other.create('/p/3/child'),
      '/p/4': () => other.multi().create('/p/4/child').delete('/p/4/child').commit(),
      '/p/5': () => other.setACL('/p/5', [{ scheme: 'world', id: 'anyone', perms: 15 }]),
      '/p/6': () => other.delete('/q/6'),
      '/p/7': () => other.create('/q/7/.quoll-move-opposite', '', { ephemeral: true }),
    };
    let raced: Promise<unknown> | undefined;
    const tree = intercepted(treeOf(zk), (changes) => {
      if (changes.some(({ path }) => path in races))
        raced ??= Promise.all(Object.values(races).map((race) => race()));
      return raced;
    });
    const { kept, deleted } = await move(tree);
    expect([kept.toSorted(), deleted]).toEqual([Object.keys(races), LEAVES - 7]);
    expect(await zk.getChildren('/p')).toHaveLength(7);
  });
});

it('a mirror compares ZooKeeper by its stats, and reads only what has changed', async () => {
  const { zk, other } = await started();
  const from = { tree: plain(treeOf(zk)), path: '/p' };
  const to = { tree: treeOf(zk), path: '/q' };
  const source = await readSubtree(from.tree, from.path);
  const plan = await checkPlan(await planCopy(source, to, FOLLOWING), FOLLOWING);
  await applyPlan(plan, FOLLOWING);
  const facts = { isSourceExact: false, isFromKeeper: false, acceptsTtls: true, hasQuota: false };
  const mirror = new SubtreeMirror(from, to, facts);
  await mirror.start(plan);
  await other.setACL('/p/1', READ_ONLY);
  await other.multi().setData('/p/2', 'new').create('/p/new').commit();
  const sent = recordRequests();
  const znodes = await mirror.readSource(true);
  expect(sent(Op.getACL)).toBe(3);
  expect(sent()).toBeLessThan(LEAVES + 20);
  await mirror.updateAll(znodes);
  expect(await contents(zk, '/q')).toEqual(await contents(zk, '/p'));
  expect((await to.tree.getAcl('/q/1')).acl).toEqual(READ_ONLY);
});

describe('moveSubtree between sessions', () => {
  /** Two for each window and for the root, a check of permissions, and the copy. */
  const MOVE_MULTIS = 2 * (8 + 1) + 2;
  const move = (tree: ReturnType<typeof treeOf>) =>
    moveSubtree({ tree, path: '/p' }, { tree: { ...tree }, path: '/q' });

  it('marks, compares and deletes in batches', async () => {
    const { zk } = await started();
    const before = await contents(zk, '/p');
    const sent = recordRequests();
    expect(await move(treeOf(zk))).toMatchObject({ deleted: LEAVES + 1, kept: [], revived: [] });
    expect([sent(Op.multiRead), sent(Op.multi)]).toEqual([2 * 8, MOVE_MULTIS]);
    expect(sent()).toBeLessThan(100);
    expect([await contents(zk, '/p'), await contents(zk, '/q')]).toEqual([{}, before]);
  });

  it('sends no multiRead to ZooKeeper', async () => {
    const { zk } = await started(LIKE_ZOOKEEPER);
    const sent = recordRequests();
    expect(await move(plain(treeOf(zk)))).toMatchObject({ deleted: LEAVES + 1 });
    expect([sent(Op.multiRead), sent(Op.multi)]).toEqual([0, MOVE_MULTIS]);
  });

  it('keeps only the znode of a batch that another client has changed', async () => {
    const { zk, other } = await started();
    const tree = intercepted(treeOf(zk), (changes) =>
      changes.some(({ path }) => path === '/p/7') ? other.setData('/p/7', 'new') : null,
    );
    expect(await move(tree)).toMatchObject({ deleted: LEAVES - 1, kept: ['/p/7'] });
    expect(await contents(zk, '/p')).toEqual({ '': '', '/7': 'new' });
  });

  it('keeps its multis below 64 KiB if paths are long', async () => {
    const { zk, other } = await started();
    const names = Array.from({ length: 200 }, (_, i) => `${i}`.padEnd(1_000, 'x'));
    await Promise.all(names.map((name) => other.create(`/p/${name}`)));
    const tree = treeOf(zk);
    const commit = vi.spyOn(tree, 'commit');
    expect(await move(tree)).toMatchObject({ deleted: LEAVES + 201 });
    const inSource = commit.mock.calls.filter(([[first]]) => first?.path.startsWith('/p/'));
    const largest = Math.max(...inSource.map(([changes]) => requestBytes(tree, changes)));
    expect(largest).toBeGreaterThan(60_000);
    expect(largest).toBeLessThanOrEqual(65_536);
  });

  it('reads large values singly', async () => {
    const { zk, other } = await started();
    await other.setData('/p/7', new Uint8Array(10_000));
    const tree = treeOf(zk);
    const getData = vi.spyOn(tree, 'getData');
    await move(tree);
    expect(getData.mock.calls.flat().filter((path) => path.startsWith('/p/'))).toEqual(['/p/7']);
  });

  it.each([
    ['values', (zk: Client, path: string) => zk.setData(path, new Uint8Array(8_000))],
    [
      'lists of children',
      (zk: Client, path: string) => {
        const multi = zk.multi();
        for (let i = 0; i < 40; i++) multi.create(`${path}/${`${i}`.padEnd(160, 'x')}`);
        return multi.commit();
      },
    ],
  ])('merges no %s into a reply that the server would warn of', async (_, enlarge) => {
    const { zk, other } = await started();
    await Promise.all(Array.from({ length: 128 }, (_, i) => enlarge(other, `/p/${i}`)));
    const noteReply = vi.spyOn(LargeMessageMonitor.prototype, 'noteReply');
    onTestFinished(() => noteReply.mockRestore());
    await move(treeOf(zk));
    expect(noteReply.mock.calls.map(([, request]) => request)).toEqual([]);
  });

  it('creates one marker in each multi below a hard quota, which a multi could overshoot', async () => {
    const { zk, other } = await started({ enforceQuota: true });
    await other.setQuota('/p', { hardCount: LEAVES + 2 });
    const sent = recordRequests();
    expect(await move(treeOf(zk))).toMatchObject({ deleted: LEAVES + 1 });
    expect(sent(Op.multi)).toBeGreaterThan(2 * LEAVES);
  });
});
