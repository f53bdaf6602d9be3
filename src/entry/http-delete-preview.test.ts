// A subtree's deletion destroys nothing that is newer than its dry run, however it is carried out.
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { startHttp, superClient } from '../../test/kit/http.test-helper.ts';
import { Op, Perm } from '../common/protocol/constants.ts';
import { JOB_ZNODES_MAX } from '../server/admin/http/api/subtree-job.ts';
import { InProcessSession } from '../server/admin/http/session.ts';

/** None makes the subtree larger. Each returns the path that it has written. */
const CHANGES = {
  'a new value': (zk) => zk.setData('/app/a/0', 'new').then(() => '/app/a/0'),
  'a lock in place of another znode': async (zk) => {
    await zk.delete('/app/a/1');
    return zk.create('/app/a/lock-', 'new', { ephemeral: true, sequential: true });
  },
  'a znode that is created again': async (zk) => {
    await zk.delete('/app/a/2');
    return zk.create('/app/a/2', 'new');
  },
};
const WITHOUT_EXTENSIONS = 'quoll.keeperExtensions=false';
const REFUSED = { status: 409, json: { code: 'conflict' } };

async function start(children: number, lines: string[]) {
  const { run, http } = await startHttp('forceSync=no', ...lines);
  const zk = await superClient(run);
  await zk.createRecursive('/app/a');
  const batch = children > 1_000 ? 1_000 : 10;
  for (let from = 0; from < children; from += batch) {
    const multi = zk.multi();
    for (let i = from; i < from + batch; i++) multi.create(`/app/a/${i}`);
    await multi.commit();
  }
  const post = (body) => http.send('POST', 'subtree/delete?path=/app', body);
  const preview = async () => ({ plan: (await post({ dryRun: true })).json.plan });
  return { zk, post, preview };
}

describe.each([
  ['one multi', 10, []],
  ['a recursive delete', 200, ['jute.maxbuffer=4096']],
  ['single deletes', 200, ['jute.maxbuffer=4096', WITHOUT_EXTENSIONS]],
  ['a recursive delete of a large subtree', JOB_ZNODES_MAX, []],
  ['parts', JOB_ZNODES_MAX, [WITHOUT_EXTENSIONS]],
])('with %s', (method, children, lines) => {
  it('refuses what is newer than the dry run, and accepts what has gone', async () => {
    const { zk, post, preview } = await start(children, lines);
    for (const [name, change] of Object.entries(CHANGES)) {
      const confirmed = await preview();
      await change(zk);
      expect(await post(confirmed), name).toMatchObject(REFUSED);
      expect((await zk.exists('/app/a')).numChildren, name).toBe(children);
    }
    const confirmed = await preview();
    await zk.delete('/app/a/3');
    await zk.create('/elsewhere');
    expect(await post(confirmed)).toMatchObject({ status: 200, json: { znodes: children + 1 } });
    expect(await zk.exists('/app')).toBeNull();
  });

  it('keeps a value that is written after the request has read the subtree', async () => {
    const { zk, post, preview } = await start(children, lines);
    const confirmed = await preview();
    const { call, sync } = InProcessSession.prototype;
    let written: Promise<string> | undefined;
    const write = () => (written ??= CHANGES['a new value'](zk));
    onTestFinished(() => void vi.restoreAllMocks());
    // A recursive delete compares nothing, so its last chance is the sync before it.
    let syncs = 0;
    vi.spyOn(InProcessSession.prototype, 'sync').mockImplementation(async function (...args) {
      if (++syncs === 2 && method.startsWith('a recursive')) await write();
      return sync.apply(this, args);
    });
    vi.spyOn(InProcessSession.prototype, 'call').mockImplementation(async function (...args) {
      if (args[0] === Op.multi) await write();
      return call.apply(this, args);
    });
    expect(await post(confirmed)).toMatchObject(REFUSED);
    expect(String(Buffer.from((await zk.getData(await written)).data))).toBe('new');
  });
});

describe.each([
  ['one multi', 10, []],
  ['single deletes', 200, ['jute.maxbuffer=4096']],
  ['parts', JOB_ZNODES_MAX, []],
])('with %s, just before the multi that deletes a lock', (_, children, lines) => {
  it.each(['held', 'next'])('its holder leaves, and another creates "%s"', async (name) => {
    const { zk, post, preview } = await start(children, lines);
    // A leaf without the DELETE permission rules out one recursive delete of everything.
    const acl = [{ scheme: 'world', id: 'anyone', perms: Perm.read }];
    await zk.create('/app/read-only', '', { acl });
    await zk.createRecursive('/app/lock/held');
    const confirmed = await preview();
    const { call } = InProcessSession.prototype;
    let handedOver: Promise<unknown> | undefined;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(InProcessSession.prototype, 'call').mockImplementation(async function (...args) {
      const everything = { depth: null, maxArrayLength: null };
      if (args[0] === Op.multi && inspect(args[1], everything).includes('/app/lock/held')) {
        handedOver ??= zk.multi().delete('/app/lock/held').create(`/app/lock/${name}`).commit();
        await handedOver;
      }
      return call.apply(this, args);
    });
    expect(await post(confirmed)).toMatchObject(REFUSED);
    expect(await zk.getChildren('/app/lock')).toEqual([name]);
  });
});

it.each([
  ['one multi', 10, []],
  ['single deletes', 200, ['jute.maxbuffer=4096']],
])('with %s, deletes a leaf that the caller may only administer', async (_, children, lines) => {
  const { zk, post, preview } = await start(children, lines);
  await zk.setACL('/app/a/0', [{ scheme: 'world', id: 'anyone', perms: Perm.admin }]);
  expect(await post(await preview())).toMatchObject({ status: 200 });
  expect(await zk.exists('/app')).toBeNull();
});
