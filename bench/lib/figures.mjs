// How a benchmark script hands its results to `npm run bench:manual`.
import { appendFileSync } from 'node:fs';

export const FIGURES_VARIABLE = 'QUOLL_BENCH_FIGURES';

/** `sides` maps each column, such as `quoll` and `zookeeper`, to one sample or a list of them. */
export function record(name, unit, sides) {
  const file = process.env[FIGURES_VARIABLE];
  if (file === undefined) return;
  const lists = Object.entries(sides).map(([side, samples]) => [side, [samples].flat()]);
  appendFileSync(file, `${JSON.stringify({ name, unit, samples: Object.fromEntries(lists) })}\n`);
}
