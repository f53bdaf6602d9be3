// Runs unchanged applications on three Quoll servers. See README.md.
//   node test/applications/run.mjs [--install] NAME...
import { parseArgs } from 'node:util';
import * as bookkeeper from './bookkeeper.mjs';
import * as dubbo from './dubbo.mjs';
import * as hbase from './hbase.mjs';
import * as hdfs from './hdfs.mjs';
import * as patroni from './patroni.mjs';
import { Site } from './site.mjs';
import * as solr from './solr.mjs';

const applications = { hdfs, dubbo, solr, hbase, bookkeeper, patroni };

async function passes(name) {
  const site = await Site.create(name);
  try {
    await site.startEnsemble();
    await applications[name].test(site);
  } catch (error) {
    console.log(`FAIL ${name}: ${error.stack}\nlogs: ${site.directory}`);
    return false;
  } finally {
    await site.stop();
  }
  site.ensemble.removeFiles();
  return true;
}

const { values: options, positionals: names } = parseArgs({
  options: { install: { type: 'boolean' } },
  allowPositionals: true,
});
if (names.length === 0 || !names.every((name) => Object.hasOwn(applications, name))) {
  console.error(
    `usage: run.mjs [--install] NAME...\nnames: ${Object.keys(applications).join(' ')}`,
  );
  process.exit(2);
}
// The exit handlers kill the applications.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

for (const name of names) await applications[name].install();
if (!options.install) {
  let failed = 0;
  for (const name of names) if (!(await passes(name))) failed += 1;
  console.log(`${names.length - failed} passed, ${failed} failed`);
  // A step that timed out may still be waiting.
  process.stdout.write('', () => process.exit(failed === 0 ? 0 : 1));
}
