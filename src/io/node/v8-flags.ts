import { setFlagsFromString } from 'node:v8';

/** Quoll's flags only save time or memory, so it runs without them where they cannot be set. */
export function trySetV8Flag(flag: string): void {
  try {
    setFlagsFromString(flag);
  } catch {
    // Another runtime, such as Bun, need not implement it.
  }
}
