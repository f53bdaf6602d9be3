// What a copy says and refuses before its first write. test/copies has what it keeps.

import { afterAll, expect, it } from 'vitest';
import { build, plain, raise, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { parseAcl } from './acl.ts';
import { checkPlan } from './check.ts';
import { hashPasswords } from './digest.ts';
import { planCopy } from './plan.ts';
import { readSubtree } from './read.ts';
import { COMMANDS } from './rules.ts';
import { applyPlan, copySubtree, writeSubtree } from './write.ts';

const servers = [
  await startServer({ config: { extendedTypesEnabled: true } }),
  await startServer(),
];
const [zk, untimed] = await Promise.all(servers.map((one) => connect(one.connectString)));
await zk.addAuth('digest', 'app:secret');
const tree = treeOf(zk);
const acl = (text: string) => hashPasswords(parseAcl(text, expect.unreachable));
const PRIVATE = 'digest:app:secret:cdrwa';
const OPEN = 'world:anyone:cdrwa';
let paths = 0;

afterAll(async () => {
  await Promise.all([zk.close(), untimed.close()]);
  await Promise.all(servers.map((one) => one.close()));
});

await build(zk, '/losses', { '/huge': '', '/costly': '', '/cheap': '' });
await raise(zk, '/losses/huge', 150_000);
await raise(zk, '/losses/costly', 5_001);
await raise(zk, '/losses/cheap', 5_000);
await zk.create('/losses/closed', '', { acl: acl('world:anyone:ra') });
await raise(zk, '/losses/closed', 3);
await zk.create('/losses/timed', '', { ttlMs: 600_000 });

const LOSSES = [
  ['huge', plain(tree), /cannot be raised/, /would be issued again/],
  ['closed', plain(tree), /cannot be raised/, /would be issued again/],
  ['costly', plain(tree), /takes 10002 extra writes/, /takes 10002 extra writes/],
  ['timed', treeOf(untimed), /will become persistent/, /would never expire/],
] as const;

it.each(Object.keys(COMMANDS))(
  '%s lists each loss, and refuses it unless forced',
  async (command) => {
    for (const [name, via, listed, refusal] of LOSSES) {
      const notes: string[] = [];
      const source = await readSubtree(tree, `/losses/${name}`);
      const check = async (force: boolean) => {
        const choices = { command, force, onNote: (note) => notes.push(note) };
        return checkPlan(await planCopy(source, { tree: via, path: '/never' }, choices), choices);
      };
      const isAccepted = name === 'timed' && !['cp', 'load', 'mv'].includes(command);
      if (isAccepted) await check(false);
      else await expect(check(false)).rejects.toThrow(refusal);
      expect(notes.join()).toMatch(listed);
      await check(true);
      expect(await via.stat('/never')).toBeNull();
    }
  },
);

it.each(LOSSES)('a plain copy of the %s znode is one write', async (name, via) => {
  const [from, to] = [
    { tree, path: `/losses/${name}` },
    { tree: via, path: `/plain-${name}` },
  ];
  await expect(copySubtree(from, to)).rejects.toThrow('--force to accept that, or --plain');
  await copySubtree(from, to, { plain: true });
  expect(await via.stat(to.path)).toMatchObject({ cversion: 0 });
});

it.each([
  ['cheap', false, 10_000],
  ['costly', true, 10_002],
])('raises the %s counter (force: %s)', async (name, force, cversion) => {
  const to = { tree: plain(tree), path: `/raised-${name}` };
  await copySubtree({ tree, path: `/losses/${name}` }, to, { force });
  expect(await zk.exists(to.path)).toMatchObject({ cversion });
});

it.each([
  ['0000150000', /would be issued again/],
  ['0000006000', /takes 12000 extra writes/],
])('refuses a dump without counters whose child is named %s', async (name, refusal) => {
  const paths = ['/q', `/q/${name}`];
  const znodes = paths.map((path) => ({ path, data: null, acl: null, isEphemeral: false }));
  const to = { tree: plain(tree), path: `/named-${name}` };
  await expect(writeSubtree({ root: '/q', znodes }, to)).rejects.toThrow(refusal);
  expect(await zk.exists(to.path)).toBeNull();
  await writeSubtree({ root: '/q', znodes }, to, { plain: true, dryRun: true });
});

it('fails if a counter is denied after the check', async () => {
  await build(zk, '/late', { '': '' });
  const source = await readSubtree(tree, '/losses/cheap');
  const choices = { existing: 'merge' } as const;
  const to = { tree: plain(tree), path: '/late' };
  const plan = await checkPlan(await planCopy(source, to, choices), choices);
  await zk.setACL('/late', acl('world:anyone:r'));
  await expect(applyPlan(plan, choices)).rejects.toMatchObject({ code: 'lowCounter' });
});

it.each([
  // The source; the destination, or null if it is new; whether ACLs are copied; the result.
  [OPEN, null, true, false],
  [OPEN, null, false, false],
  ['ip:0.0.0.0/0:r', null, false, false],
  [PRIVATE, null, true, false],
  [PRIVATE, null, false, true],
  ['ip:127.0.0.0/10:r', null, false, true],
  [OPEN, OPEN, true, false],
  [OPEN, PRIVATE, true, true],
  [OPEN, PRIVATE, false, false],
  [PRIVATE, OPEN, true, false],
  [PRIVATE, OPEN, false, true],
  [PRIVATE, PRIVATE, false, false],
])('%s over %s with acl=%s makes a znode public: %s', async (from, to, copiesAcl, expected) => {
  const [source, path] = [`/s${++paths}`, `/d${paths}`];
  await zk.create(source, 'new', { acl: acl(from) });
  if (to !== null) await zk.create(path, 'old', { acl: acl(to) });
  for (const via of [tree, plain(tree)]) {
    const options = { existing: 'overwrite', acl: copiesAcl, dryRun: true } as const;
    const report = await copySubtree({ tree: via, path: source }, { tree: via, path }, options);
    expect(report.madePublic).toEqual(expected ? [path] : []);
  }
});

it('names the ancestors that it creates, and their ACL without its hash', async () => {
  await zk.create('/db', '', { acl: acl(PRIVATE) });
  const notes: string[] = [];
  const options = { dryRun: true, onNote: (note) => notes.push(note) };
  await copySubtree({ tree, path: '/db' }, { tree, path: '/pub/x/db' }, options);
  expect(notes).toEqual([
    'missing ancestors will be created with the ACL digest:app:x:cdrwa: /pub, /pub/x',
  ]);
});
