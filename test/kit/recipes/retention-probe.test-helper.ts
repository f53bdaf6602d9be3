/** Finds what a repeated call retains by counting objects, because the size of the heap varies. */
import { getEventListeners } from 'node:events';
import { promiseHooks } from 'node:v8';
import type { Client } from '../../../src/client/client.ts';
import { ChurnMap } from '../../../src/common/base/churn-map.ts';
import { collectGarbage } from '../../../src/common/base/garbage.test-helper.ts';
import { SimProcess } from '../../../src/common/io/memory/process.ts';
import { pass } from './simulated.test-helper.ts';
import { SimulatedProxy } from './simulated-proxy.test-helper.ts';

const REPEATS = 12;
/** The first and the last call may each leave work behind that the others share or replace. */
const UNCOUNTED_REPEATS = 2;
/** Enough for the requests that follow a call in the background. */
const CLEANUP_MS = 50;

interface Sample {
  readonly name: string;
  /** Keeps the client and the recipe from being collected with all that they retain. */
  readonly roots: readonly unknown[];
  readonly promises: readonly WeakRef<object>[];
  readonly growth: Readonly<Record<string, number>>;
}

export class RetentionProbe {
  /** A signal that outlives all calls, like the one for a program's shutdown. */
  readonly signal: AbortSignal = new AbortController().signal;
  private readonly samples: Sample[] = [];

  /** Repeats a call on `subject`, which belongs to the client `zk`. */
  async repeat(name: string, zk: Client, subject: unknown, call: () => unknown): Promise<void> {
    const roots = [zk, subject, call];
    const timers = trackTimers(zk);
    const count = (): Record<string, number> => ({
      references: countReferences(roots),
      timers: timers.size,
      'abort listeners': getEventListeners(this.signal, 'abort').length,
    });
    const run = async (repeats: number): Promise<void> => {
      for (let i = 0; i < repeats; i++) await call();
      await pass(CLEANUP_MS);
    };
    await run(UNCOUNTED_REPEATS);
    const before = count();
    // Closures cannot be inspected, but an unfinished wait in one keeps a promise alive.
    const promises: WeakRef<object>[] = [];
    const stop = promiseHooks.onInit((promise) => promises.push(new WeakRef(promise)));
    await run(REPEATS).finally(() => stop());
    await run(UNCOUNTED_REPEATS);
    const growth = Object.entries(count()).map(([what, now]) => [what, now - (before[what] ?? 0)]);
    this.samples.push({ name, roots, promises, growth: Object.fromEntries(growth) });
  }

  /** A line for everything that has grown by at least one for each call. */
  findings(): string[] {
    collectGarbage();
    return this.samples.flatMap(({ name, promises, growth }) => {
      const alive = promises.filter((promise) => promise.deref() !== undefined);
      return Object.entries({ ...growth, promises: alive.length })
        .filter(([, count]) => count >= REPEATS)
        .map(([what, count]) => `${name} retains ${count} ${what}`);
    });
  }
}

/** The timers that the client sets from now on, until they fire or are cancelled. */
function trackTimers({ clock }: Client): ReadonlySet<unknown> {
  const timers = new Set<unknown>();
  const after = clock.after.bind(clock);
  clock.after = (delayMs, task) => {
    const cancel = after(delayMs, () => {
      timers.delete(cancel);
      task();
    });
    timers.add(cancel);
    return () => {
      timers.delete(cancel);
      cancel();
    };
  };
  return timers;
}

/** The fields and entries of all objects that the roots reach, without the simulated world. */
function countReferences(roots: readonly unknown[]): number {
  const seen = new Set(roots);
  let count = 0;
  for (const value of seen) {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) continue;
    if (value instanceof SimProcess || value instanceof SimulatedProxy) continue;
    const parts = partsOf(value);
    count += parts.length;
    for (const part of parts) seen.add(part);
  }
  return count;
}

function partsOf(value: object): unknown[] {
  // It also has a bounded number of vacant entries.
  if (value instanceof ChurnMap) return [...value.values()];
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
}
