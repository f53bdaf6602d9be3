import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { viewOf } from '../../../common/base/bytes.ts';
import { fuzzCount } from '../../../common/base/runs.test-helper.ts';
import { StorageError } from '../../storage/errors.ts';
import { adler32 } from './adler32.ts';
import { contents, type Files, read, sample, snappy } from './reader.test-helper.ts';

const RUNS = { numRuns: fuzzCount(600) };
const byte = fc.oneof(fc.constantFrom(0, 1, 14, 19, 21, 0x2f, 0x7f, 0x80, 0xff), fc.nat(255));
const edits = fc.array(fc.tuple(fc.noBias(fc.nat()), byte), { minLength: 1, maxLength: 3 });
const history = sample();
const SNAPSHOT = `snapshot.${history.zxid.toString(16)}`;

function mutate(bytes: Uint8Array, changes: [number, number][]) {
  const copy = Buffer.from(bytes);
  for (const [at, value] of changes) copy[at % copy.length] = value;
  return copy;
}

/** The data, or null after an error that names a file. */
function attempt(files: Files, options = {}) {
  return read(files, options).catch((error) => {
    expect(error).toBeInstanceOf(StorageError);
    expect(error.file).toContain('/zk/version-2');
    return null;
  });
}

it.each([
  ['log.100000001', history.log()],
  [SNAPSHOT, history.snapshot()],
  [`${SNAPSHOT}.gz`, gzipSync(history.snapshot())],
  [`${SNAPSHOT}.snappy`, snappy(history.snapshot())],
])('never returns wrong data from a corrupt %s', async (name, bytes) => {
  const expected = contents((await read({ [name]: bytes })).state);
  const property = fc.asyncProperty(edits, async (changes) => {
    const data = await attempt({ [name]: mutate(bytes, changes) });
    if (data === null) return;
    if (data.zxid === history.zxid) return void expect(contents(data.state)).toEqual(expected);
    // With no valid entry after it, a corrupt length cannot be told from a torn write.
    expect(history.zxid - data.zxid).toBeLessThanOrEqual(changes.length);
    expect(data.warnings).toEqual([expect.stringContaining('incomplete last entry')]);
  });
  await fc.assert(property, RUNS);
});

it('builds a valid state or fails cleanly when corrupt records have correct checksums', async () => {
  const property = fc.asyncProperty(edits, fc.noBias(fc.nat()), async (changes, index) => {
    const snapshot = mutate(history.snapshot().subarray(0, -33), changes);
    snapshot.writeUInt32BE(adler32(viewOf(snapshot), 0, snapshot.length - 13), snapshot.length - 9);
    const logged = sample();
    const entry = logged.entries[index % logged.entries.length];
    entry?.bytes.set(mutate(entry.bytes, changes));
    for (const files of [
      { [SNAPSHOT]: snapshot },
      { 'snapshot.0': history.snapshot(0), 'log.1': logged.log() },
    ]) {
      const data = await attempt(files, { ignoreDigest: true });
      if (data !== null) expect(contents(data.state).znodes).toHaveLength(data.znodes);
    }
  });
  await fc.assert(property, RUNS);
});
