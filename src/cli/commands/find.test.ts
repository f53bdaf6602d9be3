import { PassThrough } from 'node:stream';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Perm } from '../../common/protocol/constants.ts';
import { connect } from '../../entry/client.ts';
import { startServer } from '../../entry/testing.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';

const DAY_MS = 86_400_000;
const DELETE = '--older-than 0 --delete';
const allBut = (perm: number) => [{ scheme: 'world', id: 'anyone', perms: Perm.all & ~perm }];

describe.each([true, false])('with keeperExtensions=%s', async (hasCheckStat) => {
  const server = await startServer({ config: { 'quoll.keeperExtensions': hasCheckStat } });
  const zk = await connect(server.connectString);
  afterAll(() => zk.close().then(() => server.close()));
  const find = (line: string, streams = {}, chroot = '') =>
    runWithStdio(['find', ...line.split(' '), '--server', server.connectString + chroot], streams);
  const paths = async (line: string) => (await find(line)).out.split('\n').slice(0, -1);
  const create = async (...all: string[]) => {
    for (const path of all) await zk.createRecursive(path);
  };

  it('finds znodes by the age of their mtime, and childless ones', async () => {
    await create('/age/old/leaf', '/age/rewritten');
    const { mtime } = (await zk.getData('/age/rewritten')).stat;
    const rewrite = async () => (await zk.setData('/age/rewritten', '')).mtime;
    await expect.poll(rewrite).toBeGreaterThan(mtime);
    expect(await paths('/age --older-than 90d')).toEqual([]);
    expect(await paths('/age --childless')).toEqual(['/age/old/leaf', '/age/rewritten']);
    const now = vi.spyOn(Date, 'now').mockReturnValue(mtime + 90 * DAY_MS);
    onTestFinished(() => now.mockRestore());
    expect(await paths('/age --older-than 90d')).toEqual(['/age', '/age/old', '/age/old/leaf']);
    expect(await paths('/age --older-than 90d --delete -n -d 2')).toEqual(['/age/old/leaf']);
  });

  describe('with znodes that have had children', () => {
    const use = async (parent: string) => zk.delete(await zk.create(`${parent}/lock`));

    it('skips them all without a marker, and prints the command that uses one', async () => {
      await create('/unknown/used', '/unknown/never');
      await use('/unknown/used');
      const { out, err } = await find(`/unknown ${DELETE} -y --json`);
      expect(JSON.parse(out)).toMatchObject({ deleted: 1, inUse: 0, unchecked: 1 });
      const [, marker = '', command = ''] = /such as (\S+)\. .* run "quoll (.*)"/.exec(err) ?? [];
      await create(marker);
      await runWithStdio(command.split(' '));
      expect(await zk.getChildren('/unknown')).toEqual([]);
    });

    it('does not take the time of their last use from a younger znode', async () => {
      await create('/guess/lock');
      await use('/guess/lock');
      await create('/guess/settings');
      const { mtime } = (await zk.getData('/guess/lock')).stat;
      await expect
        .poll(async () => (await zk.setData('/guess/settings', '')).mtime)
        .toBeGreaterThan(mtime);
      const now = vi.spyOn(Date, 'now').mockReturnValue(mtime + 90 * DAY_MS);
      onTestFinished(() => now.mockRestore());
      expect(await paths('/guess --older-than 90d --delete -n')).toEqual([]);
    });

    it.each(['znode', 'zxid'])('deletes those that are unused since a %s', async (kind) => {
      const root = `/since-${kind}`;
      await create(`${root}/used`, `${root}/unused`);
      await use(`${root}/unused`);
      const { mzxid } = await zk.setData(root, '');
      const marker =
        kind === 'zxid' ? `0x${mzxid.toString(16)}` : await zk.create(`${root}/marker`);
      await use(`${root}/used`);
      // Only the creation of a marker counts.
      if (kind === 'znode') await zk.setData(marker, 'a note');
      const { out, err } = await find(`${root} ${DELETE} -y --unused-since ${marker}`);
      expect(out).toBe('deleted 1 znode; skipped 0 that had changed, and 1 in use\n');
      expect(err).toContain('Skipping 1 znode whose children have changed since the marker');
      const kept = kind === 'zxid' ? ['used'] : ['marker', 'used'];
      expect((await zk.getChildren(root)).sort()).toEqual(kept);
    });

    it.each(['locks-marker', 'locks/marker', 'marker'])(
      'keeps those that were moved together with the marker %s',
      async (name) => {
        const from = `/moving-${name.replace('/', '_')}`;
        const to = `${from}-moved`;
        await create(`${from}/locks/a`, `${from}/locks/z`, `${from}/${name}`);
        await use(`${from}/locks/a`);
        await use(`${from}/locks/z`);
        const moved = await runWithStdio(['mv', from, to, '--server', server.connectString]);
        expect(moved.code, moved.err).toBe(0);
        expect(await paths(`${to}/locks ${DELETE} -n --unused-since ${to}/${name}`)).toEqual([]);
      },
    );

    it('keeps one that an earlier run has emptied since the marker', async () => {
      await create('/emptied/parent/leaf', '/emptied-marker');
      const line = `/emptied ${DELETE} -y -d 2 --unused-since /emptied-marker`;
      expect((await find(line)).out).toContain('deleted 1 znode;');
      expect((await find(line)).out).toContain('deleted 0 znodes;');
    });
  });

  it('deletes only what was childless, within the depth, and no ephemeral', async () => {
    await create('/d/leaf', '/d/parent/leaf');
    await zk.create('/d/held', '', { ephemeral: true });
    await find(`/d/leaf ${DELETE} -y`);
    expect(await paths(`/d ${DELETE} -n`)).toEqual(['/d/leaf']);
    expect((await find(`/d ${DELETE} -y`)).out).toContain('deleted 1 znode;');
    expect(await paths('/d')).toEqual(['/d', '/d/held', '/d/parent', '/d/parent/leaf']);
    await find(`/d ${DELETE} -y --depth 9`);
    expect(await paths('/d')).toEqual(['/d', '/d/held', '/d/parent']);
  });

  it('says how to find more if nothing matches', async () => {
    await create('/none/done/result');
    const hint = /childless.* depth of 1.*--older-than.*--depth/;
    expect((await find(`/none ${DELETE} -n`)).err).toMatch(hint);
    expect((await find(`/none ${DELETE} -n --depth 2`)).err).not.toContain('--depth');
  });

  it('applies the other conditions, also in a chroot', async () => {
    await create('/root/c/job-1', '/root/c/job-2', '/root/c/other');
    for (const name of ['job-1', 'other']) await zk.setData(`/root/c/${name}`, 'done');
    await find(`/c ${DELETE} -y --name job-* --contains done`, {}, '/root');
    expect((await zk.getChildren('/root/c')).sort()).toEqual(['job-2', 'other']);
  });

  it('says what it would delete, and needs a confirmation', async () => {
    await create('/ask/a', '/ask/b\u202e', '/ask/c', '/ask/d');
    await zk.setData('/ask/a', 'x');
    const { code, err } = await find(`/ask ${DELETE}`, { input: 'no\n' });
    expect(err).toMatch(/4 childless znodes .* 1 of them with data/);
    expect(err).toContain('/ask/a, /ask/b\\u202e, /ask/c and 1 more');
    expect(err).toMatch(/resets its sequence counter.*NoNode/);
    expect(err.includes('created again')).toBe(!hasCheckStat);
    expect([code, (await find(`/ask ${DELETE}`)).code]).toEqual([1, 2]);
    expect(await zk.getChildren('/ask')).toHaveLength(4);
  });

  it('names --yes in the shell, which cannot ask', async () => {
    await create('/shell/leaf');
    const input = `find /shell ${DELETE}\nyes\n`;
    const { err } = await runWithStdio(['shell', '--server', server.connectString], { input });
    expect(err).toContain('pass --yes');
    expect(await zk.getChildren('/shell')).toEqual(['leaf']);
  });

  it('skips what changes after the scan, and deletes the rest of its batch', async () => {
    const changed = ['ephemeral', 'parent', 'private', 'recreated', 'used', 'written'];
    const multi = zk.multi().create('/race');
    for (const name of [...changed, 'gone', ...Array(1_200).keys()]) multi.create(`/race/${name}`);
    await multi.commit();
    const [input, kept] = [new PassThrough(), new Kept()];
    const running = find(`/race ${DELETE} --json`, { input, kept });
    await expect.poll(() => kept.err).toContain('Type "yes"');
    await create('/race/parent/child', '/race/used/lock');
    for (const name of ['gone', 'ephemeral', 'recreated', 'used/lock'])
      await zk.delete(`/race/${name}`);
    await zk.create('/race/ephemeral', '', { ephemeral: true });
    await zk.create('/race/recreated');
    await zk.setData('/race/written', '');
    await zk.setACL('/race/private', allBut(Perm.read));
    input.end('yes\n');
    const { code, out } = await running;
    const report = {
      path: '/race',
      deleted: 1_200,
      skipped: 7,
      inUse: 0,
      unchecked: 0,
    };
    expect([code, JSON.parse(out)]).toEqual([0, report]);
    expect((await zk.getChildren('/race')).sort()).toEqual(changed);
  });

  it('deletes nothing if one parent denies it, and needs no permission above the path', async () => {
    await create('/acl/a/leaf', '/acl/z/leaf');
    for (const path of ['/acl', '/acl/z']) await zk.setACL(path, allBut(Perm.delete));
    const { code, err } = await find(`/acl ${DELETE} -y -d 2 --max-request-bytes 300`);
    expect([code, err]).toEqual([1, expect.stringContaining('cannot delete /acl/z/leaf')]);
    expect(await paths(`/acl ${DELETE} -n -d 2`)).toEqual(['/acl/a/leaf', '/acl/z/leaf']);
    expect((await find(`/acl/a ${DELETE} -y`)).out).toContain('deleted 1 znode;');
  });

  it('tries the permission once for all parents with the same ACL', async () => {
    const acl = [{ scheme: 'ip', id: '127.0.0.1', perms: Perm.all }];
    for (let i = 0; i < 50; i++) await zk.createRecursive(`/jobs/${i}/result`, '', { acl });
    const zxid = async () => (await zk.setData('/jobs', '')).mzxid;
    const before = await zxid();
    expect(await paths(`/jobs ${DELETE} -n -d 2`)).toHaveLength(50);
    expect((await zxid()) - before).toBeLessThan(10);
  });

  it('reports an unreadable znode, and keeps it', async () => {
    await create('/hidden/open');
    await zk.create('/hidden/secret', '', { acl: allBut(Perm.read) });
    expect((await find(`/hidden ${DELETE} -y`)).code).toBe(1);
    expect(await zk.getChildren('/hidden')).toEqual(['secret']);
  });

  it.each([
    ['/d --delete', '', 'needs --older-than'],
    [DELETE, '', 'other than /'],
    [`/ ${DELETE}`, '/d', 'other than /'],
    [`/d/ ${DELETE}`, '', 'not a valid znode path'],
    [`/zookeeper ${DELETE}`, '', 'reserved'],
    [`/quota ${DELETE}`, '/zookeeper', 'reserved'],
    [`/d ${DELETE} --ephemeral`, '', 'cannot be used with'],
    [`/d ${DELETE} --contains=`, '', 'needs a text'],
    [`/d ${DELETE} --name job-* --name *-done`, '', 'takes --name only once'],
    [`/d --older-than 90d ${DELETE}`, '', 'takes --older-than only once'],
    ['/d --older-than 90 --delete', '', 'must be a duration'],
    ['/d', '', 'need --delete'],
    [`/d ${DELETE} --unused-since /missing`, '', 'the marker /missing does not exist'],
    [`/d ${DELETE} --unused-since 0xffff00000000`, '', "after the ensemble's last zxid"],
    [`/d ${DELETE} --unused-since 90d`, '', 'Expected the path of a znode, or a zxid'],
    [`/d ${DELETE} --unused-since=`, '', 'Expected the path of a znode, or a zxid'],
    [`/d ${DELETE} --unused-since 1 --unused-since 2`, '', 'takes --unused-since only once'],
  ])('refuses find %s in the chroot "%s"', async (line, chroot, reason) => {
    const { code, err } = await find(`${line} -y`, {}, chroot);
    expect([code === 0, err]).toEqual([false, expect.stringContaining(reason)]);
  });
});
