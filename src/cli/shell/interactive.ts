import { type AsyncCompleter, clearScreenDown, createInterface, moveCursor } from 'node:readline';
import type { ReadStream } from 'node:tty';
import { isUndecoded } from '../../common/base/text-file.ts';
import { raise } from '../signals.ts';
import type { Stdio } from '../stdio.ts';
import { complete } from './completion.ts';
import { HISTORY_LINES_MAX, loadHistory, saveHistory } from './history-file.ts';
import type { Shell } from './shell.ts';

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
