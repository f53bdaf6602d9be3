// Completion, history and escaping in a real terminal, on a private tmux server.
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execute, quollBinary } from '../lib/commands.mjs';
import { eventually } from '../lib/waiting.mjs';
import { environmentWith, quoll } from './commands.mjs';

const slowClock = fileURLToPath(new URL('slow-clock.cjs', import.meta.url));
/** Runs `quoll` so that its completions survive a stall of the machine. */
export const completingQuoll = [process.execPath, '--require', slowClock, quollBinary];

/** Starts a program in a terminal. `type` sends keys, and waits until the screen matches. */
export async function openTerminal(socket, words, env) {
  const options = { env: environmentWith(env), timeout: 120_000 };
  const tmux = (...args) => execute('tmux', ['-S', socket, '-f', '/dev/null', ...args], options);
  const screen = async () => (await tmux('capture-pane', '-p')).stdout.trimEnd();
  const type = async (keys, pattern) => {
    if (keys.length > 0) await tmux('send-keys', ...keys);
    await eventually(pattern, async () => pattern.test(await screen()), 30_000, 50).catch(
      async () => assert.match(await screen(), pattern),
    );
  };
  const started = await tmux('new-session', '-d', '-x', '100', '-y', '80', ...words);
  assert.equal(started.code, 0, `cannot start tmux: ${started.stderr}`);
  return { type, close: () => tmux('kill-server') };
}

export async function checkTerminal({ address, kind }, directory) {
  const history = join(directory, `${kind}.history`);
  const editor = `sh -c 'printf "text? "; read -r text; echo "$text" > "$0"'`;
  const env = { QUOLL_HISTORY: history, QUOLL_SERVER: address, VISUAL: editor };
  const twice = '"$@"; echo "exit $?"; "$@"';
  const words = ['sh', '-c', twice, 'sh', ...completingQuoll, 'shell'];
  const { type, close } = await openTerminal(join(directory, `${kind}.tmux`), words, env);
  // Readline treats a tab within a burst of input as pasted text.
  const tab = async (text, pattern) => {
    await type([text], new RegExp(`${text}$`));
    await type(['Tab'], pattern);
  };
  try {
    await type([], /\(CONNECTED\) 0\]$/);
    await type(['create /fruit\rcreate /fruit/apple red\rcreate /fruit/apricot\r'], /3\]$/);
    await tab('getAl', /getAllChildrenNumber$/);
    await type(['C-c'], /3\]$/);
    await tab('get -w /fr', /\/fruit$/);
    await tab('/a', /\/fruit\/ap$/);
    await type(['Tab'], /apple +apricot/);
    await tab('p', /\/fruit\/apple$/);
    await type(['Enter'], /\nred\n.*4\]$/);
    await type(['addauth dig'], /dig$/);
    await quoll(address, 'set /fruit/apple', '\x1b[2Jgreen');
    await type([], /NodeDataChanged.*\n.*4\] addauth dig$/);
    await type(['est alice:secret', 'Enter'], /5\]$/);
    await type(['C-d'], /exit 0\n.* 0\]$/s);
    await type(['Up'], /0\] get -w \/fruit\/apple$/);
    await type(['Enter'], /\n\\u001b\[2Jgreen\n/);
    await type(['edit /fruit/apricot', 'Enter'], /text\?$/);
    await type(['orange', 'Enter'], /saved \/fruit\/apricot as version 1\n.*2\]$/);
    await type(["lock /fruit-lock -- sh -c 'echo held; exec sleep 600'", 'Enter'], /\nheld$/);
    await type(['C-c'], /3\]$/);
    await tab('get /fruit/apr', /apricot$/);
    await type(['Enter'], /\norange\n/);
    assert.doesNotMatch(readFileSync(history, 'utf8'), /secret/);
    assert.equal(statSync(history).mode & 0o777, 0o600);
  } finally {
    await close();
  }
}
