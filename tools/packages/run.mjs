// Runs the programs that a release needs.
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';

export const root = resolve(import.meta.dirname, '../..');
// `.ci/run install` puts Helm and nFPM there.
const PATH = `${process.env.PATH}:${root}/.tmp/deploy-tools/kubernetes/bin:${root}/.tmp/nfpm`;
const ADVICE = {
  nfpm: 'install nFPM, or run: sh tools/packages/install-nfpm.sh',
  readelf: 'install binutils',
};

/** Returns the standard output, which is not translated. */
export function run(cwd, program, ...args) {
  const env = { ...process.env, PATH, LANGUAGE: 'C' };
  const options = { cwd, env, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 26 };
  try {
    return execFileSync(program, args, options).trim();
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
    throw new Error(`${program} is not on PATH; ${ADVICE[program] ?? 'install it'}`);
  }
}
