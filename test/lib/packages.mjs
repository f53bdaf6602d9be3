import { mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { writePackages } from '../../tools/packages/packages.mjs';
import { inspectRuntime } from '../../tools/packages/runtime.mjs';
import { buildRelease, projectRoot } from './builds.mjs';

/**
 * Packs the present `dist/` and the running Node.js in seconds, and returns the path of each of
 * `formats`: 'tar.gz', 'deb' or 'rpm'. The options `version` and `project` make another package.
 */
export function buildPackages(directory, formats, options = {}) {
  const defaults = { project: projectRoot, runtime: inspectRuntime(), isQuick: true };
  return writePackages(directory, formats, { ...defaults, ...options });
}

/** A deb with the program of a release and today's packaging, which early releases lack. */
export function buildReleasedDeb(directory, commit) {
  const { root } = buildRelease(commit);
  const project = mkdtempSync(join(directory, 'project-'));
  for (const name of readdirSync(projectRoot)) {
    const isProgram = ['dist', 'package.json'].includes(name);
    symlinkSync(join(isProgram ? root : projectRoot, name), join(project, name));
  }
  return buildPackages(directory, ['deb'], { project }).deb;
}
