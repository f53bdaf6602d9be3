// Makes the files of a release from the last commit: the npm tarball, the packaged Helm chart and
// their checksums. It publishes nothing. Needs git, Helm and the npm registry.
//   node tools/release.mjs [DIRECTORY]
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '..');
// `.ci/run install` puts Helm there.
const PATH = `${process.env.PATH}:${root}/.tmp/deploy-tools/kubernetes/bin`;

function run(cwd, program, ...args) {
  const options = { cwd, env: { ...process.env, PATH }, encoding: 'utf8', stdio: 'pipe' };
  try {
    return execFileSync(program, args, options).trim();
  } catch (error) {
    throw error.code === 'ENOENT' ? new Error(`${program} is not on PATH; install it`) : error;
  }
}

/** Builds in a fresh copy, so that no uncommitted or stale file gets into the release. */
function makeFiles(source, files) {
  run(root, 'git', 'archive', '--output', `${source}/source.tar`, 'HEAD');
  run(source, 'tar', '-xf', 'source.tar');
  const { version } = JSON.parse(readFileSync(`${source}/package.json`, 'utf8'));
  // Helm and npm give their files the same name.
  run(source, 'helm', 'package', 'deploy/helm/quoll');
  cpSync(`${source}/quoll-${version}.tgz`, `${files}/quoll-chart-${version}.tgz`);
  run(source, 'npm', 'ci', '--prefer-offline');
  run(source, 'npm', 'pack', '--pack-destination', files);
  const sums = readdirSync(files).map((name) => {
    const hash = createHash('sha256').update(readFileSync(join(files, name)));
    return `${hash.digest('hex')}  ${name}\n`;
  });
  writeFileSync(`${files}/SHA256SUMS`, sums.join(''));
}

function release(target) {
  if (existsSync(target) && readdirSync(target).length > 0) {
    throw new Error(`${target} is not empty; remove it or name another directory`);
  }
  if (run(root, 'git', 'status', '--porcelain', '--untracked-files=no') !== '') {
    console.error('warning: uncommitted changes are not part of the release');
  }
  const scratch = mkdtempSync(join(tmpdir(), 'quoll-release-'));
  try {
    const [source, files] = ['source', 'files'].map((name) => join(scratch, name));
    for (const directory of [source, files]) mkdirSync(directory);
    makeFiles(source, files);
    cpSync(files, target, { recursive: true });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  console.log(`Built from commit ${run(root, 'git', 'rev-parse', '--short', 'HEAD')}:`);
  for (const name of readdirSync(target)) console.log(join(target, name));
}

try {
  release(resolve(process.argv[2] ?? join(root, 'release')));
} catch (error) {
  console.error(`error: ${error.message}${error.stdout ?? ''}`);
  process.exitCode = 1;
}
