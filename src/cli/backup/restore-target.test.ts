import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { createServer } from 'node:http';
import { resolve } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath, skipOnWindows } from '../../common/base/platform.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const START_EMPTY = /To start empty instead, move (.+) out of the data directory/;

let run: TestRun;
let backup: string;
let root: string;
let into: string;

const fill = (...args: string[]) => runWithStdio([...args, '--into', into]);
const isMarked = () => existsSync(`${into}/quoll/unfinished`);
const files = () => readdirSync(into, { recursive: true }).sort();
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

beforeAll(async () => {
  run = await TestRun.start([]);
  backup = `${run.directory}/backup.qsnap`;
  await runWithStdio(['backup', backup, '--data-dir', `${run.directory}/data`]);
});

afterAll(() => run.end());

beforeEach(() => {
  root = mkdtempSync(`${run.directory}/case-`);
  into = `${root}/new/data`;
});

/** The arguments for an archive whose store refuses every request. */
async function failingStore() {
  const store = createServer((_, response) => response.writeHead(403).end());
  await once(store.listen(0, '127.0.0.1'), 'listening');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret-of-the-test');
  onTestFinished(() => {
    store.close();
    vi.unstubAllEnvs();
  });
  return ['s3://bucket', '--endpoint', `http://127.0.0.1:${store.address().port}`];
}

it('marks the target if the store fails, and names the command that finishes it', async () => {
  const source = await failingStore();
  const { code, err } = await fill('restore', ...source, '--until', '15m');
  expect([code, isMarked()]).toEqual([1, true]);
  expect(err).toMatch(/"quoll restore s3:\S+ --endpoint \S+ --until \d{4}-\S+Z --into /);
  expect([(await fill('restore', `${root}/missing`)).code, isMarked()]).toEqual([2, true]);
  expect([(await fill('restore', backup)).code, isMarked()]).toEqual([0, false]);
  const restored = files();
  expect(await fill('restore', ...source)).toMatchObject(failure(3, 'already contains data'));
  expect(files()).toEqual(restored);
});

it('says how to start empty if the archive proves empty after the store has failed', async () => {
  await fill('restore', ...(await failingStore()));
  mkdirSync(`${root}/empty/v1`, { recursive: true });
  const { err } = await fill('restore', `${root}/empty`);
  const start = () => TestRun.start([`dataDir=${escapePath(into)}`]);
  const refusal = await start().catch(String);
  const [folder, ofServer] = [err, refusal].map((text) => START_EMPTY.exec(text)?.[1]);
  expect(resolve(ofServer)).toBe(resolve(folder));
  renameSync(folder, `${root}/given-up`);
  const started = await start();
  onTestFinished(() => started.end());
  const listed = await runWithStdio(['ls', '/', '--server', `127.0.0.1:${started.server.port}`]);
  expect(listed.out).toBe('zookeeper\n');
});

it('leaves nothing after a wrong argument, a missing file or an empty archive', async () => {
  mkdirSync(`${root}/empty/v1`, { recursive: true });
  for (const args of [
    ['restore', `${root}/missing`],
    ['restore', `${root}/empty`],
    ['restore', `${root}/empty`, '--key-file', `${root}/missing`],
    ['restore', root],
    ['restore', backup, '--until', '1'],
    ['restore', `${run.directory}/data`, '--until', '0xffffff'],
    ['import', root],
    ['recover', root],
    ['export', root],
  ]) {
    const { code, err } = await fill(...args);
    expect([code > 1, readdirSync(root)], err).toEqual([true, ['empty']]);
    expect(err).not.toContain('unfinished');
  }
});

describe('a restore that waits for its pipe', () => {
  beforeEach((context) => skipOnWindows(context, 'mkfifo'));

  /** Returns a function that ends the input with these bytes. */
  async function stall() {
    execFileSync('mkfifo', [`${root}/pipe`]);
    const result = fill('restore', `${root}/pipe`);
    const pipe = await open(`${root}/pipe`, 'w');
    onTestFinished(() => pipe.close());
    return async (bytes: Uint8Array | string) => {
      await pipe.writeFile(bytes);
      await pipe.close();
      return result;
    };
  }

  it('has marked the target, and keeps other commands out', async () => {
    const resume = await stall();
    expect(isMarked()).toBe(true);
    expect(await fill('restore', backup)).toMatchObject(failure(3, 'is locked'));
    expect(await fill('import', root)).toMatchObject(failure(3, 'is locked'));
    expect([(await resume(readFileSync(backup))).code, isMarked()]).toEqual([0, false]);
  });

  it.each(['', 'connection lost\n'])('keeps the marker if it gets only %j', async (input) => {
    const resume = await stall();
    expect((await resume(input)).err).toContain('unfinished');
    expect(isMarked()).toBe(true);
  });

  it('spares a directory that has replaced its target', async () => {
    const resume = await stall();
    rmSync(into, { recursive: true });
    expect((await fill('restore', backup)).code).toBe(0);
    const restored = files();
    expect(await resume(readFileSync(backup))).toMatchObject(failure(3, 'replaced'));
    expect(files()).toEqual(restored);
  });
});
