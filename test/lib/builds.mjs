// Builds of Quoll other than dist/: a released commit, or a private build of the working tree.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const projectRoot = resolve(fileURLToPath(import.meta.url), '../../..');
/** The commit of every release, oldest first. Tests read their recorded data, and need no build. */
export const storedReleases = [
  'cd1e077',
  'e47a573',
  '2ebbdcff',
  'f88a6c9f',
  'f2a0e274',
  'aaaac7ce',
  '4634cc03',
  '5398134a',
  '775882bf',
  '0898fb50',
  '1819d78a',
  '619147e6',
];
/** The only release that is built: this version must run beside it, and roll back to it. */
export const previousRelease = storedReleases.at(-1);
/** The feature level of that release. */
export const releasedLevel = 6;

/** No release's bundles need these. With their dependencies, they are most of an installation. */
const TEST_TOOLS =
  /^(@(arethetypeswrong|biomejs|opentelemetry|redis|types)\/.*|fast-check|fflate|playwright-core|publint|typescript|vitest)$/;

/** A new, empty directory under .tmp/. The caller removes it. */
export function scratchDirectory(name) {
  mkdirSync(join(projectRoot, '.tmp'), { recursive: true });
  return mkdtempSync(join(projectRoot, '.tmp', `${name}-`));
}

function run(cwd, program, ...args) {
  execFileSync(program, args, { cwd, stdio: 'pipe' });
}

function buildAt(root) {
  return { root, binary: join(root, 'dist/quoll.cjs') };
}

function extract(commit, directory) {
  const archive = join(directory, 'source.tar');
  try {
    run(projectRoot, 'git', 'archive', '--output', archive, commit);
  } catch (cause) {
    const fix = 'in a shallow clone, run git fetch --unshallow';
    throw new Error(`cannot read commit ${commit} from git history; ${fix}`, { cause });
  }
  run(directory, 'tar', '-xf', archive);
  rmSync(archive);
}

function installWithoutTestTools(directory) {
  const path = join(directory, 'package.json');
  const original = readFileSync(path, 'utf8');
  const manifest = JSON.parse(original);
  for (const name of Object.keys(manifest.devDependencies)) {
    if (TEST_TOOLS.test(name)) delete manifest.devDependencies[name];
  }
  writeFileSync(path, JSON.stringify(manifest));
  run(directory, 'npm', 'ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund');
  writeFileSync(path, original);
}

/** Builds `commit` with its own lockfile, once per checkout. Returns `{ root, binary }`. */
export function buildRelease(commit = previousRelease) {
  const build = buildAt(join(projectRoot, '.tmp', `release-${commit}`));
  if (existsSync(build.binary)) return build;
  // The rename keeps an interrupted build out of the cache.
  const staging = scratchDirectory('staging');
  try {
    extract(commit, staging);
    installWithoutTestTools(staging);
    run(staging, process.execPath, 'tools/build.mjs');
    renameSync(staging, build.root);
  } catch (error) {
    rmSync(staging, { recursive: true, force: true });
    // A concurrent run may have filled the cache first.
    if (!existsSync(build.binary)) throw error;
  }
  return build;
}

/** Builds the working tree for a test under Vitest, where dist/ may be stale. The caller removes `root`. */
export function buildWorkingTree() {
  const root = scratchDirectory('build');
  for (const name of readdirSync(projectRoot)) {
    if (name === 'dist' || name.startsWith('.')) continue;
    const source = join(projectRoot, name);
    // On Windows, the only links that an ordinary user may create are junctions to directories.
    if (statSync(source).isDirectory()) symlinkSync(source, join(root, name), 'junction');
    else copyFileSync(source, join(root, name));
  }
  run(root, process.execPath, 'tools/build.mjs');
  return buildAt(root);
}
