// Data that releases have left in special situations. README.md says how each was recorded.
import { execFile } from 'node:child_process';
import { createReadStream, createWriteStream, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createBrotliDecompress } from 'node:zlib';
import { scratchDirectory } from '../lib/builds.mjs';

/** Writes the files of a recording into `directory`. For root, they keep their recorded owners. */
export async function unpackRecording(name, directory) {
  mkdirSync(directory, { recursive: true });
  // Not a pipe: tar exits at the archive's end marker, which can be before its input has ended.
  const scratch = scratchDirectory('recording');
  const archive = join(scratch, `${name}.tar`);
  try {
    const pack = createReadStream(new URL(`testdata/${name}.tar.br`, import.meta.url));
    await pipeline(pack, createBrotliDecompress(), createWriteStream(archive));
    await promisify(execFile)('tar', ['-xf', archive, '--numeric-owner', '-C', directory]);
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

/**
 * A data directory stores its server lines, so a recorded ensemble has fixed ports. The result is
 * the option `portsOf` of an `Ensemble`. `base` is below the range of `freePort`.
 */
export const portsFrom = (base) => (id) => ({
  port: base + id,
  quorumPort: base + 10 + id,
  electionPort: base + 20 + id,
});
