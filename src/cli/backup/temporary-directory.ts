import { mkdtempSync, rmSync } from 'node:fs';
import { raise, STOP_SIGNALS } from '../signals.ts';

/** Runs `use` with a private directory, and removes it even if a signal ends the process. */
export async function withTemporaryDirectory<T>(
  prefix: string,
  use: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(prefix);
  const remove = (): void => {
    rmSync(directory, { recursive: true, force: true });
    // Last, because timeout(1) sends its signal twice.
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    remove();
    raise(signal);
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
  try {
    return await use(directory);
  } finally {
    remove();
  }
}
