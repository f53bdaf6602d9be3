// What instrumented sources call. It switches one mutant on, counts steps, and records which
// mutants would have changed a value.

export const NONE = -1;

let active = NONE;
let steps = 0;
let stepsMax = Number.POSITIVE_INFINITY;
let reached = null;

export function $replace(id, value, replacement) {
  if (++steps > stepsMax) throw new Error('an endless loop');
  if (id === active) return replacement;
  if (reached !== null && value !== replacement) reached.add(id);
  return value;
}

/** The mutant gives the other answer when both sides are equal. */
export function $compare(id, left, operator, right) {
  if (left !== right) return operator === '<' || operator === '<=' ? left < right : left > right;
  const isInclusive = operator === '<=' || operator === '>=';
  return $replace(id, isInclusive, !isInclusive);
}

/** Switches one mutant on, or NONE. The limit on steps ends a loop on any machine alike. */
export function activate(id, limit = Number.POSITIVE_INFINITY) {
  active = id;
  steps = 0;
  stepsMax = limit;
}

export const stepsTaken = () => steps;

/** From now on, adds each mutant that would have changed a value to `set`, unless it is null. */
export function recordInto(set) {
  reached = set;
}
