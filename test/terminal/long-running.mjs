// Long commands on a real terminal, and under nohup.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client.js';
import { end, launch, quollBinary } from '../lib/commands.mjs';
import { eventually } from '../lib/waiting.mjs';
import { quoll } from './commands.mjs';
import { openTerminal } from './tmux.mjs';

const LIMIT_MS = 60_000;

/** A dropped SSH connection must not finish `cp --follow` while the application still writes. */
export async function checkHangup([source, target], directory) {
  const application = await connect(source.address, { sessionTimeoutMs: 40_000 });
  await application.createRecursive('/hangup/orders', '1');
  await application.create('/hangup/member', '', { mode: 'ephemeral' });
  const sides = [source, target].map(({ address }) => `${address}/hangup`);
  const follow = [process.execPath, quollBinary, 'cp', ...sides, '--follow', '--overwrite'];
  const copied = async () => (await quoll(target.address, 'get /hangup/orders')).stdout;

  const logPath = join(directory, 'follow.log');
  const log = () => readFileSync(logPath, 'utf8');
  const follower = launch(['nohup', ...follow], { logPath });
  await eventually('it follows', () => log().includes('following'), LIMIT_MS);
  follower.kill('SIGHUP');
  await application.setData('/hangup/orders', '2');
  await eventually('it still follows', async () => (await copied()) === '2', LIMIT_MS);
  assert.doesNotMatch(log(), /catching up/);
  await application.close();
  assert.equal((await end(follower)).code, 0, log());

  assert.equal(await codeAfterHangup(join(directory, 'follow'), follow, /following/), 1);
  const lock = [process.execPath, quollBinary, 'lock', '--server', target.address, '/hangup-lock'];
  lock.push('--', 'sh', '-c', 'echo held; exec sleep 600');
  assert.equal(await codeAfterHangup(join(directory, 'lock'), lock, /held/), 129);
}

/** Closes the terminal of a command once it has printed `pattern`. An abort gives 134. */
async function codeAfterHangup(path, command, pattern) {
  // The wrapper passes the hangup on, as a login shell does, and survives to record the exit code.
  const codePath = `${path}.code`;
  const script = `trap 'kill -HUP $!' HUP; "$@" & wait; wait $!; echo $? > "$0"`;
  const words = ['sh', '-c', script, codePath, ...command];
  const { type, close } = await openTerminal(`${path}-hangup.tmux`, words, {});
  await type([], pattern).finally(close);
  const code = () => existsSync(codePath) && readFileSync(codePath, 'utf8').trim();
  return Number(await eventually('it ends', code, LIMIT_MS));
}

export async function checkEnsembleOutput(directory) {
  const args = ['ensemble', '--dir', join(directory, 'ensemble'), '--client-port-base', '0'];
  const words = ['sh', '-c', 'trap : INT; "$@"; echo "exit $?"; read -r line', 'sh'];
  words.push(process.execPath, quollBinary, ...args);
  const { type, close } = await openTerminal(join(directory, 'ensemble.tmux'), words, {});
  try {
    await type([], /^(?!.*"level":).*3 servers serve 127\.0\.0\.1:\d{5},/s);
    await type(['C-c'], /exit 0/);
  } finally {
    await close();
  }
}
