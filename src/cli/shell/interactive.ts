import { type AsyncCompleter, clearScreenDown, createInterface, moveCursor } from 'node:readline';
import type { ReadStream } from 'node:tty';
import type { Client } from '../../client/client.ts';
import { printable } from '../../common/base/printable.ts';
import { isUndecoded } from '../../common/base/text-file.ts';
import { raise } from '../signals.ts';
import type { Stdio } from '../stdio.ts';
import { HISTORY_LINES_MAX, loadHistory, saveHistory } from './history-file.ts';
import type { Shell } from './shell.ts';
import { COMMAND_NAMES } from './shell.ts';

/** The terminal takes no input during a completion. */
const LIMITS = { timeoutMs: 2_000 };
const CANDIDATES_MAX = 200;

const NOT_UTF8 =
  'The line is not UTF-8, or has the replacement character U+FFFD. Set the terminal to UTF-8, or store other bytes with "quoll set --file".';

/** Reads commands from a terminal, with line editing, until `quit` or Ctrl-D. */
export async function runInteractive(shell: Shell, { stdin, stdout }: Stdio): Promise<void> {
  const completer: AsyncCompleter = (line, done) => {
    complete(shell.zk, line).then((result) => done(null, result), done);
  };
  const editor = createInterface({
    input: stdin,
    output: stdout,
    completer,
    history: await loadHistory(),
    historySize: HISTORY_LINES_MAX,
  });
  let isRunning = false;
  let isClosed = false;
  const prompt = (): void => {
    editor.setPrompt(shell.prompt);
    if (!isClosed) editor.prompt(true);
  };
  const print = shell.printEvent;
  shell.printEvent = (text) => {
    if (isRunning) return print(text);
    const { rows, cols } = editor.getCursorPos();
    moveCursor(stdout, -cols, -rows);
    clearScreenDown(stdout);
    // Readline moves up by the rows of a wrapped line before it redraws.
    print(text + '\n'.repeat(rows));
    prompt();
  };
  shell.lendTerminal = async (run) => {
    const terminal = stdin as ReadStream;
    // Readline has closed, and restored the terminal, if Ctrl-D followed this line.
    if (isClosed) return run();
    editor.pause();
    terminal.setRawMode(false);
    try {
      return await run();
    } finally {
      terminal.setRawMode(true);
      editor.resume();
    }
  };
  editor.on('close', () => {
    isClosed = true;
  });
  editor.on('SIGCONT', prompt);
  editor.on('SIGINT', () => {
    if (isRunning) raise('SIGINT');
    else if (editor.line === '') editor.close();
    else for (const name of ['e', 'u']) editor.write(null, { ctrl: true, name });
  });
  prompt();
  for await (const line of editor) {
    saveHistory(line);
    isRunning = true;
    if (isUndecoded(line)) shell.refuse(NOT_UTF8);
    else await shell.runLine(line);
    if (shell.hasQuit) break;
    isRunning = false;
    prompt();
  }
  editor.close();
  if (!shell.hasQuit) stdout.write('\n');
}

/** The candidates for the end of `line`, and the text that they replace. */
export async function complete(zk: Client | null, line: string): Promise<[string[], string]> {
  const word = line.trimStart();
  if (!/\s/.test(word)) {
    return [COMMAND_NAMES.filter((name) => name.startsWith(word)).map((name) => `${name} `), word];
  }
  const match = /\s(["'])(\/[^"']*)$/.exec(line) ?? /\s()(\/\S*)$/.exec(line);
  if (match === null || zk === null) return [[], ''];
  const [, quote = '', path = ''] = match;
  const parent = path.slice(0, path.lastIndexOf('/'));
  const prefix = path.slice(parent.length + 1);
  const children = await zk.getChildren(parent || '/', LIMITS).catch(() => []);
  const names = children
    .filter((name) => name.startsWith(prefix) && printable(name) === name)
    // Without quotes, `deleteall /a b` would delete /a.
    .filter((name) => (quote === '' ? !name.includes(' ') : !name.includes(quote)))
    .sort();
  if (names.length === 1) return [[`${names[0]}${quote}`], prefix];
  // The first and last names determine the common prefix, which readline inserts.
  names.splice(CANDIDATES_MAX - 1, names.length - CANDIDATES_MAX);
  return [names, prefix];
}
