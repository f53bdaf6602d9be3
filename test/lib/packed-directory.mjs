// A directory as one JSON file that maps each relative path to its bytes in base64. The names of an
// archive's objects are too long for a checkout on Windows.
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

export function packDirectory(directory, file) {
  const entries = readdirSync(directory, { recursive: true })
    .filter((name) => statSync(join(directory, name)).isFile())
    .map((name) => name.replaceAll(sep, '/'))
    .sort()
    .map((name) => [name, readFileSync(join(directory, name), 'base64')]);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
}

export function unpackDirectory(file, directory) {
  for (const [name, base64] of Object.entries(JSON.parse(readFileSync(file, 'utf8')))) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, Buffer.from(base64, 'base64'), { mode: 0o600 });
  }
}
