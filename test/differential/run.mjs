// Bundles the tester, because this line of Node.js runs no TypeScript, and runs it with the
// arguments given.

import '../lib/quick-jvm.mjs';
import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { scratchDirectory } from '../lib/builds.mjs';

// Several runs may be in progress.
const directory = scratchDirectory('differential');
process.once('exit', () => rmSync(directory, { recursive: true }));
const file = resolve(directory, 'main.mjs');
await build({
  input: 'test/differential/main.ts',
  platform: 'node',
  // test/lib finds the project from its own location, so it stays outside the bundle.
  external: (id, _importer, isResolved) =>
    id.startsWith('node:') || (isResolved && id.startsWith(resolve('test/lib'))),
  makeAbsoluteExternalsRelative: false,
  logLevel: 'warn',
  output: { file, format: 'esm', sourcemap: true },
});
process.setSourceMapsEnabled(true);
await import(pathToFileURL(file).href);
