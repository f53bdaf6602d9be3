// Bundles each entry point into one file under dist/, its modules side by side in one scope. Every
// library is bundled. Only koffi's native code is a dependency, with one package for each platform:
// the package koffi itself has an install script, which pnpm refuses.
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { decode, encode } from '@jridgewell/sourcemap-codec';
import { build } from 'rolldown';
import { minifySync } from 'rolldown/utils';
import { buildConsole } from './build-console.mjs';
import { noticesOf } from './notices.mjs';
import { sbomOf } from './sbom.mjs';
import { withoutChecks } from './without-checks.mjs';

const entries = {
  server: 'src/entry/embedded.ts',
  'server-thread': 'src/entry/embedded-thread.ts',
  kerberos: 'src/entry/kerberos.ts',
  testing: 'src/entry/testing.ts',
  client: 'src/entry/client.ts',
  'client-browser': 'src/entry/client-browser.ts',
};
/** Loaded on first use, each from a file of its own, because they would slow every start. */
const libraries = {
  pino: 'lib/pino',
  'pino-pretty': 'lib/pino-pretty',
  '@peculiar/x509': 'lib/x509',
  'reflect-metadata': 'lib/reflect-metadata',
  'node-forge': 'lib/node-forge',
  '@aws-sdk/client-s3': 'lib/s3',
  yaml: 'lib/yaml',
  koffi: 'lib/koffi',
  re2js: 'lib/re2js',
  'cross-spawn': 'lib/cross-spawn',
};
/** Of these libraries, only what the file exports is bundled, and minified. */
const subsets = { '@aws-sdk/client-s3': 'tools/s3-entry.mjs', yaml: 'tools/yaml-entry.mjs' };
/** Packages that the subset of another library exports too. */
const included = {
  '@aws-sdk/credential-provider-http': 'lib/s3',
  '@aws-sdk/credential-provider-ini': 'lib/s3',
  '@smithy/core/config': 'lib/s3',
  '@smithy/credential-provider-imds': 'lib/s3',
  'agent-base': 'lib/s3',
  'https-proxy-agent': 'lib/s3',
};
/** koffi's ES module hides its `require` calls from bundlers, ours and those of users. */
const inputs = { koffi: 'node_modules/koffi/index.cjs' };
const constants = {
  QUOLL_BUILT_AT: JSON.stringify(new Date().toISOString()),
  QUOLL_FORGE_MODULE: JSON.stringify(`./${libraries['node-forge']}.cjs`),
};
/** Quoll's own separate bundles, by the name under which they are imported. */
const bundles = { './http.ts': 'http', '../../entry/problems.ts': 'problems' };
const separateFiles = {
  name: 'separate-files',
  resolveDynamicImport(id) {
    const name = bundles[id] ?? libraries[id] ?? included[id];
    return name === undefined ? null : { id: `./${name}.cjs`, external: true };
  },
};
const moduleIds = [];

mkdirSync('dist/lib', { recursive: true });
// What src/cli/launch.ts keeps of earlier programs.
for (const name of readdirSync('dist')) if (name.endsWith('.cache')) rmSync(`dist/${name}`);
for (const [name, input] of Object.entries(entries)) {
  const output = await bundle(input, constants);
  // These two contain the whole server. A source map or a second copy would each add megabytes.
  if (name === 'server-thread') writeShortened(`${name}.js`, output.code);
  else if (name === 'testing') writeWrapper(name, output.exports);
  else write(name, output);
}
// For loaders that cannot require an ES module, such as Jest's. Node.js itself takes the ES module
// through the `module-sync` condition, so `import` and `require` share one set of error classes.
for (const [name, input] of Object.entries(entries)) {
  if (name === 'server-thread') continue;
  const { code } = await bundle(input, constants, 'cjs');
  const text = `'use strict';\n${code}`;
  if (name === 'testing') writeShortened(`${name}.cjs`, text);
  else writeFileSync(`dist/${name}.cjs`, text);
}
await writeWithoutMap('io-thread', 'src/entry/io-thread.ts', constants);
await writeWithoutMap('zkserver-status', 'src/cli/zkserver-status.ts', constants);
await writeWithoutMap('znodes', 'src/cli/znodes-main.ts', constants);
// Node.js decodes ASCII faster, and this file is read for every znode command.
writeFileSync('dist/znodes.cjs', ascii(readFileSync('dist/znodes.cjs', 'utf8')));
await writeWithoutMap('image-start', 'src/image/main.ts', {});
await writeWithoutMap('problems', 'src/entry/problems.ts', {});
write('http', await bundle('src/entry/http.ts', constants, 'cjs'), 'cjs');
const program = await bundle('src/cli/main.ts', constants, 'cjs');
const hash = writeProgram(program);
// CommonJS too: Node.js takes 13 ms more to start a module.
const launched = { QUOLL_PROGRAM_HASH: JSON.stringify(hash) };
write('quoll', await bundle('src/cli/launch.ts', launched, 'cjs'), 'cjs');
chmodSync('dist/quoll.cjs', 0o755);
for (const [library, name] of Object.entries(libraries)) {
  await writeWithoutMap(
    name,
    subsets[library] ?? inputs[library] ?? library,
    {},
    library in subsets,
  );
}
moduleIds.push(...(await buildConsole()));
writeFileSync('dist/THIRD-PARTY-NOTICES.txt', noticesOf(moduleIds));
writeFileSync('dist/sbom.cdx.json', sbomOf(moduleIds));

