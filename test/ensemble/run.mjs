// Three or five servers as processes, faults, and clients that keep books. See README.md.
//   node test/ensemble/run.mjs [--only kill,stop,...] [--rounds N] [--servers 3|5] [--seed N]
//        [--binary FILE] [--limit-s N] [--full-load]
import { readdirSync, writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Random } from '../durability/lib/random.mjs';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { chosen } from '../lib/testing.mjs';

const scenarios = readdirSync(`${import.meta.dirname}/scenarios`).map((name) => name.slice(0, -4));
const ONLY_BY_NAME = ['leader-kills', 'client-kills'];
const usual = scenarios.filter((name) => !ONLY_BY_NAME.includes(name));

const { values: options } = parseArgs({
  options: {
    only: { type: 'string', default: usual.join(',') },
    /** Of leader-kills and client-kills, which run only by name. */
    kills: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '2' },
    servers: { type: 'string', default: '3' },
    seed: { type: 'string', default: String(SEED) },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    /** For each scenario. */
    'limit-s': { type: 'string', default: '900' },
    'full-load': { type: 'boolean', default: false },
  },
});

const { binary, 'full-load': isFullLoad } = options;
const [rounds, size, kills] = [options.rounds, options.servers, options.kills].map(Number);

writeSync(2, `seed ${options.seed}\n`);
for (const name of chosen(options.only, scenarios)) {
  testWithReport(name, { timeout: options['limit-s'] * 1000 }, async (report) => {
    const scenario = await import(`./scenarios/${name}.mjs`);
    // Each scenario draws the same from its seed, whichever others run before it.
    const random = new Random(Number(options.seed));
    await scenario.run({ report, random, binary, rounds, kills, size, isFullLoad });
  });
}
