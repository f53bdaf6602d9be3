// What the release workflow runs besides the build: the choice of a runtime, and tools/publish.mjs.
// A local server takes the place of nodejs.org, and scripts that of docker, helm and gh. Needs gcc,
// and the Helm of .ci/install.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { versionOf } from '../../tools/packages/packages.mjs';
import { downloadRuntime, inspectRuntime } from '../../tools/packages/runtime.mjs';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const scratch = scratchDirectory('publish');
const version = versionOf(projectRoot);
const shell = (cwd, script) => outputOf('sh', ['-ec', script], { cwd });
const realHelm = `${projectRoot}/.tmp/deploy-tools/kubernetes/bin/helm`;
const CHART = `quoll-chart-${version}.tgz`;
removeOnSuccess(scratch);

/** A distribution whose `node` only prints its version. */
async function distribution(printed, linkerFlags = '') {
  const home = mkdtempSync(`${scratch}/node-`);
  writeFileSync(`${home}/node.c`, `#include <stdio.h>\nint main() { puts("${printed}"); }\n`);
  await shell(home, 'mkdir bin; touch LICENSE; gcc -shared -o libnode.so -x c /dev/null');
  await shell(home, `gcc -o bin/node node.c -Wl,--no-as-needed -L. ${linkerFlags}`);
  return home;
}

test('a release refuses an unfit runtime or option, and writes nothing', async () => {
  const unlicensed = await distribution('v24.1.0');
  rmSync(`${unlicensed}/LICENSE`);
  for (const [option, stderr] of [
    [`--node=${await distribution('v24.1.0', '-lnode')}`, /shared libraries libnode\.so;/],
    [`--node=${await distribution('v20.9.0')}`, /Quoll needs 20\.19/],
    [`--node=${unlicensed}`, /has no LICENSE/],
    [`--node=${scratch}`, /bin\/node does not exist/],
    ['--only=zip', /not "zip"/],
  ]) {
    const args = [`${projectRoot}/tools/release.mjs`, option, `${scratch}/refused`];
    await assert.rejects(outputOf(process.execPath, args), { code: 1, stderr });
    assert(!existsSync(`${scratch}/refused`));
  }
});

test('the build names the versions of Node.js and Go that it needs', async () => {
  const older = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'18.19.0'})`;
  const release = [older, `${projectRoot}/tools/release.mjs`, '--only=zip'];
  await assert.rejects(outputOf(process.execPath, release), {
    code: 1,
    stderr: /needs Node\.js 20\.19 or later, not 18\.19\.0/,
  });
  const tools = `${scratch}/clone/tools/packages`;
  mkdirSync(tools, { recursive: true });
  await shell(
    tools,
    `cp '${projectRoot}/tools/packages/install-nfpm.sh' /bin/sed /usr/bin/dirname .`,
  );
  const install = () => shell(tools, 'PATH=$PWD /bin/sh install-nfpm.sh');
  const useGo = (name) =>
    writeFileSync(`${tools}/go`, `#!/bin/sh\necho go $1 ${name} linux/amd64`, { mode: 0o755 });
  await assert.rejects(install(), { stderr: /needs Go 1\.21 .* no Go/ });
  useGo('go1.19.8');
  await assert.rejects(install(), { stderr: /needs Go 1\.21 .*go1\.19\.8/ });
  useGo('go1.21.0');
  assert.match(await install(), /^go install/);
});

test('a downloaded runtime must have the listed checksum', async (t) => {
  const name = `node-v24.1.0-linux-${process.arch}.tar.gz`;
  await shell(scratch, `mv '${await distribution('v24.1.0')}' node; tar -czf ${name} node`);
  await shell(scratch, 'touch node-v24.1.0-darwin-x64.tar.gz; sha256sum *.gz >SHASUMS256.txt');
  const site = createServer(({ url }, response) => response.end(readFileSync(scratch + url)));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close());
  const url = `http://127.0.0.1:${site.address().port}/`;
  assert.equal(inspectRuntime(await downloadRuntime(url, `${scratch}/good`)).version, '24.1.0');
  await shell(scratch, `echo >>${name}`);
  await assert.rejects(downloadRuntime(url, `${scratch}/bad`), /has the checksum/);
});

