import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

const PROGRAM = `
  import { freePort } from ${JSON.stringify(new URL('./ports.mjs', import.meta.url))};
  const ports = await Promise.all(Array.from({ length: 30 }, freePort));
  while (ports.length < 100) ports.push(await freePort());
  console.log(JSON.stringify(ports));
  process.stdin.resume();`;

async function portsOfAnotherProcess() {
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM]);
  onTestFinished(() => void child.kill());
  const [line] = await once(createInterface(child.stdout), 'line');
  return JSON.parse(line);
}

test('two processes never get the same port, although no server listens on it', async () => {
  const ports = (await Promise.all([portsOfAnotherProcess(), portsOfAnotherProcess()])).flat();
  expect(new Set(ports).size).toBe(200);
  // The product chooses its own free ports below 32,768, and Linux those up to 60,999.
  expect(Math.min(...ports)).toBeGreaterThan(60_999);
});
