/** A sequential specification. `apply` returns the next state, or undefined for a wrong reply. */
export interface SequentialObject<S, O> {
  readonly initial: S;
  apply(state: S, operation: O): S | undefined;
  /** Equal for equal states. */
  key(state: S): string;
}

export interface Operation<O> {
  readonly operation: O;
  readonly invokedUs: number;
  /** Infinity if it was not answered: it may take effect at any later time, or never. */
  readonly endedUs: number;
}

export type Answer = 'linearizable' | 'not linearizable' | 'unknown';

const STEPS_MAX = 1_000_000;

/**
 * Searches for an order of the operations that agrees with real time and with the sequential
 * specification. It takes any operation that was called before all remaining ones ended, and
 * backtracks when none fits. If the search takes too long, the result is unknown, not a pass.
 *
 * Source: Wing and Gong, "Testing and verifying concurrent objects", JPDC 1993. Caching the visited
 * (operations taken, state) pairs is from Lowe, "Testing for linearizability", 2017.
 */
export function isLinearizable<S, O>(
  object: SequentialObject<S, O>,
  history: readonly Operation<O>[],
): Answer {
  const operations = [...history].sort((a, b) => a.invokedUs - b.invokedUs);
  const search = new LinearizationSearch(object, operations);
  if (search.from(object.initial)) return 'linearizable';
  return search.steps > STEPS_MAX ? 'unknown' : 'not linearizable';
}

class LinearizationSearch<S, O> {
  private readonly object: SequentialObject<S, O>;
  private readonly operations: readonly Operation<O>[];
  private readonly taken: Uint8Array;
  private readonly seen = new Set<string>();
  /** Answered operations that are not taken yet. */
  private left: number;
  steps = 0;

  constructor(object: SequentialObject<S, O>, operations: readonly Operation<O>[]) {
    this.object = object;
    this.operations = operations;
    this.taken = new Uint8Array(operations.length);
    this.left = operations.filter(({ endedUs }) => endedUs < Number.POSITIVE_INFINITY).length;
  }

  from(state: S): boolean {
    if (this.left === 0) return true;
    if (++this.steps > STEPS_MAX) return false;
    const configuration = `${this.taken.join('')} ${this.object.key(state)}`;
    if (this.seen.has(configuration)) return false;
    this.seen.add(configuration);
    const firstEndUs = this.firstEndUs();
    for (const [i, candidate] of this.operations.entries()) {
      if (this.taken[i] === 1) continue;
      if (candidate.invokedUs > firstEndUs) break;
      const next = this.object.apply(state, candidate.operation);
      if (next !== undefined && this.take(i, candidate, next)) return true;
    }
    return false;
  }

  private take(i: number, { endedUs }: Operation<O>, next: S): boolean {
    const counts = endedUs < Number.POSITIVE_INFINITY ? 1 : 0;
    this.taken[i] = 1;
    this.left -= counts;
    const fits = this.from(next);
    this.taken[i] = 0;
    this.left += counts;
    return fits;
  }

  private firstEndUs(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const [i, { endedUs }] of this.operations.entries()) {
      if (this.taken[i] === 0) first = Math.min(first, endedUs);
    }
    return first;
  }
}
