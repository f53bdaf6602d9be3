// What a release has recorded is several hundred files. Git holds them as testdata/COMMIT.zip.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unzipSync, zipSync } from 'fflate';
import { projectRoot } from '../lib/builds.mjs';
import { readFiles, writeFiles } from '../lib/packed-directory.mjs';

export const testdata = join(projectRoot, 'test/release/testdata');

/** With a fixed date, the same files give the same pack. ZIP stores local time. */
const MODIFIED = new Date(2000, 0, 1);

const packOf = (commit) => join(testdata, `${commit}.zip`);

export function packRelease(commit, directory) {
  writeFileSync(packOf(commit), zipSync(readFiles(directory), { level: 9, mtime: MODIFIED }));
}

/** Each caller has its own `directory`, so concurrent tests share no files. */
export function unpackRelease(commit, directory) {
  writeFiles(directory, unzipSync(readFileSync(packOf(commit))));
}
