/** How the built program ends after a signal. A script goes on unless it ends by SIGINT. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  constants,
  createReadStream,
  existsSync,
  openSync,
  readFileSync,
  writeSync,
} from 'node:fs';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { skipOnWindows } from '../../src/common/base/platform.test-helper.ts';
import { createApp, SMALL_BATCHES } from './server-rows.ts';
import { BIN } from './stops.ts';
import { login, SweepTestbed } from './testbed.ts';

const ZKCLI = fileURLToPath(new URL('../../deploy/bin/zkCli.sh', import.meta.url));
const BY_SIGINT = [null, 'SIGINT'];

beforeEach((context) => skipOnWindows(context, 'signals'));

function start(program: string, args: string[], stderr: number | 'pipe' = 'pipe') {
  const env = { ...process.env, QUOLL_BIN: BIN };
  const child = spawn(program, args, { env, stdio: ['pipe', 'pipe', stderr] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return { child, ended: once(child, 'exit') };
}

/** The signal arrives during the first write, whose reply is lost. */
async function stopped(testbed: SweepTestbed, line: string, signal = 'SIGINT', script = '') {
  const { relay } = testbed;
  await createApp(testbed);
  await testbed.zk.create('/second');
  const target = ['--server', relay.address, '--auth', login('super')];
  const words = line.split(' ').filter(Boolean);
  const { child, ended } =
    words[0] === 'zkCli.sh'
      ? start('bash', [ZKCLI, ...target, ...words.slice(1)])
      : start(process.execPath, [BIN, ...words, ...target]);
  relay.onWrite = () => {
    relay.onWrite = () => 'pass';
    child.kill(signal as NodeJS.Signals);
    return 'loseReply';
  };
  child.stdin?.end(script);
  return { err: await text(child.stderr as NodeJS.ReadableStream), end: await ended };
}

it.each([
  ['rm -r /app', 'finish it with'],
  [`mv /app /new ${SMALL_BATCHES.join(' ')}`, 'finish it with'],
  ['create -p /app/a/b', 'warning: '],
])('%s prints its advice and its error, and ends by SIGINT', (line, advice) =>
  SweepTestbed.with([], async (testbed) => {
    const { err, end } = await stopped(testbed, `${line} --json`);
    expect(end, err).toEqual(BY_SIGINT);
    expect(err).toContain(advice);
    expect(JSON.parse(err.trim().split('\n').at(-1) ?? '')).toHaveProperty('code');
  }),
);

it.each([
  ['rm -r /app', 'SIGTERM', '', [1, null]],
  ['zkCli.sh rm -r /app', 'SIGINT', '', BY_SIGINT],
  ['zkCli.sh', 'SIGINT', 'rm -r /app\nrm /second\n', BY_SIGINT],
  ['zkCli.sh', 'SIGTERM', 'rm -r /app\nrm /second\n', [1, null]],
])('%s stops on %s with the script %j', (line, signal, script, expected) =>
  SweepTestbed.with([], async (testbed) => {
    expect((await stopped(testbed, line, signal, script)).end).toEqual(expected);
    expect(await testbed.zk.exists('/second')).not.toBeNull();
  }),
);

