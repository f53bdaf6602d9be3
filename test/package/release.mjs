// tools/release.mjs. Needs the npm registry, and the Helm of test/deploy/install.sh.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const { version } = JSON.parse(readFileSync(`${projectRoot}/package.json`, 'utf8'));
const helm = `${projectRoot}/.tmp/deploy-tools/kubernetes/bin/helm`;
const directory = scratchDirectory('release-files');
// A release installs and builds everything, and CI gives it a low priority.
const run = (program, ...args) => outputOf(program, args, { cwd: directory, timeout: 1_800_000 });
const release = () => run(process.execPath, `${projectRoot}/tools/release.mjs`, '.');

removeOnSuccess(directory);

test('a release has a working tarball and chart, and their checksums', async () => {
  const [tarball, chart] = [`quoll-${version}.tgz`, `quoll-chart-${version}.tgz`];
  await release();
  assert.deepEqual(readdirSync(directory).sort(), ['SHA256SUMS', tarball, chart]);
  assert.equal(await run('sha256sum', '--check', 'SHA256SUMS'), `${tarball}: OK\n${chart}: OK\n`);
  const manifests = await run(helm, 'template', chart, '--set', 'image.repository=quoll');
  assert(manifests.includes(`image: "quoll:${version}"`));
  await run('tar', '-xzf', tarball);
  assert((await run(process.execPath, 'package/dist/quoll.cjs', '--version')).includes(version));
  const explain = ['package/dist/quoll.cjs', 'explain', 'QuollWritesRefused'];
  assert.match(await run(process.execPath, ...explain), /Safe to delete/);
  const { scripts } = JSON.parse(readFileSync(`${directory}/package/package.json`, 'utf8'));
  assert.equal(scripts.prepare, undefined);
  await assert.rejects(release(), { code: 1, stderr: /is not empty/ });
});
