// Builds if anything has changed since the last time. Besides `npm ci` and `npm start`, the first
// `npx quoll` in a checkout runs it: npm links the package into a folder of its own, says nothing
// meanwhile, and is broken for good if it is interrupted.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { repairGlobalGitInstall } from './global-git-install.mjs';

const INPUTS = [
  'src',
  'tools',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.types.json',
];

/** The newest change at or below a path; that of a folder tells of files that are gone. */
function changedMs(path) {
  const stats = statSync(path);
  if (!stats.isDirectory()) return stats.mtimeMs;
  const below = readdirSync(path).map((name) => changedMs(`${path}/${name}`));
  return Math.max(stats.mtimeMs, ...below);
}

/** Every file that the package promises. */
function outputs() {
  const { bin, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
  const promised = JSON.stringify([bin, exports]).match(/dist\/[^"]+/g) ?? [];
  return [...promised, 'dist/program.cjs'];
}

function isBuilt() {
  const inputMs = Math.max(...INPUTS.map(changedMs));
  return outputs().every((path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats !== undefined && stats.mtimeMs > inputMs;
  });
}

function hasBuildTools() {
  try {
    createRequire(import.meta.url).resolve('rolldown');
    return true;
  } catch {
    return false;
  }
}

/** Returns the exit code. A failed build has printed its own error. */
function build() {
  if (!hasBuildTools()) {
    console.error(
      'Cannot build Quoll: its development dependencies are not installed. ' +
        `Run "npm ci --include=dev" in ${process.cwd()}, then try again.`,
    );
    return 1;
  }
  return spawnSync('npm run build --silent', { stdio: 'inherit', shell: true }).status ?? 1;
}

repairGlobalGitInstall();
if (!isBuilt()) process.exitCode = build();
