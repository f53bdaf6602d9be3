// The packages that contain Node.js.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { writeFolder } from './folder.mjs';
import { writeWithNfpm } from './nfpm.mjs';
import { run } from './run.mjs';

export const PACKAGE_FORMATS = ['tar.gz', 'deb', 'rpm'];

export function versionOf(project) {
  return JSON.parse(readFileSync(join(project, 'package.json'), 'utf8')).version;
}

/**
 * Packs the built `project` and the `runtime` into `directory`, and returns each format's path.
 * `isQuick` compresses little or not at all.
 */
export function writePackages(directory, formats, options) {
  const { project, runtime, version = versionOf(project), isQuick = false } = options;
  const name = `quoll-${version}-linux-${runtime.arch}`;
  const targets = formats.map((format) => [format, resolve(directory, `${name}.${format}`)]);
  const scratch = mkdtempSync(join(tmpdir(), 'quoll-packages-'));
  try {
    const folder = join(scratch, name);
    writeFolder(folder, project, runtime);
    for (const [format, target] of targets) {
      if (format === 'tar.gz') {
        const flags = ['--owner=root:0', '--group=root:0', '-I', isQuick ? 'gzip -1' : 'gzip'];
        run(scratch, 'tar', ...flags, '-cf', target, name);
      } else writeWithNfpm(target, format, { folder, project, runtime, version, isQuick });
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  return Object.fromEntries(targets);
}
