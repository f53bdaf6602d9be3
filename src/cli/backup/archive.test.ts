import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { unpackDirectory } from '../../../test/lib/packed-directory.mjs';
import { escapePath, withSlashes } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { Archive } from '../../server/archive/archive.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const KEY = `${'k'.repeat(42)}A=`;
const root = newDirectory();
const keyFile = `${root}/keys`;
const zxids: string[] = [];
let copies = 0;

const quoll = (...args: string[]) => runWithStdio(args);
const filesOf = (archive: string, extension: string) =>
  readdirSync(archive, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(extension))
    .map((name) => `${archive}/${withSlashes(name)}`)
    .sort();

/** Creates each znode in a log object of its own. */
async function write(lines: string[], directory: string, paths: string[]): Promise<string[]> {
  const run = await TestRun.start([...lines, '4lw.commands.whitelist=*'], { directory });
  const client = await connect(`127.0.0.1:${run.server.port}`);
  const created: string[] = [];
  for (const path of paths) {
    await client.create(path, `data of ${path}`);
    created.push(`0x${(await client.exists(path))?.czxid.toString(16)}`);
    const history = lines[0]?.split('=')[1] as string;
    await until(async () => {
      const listed = JSON.parse((await quoll('archive', 'list', history, '--json')).out || '[]');
      return listed.at?.(-1)?.ranges.at(-1)?.to.zxid === created.at(-1);
    }, 30_000);
  }
  expect(await run.figure('quoll_archive_uploader')).toBe(1);
  await client.close();
  await run.end(true);
  return created;
}

function settings(archive: string): string[] {
  mkdirSync(archive, { recursive: true });
  return [`quoll.archive.url=${escapePath(archive)}`, 'quoll.archive.intervalMs=10'];
}

function copy(): string {
  const path = `${root}/copy-${++copies}`;
  cpSync(`${root}/plain`, path, { recursive: true });
  return path;
}

/** The log object that ends with this transaction. */
function logOf(archive: string, zxid = ''): string {
  const hasZxid = (path: string) => path.split('/').at(-1)?.split('-')[4] === zxid.slice(2);
  return filesOf(archive, '.log').find(hasZxid) as string;
}

function flipByte(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length - 10] = (bytes.at(-10) as number) ^ 1;
  writeFileSync(path, bytes);
}

beforeAll(async () => {
  writeFileSync(keyFile, `${KEY}\n`);
  const lines = settings(`${root}/plain`);
  zxids.push(...(await write(lines, `${root}/server`, ['/a', '/b', '/c'])));
  // A change of the key uploads a snapshot.
  cpSync(`${root}/plain`, `${root}/mixed`, { recursive: true });
  const encrypted = [...settings(`${root}/mixed`), `quoll.archive.keyFile=${escapePath(keyFile)}`];
  const run = await TestRun.start(encrypted, { directory: `${root}/server` });
  await run.said.times(1, 'snapshot archived');
  await run.end(true);
  await write(encrypted, `${root}/server`, ['/d']);
  writeFileSync(`${root}/both`, `\ufeff# keys\r\n${KEY}\r\nplain\r\n`);
});

afterAll(() => rmSync(root, { recursive: true }));

it('restores the newest state, or that at a zxid or a time', async () => {
  const archive = `${root}/plain`;
  expect((await quoll('restore', archive, '--into', `${root}/new/data`)).code).toBe(0);
  const run = await TestRun.start([], { directory: `${root}/new` });
  const client = await connect(`127.0.0.1:${run.server.port}`);
  expect((await client.getChildren('/')).sort()).toEqual(['a', 'b', 'c', 'zookeeper']);
  await client.close();
  await run.end();
  const { time } = JSON.parse((await quoll('log', archive, '--path', '/b', '--json')).out);
  // The text after file:// is a literal path, which must begin with a slash.
  const url = process.platform === 'win32' ? archive : `file://${archive}/`;
  for (const end of [zxids[1], time]) {
    const { out } = await quoll('restore', url, '--until', end, '--dry-run');
    expect(out).toContain(`zxid ${zxids[1]}, `);
  }
  const beyond = await quoll('restore', archive, '--until', '0x999', '--dry-run');
  expect([beyond.code, beyond.err]).toEqual([3, expect.stringContaining('has no zxid 0x999')]);
});

