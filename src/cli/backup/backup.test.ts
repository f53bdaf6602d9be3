import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Writable } from 'node:stream';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import type { Client } from '../../client/client.ts';
import { escapePath, expectMode, skipOnWindows } from '../../common/base/platform.test-helper.ts';
import { Dialer } from '../../common/io/node/sockets/dialer.ts';
import { connect } from '../../entry/client.ts';
import { restore } from '../../server/datadir/restore.ts';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { TestCa } from '../../server/security/tls/certificates.test-helper.ts';
import { offlineIo } from '../data-files/offline.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { ran } from '../terminal.test-helper.ts';
import { runBackup } from './backup.ts';

let run: TestRun;
let client: Client;

beforeAll(async () => {
  run = await TestRun.start([
    'DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=',
  ]);
  client = await connect(`127.0.0.1:${run.server.port}`);
  for (const name of ['a', 'b', 'c']) await client.create(`/${name}`, Buffer.alloc(700_000, name));
});

afterAll(async () => {
  await client.close();
  await run.end();
});

function backUp(file: string, args = {}, host = {}) {
  const all = { file, server: undefined, maxRate: '0', dataDir: `${run.directory}/data`, ...args };
  return ran((terminal) =>
    runBackup(
      all,
      { network: new Dialer(null), authentication: {}, stdout: process.stdout, ...host },
      terminal,
    ),
  );
}

it('saves exactly the writes up to its zxid, while more arrive', async () => {
  const file = `${run.directory}/busy.qsnap`;
  const zxids: number[] = [];
  const write = async () => zxids.push(Number((await client.setData('/', '')).mzxid));
  await write();
  let isDone = false;
  const backup = backUp(file).finally(() => {
    isDone = true;
  });
  while (!isDone) await write();
  const result = await backup;
  const { state, zxid } = await restore({ ...offlineIo(), from: { file }, into: null });
  expect(result).toMatchObject({ code: 0, out: expect.stringContaining(`0x${zxid.toString(16)}`) });
  expect(zxid).toBeGreaterThanOrEqual(Math.min(...zxids));
  expect(state.tree.version(state.tree.root)).toBe(zxids.filter((one) => one <= zxid).length);
  expectMode(file, 0o600);
  await expect(backUp(file)).rejects.toThrow('--force');
});

it('prints the same zxid as JSON when it is made and when it is restored', async () => {
  const [file, dataDir] = [`${run.directory}/json.qsnap`, `${run.directory}/data`];
  const resultOf = async (...args: string[]) =>
    JSON.parse((await runWithStdio([...args, '--json'])).out);
  const zxid = `0x${(await client.setData('/', '')).mzxid.toString(16)}`;
  const made = await resultOf('backup', file, '--data-dir', dataDir);
  expect(made).toEqual({ file, zxid: expect.any(String), bytes: statSync(file).size });
  expect(BigInt(made.zxid)).toBeGreaterThanOrEqual(BigInt(zxid));
  const restored = await resultOf('restore', file, '--dry-run');
  expect(restored).toMatchObject({ into: null, zxid: made.zxid, time: expect.any(String) });
  expect(BigInt(restored.newZxidsAbove)).toBeGreaterThan(BigInt(made.zxid));
  await expect(backUp('-', { json: true })).rejects.toThrow('name a file');
});

it('overwrites neither an overlapping backup nor a neighbouring file', async () => {
  const directory = mkdtempSync(`${run.directory}/out-`);
  const file = `${directory}/b`;
  writeFileSync(`${file}.tmp`, '');
  const attempt = () => backUp(file).then(({ out }) => out, String);
  const results = (await Promise.all([attempt(), attempt()])).join();
  expect(results).toContain('verified');
  expect(results).toContain('--force');
  await expect(backUp(`${file}/x`)).rejects.toThrow('does not exist');
  await expect(backUp(`${directory}/new/`)).rejects.toThrow('not a regular file');
  expect(readdirSync(directory).sort()).toEqual(['b', 'b.tmp']);
});

it('is restored from a named pipe', async (context) => {
  skipOnWindows(context, 'mkfifo');
  const [file, pipe] = [`${run.directory}/piped.qsnap`, `${run.directory}/pipe`];
  await backUp(file);
  execFileSync('mkfifo', [pipe]);
  const restored = runWithStdio(['restore', pipe, '--dry-run']);
  await writeFile(pipe, readFileSync(file));
  expect(await restored).toMatchObject({ code: 0, err: '' });
});

