// Runs the example of docs/operating/tenants.md against dist/, on free ports. Each line that the
// page shows after a command must start a line of its output.
import { equal, ok } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { freePort } from '../lib/servers.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const QUOLL = join(projectRoot, 'dist/quoll.cjs');
const page = readFileSync(join(projectRoot, 'docs/operating/tenants.md'), 'utf8');

function blocksOf(language) {
  const pattern = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm');
  return [...page.matchAll(pattern)].map(([, text]) => text);
}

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

test('the manual leads two teams from nothing to a limit', { timeout: 900_000 }, async (t) => {
  const cwd = scratchDirectory('tenants-manual');
  removeOnSuccess(cwd);
  const port = await freePort();
  writeFileSync(join(cwd, 'tenants.yaml'), blocksOf('yaml')[0]);
  await startEnsemble(t, cwd, port);
  const env = { ...process.env, FORCE_COLOR: '0' };
  const steps = blocksOf('console').join('').split(/^\$ /m).slice(1);
  ok(steps.length > 10, 'the page has too few steps');
  for (const step of steps) {
    const [command, ...expected] = step.trimEnd().replace(':2181', `:${port}`).split('\n');
    const [, name, value] = /^(?:export|unset) (\w+)(?:=(.*))?/.exec(command) ?? [];
    if (name !== undefined) {
      env[name] = value;
      continue;
    }
    const line = command.replace('npx quoll', `"${process.execPath}" "${QUOLL}"`);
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
});
