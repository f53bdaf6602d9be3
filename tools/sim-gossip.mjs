// Bundles gossip's measurements, because this line of Node.js runs no TypeScript, and runs them
// with the arguments given.

import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const file = resolve('.tmp/sim-gossip/main.mjs');
await build({
  input: 'src/core/gossip/main.test-helper.ts',
  platform: 'node',
  logLevel: 'warn',
  output: { file, format: 'esm', sourcemap: true },
});
process.setSourceMapsEnabled(true);
const { main } = await import(pathToFileURL(file).href);
const words = process.argv.slice(2);
const results = main(words, (line) => console.log(line));
const at = words.indexOf('--json');
const rounded = (_, value) => (typeof value === 'number' ? Number(value.toPrecision(5)) : value);
if (at >= 0 && results !== null)
  writeFileSync(words[at + 1], `${JSON.stringify(results, rounded)}\n`);
