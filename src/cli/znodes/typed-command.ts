import type { Command } from 'commander';
import { commandText } from '../../common/base/command-text.ts';
import { fullName } from '../defaults/options.ts';
import { joinWords } from '../shell/syntax.ts';

/** By name without the dashes. True stands for an option without a value, and false removes one. */
export type TypedOptions = Readonly<Record<string, string | boolean | readonly string[]>>;

/** Records a command as the user has typed it, to print the one that finishes it. */
export class TypedCommand {
  readonly options: Record<string, string | boolean> = {};
  private readonly command: Command;
  private readonly isInShell: boolean;

  /** Call it when the command has all of its options, and before it parses them. */
  constructor(command: Command, isInShell: boolean) {
    this.command = command;
    this.isInShell = isInShell;
    // The program adds --config and --data-dir later.
    for (const name of ['config', 'data-dir', ...command.options.map((option) => option.name())]) {
      command.on(`option:${name}`, (value?: string) => {
        this.options[name] = value ?? true;
      });
    }
  }

  /** The command in quotes, with these options changed, and without secrets. */
  text(changes: TypedOptions = {}): string {
    const { command } = this;
    const options = Object.entries({ ...this.options, ...changes }).flatMap(([name, value]) => {
      if (typeof value === 'string') return [`--${name}`, withoutSecrets(name, value)];
      if (typeof value === 'object') return value.flatMap((one) => [`--${name}`, one]);
      return value ? [`--${name}`] : [];
    });
    const words = [...fullName(command).split(' '), ...command.args, ...options];
    return `"${this.isInShell ? joinWords(words) : commandText`quoll ${words}`}"`;
  }
}

/** A command refuses both placeholders, so that neither can become a password by accident. */
function withoutSecrets(option: string, value: string): string {
  if (option === 'auth' || option === 'to-auth') return 'CREDENTIALS';
  return value
    .replace(/((?:^|,)(?:digest|auth):[^:,]*:)[^,]*(?=:[cdrwa]*(,|$))/g, '$1x')
    .replace(/(?<=:\/\/)[^/]*@/, '');
}
