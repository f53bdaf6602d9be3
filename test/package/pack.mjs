import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '../..');

/**
 * Packs the present build as `npm pack` does, and returns the tarball's path. It works on a copy,
 * because `prepack` edits package.json, which other suites read meanwhile.
 */
export function packInto(directory) {
  const cwd = mkdtempSync(join(tmpdir(), 'quoll-pack-'));
  try {
    const { files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    const filter = (path) => !path.includes('.cache', root.length);
    for (const name of ['package.json', 'LICENSE', ...files.filter((one) => one[0] !== '!')]) {
      cpSync(join(root, name), join(cwd, name), { recursive: true, filter });
    }
    execFileSync(process.execPath, [join(root, 'tools/pack-manifest.mjs'), 'strip'], { cwd });
    const args = ['pack', '--ignore-scripts', '--json', '--pack-destination', directory];
    const packed = JSON.parse(execFileSync('npm', args, { cwd, encoding: 'utf8' }));
    // An array before npm 12, and an object from then on.
    const [{ filename }] = Object.values(packed);
    return join(directory, filename);
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