it('prints the same log as the data directory', async () => {
  const keys = ['--key-file', `${root}/both`];
  for (const filter of [[], ['--zxid', zxids[1]], ['--since', zxids[2]], ['--until', zxids[0]]]) {
    const args = ['--data', '--path', '/', ...(filter as string[])];
    const expected = await quoll('log', `${root}/server/data`, ...args);
    expect(expected.out).toContain('create /');
    const { out, err } = await quoll('log', `${root}/mixed`, ...args, ...keys);
    expect([out, err]).toEqual([expected.out, '']);
  }
});

describe.each<[string, (path: string) => void]>([
  ['missing', rmSync],
  ['corrupt', flipByte],
  ['empty', (path) => writeFileSync(path, '')],
  ['replaced by its predecessor', (path) => cpSync(logOf(`${root}/plain`, zxids[0]), path)],
])('a log object that is %s', (_, damage) => {
  it('is named with the last point that can be restored', async () => {
    const archive = copy();
    const path = logOf(archive, zxids[1]);
    damage(path);
    const name = path.slice(0, path.lastIndexOf('/') + 32);
    for (const args of [['restore', '--dry-run'], ['archive', 'verify'], ['log']]) {
      const { code, err } = await quoll(...args, archive);
      expect([code, err]).toEqual([3, expect.stringContaining(name)]);
      expect(err).toContain(`--until ${zxids[0]}`);
      expect(err).not.toContain('--hidden');
    }
    expect((await quoll('restore', archive, '--dry-run', '--until', `${zxids[0]}`)).code).toBe(0);
  });
});

it('replaces a corrupt or incomplete snapshot by the log, with a warning', async () => {
  for (const damage of [flipByte, rmSync]) {
    const archive = `${root}/mixed-${++copies}`;
    cpSync(`${root}/mixed`, archive, { recursive: true });
    const [part = ''] = filesOf(archive, '.part');
    damage(part);
    const args = [archive, '--key-file', `${root}/both`];
    const restored = await quoll('restore', ...args, '--dry-run');
    expect([restored.code, restored.out]).toEqual([0, expect.stringMatching(/Znodes +8/)]);
    expect(restored.err).toContain(part.slice(archive.length + 1));
    expect((await quoll('archive', 'verify', ...args)).code).toBe(3);
  }
});

it('needs the key for encrypted objects, and "plain" for the others', async () => {
  const archive = `${root}/mixed`;
  const contents = ['.log', '.part']
    .flatMap((kind) => filesOf(archive, kind))
    .map((path) => readFileSync(path));
  expect(contents.some((bytes) => bytes.includes('data of /d'))).toBe(false);
  expect((await quoll('restore', archive, '--dry-run')).err).toContain('is encrypted with key');
  expect((await quoll('restore', archive, '--dry-run', '--key-file', keyFile)).code).toBe(0);
  expect((await quoll('log', archive, '--key-file', keyFile)).err).toContain('is not encrypted');
  const verified = await quoll('archive', 'verify', archive, '--key-file', `${root}/both`);
  expect(verified.out).toMatch(/Digests +[1-9]\d* compared\nVerified/);
});

it('reports a verification as JSON, also if it fails', async () => {
  const verify = async (keys: string) => {
    const args = [`${root}/mixed`, '--key-file', keys, '--json'];
    const { code, out } = await quoll('archive', 'verify', ...args);
    return { code, ...JSON.parse(out) };
  };
  expect(await verify(`${root}/both`)).toMatchObject({ code: 0, verified: true, problems: [] });
  expect(await verify(keyFile)).toMatchObject({
    code: 3,
    verified: false,
    replayed: [{ znodes: 8 }],
    problems: expect.arrayContaining([expect.stringContaining('is not encrypted')]),
  });
});

