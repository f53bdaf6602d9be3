import type { Stdio } from './stdio.ts';
import type { Terminal } from './terminal.ts';

/** What the program gives each file of `commands/` when it registers its command. */
export interface CommandContext {
  readonly terminal: Terminal;
  /** The default is the streams of the process. */
  readonly stdio?: Stdio;
  /** The default is 0. An error that an action throws gets its code from `explain`. */
  setExitCode(code: number): void;
}
