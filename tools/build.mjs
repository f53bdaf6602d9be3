// Bundles each entry point into one file under dist/, its modules side by side in one scope. The
// libraries for logs stay outside, and load when a server begins to log.
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';
import { buildConsole } from './build-console.mjs';

const entries = {
  server: 'src/entry/embedded.ts',
  'server-thread': 'src/entry/embedded-thread.ts',
  protocol: 'src/entry/protocol.ts',
  testing: 'src/entry/testing.ts',
  client: 'src/entry/client.ts',
  'client-browser': 'src/entry/client-browser.ts',
};
const builtAt = { QUOLL_BUILT_AT: JSON.stringify(new Date().toISOString()) };
/** The server loads HTTP on demand, from a bundle of its own. */
const separateHttp = {
  name: 'separate-http',
  resolveDynamicImport: (id) => (id === './http.ts' ? { id: './http.cjs', external: true } : null),
};

mkdirSync('dist', { recursive: true });
// What src/cli/launch.ts keeps of earlier programs.
for (const name of readdirSync('dist')) if (name.endsWith('.cache')) rmSync(`dist/${name}`);
for (const [name, input] of Object.entries(entries)) write(name, await bundle(input, builtAt));
// For loaders that cannot require an ES module, such as Jest's. Node.js itself takes the ES module
// through the `module-sync` condition, so `import` and `require` share one set of error classes.
for (const [name, input] of Object.entries(entries)) {
  if (name !== 'server-thread') write(name, await bundle(input, builtAt, 'cjs'), 'cjs');
}
write('http', await bundle('src/entry/http.ts', builtAt, 'cjs'), 'cjs');
const program = await bundle('src/cli/main.ts', builtAt, 'cjs');
const hash = writeProgram(program);
// CommonJS too: Node.js takes 13 ms more to start a module.
const launched = { QUOLL_PROGRAM_HASH: JSON.stringify(hash) };
write('quoll', await bundle('src/cli/launch.ts', launched, 'cjs'), 'cjs');
chmodSync('dist/quoll.cjs', 0o755);
await buildConsole();

async function bundle(input, define, format = 'esm') {
  const { output } = await build({
    input,
    platform: 'node',
    transform: { define },
    external: [/^node:/, 'koffi', 'pino', 'pino-pretty', '@peculiar/x509', 'reflect-metadata'],
    plugins: [separateHttp],
    logLevel: 'warn',
    write: false,
    output: {
      format,
      sourcemap: 'hidden',
      codeSplitting: false,
      // Scripts have no import() without a flag of Node.js.
      dynamicImportInCjs: false,
      // Node keeps the text of what it runs: with comments an idle server took 4 MB more.
      comments: false,
    },
  });
  return output[0];
}

function write(name, { code, map }, extension = 'js') {
  const file = `${name}.${extension}`;
  writeFileSync(`dist/${file}`, `${code}//# sourceMappingURL=${file}.map\n`);
  writeFileSync(`dist/${file}.map`, JSON.stringify(map));
}

/** The command line, as a function of `require` that src/cli/launch.ts calls; the result names it. */
function writeProgram({ code, map }) {
  const text = `(function (require, module, exports) {\n${ascii(code)}})\n`;
  writeFileSync('dist/program.cjs', `${text}//# sourceMappingURL=program.cjs.map\n`);
  const moved = { ...map, mappings: `;${map.mappings}` };
  writeFileSync('dist/program.cjs.map', JSON.stringify(moved));
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** One letter that is none of Latin-1, and V8 keeps the whole text in two bytes a letter. */
function ascii(code) {
  return code.replace(/[^\0-\x7f]/g, (letter) => {
    return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}
