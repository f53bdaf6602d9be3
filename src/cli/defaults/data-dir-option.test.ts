import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts, newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import { localAccessPath } from '../../server/runtime/local-access.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

afterEach(() => vi.unstubAllEnvs());

const quoll = (line: string, dataDir: string) =>
  runWithStdio([...line.split(' '), '--data-dir', dataDir]);
const refused = (text: string) => ({ code: 2, err: expect.stringContaining(text) });

/** A server without a zoo.cfg, whose znode /app has the value `name`. */
async function serverWith(name: string) {
  const run = await TestRun.start([]);
  onTestFinished(() => run.end());
  const dataDir = `${run.directory}/data`;
  expect(await quoll(`create /app ${name}`, dataDir)).toMatchObject({ code: 0 });
  const { mzxid } = JSON.parse((await quoll('stat /app --json', dataDir)).out);
  return { dataDir, address: `127.0.0.1:${run.server.port}`, zxid: mzxid };
}

function copyOf(dataDir: string): string {
  const copy = join(newDirectory(), 'data');
  cpSync(dataDir, copy, {
    recursive: true,
    filter: (path) => !basename(path).startsWith('lock'),
  });
  return copy;
}

/** A copy of the directory as a stopped server leaves it, if it has listened at `address`. */
function staleCopyOf(dataDir: string, address: string): string {
  const copy = copyOf(dataDir);
  const file = localAccessPath(copy);
  writeFileSync(file, readFileSync(file, 'utf8').replace(/.*/, address));
  return copy;
}

it('finds, shows and undoes a deletion', async () => {
  const { dataDir, zxid } = await serverWith('v1');
  await quoll('rm /app', dataDir);
  expect((await quoll('log --path /app', dataDir)).out).toMatch(/delete +\/app/);
  expect(await quoll(`undo /app --until ${zxid} -y`, dataDir)).toMatchObject({ code: 0 });
  expect((await quoll('get /app', dataDir)).out).toContain('v1');
  for (const line of ['4lw srvr', 'wait', 'shell'])
    expect(await quoll(line, dataDir)).toMatchObject({ code: 0 });
});

it('lets watch replay the changes from before its connection', async () => {
  const { dataDir, address, zxid } = await serverWith('v1');
  await quoll('set /app v2', dataDir);
  await quoll('rm /app', dataDir);
  const line = `watch /app --from ${zxid} --data --count 1`;
  expect((await quoll(line, dataDir)).out).toMatch(/ dataChanged \/app v2\n$/);
  expect(await runWithStdio([...line.split(' '), '--server', address])).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringContaining('the super user or local access'),
  });
});

it('names the options that an undo without a source needs', async () => {
  expect(await runWithStdio(['undo', '/app'])).toMatchObject(refused('--data-dir DIR or --config'));
});

it('wins over the variables', async () => {
  const [own, other] = [await serverWith('own'), await serverWith('other')];
  const file = join(newDirectory(), 'zoo.cfg');
  const port = other.address.split(':')[1];
  writeFileSync(file, `dataDir=${escapePath(other.dataDir)}\nclientPort=${port}`);
  vi.stubEnv('QUOLL_CONFIG', file);
  vi.stubEnv('QUOLL_SERVER', other.address);
  await quoll('set /app changed', own.dataDir);
  expect(await quoll(`undo /app --until ${own.zxid} -y`, own.dataDir)).toMatchObject({ code: 0 });
  expect((await quoll('get /app', own.dataDir)).out).toContain('own');
  expect((await quoll('get /app', other.dataDir)).out).toContain('other');
});

describe('a directory in which the server does not run', () => {
  it('does not reach the ensemble that now has its address, or that --server names', async () => {
    const [old, now] = [await serverWith('old'), await serverWith('now')];
    const stale = staleCopyOf(old.dataDir, now.address);
    for (const line of ['rm /app', `undo /app --until ${old.zxid} -y --force`, 'safe-to-stop']) {
      expect(await quoll(line, stale)).toMatchObject(refused('does not run in'));
      const named = await quoll(`${line} --server ${now.address}`, old.dataDir);
      expect(named).toMatchObject(refused('does not run in'));
    }
    expect((await quoll('wait --timeout 0', stale)).code).toBe(1);
    expect((await quoll('get /app', now.dataDir)).out).toContain('now');
    expect((await quoll('log', stale)).out).toContain('/app');
  });

  it('is refused if it is empty or its server has stopped, and not taken for a difference', async () => {
    const { dataDir } = await serverWith('v1');
    const [port] = await freePorts(1);
    const stopped = staleCopyOf(dataDir, `127.0.0.1:${port}`);
    expect(await quoll('diff /a /b', stopped)).toMatchObject(refused('cannot reach the server'));
    expect(await quoll('rm /app', newDirectory())).toMatchObject(refused('cannot read'));
    expect(await quoll('rm /app', '')).toMatchObject(refused('empty value'));
  });

  it("does not undo the writes that a running server's copy lacks", async () => {
    const { dataDir } = await serverWith('v1');
    const copy = copyOf(dataDir);
    await quoll('set /app v2', dataDir);
    const { mzxid } = JSON.parse((await quoll('stat /app --json', dataDir)).out);
    await quoll('set /app v3', dataDir);
    const { code, err } = await quoll(`undo /app --until ${mzxid} -y`, copy);
    expect([code, err]).toEqual([3, expect.stringContaining('the log has no zxid')]);
    expect((await quoll('get /app', dataDir)).out).toContain('v3');
  });
});

it('is the target of a restore, which must be empty', async () => {
  const { dataDir } = await serverWith('v1');
  const [file, into] = [join(newDirectory(), 'a.qsnap'), join(newDirectory(), 'new')];
  await runWithStdio(['backup', file, '--data-dir', dataDir]);
  const restore = (...args: string[]) => runWithStdio(['restore', file, '--data-dir', ...args]);
  expect((await restore(dataDir)).code).toBe(3);
  expect(await restore(dataDir, '--into', into)).toMatchObject(refused('both name'));
  expect(existsSync(into)).toBe(false);
  expect((await restore(into)).code).toBe(0);
  expect((await quoll('check', into)).code).toBe(0);
  expect(await quoll('check /other', into)).toMatchObject(refused('not both'));
});

it('is repeated in the commands that explain prints', async () => {
  const { out } = await quoll('explain no-quorum', '/var/lib/q');
  expect(out).toContain(`quoll status --data-dir ${shellWord('/var/lib/q')}`);
});
