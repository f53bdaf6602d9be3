// Faults of the disk under a real server process.
//   node test/disk/run.mjs [--only full,small,power,errors,damage,sectors] [--rounds N] [--seed N]
//        [--binary FILE] [--limit-s N]
import { writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { chosen } from '../lib/testing.mjs';

const { values: options } = parseArgs({
  options: {
    only: { type: 'string' },
    rounds: { type: 'string', default: '12' },
    seed: { type: 'string', default: String(SEED) },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    'limit-s': { type: 'string', default: '900' },
  },
});

writeSync(2, `seed ${options.seed}\n`);
const { binary } = options;
const parameters = { binary, seed: Number(options.seed), rounds: Number(options.rounds) };
for (const name of chosen(options.only, [
  'damage',
  'errors',
  'full',
  'small',
  'power',
  'sectors',
])) {
  testWithReport(name, { timeout: options['limit-s'] * 1000 }, async (report) => {
    const part = await import(`./${name}.mjs`);
    await part.run(report, parameters);
  });
}
