/**
 * How the process ends after a signal has stopped a command. Bash goes on with a script after
 * Ctrl-C unless the command dies of SIGINT, whatever its exit code.
 */
import { finishErrorOutput } from './terminal.ts';

/** STATUS_CONTROL_C_EXIT (0xC000013A), with which Ctrl-C ends a process on Windows. */
const WINDOWS_CONTROL_C_EXIT = -1_073_741_510;

interface Interruption {
  /** The signal that the current command has received. It may have completed nevertheless. */
  signal: NodeJS.Signals | null;
  /** Prints the `--json` error of a command that ends without returning. */
  report: () => void;
}

export const interruption: Interruption = { signal: null, report: () => {} };

/** The kernel discards a signal for which the first process of a container has no listener. */
export function canEndBySignal(): boolean {
  return process.pid !== 1;
}

/** SIGINT must have no listener left, so that a second Ctrl-C ends the wait for a full pipe. */
export function endByInterrupt(): void {
  if (!canEndBySignal()) return;
  finishErrorOutput();
  if (process.platform === 'win32') process.exit(WINDOWS_CONTROL_C_EXIT);
  process.kill(process.pid, 'SIGINT');
}