it('verifies what follows the objects whose key is lost', async () => {
  const { code, out, err } = await quoll(
    'archive',
    'verify',
    `${root}/mixed`,
    '--key-file',
    keyFile,
  );
  expect([code, err]).toEqual([3, expect.stringContaining('is not encrypted')]);
  expect(out.match(/^Replayed.*/gm)).toEqual([expect.stringMatching(/8 znodes$/)]);
  const earlier = await quoll('archive', 'verify', `${root}/mixed`);
  expect([earlier.code, earlier.err]).toEqual([3, expect.stringContaining('encrypted with key')]);
  expect(earlier.out.match(/^Replayed.*/gm)).toEqual([expect.stringMatching(/7 znodes$/)]);
});

it('fails to list a history that has nothing to restore', async () => {
  const archive = copy();
  for (const path of filesOf(archive, '.log')) rmSync(path);
  const { code, out } = await quoll('archive', 'list', archive);
  expect([code, out]).toEqual([3, expect.stringContaining('no snapshot is complete')]);
});

it('writes nothing to an empty mount point until the operator begins a new archive', async () => {
  const [archive, directory] = [`${root}/mount`, `${root}/mounting`];
  const lines = [...settings(archive), '4lw.commands.whitelist=*'];
  const wait = <T>(read: () => T) => expect.poll(read, { timeout: 30_000, interval: 20 });
  await write(lines, directory, ['/before']);
  for (const isRunning of [false, true]) {
    const unmount = () => {
      renameSync(archive, `${root}/volume-${isRunning}`);
      mkdirSync(archive);
    };
    if (!isRunning) unmount();
    const run = await TestRun.start(lines, { directory });
    const server = ['--server', `127.0.0.1:${run.server.port}`];
    const begin = ['archive', 'begin', '--data-dir', `${directory}/data`, ...server];
    if (isRunning) {
      await wait(() => run.figure('quoll_archive_uploads')).toBeGreaterThan(2);
      expect((await quoll(...begin)).err).toContain('does not report a missing archive');
      await wait(() => filesOf(archive, '.host')).toHaveLength(2);
      unmount();
    }
    const client = await connect(`127.0.0.1:${run.server.port}`);
    await client.create(`/after-${isRunning}`);
    await run.said.times(1, 'the archive is missing or is another one; uploads have stopped');
    const status = await quoll('status', ...server);
    expect([status.code, status.out]).toEqual([4, expect.stringContaining('quoll archive begin')]);
    expect(status.out).not.toContain('up to date');
    expect(readdirSync(archive)).toEqual([]);
    expect((await quoll(...begin)).code).toBe(0);
    await wait(async () => (await quoll('status', ...server)).out).toContain('up to date');
    expect((await quoll('archive', 'verify', archive)).out).toContain(
      `${isRunning ? 7 : 6} znodes`,
    );
    await wait(async () => {
      const [{ hosts }] = JSON.parse((await quoll('archive', 'list', archive, '--json')).out);
      return hosts;
    }).toEqual([hostname()]);
    await client.close();
    await run.end(true);
  }
});

it('asks which history to take if there are several', async () => {
  const archive = copy();
  await write(settings(`${root}/other-archive`), `${root}/other`, ['/other']);
  cpSync(`${root}/other-archive`, archive, { recursive: true });
  const [first, second] = JSON.parse((await quoll('archive', 'list', archive, '--json')).out);
  const refusal = await quoll('restore', archive, '--dry-run');
  expect(refusal.code).toBe(3);
  expect(refusal.err).toContain(`${second.id}, ${first.id}`);
  expect(refusal.err).toContain(`${first.id} (older):`);
  const choices = [...refusal.err.matchAll(/(zxid \w+).*"quoll restore .* (--dry-run .*)"/g)];
  expect(choices.map(([, , flags]) => flags)).toEqual(
    [second, first].map(({ id }) => `--dry-run --history ${id}`),
  );
  for (const [, zxid, flags] of choices)
    expect((await quoll('restore', archive, ...flags.split(' '))).out).toContain(`${zxid},`);
  expect((await quoll('log', archive, '--history', second.id)).out).toContain('/other');
  expect((await quoll('log', archive, '--history', 'x')).err).toContain('has no history x');
  const removal = ['archive', 'remove', archive, '--history', first.id];
  const laterMs = Date.now() + 100_000;
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(first.lastUpload));
  onTestFinished(() => now.mockRestore());
  expect((await quoll(...removal)).err).toContain('still being extended');
  now.mockReturnValue(laterMs);
  expect((await quoll(...removal)).code).toBe(0);
  now.mockRestore();
  expect((await quoll('archive', 'verify', archive)).out).toContain(second.id);
});

