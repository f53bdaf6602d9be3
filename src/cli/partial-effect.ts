import { printable } from '../base/printable.ts';
import { withCleanup } from './signals.ts';
import { printWarning, type Terminal } from './terminal.ts';

/**
 * Before its first write, `work` calls `begin` with a warning that says what may have changed, and
 * how to finish. The warning is printed if an error or a signal then ends the command.
 */
export async function reportingPartialEffect<T>(
  terminal: Terminal,
  work: (begin: (warning: string) => void) => Promise<T>,
): Promise<T> {
  let warning: string | undefined;
  const begin = (text: string): void => {
    warning = text;
  };
  const report = (): void => {
    if (warning !== undefined) printWarning(terminal, printable(warning));
  };
  try {
    return await withCleanup(report, () => work(begin));
  } catch (error) {
    report();
    throw error;
  }
}
