// Runs an installed server past the steps that follow its start: the code cache, the V8 flags and
// the heap trim.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from '../../dist/client.js';
import { eventually } from '../lib/waiting.mjs';

/** The code cache is written after 3 s. A trim needs two checks of the tree's size, 2 s apart. */
const STEPS_MS = 4_500;
/** A trim needs a tree that has shrunk by 32 MiB. */
const VALUES = 48;
const VALUE_BYTES = 1_000_000;
const LIMIT_MS = 300_000;
const POLL_MS = 500;

/** `command` runs `quoll`. Only Node.js is expected to return memory. */
export async function checkOptionalSteps([command, ...args], { returnsMemory = true, ...options }) {
  const serve = [...args, 'serve', '--client-port', '0', '--data-dir', 'steps-data'];
  // In a process group of its own, because a package manager need not pass a signal on.
  const server = spawn(command, serve, { ...options, detached: true });
  const closed = once(server, 'close');
  let output = '';
  for (const stream of [server.stdout, server.stderr]) stream.on('data', (b) => (output += b));
  try {
    const exited = closed.then(() => assert.fail('the server has exited'));
    const printed = (pattern) =>
      eventually(pattern, () => server.exitCode !== null || pattern.exec(output)?.[1], LIMIT_MS);
    const address = await Promise.race([exited, printed(/serves (127\.0\.0\.1:\d+)/)]);
    const url = await Promise.race([exited, printed(/Console: (\S+)\n/)]);
    await Promise.race([exited, growAndShrink(address, new URL('/metrics', url), returnsMemory)]);
  } catch (cause) {
    throw new Error(`${cause.message}\n${output}`, { cause });
  } finally {
    if (server.exitCode === null && server.signalCode === null) process.kill(-server.pid);
    await closed;
  }
}

async function growAndShrink(address, metricsUrl, returnsMemory) {
  const metric = async (name) => {
    const text = await (await fetch(metricsUrl)).text();
    return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)[1]);
  };
  const residentBytes = () => metric('process_resident_memory_bytes');
  // By the server's own clock, so that its timers have fired however busy the machine is.
  const passSteps = async () => {
    const endMs = (await metric('uptime')) + STEPS_MS;
    const hasPassed = async () => (await metric('uptime')) > endMs;
    await eventually('the steps have run', hasPassed, LIMIT_MS, POLL_MS);
  };
  const limits = { connectTimeoutMs: LIMIT_MS, requestTimeoutMs: LIMIT_MS };
  const zk = await connect(address, { ...limits, sessionTimeoutMs: 40_000 });
  try {
    const paths = Array.from({ length: VALUES }, (_, i) => `/value-${i}`);
    for (const path of paths) await zk.create(path, Buffer.alloc(VALUE_BYTES, 1));
    await passSteps();
    const trimmedBytes = (await residentBytes()) - (VALUES * VALUE_BYTES) / 2;
    for (const path of paths) await zk.delete(path);
    await passSteps();
    const isTrimmed = async () => !returnsMemory || (await residentBytes()) < trimmedBytes;
    await eventually('memory is returned', isTrimmed, LIMIT_MS, POLL_MS);
    assert.equal(await zk.create('/a'), '/a');
  } finally {
    await zk.close();
  }
}
