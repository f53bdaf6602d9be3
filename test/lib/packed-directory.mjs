// A directory as one JSON file that maps each relative path to its bytes in base64. The names of an
// archive's objects are too long for a checkout on Windows.
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

/** The bytes of every file below `directory`, by relative path with forward slashes. */
export function readFiles(directory) {
  const entries = readdirSync(directory, { recursive: true })
    .filter((name) => statSync(join(directory, name)).isFile())
    .map((name) => name.replaceAll(sep, '/'))
    .sort()
    .map((name) => [name, readFileSync(join(directory, name))]);
  return Object.fromEntries(entries);
}

export function writeFiles(directory, files) {
  for (const [name, bytes] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, bytes, { mode: 0o600 });
  }
}

const mapValues = (object, convert) =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value)]));

export function packDirectory(directory, file) {
  const encoded = mapValues(readFiles(directory), (bytes) => bytes.toString('base64'));
  writeFileSync(file, `${JSON.stringify(encoded, null, 2)}\n`);
}

export function unpackDirectory(file, directory) {
  const encoded = JSON.parse(readFileSync(file, 'utf8'));
  const files = mapValues(encoded, (base64) => Buffer.from(base64, 'base64'));
  writeFiles(directory, files);
}
