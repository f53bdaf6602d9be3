// Usage: node test/drills/run.mjs [FILE|DRILL]...   Needs root. README.md describes the drills.
import '../lib/faults/private-network.mjs';
import { readdirSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { basename } from 'node:path';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { Site } from './site.mjs';

const folder = new URL('incidents/', import.meta.url);
const all = [];
for (const file of readdirSync(folder)) {
  const { drills } = await import(new URL(file, folder));
  for (const [name, run] of Object.entries(drills))
    all.push({ group: basename(file, '.mjs'), name, run });
}
const names = chosenByArguments([...new Set(all.flatMap(({ group, name }) => [group, name]))]);

async function perform(t, { name, run }) {
  const site = new Site(name);
  removeOnSuccess(site.directory);
  t.after(() => site.each((one) => one.shutDown()));
  await site.install();
  await run(site);
  await site.write(site.machines[0]);
  await site.expectHealthy();
  await site.expectAllWrites();
}

// A drill mostly waits for the servers' default timeouts, but starved servers report that instead.
const concurrency = loadavg()[0] > 3 * availableParallelism() ? 1 : 2;
test('drills', { concurrency }, async (t) => {
  const chosen = all.filter(({ group, name }) => names.includes(group) || names.includes(name));
  await Promise.all(
    chosen.map((drill) => t.test(drill.name, { timeout: 900_000 }, (own) => perform(own, drill))),
  );
});