it.each([
  'mv PATH PATH-moved',
  'acl PATH --set world:anyone:ra',
  'undo PATH --from DIR --until ZXID --yes',
  'load DUMP PATH-loaded',
])('%s prints its result after Ctrl-C in its last write, and ends by SIGINT', (line) =>
  SweepTestbed.with([], async (testbed) => {
    const { zk, relay, dataDir } = testbed;
    const run = async (path: string, signalAt: number) => {
      await zk.create(path, 'old');
      const words = { DIR: dataDir, ZXID: await testbed.zxid(), DUMP: testbed.file('dump') };
      await zk.setData(path, 'new');
      await testbed.asSuper('dump', path, words.DUMP);
      const args = line
        .split(' ')
        .map((word) => words[word as keyof typeof words] ?? word.replace('PATH', path));
      const target = ['--server', relay.address, '--auth', login('super')];
      const { child, ended } = start(process.execPath, [BIN, ...args, ...target]);
      let writes = 0;
      relay.onWrite = () => {
        if (++writes === signalAt) child.kill('SIGINT');
        return 'pass';
      };
      return { out: await text(child.stdout as NodeJS.ReadableStream), end: await ended, writes };
    };
    const whole = await run('/one', 0);
    expect([whole.end, whole.out]).toEqual([[0, null], expect.stringMatching(/\b1\b/)]);
    const { end, out } = await run('/two', whole.writes);
    expect([end, out]).toEqual([BY_SIGINT, whole.out.replaceAll('/one', '/two')]);
  }),
);

it('lock returns an exit code after Ctrl-C', () =>
  SweepTestbed.with([], async ({ zk, server }) => {
    await zk.create('/lock');
    const args = [BIN, 'lock', '/lock', '--server', server, '--', 'cat'];
    const holder = start(process.execPath, args);
    await expect.poll(() => zk.getChildren('/lock')).toHaveLength(1);
    const { child, ended } = start(process.execPath, args);
    await once(child.stderr as NodeJS.ReadableStream, 'data');
    child.kill('SIGINT');
    expect(await ended).toEqual([1, null]);
    holder.child.stdin?.end();
    await holder.ended;
  }));

const AS_FIRST_PROCESS = ['--map-root-user', '--pid', '--fork', '--kill-child'];
const HAS_NAMESPACES = spawnSync('unshare', [...AS_FIRST_PROCESS, 'true']).status === 0;

it.runIf(HAS_NAMESPACES).each([
  ['acl /one --set world:anyone:ra', 'pass', 0],
  ['rm -r /one', 'loseReply', 1],
] as const)("as a container's first process, %s returns a code", (line, fate, code) =>
  SweepTestbed.with([], async ({ zk, relay }) => {
    await zk.create('/one');
    const command = [process.execPath, BIN, ...line.split(' '), '--server', relay.address];
    const { child, ended } = start('unshare', [...AS_FIRST_PROCESS, ...command]);
    const children = `/proc/${child.pid}/task/${child.pid}/children`;
    relay.onWrite = () => {
      relay.onWrite = () => 'pass';
      process.kill(Number.parseInt(readFileSync(children, 'utf8'), 10), 'SIGINT');
      return fate;
    };
    expect(await ended).toEqual([code, null]);
  }),
);

/** A pipe that takes nothing more until `read` is called. */
function fullPipe(path: string) {
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  expect(() => {
    for (;;) writeSync(fd, '\n'.repeat(512));
  }).toThrow('EAGAIN');
  const reader = openSync(path, 'r');
  const read = (): Promise<string> => {
    closeSync(fd);
    return text(createReadStream('', { fd: reader }));
  };
  return { fd, read };
}

it('restore waits for a full pipe to take its advice', () =>
  SweepTestbed.with([], async (testbed) => {
    const { fd, read } = fullPipe(testbed.file('pipe'));
    const args = [BIN, 'restore', '-', '--into', testbed.file('new'), '--json'];
    const { child, ended } = start(process.execPath, args, fd);
    const hasInput = () => Object.keys(testbed.listing()).some((key) => key.endsWith('/input'));
    await expect.poll(hasInput).toBe(true);
    const [input = ''] = Object.keys(testbed.listing()).filter((key) => key.endsWith('/input'));
    child.kill('SIGINT');
    // The command removes it after it has printed the warning.
    await expect.poll(() => existsSync(testbed.file(input.slice('file '.length)))).toBe(false);
    expect((await read()).trim().split('\n')).toEqual([
      expect.stringContaining('is unfinished'),
      '{"code":"interrupted","error":"interrupted"}',
    ]);
    expect(await ended).toEqual(BY_SIGINT);
  }));
