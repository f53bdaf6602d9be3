import { afterAll, expect, it } from 'vitest';
import { build, exactly, plain, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { parseDump } from './dump-file.ts';
import { aclOfRecords } from './listing.ts';
import { SubtreeMirror } from './mirror.ts';
import { readSubtree } from './read.ts';
import { copySubtree } from './write.ts';

const server = await startServer();
const zk = await connect(server.connectString);
const tree = treeOf(zk);
await build(zk, '', { '/keeper/api_version': '2', '/ch/blocks': '', '/ch/log/n-0000001009': '' });

afterAll(() => zk.close().then(() => server.close()));

/** Reports these cversions, as a Keeper does that was converted from ZooKeeper. */
function keeper(cversions: Record<string, number>) {
  const patched = (path, stat) =>
    stat && { ...stat, cversion: cversions[path] ?? 0, czxid: path === '/keeper' ? 0 : stat.czxid };
  const source = {
    ...plain(tree),
    unrooted: () => source,
    stat: async (path) => patched(path, await tree.stat(path)),
    async getData(path) {
      const { data, stat } = await tree.getData(path);
      return { data, stat: patched(path, stat) };
    },
  };
  return source;
}

const CVERSIONS = { '/ch/blocks': 1_020, '/ch/log': 1_001 };

it.each([false, true])('repeats no sequence number of Keeper (exact: %s)', async (exact) => {
  const to = { tree, path: `/copy-${exact}` };
  await copySubtree({ tree: keeper(CVERSIONS), path: '/ch' }, to, { exact });
  expect(await exactly(zk, to.path)).toMatchObject({
    '/blocks': { counter: 1_020 },
    '/log': { counter: 1_010 },
  });
});

it('follows the counters of Keeper without creating a znode again', async () => {
  const cversions = { ...CVERSIONS };
  const [from, to] = [
    { tree: keeper(cversions), path: '/ch' },
    { tree, path: '/followed' },
  ];
  let first: unknown;
  await copySubtree(from, to, { exact: true, onPlan: async (plan) => (first = plan) });
  const options = {
    isSourceExact: false,
    isFromKeeper: true,
    acceptsTtls: true,
    hasQuota: false,
  };
  const mirror = new SubtreeMirror(from, to, options);
  await mirror.start(first);
  cversions['/ch/blocks'] += 2;
  mirror.stale.add('/ch/blocks').add('/ch/log');
  expect(await mirror.update()).toBe(1);
  expect(await exactly(zk, '/followed')).toMatchObject({ '/blocks': { counter: 1_022 } });
});

it('leaves out /keeper only if the server has made it', async () => {
  const paths = async (via) => (await readSubtree(via, '/')).znodes.map(({ path }) => path);
  expect((await paths(keeper({}))).join()).toMatch(/^(?!.*keeper).*\/ch\/log/);
  expect(await paths(plain(tree))).toContain('/keeper/api_version');
  expect((await readSubtree(plain(tree), '/ch/log')).znodes[0]?.counter).toBe(1);
});

it('takes an empty ACL for the open one, from a server or a dump', async () => {
  const dump = { format: 'quoll-subtree', version: 1, root: '/', znodes: [{ path: '/', acl: [] }] };
  expect((await parseDump(Buffer.from(JSON.stringify(dump)))).znodes[0]?.acl).toEqual(OPEN_ACL);
  expect(aclOfRecords([])).toEqual(OPEN_ACL);
});