/** The outputs of the two build jobs. PATH has only the scripts and tar, so nothing can be published. */
async function builds() {
  const cwd = mkdtempSync(`${scratch}/builds-`);
  await outputOf(realHelm, ['package', `${projectRoot}/deploy/helm/quoll`], { cwd });
  await shell(cwd, 'ln -s "$(command -v tar)" "$(command -v gzip)" .');
  const others = { x64: [`quoll-${version}.tgz`], arm64: [] };
  for (const [arch, names] of Object.entries(others)) {
    mkdirSync(`${cwd}/${arch}`);
    const packages = ['tar.gz', 'deb', 'rpm'].map((end) => `quoll-${version}-linux-${arch}.${end}`);
    for (const name of [...names, ...packages]) writeFileSync(`${cwd}/${arch}/${name}`, name);
    if (arch === 'x64') await shell(cwd, `mv quoll-${version}.tgz x64/${CHART}`);
    await shell(`${cwd}/${arch}`, 'sha256sum quoll* >SHA256SUMS');
  }
  const actions = {
    docker: '',
    helm: `/bin/cp "$2" '${cwd}'`,
    gh: '/usr/bin/sha256sum -c SHA256SUMS',
  };
  for (const [name, action] of Object.entries(actions)) {
    const script = `#!/bin/sh\necho ${name} "$@" >>'${cwd}/calls'\n${action}\n`;
    writeFileSync(`${cwd}/${name}`, script, { mode: 0o755 });
  }
  const command = [`${projectRoot}/tools/publish.mjs`, 'Example/Quoll'];
  const options = { cwd, env: { PATH: cwd } };
  return { cwd, publish: (...args) => outputOf(process.execPath, [...command, ...args], options) };
}

const IMAGE = `ghcr.io/example/quoll:${version}`;

test('a runner builds both images for its own architecture', async () => {
  const { cwd, publish } = await builds();
  await publish(`v${version}`, '--image');
  const build = `docker buildx build --file=deploy/docker/Dockerfile --tag=${IMAGE}`;
  assert.deepEqual(readFileSync(`${cwd}/calls`, 'utf8').trimEnd().split('\n'), [
    `${build}-${process.arch} --push .`,
    `${build}-drop-in-${process.arch} --target=drop-in --push .`,
  ]);
});

test('the image and the chart are published, then all files with their checksums', async () => {
  const { cwd, publish } = await builds();
  assert.equal((await publish(`v${version}`, 'x64', 'arm64')).match(/: OK$/gm).length, 8);
  const [plain, dropIn, helm, gh] = readFileSync(`${cwd}/calls`, 'utf8').split('\n');
  const joined = (tag) => `docker buildx imagetools create --tag=${tag} ${tag}-x64 ${tag}-arm64`;
  assert.deepEqual([plain, dropIn], [IMAGE, `${IMAGE}-drop-in`].map(joined));
  assert((await outputOf(realHelm, ['template', CHART], { cwd })).includes(`image: "${IMAGE}"`));
  assert.equal(helm, `helm push quoll-chart-${version}.tgz oci://ghcr.io/example/charts`);
  assert.match(gh, /^gh release create v\S+ --repo=Example\/Quoll .* SHA256SUMS( quoll-\S+){8}$/);
});

test('nothing is published for a wrong tag, a missing file or a changed one', async () => {
  const { cwd, publish } = await builds();
  await assert.rejects(publish('v0.0.1', 'x64', 'arm64'), { stderr: /the tag is v0\.0\.1/ });
  await assert.rejects(publish(`v${version}`, 'x64'), { stderr: /arm64\.tar\.gz is not in x64/ });
  writeFileSync(`${cwd}/arm64/quoll-${version}-linux-arm64.rpm`, 'truncated');
  await assert.rejects(publish(`v${version}`, 'x64', 'arm64'), { stderr: /rpm has the checksum/ });
  assert(!existsSync(`${cwd}/calls`));
});
