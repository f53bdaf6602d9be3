import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { DiskError } from '../../common/io/disk.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { connect } from '../../entry/client.ts';
import { previewExport } from '../../server/datadir/zookeeper/export-preview.ts';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { sample } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import { readFence, writeFence } from '../../server/storage/directory/zookeeper-fence.ts';
import { offlineIo } from '../data-files/offline.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const quoll = (...args: string[]) => runWithStdio(args);
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

/** A running server, and a client that has created `paths`. */
async function serverWith(...paths: string[]) {
  const root = newDirectory();
  const run = await TestRun.start(['preAllocSize=1024'], { directory: root });
  const zk = await connect(`127.0.0.1:${run.server.port}`);
  onTestFinished(async () => {
    await zk.close();
    await run.server.close();
    rmSync(root, { recursive: true });
  });
  await Promise.all(paths.map((path) => zk.create(path)));
  const data = `${root}/data`;
  const back = `${root}/back`;
  const stop = () => zk.close().then(() => run.server.close());
  const exportIt = (...flags: string[]) => quoll('export', data, '--into', back, ...flags);
  return { root, data, back, stop, exportIt };
}

/** Puts an export as version 0.10.0 wrote it, with a digest and no record, into `directory`. */
function writeUnrecorded(directory: string) {
  const history = new TransactionLogBuilder();
  const zxid = `0x${history.create('/a').toString(16)}`;
  rmSync(directory, { recursive: true });
  mkdirSync(`${directory}/version-2`, { recursive: true });
  writeFileSync(`${directory}/version-2/snapshot.${zxid.slice(2)}`, history.snapshot());
  for (const name of ['acceptedEpoch', 'currentEpoch'])
    writeFileSync(`${directory}/version-2/${name}`, '1');
  return { zxid };
}

describe('quoll export', () => {
  it('prints the same warnings in a dry run beside the server, and writes nothing', async () => {
    const limits = '/zookeeper/quota/zookeeper_limits';
    const deep = Array.from({ length: 1_001 }, (_, level) => '/d'.repeat(level + 1));
    const { data, back, stop, exportIt } = await serverWith(
      ...[limits, `${limits}/zookeeper_limits`, '/zookeeper/quota/d'],
      ...['/zookeeper/quota/d/zookeeper_limits', ...deep],
    );
    const dry = await exportIt('--dry-run', '--json');
    const [sessions, ...others] = dry.err.split(/(?<=\n)/);
    expect(sessions).toMatch(/warning: ZooKeeper will expire 1 of 1 sessions/);
    expect(others.join('')).toMatch(/has 1001 levels.*omits.*omits/s);
    expect([existsSync(back), existsSync(`${data}/quoll/exported`)]).toEqual([false, false]);
    await stop();
    expect(await exportIt()).toMatchObject({ code: 0, err: others.join('') });
    const read = await quoll('import', back, '--data-log-dir', back, '--dry-run', '--json');
    const { znodes, omitted } = JSON.parse(dry.out);
    expect(omitted).toEqual([`${limits}/zookeeper_limits`, limits]);
    expect(JSON.parse(read.out)).toMatchObject({ znodes, verifiedZxid: null });
  });

  it('refuses a dry run that would take the last free memory', async () => {
    const { data } = await serverWith('/a');
    const options = { ...offlineIo(), from: { dataDir: data }, into: null };
    const withFree = (...mib: number[]) =>
      previewExport({ ...options, freeMemoryBytes: async () => (mib.shift() ?? 999) * 2 ** 20 });
    await expect(withFree(63)).rejects.toThrow('only 63 MiB of memory are free');
    await expect(withFree(65, 10)).rejects.toThrow('only 10 MiB of memory are free');
    await expect(withFree(65)).resolves.toMatchObject({ sessions: 1 });
  });

  it('replaces an earlier export, also one without a record', async () => {
    const { back, stop, exportIt } = await serverWith('/a');
    await stop();
    for (const lacksRecord of [false, true, false]) {
      expect(await exportIt()).toMatchObject({ code: 0 });
      if (lacksRecord) writeUnrecorded(back);
    }
  });

  it('replaces no export in which ZooKeeper has written', async () => {
    const { back, stop, exportIt } = await serverWith('/a');
    await stop();
    const recorded = JSON.parse((await exportIt('--json')).out);
    for (const hasRecord of [true, false]) {
      const { zxid } = hasRecord ? recorded : writeUnrecorded(back);
      for (const [name, content] of [
        ['log.ff', ''],
        ['snapshot.fffffffff', ''],
        ['acceptedEpoch', '99'],
        [`snapshot.${zxid.slice(2)}`, sample().snapshot(0)],
      ] as const) {
        rmSync(back, { recursive: true });
        await exportIt();
        if (!hasRecord) writeUnrecorded(back);
        writeFileSync(`${back}/version-2/${name}`, content);
        const before = readdirSync(`${back}/version-2`);
        for (const flags of [[], ['--dry-run']])
          expect(await exportIt(...flags), name).toMatchObject(failure(3, 'already contains'));
        expect(readdirSync(`${back}/version-2`)).toEqual(before);
      }
    }
  });
});

