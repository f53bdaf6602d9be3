import { execSync } from 'node:child_process';
import {
  fstatSync,
  promises,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname } from 'node:path';
import { afterAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { skipOnWindows } from '../../common/base/platform.test-helper.ts';
import { fs } from '../../common/io/node/files/file-calls.ts';

const NFS_TYPE = 0x6969n;
const STALE = Object.assign(new Error('ESTALE: stale file handle'), { code: 'ESTALE' });
type Target = string | number;

/** A server that still runs would replace its temporary directory, so these are removed last. */
const savedDirectories: string[] = [];
afterAll(() => {
  for (const path of savedDirectories) rmSync(path, { recursive: true, force: true });
});

beforeEach((context) => skipOnWindows(context, 'the removal and renaming of open files'));

/**
 * A server on an emulated NFS mount. `lose` runs when a client's write reaches the log, and the
 * lease expires at that moment. From then on, the calls fail whose path or descriptor `isStale`.
 */
async function loseDuringWrite(
  lose: (dataDir: string) => void,
  isStale: (target: Target, dataDir: string) => boolean = () => false,
  lines: string[] = [],
) {
  const realCalls = { ...fs };
  const { statfs } = promises;
  const { now } = Date;
  Object.assign(promises, { statfs: async () => ({ type: NFS_TYPE }) });
  syncBuiltinESMExports();
  onTestFinished(() => {
    Object.assign(fs, realCalls);
    Object.assign(promises, { statfs });
    syncBuiltinESMExports();
    Date.now = now;
  });
  const run = await TestRun.start(lines);
  onTestFinished(() => run.end().catch(() => rmSync(run.directory, { recursive: true })));
  const data = `${run.directory}/data`;
  const client = await run.client();
  await client.create('/precious');

  let isLost = false;
  for (const [name, real] of Object.entries(realCalls)) {
    const call = (target: Target, ...rest: unknown[]): void => {
      if (!isLost && name === 'writev' && Buffer.concat(rest[0] as Buffer[]).includes('/late')) {
        isLost = true;
        lose(data);
        Date.now = () => now() + 3_000;
      }
      if (isLost && isStale(target, data))
        setImmediate(rest.at(-1) as (error: Error) => void, STALE);
      else Reflect.apply(real, null, [target, ...rest]);
    };
    Object.assign(fs, { [name]: call });
  }
  const reply = client.create('/late');
  const answered = vi.fn();
  void reply.then(answered);
  const status = () => run.word('srvr');
  const expectSaved = async () => {
    await expect.poll(status).toContain('is saved in');
    const file = /is saved in (.+\.qsnap)/.exec(await status())?.[1] ?? expect.fail();
    if (!file.startsWith(data)) savedDirectories.push(dirname(dirname(file)));
    expect(readFileSync(file).includes('precious')).toBe(true);
    expect(answered).not.toHaveBeenCalledWith(0);
  };
  const followAdvice = async () => {
    await expect.poll(status).toContain('"install -d');
    execSync(/"(install -d [^"]+)"/.exec(await status())?.[1] ?? expect.fail());
  };
  return { data, reply, status, followAdvice, expectSaved };
}

const remove = (path: string) => rmSync(path, { recursive: true, maxRetries: 5 });

it.each(['directory', 'export'])(
  'saves the data after another host deletes the %s',
  async (what) => {
    const isStale = (target: Target, data: string) =>
      typeof target === 'number'
        ? fstatSync(target).nlink === 0
        : what === 'export' && target.startsWith(data);
    const { followAdvice, expectSaved } = await loseDuringWrite(remove, isStale);
    await followAdvice();
    await expectSaved();
  },
);

it('saves the data after its own host deletes the files', async () => {
  // The NFS client only renames the files that are open on its host, so their directories stay.
  const { data, status, followAdvice, expectSaved } = await loseDuringWrite((dataDir) => {
    remove(`${dataDir}/quoll/snapshots`);
    execSync('for f in * log/*; do [ -d "$f" ] || mv "$f" ".nfs$((i += 1))" || :; done', {
      cwd: `${dataDir}/quoll`,
    });
  });
  await expect.poll(status).toContain('which has other files');
  renameSync(`${data}/quoll`, `${data}/old`);
  await followAdvice();
  await expectSaved();
});

it('saves the data in dataDir if only the log is deleted', async () => {
  const lines = ['dataLogDir=$DIR/data-log', 'forceSync=no'];
  const lost = await loseDuringWrite((data) => remove(`${data}-log`), undefined, lines);
  await lost.expectSaved();
});

it.each([false, true])('a directory returns (its lease was taken: %s)', async (isTaken) => {
  let calls = 0;
  const moveAway = (dataDir: string) => renameSync(dataDir, `${dataDir}-away`);
  const { data, reply, status } = await loseDuringWrite(moveAway, () => calls++ === 0);
  await expect.poll(status).toContain('not saved yet');
  const own = `${data}-away/quoll`;
  if (isTaken) {
    for (const name of readdirSync(own)) if (name.startsWith('lock-')) rmSync(`${own}/${name}`);
    writeFileSync(`${own}/lock-7-7-b2.b2`, '');
  }
  renameSync(`${data}-away`, data);
  expect(await reply).toBe(isTaken ? 'closed' : 0);
  const log = `${data}/quoll/log`;
  const segments = readdirSync(log).filter((name) => name.endsWith('.qlog'));
  expect(segments.some((name) => readFileSync(`${log}/${name}`).includes('/late'))).toBe(!isTaken);
});
