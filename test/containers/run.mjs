// Builds the image, and runs one suite with it in namespaces that have no route to other hosts.
// Needs root, a build, `.ci/run install` and, for the image, the package registries.
//   node test/containers/run.mjs [compose|set-ups|systemd|take-over|kubelet|production]
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from '../lib/commands.mjs';
import {
  buildImage,
  buildImageVariants,
  buildMachineImage,
  buildSystemdImage,
  ISOLATE,
  prepareNode,
} from './images.mjs';
import { configure } from './podman.mjs';

const PREPARATIONS = {
  compose: buildImage,
  'set-ups': buildImageVariants,
  systemd: buildSystemdImage,
  'take-over': buildSystemdImage,
  kubelet: prepareNode,
  production: buildMachineImage,
};
const [name = 'compose'] = process.argv.slice(2);
assert(name in PREPARATIONS, `unknown suite "${name}"; use ${Object.keys(PREPARATIONS)}`);

// Podman refuses a long path. Removing the directory removes every image and volume.
const scratch = mkdtempSync('/tmp/quoll-podman-');
process.env.QUOLL_TEST_CONTAINERS = scratch;
process.once('exit', () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

configure();
await PREPARATIONS[name]();
console.log(`the images are built, after ${process.uptime().toFixed(0)} s`);
const suite = [process.execPath, ...process.execArgv, join(import.meta.dirname, `${name}.mjs`)];
const { code } = await launch([ISOLATE, ...suite], { stdio: 'inherit' }).ended;
process.exitCode = code ?? 1;
