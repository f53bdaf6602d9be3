// The published figures are measured on the Node.js LTS that the container image uses.
import { readFileSync } from 'node:fs';

const dockerfile = readFileSync(new URL('../../deploy/docker/Dockerfile', import.meta.url), 'utf8');

export const LTS = /^ARG NODE_IMAGE=node:(\d+)/m.exec(dockerfile)[1];

/** The default is also the servers' version, because they are started with `process.execPath`. */
export function requireLts(version = process.version, subject = 'this is') {
  if (version.startsWith(`v${LTS}.`)) return;
  throw new Error(
    `the published figures are measured on Node.js ${LTS}, but ${subject} ${version}. ` +
      `Measure with Node.js ${LTS} first on PATH. After .ci/run install: ` +
      `PATH=$PWD/.tmp/node-${LTS}/bin:$PATH`,
  );
}
