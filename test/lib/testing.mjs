// node:test for suites that start processes. Importing it makes sure that the suite ends.
// Do not `await` between two tests: node:test runs `after` hooks as soon as it has no test left.
import './quick-jvm.mjs';
import { rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { killAll } from './commands.mjs';

export { test };

after(() => {
  killAll();
  // A test that failed or timed out may have left a client reconnecting.
  setTimeout(() => process.exitCode && abort(), 2_000).unref();
  setTimeout(() => abort('a socket, timer or process outlives the tests'), 30_000).unref();
});

function abort(reason) {
  if (reason !== undefined) console.error(`${reason}: ${process.getActiveResourcesInfo()}`);
  // Makes node:test print its summary.
  process.emit('beforeExit', 1);
  setTimeout(() => process.exit(1), 1_000);
}

/** A subtest that later ones depend on: its failure also ends the test `t`. */
export async function step(t, name, body) {
  const outcome = (async () => body())();
  // Started outside the subtest, so that a name filter cannot leave it out.
  outcome.catch(() => {});
  await t.test(name, () => outcome);
  return outcome;
}

/** Removes a scratch directory when the suite has passed, and otherwise says where it is. */
export function removeOnSuccess(directory) {
  process.once('exit', (code) => {
    if (code === 0) rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    else console.error(`the logs are in ${directory}`);
  });
}

/** The names in a comma-separated option, all of which must be `known`. */
export function chosen(option, known) {
  const names = option?.split(',') ?? known;
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) throw new Error(`unknown name ${unknown}; use ${known.join(', ')}`);
  return names;
}

/** The names on the command line, or all `known` ones. */
export function chosenByArguments(known) {
  return chosen(process.argv.slice(2).join() || undefined, known);
}
