import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** The target of a WeakRef survives this if the running task has created or read that WeakRef. */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  setFlagsFromString('--no-expose-gc');
}
