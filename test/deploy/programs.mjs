// Runs external programs with a minimal environment, so that the caller's kubeconfig, proxies and
// ZOO_* variables have no effect.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { eventually } from '../lib/waiting.mjs';

export const scratch = scratchDirectory('deploy');
export const deployPath = (path) => join(projectRoot, 'deploy', path);
export const quoll = join(projectRoot, 'dist/quoll.cjs');
export const until = (what, condition) => eventually(what, condition, 60_000, 100);

const tools = join(projectRoot, '.tmp/deploy-tools');
const folders = [deployPath('bin'), `${tools}/helm/bin`, `${tools}/debian/usr/bin`];
const baseEnv = { HOME: scratch, PATH: [...folders, process.env.PATH].join(':') };

/** Resolves with standard output. A rejection has `code`, `stdout` and `stderr`. */
export async function run([program, ...args], env = {}) {
  try {
    return (await promisify(execFile)(program, args, { env: { ...baseEnv, ...env } })).stdout;
  } catch (error) {
    error.message += error.code === 'ENOENT' ? '; run sh test/deploy/install.sh' : error.stdout;
    throw error;
  }
}

const running = new Set();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export function start(name, [program, ...args], env = {}) {
  const log = openSync(join(scratch, `${name}.log`), 'a');
  const child = spawn(program, args, { env: { ...baseEnv, ...env }, stdio: ['ignore', log, log] });
  closeSync(log);
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}

/** Resolves with the exit code. */
export async function stop(child, signal = 'SIGTERM') {
  if (child.kill(signal)) await once(child, 'exit');
  return child.exitCode;
}

export const stopAll = () => Promise.all([...running].map((child) => stop(child, 'SIGKILL')));

export function makeDirectory(...parts) {
  const path = join(scratch, ...parts);
  mkdirSync(path, { recursive: true });
  return path;
}

export function writeJson(name, value) {
  const path = join(scratch, name);
  writeFileSync(path, JSON.stringify(value));
  return path;
}