async function bundle(input, define, format = 'esm', minify = false) {
  const { output } = await build({
    input,
    platform: 'node',
    transform: { define },
    external: [/^node:/, /^@koromix\//],
    // The proxy agent's optional packages, which the bundlers of users would look for.
    resolve: { alias: { kerberos: false, 'supports-color': false } },
    plugins: [separateFiles, withoutChecks],
    logLevel: 'warn',
    write: false,
    output: {
      format,
      ...(minify ? { minify } : {}),
      sourcemap: 'hidden',
      // The maps serve stack traces. With the sources, they would double the package's size.
      sourcemapExcludeSources: true,
      codeSplitting: false,
      // Scripts have no import() without a flag of Node.js.
      dynamicImportInCjs: false,
      // Node keeps the text of what it runs: with comments an idle server took 4 MB more.
      comments: false,
    },
  });
  // The bundler's own modules begin with a zero byte, and belong to no package.
  moduleIds.push(...output[0].moduleIds.filter((id) => !id.startsWith('\0')));
  return output[0];
}

function write(name, { code, map }, extension = 'js') {
  const file = `${name}.${extension}`;
  writeFileSync(`dist/${file}`, `${code}//# sourceMappingURL=${file}.map\n`);
  const mappings = linesOnly(map.mappings);
  writeFileSync(`dist/${file}.map`, JSON.stringify({ ...map, mappings }));
}

/** An ES module that passes on the exports of the CommonJS build. */
function writeWrapper(name, exports) {
  const text = `import all from './${name}.cjs';\nexport const { ${exports.join(', ')} } = all;\n`;
  writeFileSync(`dist/${name}.js`, text);
}

async function writeWithoutMap(name, input, define, minify = false) {
  const { code } = await bundle(input, define, 'cjs', minify);
  if (minify) writeFileSync(`dist/${name}.cjs`, code);
  else writeShortened(`${name}.cjs`, code);
}

/**
 * Shortens the names of local variables, which keeps the package within its size limit. Stack
 * traces keep the names of functions and classes, and Quoll's own code keeps its line breaks.
 */
function writeShortened(file, text) {
  const { code, errors } = minifySync(file, text, {
    compress: false,
    mangle: { toplevel: false, keepNames: true },
    codegen: { removeWhitespace: file.startsWith('lib/') },
  });
  if (errors.length > 0) throw new Error(`cannot shorten ${file}: ${errors[0].message}`);
  writeFileSync(`dist/${file}`, code);
}

/** The command line, as a function of `require` that src/cli/launch.ts calls; the result names it. */
function writeProgram({ code, map }) {
  const text = `(function (require, __filename, module, exports) {\n${ascii(code)}})\n`;
  writeFileSync('dist/program.cjs', `${text}//# sourceMappingURL=program.cjs.map\n`);
  const moved = { ...map, mappings: `;${linesOnly(map.mappings)}` };
  writeFileSync('dist/program.cjs.map', JSON.stringify(moved));
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Keeps each position's file and line. The columns are most of a source map's size. */
function linesOnly(mappings) {
  const startsLine = ([, file, line], i, all) =>
    file !== all[i - 1]?.[1] || line !== all[i - 1]?.[2];
  return encode(decode(mappings).map((segments) => segments.filter(startsLine)));
}

/** One letter that is none of Latin-1, and V8 keeps the whole text in two bytes a letter. */
function ascii(code) {
  return code.replace(/[^\0-\x7f]/g, (letter) => {
    return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
