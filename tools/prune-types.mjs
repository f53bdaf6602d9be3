// Deletes the declarations that no entry point's declaration imports. TypeScript writes one for
// each source file that the entry points load, which is most of the server.
import { readdirSync, readFileSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

const { include } = JSON.parse(readFileSync('tsconfig.types.json', 'utf8'));
const declarationOf = (source) => source.replace(/\.[jt]s$/, '.d.ts');

const needed = new Set(include.map((source) => join('dist/types', declarationOf(source))));
for (const file of needed) {
  for (const [, source] of readFileSync(file, 'utf8').matchAll(/['"](\.\.?\/[^'"]+\.[jt]s)['"]/g)) {
    needed.add(join(dirname(file), declarationOf(source)));
  }
}

// In reverse order, a folder comes after its contents.
for (const name of readdirSync('dist/types', { recursive: true }).sort().reverse()) {
  const path = join('dist/types', name);
  if (statSync(path).isDirectory()) {
    if (readdirSync(path).length === 0) rmdirSync(path);
  } else if (!needed.has(path)) rmSync(path);
}
