// Runs external programs with a minimal environment, so that the caller's kubeconfig, proxies and
// ZOO_* variables have no effect.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { launch, outputOf } from '../lib/commands.mjs';
import { eventually } from '../lib/waiting.mjs';

export const scratch = scratchDirectory('deploy');
export const deployPath = (path) => join(projectRoot, 'deploy', path);
export const chart = deployPath('helm/quoll');
export const quoll = join(projectRoot, 'dist/quoll.cjs');
export const until = (what, condition) => eventually(what, condition, 60_000, 100);

const tools = join(projectRoot, '.tmp/deploy-tools');
const folders = [deployPath('bin'), `${tools}/kubernetes/bin`, `${tools}/debian/usr/bin`];
const baseEnv = {
  HOME: scratch,
  PATH: [...folders, process.env.PATH].join(':'),
  // Helm, kubectl and the control plane then collect garbage less often.
  GOGC: '400',
};

/** Resolves with standard output. A rejection has `code`, `stdout` and `stderr`. */
export async function run([program, ...args], env = {}) {
  try {
    return await outputOf(program, args, { env: { ...baseEnv, ...env } });
  } catch (error) {
    if (error.code === 'ENOENT') error.message += 'run sh test/deploy/install.sh';
    throw error;
  }
}

const running = new Set();

export function start(name, command, env = {}) {
  const logPath = join(scratch, `${name}.log`);
  const child = launch(command, { logPath, env: { ...baseEnv, ...env } });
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

export function writeFile(path, text, options) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, options);
}

export function writeJson(name, value) {
  const path = join(scratch, name);
  writeFileSync(path, JSON.stringify(value));
  return path;
}

export const ofKind = (objects, wanted) => objects.find(({ kind }) => kind === wanted);

export function template(values, ...flags) {
  const file = writeJson(`${randomUUID()}.json`, { image: { repository: 'quoll' }, ...values });
  return run(['helm', 'template', 'zk', chart, '-n', 'test', '-f', file, ...flags]);
}

export async function render(values, ...flags) {
  return parseAllDocuments(await template(values, ...flags)).map((document) => {
    assert.deepEqual(document.errors, []);
    return document.toJS();
  });
}
