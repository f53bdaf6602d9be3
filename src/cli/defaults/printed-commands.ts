import type { Command } from 'commander';
import { printable } from '../../base/printable.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Terminal } from '../terminal.ts';
import { fullName, hasOption, leafCommands } from './options.ts';

/** Their standard output has advice, and no data of users. */
const ADVISING = /^(status|explain|safe-to-stop|recover|rescue|resolve|restore|check|archive)\b/;
/** Placeholders for what the file supplies. */
const SUPPLIED =
  / (--data-dir DIR|--(into|from) DATADIR|URL)\b|(?<=^log) DATADIR\b|(?<=^check) DIR\b/g;
/** A command in quotes, which may have been wrapped over several lines. */
const QUOTED = /(["`])quoll\s+([^"`]+)\1/g;
/** The part of `quoll explain` that is searched for in logs, and so must stay as it is. */
const LOG_MESSAGES = /(^Log messages:\n(?:.+\n)*)/m;
/** The line under a finding of `quoll status`. */
const POINTER = /More: quoll explain [\w-]+/g;

/** Adds the running command's `--config` to the commands that its advice names. */
export class SuggestedCommandRewriter {
  /** What the command writes to. */
  readonly terminal: Terminal;
  private file = '';
  private names: readonly string[] = [];
  private isAdvising = false;

  constructor(target: Terminal) {
    this.terminal = {
      ...target,
      out: (text) => target.out(this.isAdvising ? this.completed(text) : text),
      err: (text) => target.err(this.completed(text)),
    };
  }

  follow(program: Command): void {
    program.hook('preAction', (_, command) => {
      const { config = '', json } = command.opts();
      this.file = json ? '' : config;
      this.isAdvising = ADVISING.test(fullName(command));
      this.names = leafCommands(program)
        .filter((one) => hasOption(one, 'config'))
        .map(fullName);
    });
  }

  private completed(text: string): string {
    if (this.file === '') return text;
    return text
      .split(LOG_MESSAGES)
      .map((part) => (LOG_MESSAGES.test(part) ? part : this.withOption(part)))
      .join('');
  }

  private withOption(text: string): string {
    const option = `--config ${printable(shellWord(this.file))}`;
    return text
      .replace(POINTER, (pointer) => `${pointer} ${option}`)
      .replace(QUOTED, (whole, quote: string, words: string) => {
        const line = words.replace(/\s*\n\s*/g, ' ').replace(SUPPLIED, '');
        const takesFile = this.names.some((name) => `${line} `.startsWith(`${name} `));
        if (!takesFile || line.includes('--config')) return whole;
        return `${quote}quoll ${line} ${option}${quote}`;
      });
  }
}
