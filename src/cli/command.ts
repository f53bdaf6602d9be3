import type { Client } from '../client/client.ts';
import type { Stdio } from './stdio.ts';
import type { Terminal } from './terminal.ts';

/** What the program gives each file of `commands/` when it registers its command. */
export interface CommandContext {
  readonly terminal: Terminal;
  /** The default is the streams of the process. */
  readonly stdio?: Stdio;
  /** The shell's session, which a znode command uses in place of `--server` and leaves open. */
  readonly session?: Client;
  /** The default is 0. An error that an action throws gets its code from `explain`. */
  setExitCode(code: number): void;
}
