// Bundles the tests with the instrumented sources. Later edits of the sources do not
// affect a run.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isAbsolute, relative, resolve } from 'node:path';
import { build } from 'rolldown';
import { isPackage, keepingLocations } from '../bundle-tests.mjs';
import { instrument } from './instrument.mjs';

const urlOf = (name) => new URL(name, import.meta.url).href;

/** Writes `setup.mjs` and `test-N.mjs` to `dir`. A test file's version covers its imports too. */
export async function bundle(sources, testFiles, dir) {
  const mutants = [];
  const texts = new Map();
  for (const source of sources) {
    const { path } = source;
    const found = instrument(source, readFileSync(path, 'utf8'), mutants.length);
    const imports = `import { $compare, $replace } from '${urlOf('switches.mjs')}';`;
    texts.set(resolve(path), `${imports}\n${found.code}`);
    mutants.push(...found.mutants);
  }
  let versions;
  const mutating = {
    name: 'mutating',
    resolveId: (source) =>
      source === 'vitest' ? { id: urlOf('collect.mjs'), external: true } : null,
    load: (id) => texts.get(id) ?? null,
    buildEnd() {
      versions = testFiles.map((path) => versionOf(resolve(path), this));
    },
  };
  const tests = Object.fromEntries(testFiles.map((path, i) => [`test-${i}`, path]));
  await build({
    input: { ...tests, setup: 'test/unit/setup.ts' },
    platform: 'node',
    external: (source) => source !== 'vitest' && isPackage(source),
    logLevel: 'warn',
    checks: { bundlerTimings: false },
    transform: { target: 'node20.19' },
    preserveEntrySignatures: 'allow-extension',
    plugins: [mutating, keepingLocations],
    output: {
      dir,
      format: 'esm',
      entryFileNames: '[name].mjs',
      chunkFileNames: '[hash].mjs',
      keepNames: true,
      // A test file may be evaluated many times, so its chunk holds nothing else.
      codeSplitting: { groups: [{ name: 'sources', test: (id) => !/\.test\.\w+$/.test(id) }] },
    },
  });
  return { mutants, versions };
}

function versionOf(testFile, graph) {
  const hash = createHash('sha256');
  const ids = new Set([testFile]);
  for (const id of ids) {
    if (!isAbsolute(id)) continue;
    hash.update(readFileSync(id));
    for (const imported of graph.getModuleInfo(id).importedIds) ids.add(imported);
  }
  return `${relative('.', testFile)}@${hash.digest('hex').slice(0, 12)}`;
}
