// What differs on Windows: open files, paths, batch files and signals. run.mjs runs it under Wine.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../dist/client.js';
import { startServer } from '../../dist/server.js';
import { quoll, quollBinary, runQuoll } from '../lib/commands.mjs';
import { eventually } from '../lib/waiting.mjs';

assert.equal(process.platform, 'win32');
process.chdir(mkdtempSync(join(tmpdir(), 'quoll é ')));
const until = (what, condition) => eventually(what, condition, 90_000, 100);

async function withServer(config, use) {
  const server = await startServer(config);
  const zk = await connect(server.connectString);
  try {
    await use(zk, server.connectString);
  } finally {
    await zk.close();
    await server.close();
  }
}

function startNode(t, ...args) {
  const child = spawn(process.execPath, args);
  t.after(() => child.kill());
  child.text = '';
  child.exited = once(child, 'exit');
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (bytes) => {
      child.text += bytes;
    });
  }
  return child;
}

function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test('an embedded server rotates its snapshots, and restarts with all data', async () => {
  const config = { dataDir: 'rotated', clientPort: 0, snapSizeLimitInKb: 64 };
  const snapshots = () =>
    readdirSync('rotated', { recursive: true }).filter((name) => name.endsWith('.qsnap'));
  const seen = new Set();
  let writes = 0;
  await withServer(config, async (zk) => {
    await zk.create('/value');
    await until('six snapshots are written', async () => {
      await zk.setData('/value', Buffer.alloc(500_000, ++writes));
      for (const name of snapshots()) seen.add(name);
      return seen.size >= 6;
    });
    await until('the old snapshots are removed', () => snapshots().length <= 3);
  });
  await withServer(config, async (zk) => {
    const { data, stat } = await zk.getData('/value');
    assert.equal(stat.version, writes);
    assert(Buffer.alloc(500_000, writes).equals(data));
  });
});

test('the line that restore advises serves the restored data', async () => {
  await withServer({ dataDir: 'source', clientPort: 0 }, async (zk) => {
    await zk.create('/kept');
    await quoll(['backup', 'one.qsnap', '--data-dir', 'source']);
  });
  const [line] = /dataDir=.*/.exec(await quoll(['restore', 'one.qsnap', '--into', 'restored']));
  const lines = [line, 'clientPort=0', 'clientPortAddress=127.0.0.1', 'admin.enableServer=false'];
  writeFileSync('zoo.cfg', lines.join('\r\n'));
  await withServer('zoo.cfg', async (zk) => assert(await zk.exists('/kept')));
});

test('quoll lock', async (t) => {
  writeFileSync('tool.cmd', '@"%NODE%" %*\r\n');
  process.env.NODE = process.execPath;
  writeFileSync('echo.js', 'console.log(JSON.stringify(process.argv.slice(2))); process.exit(7);');
  writeFileSync('work.js', 'console.log("pid", process.pid); setTimeout(() => {}, 300_000);');
  await withServer({ dataDir: 'locks', clientPort: 0 }, async (zk, address) => {
    const lock = (path, ...command) => ['lock', path, '--server', address, '--', ...command];
    const startWork = async (path) => {
      const holder = startNode(t, quollBinary, ...lock(path, 'tool', 'work.js'));
      await until('the command runs', () => /pid \d+\n/.test(holder.text));
      const pid = Number(/pid (\d+)/.exec(holder.text)[1]);
      assert(isRunning(pid));
      return { holder, pid };
    };

    await t.test('runs a batch file, whose arguments stay text', async () => {
      // Without %NAME%: Wine's cmd.exe expands the result of an expansion again.
      const words = ['a b', '', 'x&echo y', 'say "a|b"', '>file', 'end\\'];
      const { code, stdout, stderr } = await runQuoll(lock('/a', 'tool', 'echo.js', ...words));
      assert.deepEqual([code, stdout.trim(), stderr], [7, JSON.stringify(words), '']);
      assert.equal((await runQuoll(lock('/a', 'tool', 'echo.js', 'two\nlines'))).code, 126);
    });

    await t.test("ends the batch file's program when the lock is lost", async () => {
      const { holder, pid } = await startWork('/lost');
      await zk.delete(`/lost/${(await zk.getChildren('/lost'))[0]}`);
      await until('the program ends', () => !isRunning(pid));
      assert.equal((await holder.exited)[0], 76);
    });

    await t.test("ends the batch file's program when it is killed itself", async () => {
      const { holder, pid } = await startWork('/killed');
      holder.kill();
      await until('the program ends', () => !isRunning(pid));
    });
  });
});

test('Ctrl-C shuts the servers of quoll ensemble down gracefully', async (t) => {
  // A process cannot send Ctrl-C to only one other process.
  writeFileSync('ctrl-c.js', 'process.stdin.once("data", () => process.emit("SIGINT")).unref?.();');
  const args = ['ensemble', '--client-port-base', '0'];
  const ensemble = startNode(t, '-r', './ctrl-c.js', quollBinary, ...args);
  await until('the servers serve', () => ensemble.text.includes('Press Ctrl-C'));
  ensemble.stdin.end('\n');
  assert.equal((await ensemble.exited)[0], 0, ensemble.text);
  const files = readdirSync('quoll-ensemble', { recursive: true });
  assert(!files.some((name) => name.includes('lock-')), 'each server has released its directory');
});

test('a server that stops during a DNS lookup keeps its exit code', async (t) => {
  writeFileSync(
    'lookup.js',
    `process.getActiveResourcesInfo = () => ['GetAddrInfoReqWrap'];
    setInterval(() => {}, 300_000);
    process.stdin.once('data', () => process.emit('SIGINT', 'SIGINT'));`,
  );
  const args = ['serve', '-DclientPort=0', '-Dadmin.enableServer=false'];
  const server = startNode(t, '-r', './lookup.js', quollBinary, ...args);
  await until('the server serves', () => /127\.0\.0\.1:[1-9]/.test(server.text));
  server.stdin.end('\n');
  assert.equal((await server.exited)[0], 0, server.text);
});
