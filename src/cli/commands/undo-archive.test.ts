import { mkdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const archive = `${newDirectory()}/archive`;
mkdirSync(archive);
const SETTINGS = [`quoll.archive.url=${escapePath(archive)}`, 'quoll.archive.intervalMs=10'];
const quoll = (...args: string[]) => runWithStdio(args);

function archived(text: string) {
  const logged = async () => (await quoll('log', archive)).out;
  return expect.poll(logged, { interval: 100 }).toContain(text);
}

it('follows an archive back through a restore, and counts the numbers issued after it', async () => {
  const old = await TestRun.start(SETTINGS);
  let zk = await connect(`127.0.0.1:${old.server.port}`);
  await zk.createRecursive('/app/config', 'good');
  const { mzxid, mtime } = await zk.setData('/app', 'marked');
  await expect.poll(() => Date.now()).toBeGreaterThan(mtime);
  await zk.setData('/app/config', 'bad');
  await zk.close();
  await archived('closeSession');
  await old.end(true);

  const directory = newDirectory();
  expect(await quoll('restore', archive, '--into', `${directory}/data`)).toMatchObject({ code: 0 });
  const run = await TestRun.start(SETTINGS, { directory });
  const server = `127.0.0.1:${run.server.port}`;
  zk = await connect(server);
  const issued = await zk.create('/app/n-', '', { sequential: true });
  await zk.deleteRecursive('/app');
  await zk.create('/end');
  await archived('/end');

  expect((await quoll('log', archive, '--path', '/app/config')).out).toMatch(/setData.*delete/s);
  const [, { id }] = JSON.parse((await quoll('archive', 'list', archive, '--json')).out);
  const earlier = ['restore', archive, '--until', String(mzxid), '--dry-run'];
  expect((await quoll(...earlier)).code).toBe(3);
  expect((await quoll(...earlier, '--history', id)).out).toContain(`zxid 0x${mzxid.toString(16)},`);
  const until = new Date(mtime).toISOString();
  const undo = ['undo', '/app', '--from', archive, '--until', until, '-y'];
  const refused = await quoll(...undo, '--server', server);
  expect(refused).toMatchObject({ code: 3, err: expect.stringContaining(`--history ${id}"`) });
  const undone = await quoll(...undo, '--data-dir', `${directory}/data`);
  expect(undone.code, undone.err).toBe(0);
  const { data, stat } = await zk.getData('/app/config', { as: 'string' });
  expect([data, stat.version]).toEqual(['good', 2]);
  const next = await zk.create('/app/n-', '', { sequential: true });
  expect([issued, next]).toEqual(['/app/n-0000000001', '/app/n-0000000002']);
  await archived('createExact /app/config');
  await zk.close();
  await run.end();
});
