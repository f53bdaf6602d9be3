import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let collect: (() => void) | undefined;

/** Runs a full garbage collection. The memory of unreachable buffers is free when it returns. */
export function collectGarbage(): void {
  collect ??= globalThis.gc ?? exposeCollector();
  collect();
  // Another thread frees the buffers, and the next collection waits for it.
  collect();
}

/** The result does nothing in a runtime that lacks V8's flags, such as Bun. */
function exposeCollector(): () => void {
  let exposed: unknown;
  try {
    setFlagsFromString('--expose-gc');
    exposed = runInNewContext('globalThis.gc');
    // V8 accepts a code cache only under the flags that it was made with.
    setFlagsFromString('--no-expose-gc');
  } catch {
    // The caller sees that the memory is still in use.
  }
  return typeof exposed === 'function' ? (exposed as () => void) : () => {};
}
