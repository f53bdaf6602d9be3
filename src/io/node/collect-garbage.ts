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

function exposeCollector(): () => void {
  setFlagsFromString('--expose-gc');
  const exposed: unknown = runInNewContext('globalThis.gc');
  // V8 accepts a code cache only under the flags that it was made with.
  setFlagsFromString('--no-expose-gc');
  return typeof exposed === 'function' ? () => exposed() : () => {};
}
