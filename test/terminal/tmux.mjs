// Completion, history and escaping in a real terminal, on a private tmux server.
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../lib/waiting.mjs';
import { binary, execute, quoll } from './commands.mjs';

export async function checkTerminal({ address, kind }, directory) {
  const history = join(directory, `${kind}.history`);
  const env = { QUOLL_HISTORY: history, QUOLL_SERVER: address };
  const tmux = (...args) =>
    execute('tmux', ['-S', join(directory, `${kind}.tmux`), '-f', '/dev/null', ...args], '', env);
  const screen = async () => (await tmux('capture-pane', '-p')).out.trimEnd();
  const type = async (keys, pattern) => {
    if (keys.length > 0) await tmux('send-keys', ...keys);
    await eventually(pattern, async () => pattern.test(await screen()), 30_000, 50).catch(
      async () => assert.match(await screen(), pattern),
    );
  };
  // Readline treats a tab within a burst of input as pasted text.
  const tab = async (text, pattern) => {
    await type([text], new RegExp(`${text}$`));
    await type(['Tab'], pattern);
  };
  const twice = '"$@"; echo "exit $?"; "$@"';
  const started = await tmux(
    'new-session',
    '-d',
    '-x',
    '100',
    '-y',
    '80',
    'sh',
    '-c',
    twice,
    'sh',
    process.execPath,
    binary,
    'shell',
  );
  assert.equal(started.code, 0, `cannot start tmux: ${started.err}`);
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
    assert.doesNotMatch(readFileSync(history, 'utf8'), /secret/);
    assert.equal(statSync(history).mode & 0o777, 0o600);
  } finally {
    await tmux('kill-server');
  }
}
