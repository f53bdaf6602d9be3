import { mkdtempSync, rmSync } from 'node:fs';
import { withCleanup } from '../signals.ts';

/** Runs `use` with a private directory, and removes it even if a signal ends the process. */
export async function withTemporaryDirectory<T>(
  prefix: string,
  use: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(prefix);
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  return withCleanup(remove, () => use(directory).finally(remove));
}
