// Checksum files in the format of sha256sum.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const sha256Of = (path) => createHash('sha256').update(readFileSync(path)).digest('hex');

export function writeChecksums(directory) {
  const lineOf = (name) => `${sha256Of(join(directory, name))}  ${name}\n`;
  writeFileSync(join(directory, 'SHA256SUMS'), readdirSync(directory).sort().map(lineOf).join(''));
}

/** A map from each file's name to its checksum. */
export function parseChecksums(text) {
  return new Map([...text.matchAll(/^(\w{64}) {2}(.+)$/gm)].map(([, sum, name]) => [name, sum]));
}

export function verifyChecksum(path, expected) {
  const actual = sha256Of(path);
  if (actual !== expected) throw new Error(`${path} has the checksum ${actual}, not ${expected}`);
}
