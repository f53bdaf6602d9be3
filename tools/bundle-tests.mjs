// A Vite plugin that gives a project's tests the modules of src/ as one bundle, which Node.js loads
// itself. Vitest's transform turns each use of an imported name into the call of a getter, which
// slows servers and simulations down. The test files are still transformed by Vitest. They can spy
// on objects and prototypes, but cannot mock a module.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const RELATIVE_IMPORT = /(?:from |import[ (])'(\.[^']+\.ts)'/g;
/** Only Vitest's transform can replace an export, so such a test gets no bundle. */
const SPY_ON_EXPORT = /^import \* as (\w+) from '\..*spyOn\(\1,/ms;

/** Vite's module ids have `/` as their separator on Windows too. */
const withSlashes = (path) => path.replaceAll(sep, '/');

export function bundledSources() {
  let project;
  let bundling;
  return {
    name: 'bundled-sources',
    enforce: 'pre',
    config: () => ({ test: { server: { deps: { external: [/\/\.tmp\/test-bundles\//] } } } }),
    configureVitest(context) {
      // Node.js cannot reload a module, and coverage is measured on transformed files.
      const { watch, coverage } = context.vitest.config;
      if (watch || coverage.enabled) return;
      project = context.project;
      // A cached test file would import the bundle of an earlier run.
      context.experimental_defineCacheKeyGenerator(({ environment }) =>
        environment.config === project.vite.environments.ssr.config ? false : undefined,
      );
    },
    async resolveId(source, importer) {
      if (project === undefined || !source.startsWith('.')) return null;
      if (importer === undefined || !canUseBundle(importer)) return null;
      bundling ??= testsToRun(project).then(bundleImports);
      return (await bundling).get(resolve(dirname(importer), source)) ?? null;
    },
  };
}

async function testsToRun(project) {
  const { testFiles } = await project.globTestFiles();
  const chosen = new Set(project.vitest.state.getPaths());
  return testFiles.filter((path) => chosen.has(path) && canUseBundle(path));
}

function canUseBundle(path) {
  return path.endsWith('.test.ts') && !SPY_ON_EXPORT.test(readFileSync(path, 'utf8'));
}

/** Maps each module that the tests import to a file that exports the same names from the bundle. */
async function bundleImports(tests) {
  const modules = [...new Set(tests.flatMap(importsOf))];
  if (modules.length === 0) return new Map();
  mkdirSync('.tmp/test-bundles', { recursive: true });
  const dir = mkdtempSync(resolve('.tmp/test-bundles/run-'));
  process.on('exit', () => rmSync(dir, { recursive: true, force: true }));
  const nameOf = (path) => withSlashes(relative('.', path)).replace(/\.ts$/, '');
  await build({
    input: Object.fromEntries(modules.map((path) => [nameOf(path), path])),
    platform: 'node',
    external: isPackage,
    logLevel: 'warn',
    transform: { target: 'node20.19' },
    treeshake: false,
    preserveEntrySignatures: 'allow-extension',
    plugins: [keepingLocations],
    output: {
      dir,
      format: 'esm',
      entryFileNames: '[name].mjs',
      chunkFileNames: '[name].mjs',
      keepNames: true,
      minifyInternalExports: false,
      sourcemap: true,
      sourcemapExcludeSources: true,
      codeSplitting: { groups: [{ name: 'sources' }] },
    },
  });
  return new Map(modules.map((path) => [path, withSlashes(join(dir, `${nameOf(path)}.mjs`))]));
}

/** The bundler supplies the helpers for syntax that Node.js 20 lacks. */
export function isPackage(source) {
  return !source.startsWith('.') && !isAbsolute(source) && !source.includes('@oxc-project');
}

function importsOf(test) {
  const matches = [...readFileSync(test, 'utf8').matchAll(RELATIVE_IMPORT)];
  // The pattern also matches sample programs in strings. Vitest reports a missing module.
  return matches.map(([, source]) => resolve(dirname(test), source)).filter(existsSync);
}

/** Modules find their data files relative to their sources. */
export const keepingLocations = {
  name: 'keeping-locations',
  transform: {
    filter: { code: 'import.meta.url' },
    handler: (code, id) => ({
      code: code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href)),
      map: null,
    }),
  },
};
