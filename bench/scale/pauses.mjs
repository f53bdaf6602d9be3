// Finds the longest turn and the longest garbage collection in the output of `probe.cjs`.

const longest = (values) => values.reduce((most, value) => Math.max(most, value), 0);
const overlapMs = (a, b) => Math.max(0, Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs));

function parse(text) {
  const found = { turn: [], gc: [] };
  // The last line is empty or still being written.
  for (const line of text.split('\n').slice(0, -1)) {
    const [kind, ...numbers] = line.split(' ');
    const [fromMs, toMs, cpuMs] = numbers.map(Number);
    found[kind].push({ fromMs, toMs, cpuMs });
  }
  return found;
}

/**
 * Returns null until the probe has reported the whole window. A collection is reported after the
 * turn that contains it, so this also waits for the turn after the window.
 */
export function longestPauses(text, window) {
  const { turn, gc } = parse(text);
  if (!(turn.at(-1)?.fromMs >= window.toMs)) return null;
  const isInside = (span) => overlapMs(span, window) > 0;
  const collections = gc.filter(isInside);
  let turnMs = 0;
  for (const span of turn.filter(isInside)) {
    if (span.cpuMs <= turnMs) continue;
    // Collections are timed by the clock. Subtracting them in full from CPU time would hide the
    // server's own work whenever the process also waited for a core.
    const gcMs = collections.reduce((sum, collection) => sum + overlapMs(collection, span), 0);
    turnMs = Math.max(turnMs, span.cpuMs * (1 - gcMs / (span.toMs - span.fromMs)));
  }
  return { turnMs, gcMs: longest(collections.map(({ fromMs, toMs }) => toMs - fromMs)) };
}