it('does not take the time of a long listing for the silence of an ensemble', async () => {
  const archive = copy();
  const list = async () => JSON.parse((await quoll('archive', 'list', archive, '--json')).out)[0];
  const { id, lastUpload } = await list();
  const { read } = Archive;
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(lastUpload));
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Archive, 'read').mockImplementation((...args) => {
    now.mockReturnValue(Date.now() + 600_000);
    return read(...args);
  });
  const removal = await quoll('archive', 'remove', archive, '--history', id);
  expect(removal.err).toContain('still being extended');
  now.mockReturnValue(Date.parse(lastUpload));
  expect((await list()).active).toBe(true);
});

it('tells an empty, a missing and a later archive apart', async () => {
  mkdirSync(`${root}/empty`);
  expect(await quoll('archive', 'list', `${root}/empty`)).toMatchObject({
    code: 3,
    out: `${root}/empty is empty\n`,
    err: expect.stringContaining('nothing can be restored'),
  });
  const missing = await quoll('archive', 'list', `${root}/absent`);
  expect([missing.code, missing.err]).toEqual([1, expect.stringContaining('does not exist')]);
  const archive = copy();
  renameSync(`${archive}/v1`, `${archive}/v2`);
  expect((await quoll('restore', archive, '--dry-run')).err).toContain('a later version');
});

it('reads an archive of format 1', async () => {
  const archive = `${root}/format-1`;
  unpackDirectory(new URL('../../server/archive/testdata/format-1.json', import.meta.url), archive);
  const { out } = await quoll('archive', 'verify', archive, '--key-file', `${root}/both`);
  expect(out).toMatch(/8 znodes\nDigests +\d+ compared\nVerified/);
});

it.each([
  ['quoll.archive.url=s3://id:hunter2@bucket/a', 'must not contain credentials'],
  ['quoll.archive.url=https://id:hunter2@host/a', 'must be s3://bucket/prefix'],
  ['quoll.archive.url=s3:/bucket', 'must be s3://bucket/prefix'],
  ['quoll.archive.url=s3:///a', 'valid bucket name'],
  ['quoll.archive.url=s3://bucket/../a', 'without "." or ".."'],
  ['quoll.archive.url=s3://bucket\nquoll.archive.endpoint=http://a:hunter2@host', 'credentials'],
  ['quoll.archive.url=s3://bucket\nquoll.archive.endpoint=host:9000', 'must be a URL'],
  ['quoll.archive.url=s3://bucket\nquoll.archive.region=a b', 'must be a name'],
  ['quoll.archive.url=/backup\nquoll.archive.pathStyle=true', 'only to an s3:// URL'],
  ['quoll.archive.url=/backup\nquoll.archive.kmsKeyId=k', 'only to an s3:// URL'],
  ['quoll.archive.url=s3://bucket\nquoll.archive.serverSideEncryption=true', 'must be AES256'],
  ['quoll.archive.url=s3://bucket\nquoll.archive.kmsKeyId=a b', 'must be the ARN'],
  [
    'quoll.archive.url=s3://bucket\nquoll.archive.serverSideEncryption=AES256\nquoll.archive.kmsKeyId=k',
    'not AES256',
  ],
  ['quoll.archive.url=/backup\nquoll.archive.retention=7', 'such as 7d'],
  ['quoll.archive.url=/backup\nquoll.archive.retention=0d', 'such as 7d'],
  [`quoll.archive.url=/backup\nquoll.archive.keyFile=${escapePath(root)}/absent`, 'cannot read'],
])('refuses %j without showing a password', async (lines, message) => {
  writeFileSync(`${root}/zoo.cfg`, `dataDir=${escapePath(root)}/unused\n${lines}\n`);
  const { code, out, err } = await quoll('config', `${root}/zoo.cfg`);
  expect([code, err]).toEqual([2, expect.stringContaining(message)]);
  expect(out + err).not.toContain('hunter2');
});
