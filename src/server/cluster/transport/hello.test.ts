import { expect, it } from 'vitest';
import { VERSION } from '../../../common/base/build.ts';
import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { anonymousHello, decodeHello, encodeHello, Purpose, releaseOf } from './hello.ts';

const process = new Uint8Array(16).fill(7);
/** Six flags and the release. */
const TAIL_BYTES = 10;

function bytesOf(fields: object): Uint8Array {
  const writer = new Writer(256);
  encodeHello(writer, { ...anonymousHello(Purpose.fetch, 1, 2), ...fields });
  return writer.written();
}

it.each(['prefersSnapshot', 'readsBacklog', 'wantsHistory', 'isUrgent'])(
  'the release follows all six flags, with %s where version 0.11.0 reads it',
  (name) => {
    const flags = ['', 'prefersSnapshot', '', 'readsBacklog', 'wantsHistory', 'isUrgent'];
    const bytes = bytesOf({ process, [name]: true });
    expect([...bytes.subarray(-TAIL_BYTES, -4)]).toEqual(flags.map((one) => Number(one === name)));
    const release = releaseOf(VERSION);
    expect(decodeHello(new Reader(bytes))).toMatchObject({ [name]: true, release });
  },
);

it.each([0, 1, 2, 3, 4, 5, 6])('a hello that ends after %i flags is of 0.11.0', (count) => {
  const bytes = bytesOf({ process, readsBacklog: true }).subarray(0, count - TAIL_BYTES);
  const expected = { process, readsBacklog: count >= 4, release: releaseOf('0.11.0') };
  expect(decodeHello(new Reader(bytes))).toMatchObject(expected);
});

it('a hello without a process ends with its level', () => {
  expect([...bytesOf({}).subarray(-4)]).toEqual([0, 0, 0, 6]);
});

it('releases compare as numbers', () => {
  const releases = ['0.9.10', '0.11.0', '0.11.1-rc.1', '0.100.0', '1.0.0'].map(releaseOf);
  expect(releases).toEqual([9_010, 11_000, 11_001, 100_000, 1_000_000]);
});
