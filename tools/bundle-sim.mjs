// Bundles the simulator, because this line of Node.js runs no TypeScript; and, for planted bugs,
// builds of it in which some expressions of the sources are replaced.

import { execFileSync } from 'node:child_process';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

/** Flags of V8 that spend memory to save CPU time in long simulations. */
export function simulationFlags() {
  const wanted = [
    // In a larger young generation, most objects die before they have to be moved.
    '--min-semi-space-size=32',
    '--max-semi-space-size=32',
    // Otherwise every 64 MB of buffers that simulated servers allocate starts a full collection.
    '--external-memory-accounted-in-global-limit',
    '--initial-old-space-size=512',
  ];
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  return wanted.filter((flag) => known.includes(`  ${flag.split('=')[0]} `));
}

/** Bundles `input` with the edits made, as .tmp/sim/NAME.mjs, and tells where it is. */
export async function bundle(input, name, { edits = [], sourcemap = false } = {}) {
  const file = resolve(`.tmp/sim/${name}.mjs`);
  const left = new Set(edits);
  const { output } = await build({
    input,
    platform: 'node',
    external: [/^node:/, 'koffi'],
    logLevel: 'warn',
    plugins: edits.length === 0 ? [] : [planting(edits, left)],
    write: false,
    output: { file, format: 'esm', sourcemap },
  });
  const [unused] = left;
  if (unused !== undefined) throw new Error(`${unused.file} is no part of ${input}`);
  await mkdir(dirname(file), { recursive: true });
  for (const { fileName, code, source } of output) {
    // A concurrent run may be loading the same file.
    const path = resolve(dirname(file), fileName);
    await writeFile(`${path}.${process.pid}`, code ?? source);
    await rename(`${path}.${process.pid}`, path);
  }
  return pathToFileURL(file).href;
}

/** Replaces one expression of one file for each edit, and fails where it is not there any more. */
function planting(edits, left) {
  return {
    name: 'planting',
    async load(id) {
      const path = relative(resolve('src'), id).replaceAll(sep, '/');
      const here = edits.filter(({ file }) => file === path);
      if (here.length === 0) return null;
      for (const edit of here) left.delete(edit);
      return { code: withEdits(await readFile(id, 'utf8'), here), moduleType: 'ts' };
    },
  };
}

export function withEdits(text, edits) {
  return edits.reduce((code, { file, find, replace }) => {
    const count = code.split(find).length - 1;
    if (count !== 1) throw new Error(`${file} has ${count} times, not once: ${find}`);
    return code.replace(find, () => replace);
  }, text);
}