it('restores above a given zxid, unless the epochs run out', async () => {
  const file = `${run.directory}/above.qsnap`;
  await backUp(file);
  const above = (zxid: string) => runWithStdio(['restore', file, '--dry-run', '--above', zxid]);
  expect((await above('0x0')).out).toMatch(/^New zxids +above 0x3e800000000$/m);
  expect((await above('0x100000000007')).out).toMatch(/^New zxids +above 0x13e800000000$/m);
  expect(await above('0x1ffff000000000')).toMatchObject({
    code: 3,
    err: expect.stringContaining('no epochs are left'),
  });
});

it('prints no time for a restored state that has none', async () => {
  const [source, imported] = [`${run.directory}/zookeeper`, `${run.directory}/imported`];
  const history = new TransactionLogBuilder();
  history.create('/app');
  mkdirSync(`${source}/version-2`, { recursive: true });
  writeFileSync(`${source}/version-2/log.100000001`, history.log());
  writeFileSync(`${source}/version-2/snapshot.100000001`, history.snapshot());
  expect(await runWithStdio(['import', source, '--into', imported])).toMatchObject({ code: 0 });
  const { out } = await runWithStdio(['restore', imported, '--dry-run']);
  expect(out).toMatch(/^Position +zxid 0x[0-9a-f]+$/m);
});

it('uses the first server in QUOLL_SERVER, unless a flag names one', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const [file, server] = [`${run.directory}/env.qsnap`, `127.0.0.1:${run.server.port}`];
  vi.stubEnv('QUOLL_SERVER', `${server},${server}/chroot`);
  expect((await runWithStdio(['backup', file])).err).toContain(`${server} failed: only a super`);
  expect((await runWithStdio(['4lw', 'srvr'])).out).toContain('Mode: standalone');
  vi.stubEnv('QUOLL_SERVER', '127.0.0.1:port');
  for (const args of [['members'], ['replace', '1']]) {
    expect((await runWithStdio(args)).err).toContain('QUOLL_SERVER must be host:port');
  }
  expect(await runWithStdio(['4lw', 'srvr', '--server', server])).toMatchObject({ code: 0 });
  expect(await backUp(file)).toMatchObject({ code: 0 });
});

it('writes only the backup to standard output', async () => {
  const chunks: Buffer[] = [];
  const stdout = new Writable({
    write: (bytes, _, done) => {
      chunks.push(Buffer.from(bytes));
      done();
    },
  });
  expect(await backUp('-', {}, { stdout })).toMatchObject({ code: 0, out: '' });
  const bytes = Buffer.concat(chunks);
  const original = readFileSync(
    `${run.directory}/data/quoll/snapshots/${bytes.toString('hex', 16, 24)}.qsnap`,
  );
  expect(bytes.equals(original)).toBe(true);
});

it('needs a super user over the network', async () => {
  const file = `${run.directory}/remote.qsnap`;
  const remote = { dataDir: undefined, server: `127.0.0.1:${run.server.port}` };
  const as = (auth: string) => ({ authentication: { auth: [{ scheme: 'digest', auth }] } });
  for (const host of [{}, as('super:wrong'), as('bob:admin')]) {
    expect(await backUp(file, remote, host)).toMatchObject({
      code: 1,
      err: expect.stringContaining('only a super user'),
    });
    expect(existsSync(file)).toBe(false);
  }
  expect(await backUp(file, remote, as('super:admin'))).toMatchObject({ code: 0 });
});

it('uses the local token over TLS when there is no plaintext port', async () => {
  const ca = await TestCa.create();
  const { path, tls } = await ca.issue('server', { hosts: ['zk1.test'] });
  const secure = await TestRun.start([
    'clientPort=',
    'clientPortAddress=',
    'secureClientPort=0',
    'secureClientPortAddress=127.0.0.1',
    `ssl.keyStore.location=${escapePath(path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
  ]);
  onTestFinished(() => secure.end());
  const file = `${secure.directory}/tls.qsnap`;
  const args = { dataDir: `${secure.directory}/data` };
  expect(await backUp(file, args).then(({ err }) => err, String)).toContain('--tls-ca');
  const network = new Dialer({ ...tls, serverName: 'zk1.test' });
  expect(await backUp(file, args, { network })).toMatchObject({ code: 0 });
});
