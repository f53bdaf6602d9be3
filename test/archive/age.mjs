// Old archives in a heap that is too small for their names. bench/old-archive.mjs has the full sizes.
// Usage: node test/archive/age.mjs
import { before } from 'node:test';
import { scratchDirectory } from '../lib/builds.mjs';
import { OldArchive } from '../lib/old-archive.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const SIZE = { days: 3, heapMb: 64 };
const root = scratchDirectory('archive-age');

before(() => removeOnSuccess(root));

test('a server maintains a bucket that forbids deletes, and --hidden restores its last write', async () => {
  const archive = await OldArchive.create(root, { ...SIZE, hasMerges: true });
  try {
    await archive.maintain();
    archive.bucket.deleteAll();
    await archive.restore('--hidden');
  } finally {
    archive.bucket.stop();
  }
});
