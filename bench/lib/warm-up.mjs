// Warms a JVM up for one load. A new load makes it discard compiled code and compile again, on the
// cores that the measurement needs.
import { compilerSeconds } from './jvm-threads.mjs';

/** The compiler threads of a warm JVM use less than this share of a core. */
export const COMPILER_CORES_MAX = 0.05;
/** A single request at a time needs seconds to make a method hot. */
export const SLICE_SECONDS = 2;

/** Repeats `work(seconds)` until the compilers are idle during it, or for `limitSeconds`. */
export async function untilCompiled(pids, work, limitSeconds, usedSeconds = compilerSeconds) {
  const slice = Math.min(SLICE_SECONDS, limitSeconds);
  for (let spent = 0; spent < limitSeconds; spent += slice) {
    const before = usedSeconds(pids);
    await work(slice);
    if (usedSeconds(pids) - before < COMPILER_CORES_MAX * slice) return;
  }
}
