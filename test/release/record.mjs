// Writes testdata/COMMIT with the build of that commit: data directories, the trees and sessions
// in them, and the public surface.
//   node test/release/record.mjs [COMMIT]
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildRelease, releasedCommit } from '../lib/builds.mjs';
import { Deployment, layouts, testdata } from './deployment.mjs';
import { surfaceOf } from './surface.mjs';
import { populate, syncedTree } from './tree.mjs';

const commit = process.argv[2] ?? releasedCommit;
assert.match(commit, /^[0-9a-f]{7,40}$/, 'the argument must be a commit hash');
const build = buildRelease(commit);

/** One entry per line, so that the files can be searched. */
function writeTable(name, table) {
  const lines = Object.entries(table).map((row) =>
    row.map((cell) => JSON.stringify(cell)).join(': '),
  );
  writeFileSync(join(testdata, commit, `${name}.json`), `{\n${lines.join(',\n')}\n}\n`);
}

async function record(layout, deployment) {
  const sessions = {};
  // SIGTERM writes a snapshot. After SIGKILL the second subtree exists in the log only.
  for (const [root, signal] of Object.entries({ '/snapshot': 'SIGTERM', '/log': 'SIGKILL' })) {
    const ports = await deployment.start();
    sessions[root] = await populate(ports[0], root);
    const tree = await syncedTree(ports[0]);
    for (const port of ports) assert.deepEqual(await syncedTree(port), tree);
    writeTable(`${layout}-tree`, tree);
    await deployment.stop(signal);
  }
  writeTable(`${layout}-sessions`, sessions);
  deployment.save(commit);
}

rmSync(join(testdata, commit), { recursive: true, force: true });
mkdirSync(join(testdata, commit), { recursive: true });
writeTable('surface', await surfaceOf(build));
for (const [layout, names] of Object.entries(layouts)) {
  const deployment = new Deployment(build.binary, names);
  await record(layout, deployment).finally(() => deployment.dispose());
}
