// tools/release.mjs. Needs the npm registry, and the Helm and nFPM of .ci/install.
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

test('a release has a working tarball, chart and packages, and their checksums', async () => {
  const [tarball, chart] = [`quoll-${version}.tgz`, `quoll-chart-${version}.tgz`];
  await release();
  const linux = `quoll-${version}-linux-${process.arch}`;
  const names = [`${linux}.deb`, `${linux}.rpm`, `${linux}.tar.gz`, tarball, chart];
  assert.deepEqual(readdirSync(directory).sort(), ['SHA256SUMS', ...names]);
  assert.equal(
    await run('sha256sum', '--check', 'SHA256SUMS'),
    names.map((name) => `${name}: OK\n`).join(''),
  );
  await run('tar', '-xzf', `${linux}.tar.gz`);
  await run('dpkg-deb', '--extract', `${linux}.deb`, 'deb');
  for (const folder of [linux, 'deb/usr']) {
    assert.equal(await run(`${folder}/bin/quoll`, 'version'), `${version}\n`);
  }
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
