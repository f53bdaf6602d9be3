// Runs the manual's examples of a tenant policy and of an ACL against dist/, on free ports. Each
// line that a page shows after a command must start a line of its output.
import { equal, ok } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { freePort } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const QUOLL = join(projectRoot, 'dist/quoll.cjs');
const TENANTS = ['docs/operating/tenants.md', 'Two teams on one ensemble'];
const ACL = ['docs/operating/security.md', 'Put a password on your znodes'];

async function startEnsemble(t, cwd, port) {
  const child = spawn(process.execPath, [QUOLL, 'ensemble', '--client-port-base', port], { cwd });
  const closed = once(child, 'close');
  t.after(async () => {
    child.kill('SIGTERM');
    await closed;
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (text) => {
      output += text;
    });
  }
  await eventually('the ensemble serves', () => output.includes('3 servers serve'), 60_000);
}

/** Runs a section's commands on a new ensemble, and returns how many there are. */
async function follow(t, section, files = {}) {
  const cwd = scratchDirectory('tenants-manual');
  removeOnSuccess(cwd);
  const port = await freePort();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  await startEnsemble(t, cwd, port);
  const env = { ...process.env, FORCE_COLOR: '0' };
  const transcript = blocksOf(...section, 'console').join('');
  const steps = transcript.split(/^\$ /m).slice(1);
  for (const step of steps) {
    const [command, ...expected] = step.trimEnd().replace(':2181', `:${port}`).split('\n');
    const [, name, value] = /^(?:export|unset) (\w+)(?:=(.*))?/.exec(command) ?? [];
    if (name !== undefined) {
      env[name] = value;
      continue;
    }
    const line = command.replace(/(npx )?quoll(?= )/, `"${process.execPath}" "${QUOLL}"`);
    const { status, stdout, stderr } = spawnSync('sh', ['-c', line], {
      cwd,
      env,
      encoding: 'utf8',
    });
    const printed = (stdout + stderr).replace(/ +/g, ' ').split('\n');
    const report = `${command} printed:\n${stdout}${stderr}`;
    for (const text of expected) {
      ok(
        printed.some((one) => one.startsWith(text.replace(/ +/g, ' '))),
        report,
      );
    }
    equal(status === 0, !expected.some((text) => text.startsWith('error:')), report);
    if (command.includes(' ls ')) equal(stdout, `${expected.join('\n')}\n`);
  }
  return steps.length;
}

test('the manual leads two teams from nothing to a limit', { timeout: 900_000 }, async (t) => {
  const [policy] = blocksOf(...TENANTS, 'yaml');
  ok((await follow(t, TENANTS, { 'tenants.yaml': policy })) > 10, 'the page has too few steps');
});

test('the manual puts a password on a subtree', { timeout: 900_000 }, async (t) => {
  ok((await follow(t, ACL)) > 5, 'the page has too few steps');
});
