// Makes the files of a release. tools/release.mjs loads it, and describes the options.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { writeChecksums } from './checksums.mjs';
import { PACKAGE_FORMATS, versionOf, writePackages } from './packages.mjs';
import { root, run } from './run.mjs';
import { downloadRuntime, inspectRuntime } from './runtime.mjs';

const KINDS = ['npm', 'chart', ...PACKAGE_FORMATS];

async function findRuntime(node, scratch) {
  const isUrl = /^https?:\/\//.test(node ?? '');
  return inspectRuntime(isUrl ? await downloadRuntime(node, join(scratch, 'node')) : node);
}

/** Builds in a fresh copy, so that no uncommitted or stale file gets into the release. */
async function makeFiles(scratch, kinds, node) {
  const [source, files] = ['source', 'files'].map((name) => join(scratch, name));
  for (const directory of [source, files]) mkdirSync(directory);
  // A wrong runtime or a missing program is reported before the slow build.
  const formats = PACKAGE_FORMATS.filter((format) => kinds.includes(format));
  const runtime = formats.length > 0 ? await findRuntime(node, scratch) : null;
  if (formats.some((format) => format !== 'tar.gz')) run(root, 'nfpm', '--version');
  run(root, 'git', 'archive', '--output', `${source}/source.tar`, 'HEAD');
  run(source, 'tar', '-xf', 'source.tar');
  if (kinds.includes('chart')) {
    const version = versionOf(source);
    // Helm and npm give their files the same name.
    run(source, 'helm', 'package', 'deploy/helm/quoll');
    cpSync(`${source}/quoll-${version}.tgz`, `${files}/quoll-chart-${version}.tgz`);
  }
  run(source, 'npm', 'ci', '--prefer-offline');
  if (kinds.includes('npm')) run(source, 'npm', 'pack', '--pack-destination', files);
  if (runtime !== null) writePackages(files, formats, { project: source, runtime });
  writeChecksums(files);
  return files;
}

async function release(target, { only, node }) {
  const kinds = only?.split(',') ?? KINDS;
  const unknown = kinds.find((kind) => !KINDS.includes(kind));
  if (unknown !== undefined) throw new Error(`--only takes ${KINDS.join(', ')}, not "${unknown}"`);
  if (existsSync(target) && readdirSync(target).length > 0) {
    throw new Error(`${target} is not empty; remove it or name another directory`);
  }
  if (run(root, 'git', 'status', '--porcelain', '--untracked-files=no') !== '') {
    console.error('warning: uncommitted changes are not part of the release');
  }
  const scratch = mkdtempSync(join(tmpdir(), 'quoll-release-'));
  try {
    cpSync(await makeFiles(scratch, kinds, node), target, { recursive: true });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  console.log(`Built from commit ${run(root, 'git', 'rev-parse', '--short', 'HEAD')}:`);
  for (const name of readdirSync(target)) console.log(join(target, name));
}

try {
  const options = { only: { type: 'string' }, node: { type: 'string' } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  if (positionals.length > 1) throw new Error(`name one directory, not ${positionals.join(', ')}`);
  await release(resolve(positionals[0] ?? join(root, 'release')), values);
} catch (error) {
  console.error(`error: ${error.message}${error.stdout ?? ''}`);
  process.exitCode = 1;
}