it("quoll install-export asks for ZooKeeper's zoo.cfg if Quoll has its own directory", async () => {
  const { root, data, back, stop, exportIt } = await serverWith('/a');
  await stop();
  const { zxid, position, ensemble } = JSON.parse((await exportIt('--json')).out);
  const install = (...flags: string[]) => quoll('install-export', data, '--from', back, ...flags);
  expect(await install()).toMatchObject(failure(2, '--zookeeper-config'));
  mkdirSync(`${root}/zk`);
  writeFileSync(`${root}/zk.cfg`, `dataDir=${escapePath(root)}/zk\n`);
  const { out } = await install('--zookeeper-config', `${root}/zk.cfg`, '--json');
  expect(JSON.parse(out)).toMatchObject({ zxid, position, ensemble, kept: [] });
  expect(readdirSync(`${root}/zk/version-2`)).toEqual(readdirSync(`${back}/version-2`));
  const named = ['--data-dir', data, '--zookeeper-config', `${root}/zk.cfg`];
  expect(await quoll('install-export', '--from', back, ...named)).toMatchObject({ code: 0 });
  expect(await install('--zookeeper-config', back)).toMatchObject(failure(3, 'own directory'));
});

it('quoll install-export gives its files to those who may write in their directory', async (context) => {
  context.skip(process.platform === 'win32', 'Windows has no file modes');
  const { root, data, back, stop, exportIt } = await serverWith('/a');
  await stop();
  await exportIt();
  writeFileSync(`${data}/myid`, '1');
  for (const [mode, ofDirectory, ofFile] of [
    [0o755, 0o700, 0o600],
    [0o770, 0o770, 0o660],
    [0o775, 0o770, 0o660],
    [0o1777, 0o777, 0o666],
  ] as const) {
    const [zk, log] = [`${root}/zk-${mode}`, `${root}/log-${mode}`];
    for (const directory of [zk, log]) mkdirSync(directory);
    for (const directory of [zk, log]) chmodSync(directory, mode);
    writeFileSync(`${zk}.cfg`, `dataDir=${zk}\ndataLogDir=${log}\n`);
    await quoll('install-export', data, '--from', back, '--zookeeper-config', `${zk}.cfg`);
    const modes = (paths: string[]) => paths.map((path) => statSync(path).mode & 0o7777);
    const files = readdirSync(`${zk}/version-2`).map((name) => `${zk}/version-2/${name}`);
    expect(modes([`${zk}/version-2`, `${log}/version-2`])).toEqual([ofDirectory, ofDirectory]);
    expect(modes([`${zk}/myid`, ...files])).toEqual(Array(5).fill(ofFile));
  }
});

it('quoll install-export gives the same access after a failure at any such step', async (context) => {
  context.skip(process.platform === 'win32', 'Windows has no file modes');
  const { root, data, back, stop, exportIt } = await serverWith('/a');
  await stop();
  await exportIt();
  writeFileSync(`${data}/myid`, '1');
  const { inheritAccess } = NodeDisk.prototype;
  const spy = vi.spyOn(NodeDisk.prototype, 'inheritAccess');
  onTestFinished(() => spy.mockRestore());
  for (let step = 0, hasFailed = true; hasFailed; step++) {
    const zk = `${root}/zk-${step}`;
    mkdirSync(zk);
    chmodSync(zk, 0o770);
    let calls = 0;
    spy.mockImplementation((path) =>
      calls++ === step ? Promise.reject(new DiskError('EIO', path, 'failed')) : inheritAccess(path),
    );
    const install = () => quoll('install-export', data, '--from', back, '--zookeeper-config', zk);
    hasFailed = (await install()).code !== 0;
    expect(hasFailed).toBe(calls > step);
    spy.mockImplementation(inheritAccess);
    expect(await install()).toMatchObject({ code: 0 });
    const files = readdirSync(`${zk}/version-2`).map((name) => `version-2/${name}`);
    const modes = ['version-2', 'myid', ...files].map((name) => statSync(`${zk}/${name}`).mode);
    expect(modes.map((mode) => mode & 0o777)).toEqual([0o770, ...Array(5).fill(0o660)]);
  }
});

it("quoll install-export keeps a fence in dataLogDir if dataDir is not ZooKeeper's", async () => {
  const { root, data, back, stop, exportIt } = await serverWith('/a');
  await stop();
  await exportIt();
  // As "quoll move-from-debian" leaves it: ZooKeeper's outdated snapshots are elsewhere.
  await writeFence(offlineIo().disk, `${root}/log`, 'complete');
  mkdirSync(`${root}/log/quoll`);
  renameSync(`${data}/quoll/log`, `${root}/log/quoll/log`);
  const flags = ['--from', back, '--data-log-dir', `${root}/log`];
  const refused = await quoll('install-export', data, ...flags);
  expect(refused).toMatchObject(failure(2, '--zookeeper-config'));
  expect(await readFence(offlineIo().disk, `${root}/log`)).toBe('complete');
});
