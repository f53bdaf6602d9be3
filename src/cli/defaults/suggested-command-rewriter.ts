import type { Command } from 'commander';
import { commandText } from '../../common/base/command-text.ts';
import type { Terminal } from '../terminal.ts';
import { definesDataDir, fullName, hasOption, leafCommands, type Overrides } from './options.ts';
import { OPERANDS } from './sources.ts';

/** Their standard output has advice, and no data of users. */
const ADVISING = [
  /^(status|explain|safe-to-stop|recover|resolve|restore|check|archive)\b/,
  /^tenants (apply|rollback|off)/,
];
/** Placeholders for what the file supplies. */
const SUPPLIED_OPTIONS = / (--data-dir DIR|--(into|from) DATADIR)\b/g;
const SUPPLIED_OPERAND = /((?<=^restore|^archive \w+) URL|(?<=^log) DATADIR|(?<=^check) DIR)\b/;
const PLACEHOLDERS = { file: 'ZOO.CFG', dataDir: 'DIR', archive: 'URL' } as const;
/** A command that says where it acts. */
const TARGETED = / --(server|data-dir|into)\b/;
/** A command in quotes, which may have been wrapped over several lines. */
const QUOTED = /(["`])quoll\s+((?:\\.|[^"`\\])+)\1/g;
/** What `commandText` has quoted. It may be the name of a znode, whatever it looks like. */
const VALUES = /\\.|'[^']*'/g;
/** The part of `quoll explain` that is searched for in logs, and so must stay as it is. */
const LOG_MESSAGES = /(^Log messages:\n(?:.+\n)*)/m;
/** The line under a finding of `quoll status`. */
const POINTER = /(?<=More: quoll )explain [\w-]+/g;

/**
 * Makes the commands in the advice of a command with `--config` act where that command acts. It
 * works on text, because servers of any version send their advice as text.
 */
export class SuggestedCommandRewriter {
  /** What the command writes to. */
  readonly terminal: Terminal;
  private running: Command | undefined;
  private commands: readonly Command[] = [];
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
      this.running = command;
      this.isAdvising = ADVISING.some((names) => names.test(fullName(command)));
      this.commands = leafCommands(program).filter((one) => hasOption(one, 'config'));
    });
  }

  private completed(text: string): string {
    const { config, json, overrides } = this.running?.opts() ?? {};
    if (overrides === undefined || json) return text;
    const complete = (words: string): string => {
      const values = words.match(VALUES) ?? [];
      const line = words.replace(VALUES, '\0').replace(/\s*\n\s*/g, ' ');
      const command = this.commands.find((one) => `${line} `.startsWith(`${fullName(one)} `));
      if (command === undefined || line.includes(' --config')) return words;
      return withTarget(line, command, config, overrides).replaceAll(
        '\0',
        () => values.shift() ?? '',
      );
    };
    const completeAll = (part: string): string =>
      part
        .replace(QUOTED, (_, quote, words) => `${quote}quoll ${complete(words)}${quote}`)
        .replace(POINTER, complete);
    return text
      .split(LOG_MESSAGES)
      .map((part) => (LOG_MESSAGES.test(part) ? part : completeAll(part)))
      .join('');
  }
}

/** Where the target is unknown, a placeholder keeps QUOLL_CONFIG from supplying the wrong one. */
function withTarget(
  line: string,
  command: Command,
  file: string | undefined,
  { server, dataDir, source }: Overrides,
): string {
  const config = option('--config', file);
  if ((server ?? dataDir ?? source) === undefined)
    return line.replace(SUPPLIED_OPTIONS, '').replace(SUPPLIED_OPERAND, '') + config;
  const name = fullName(command);
  const kind = OPERANDS[name];
  if (kind !== undefined) {
    const rest = line.slice(name.length);
    return /^( -|$)/.test(rest) ? `${name} ${PLACEHOLDERS[kind]}${rest}` : line;
  }
  if (TARGETED.test(line)) return line;
  if ((server ?? dataDir) === undefined) return line + config;
  const directory = definesDataDir(command) ? option('--data-dir', dataDir) : '';
  const address = option('--server', server ?? (directory ? undefined : 'HOST:PORT'));
  // The file still supplies the TLS settings.
  return line + directory + address + config;
}

function option(flag: string, value: string | undefined): string {
  return value ? commandText` ${flag} ${value}` : '';
}
