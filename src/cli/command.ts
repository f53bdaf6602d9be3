import type { Terminal } from './terminal.ts';

/** What the program gives each file of `commands/` when it registers its command. */
export interface CommandContext {
  readonly terminal: Terminal;
  /** The default is 0. An error that an action throws gets its code from `explain`. */
  setExitCode(code: number): void;
}
