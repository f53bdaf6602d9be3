import fc from 'fast-check';
import { expect, it } from 'vitest';
import { hexOf } from '../../../common/base/bytes.ts';
import { Prng } from '../../../common/base/prng.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { fuzzCount } from '../../../common/base/runs.test-helper.ts';
import { putCount } from '../../../common/base/varint.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { SessionReport, Touch } from '../../../core/liveness/messages.ts';
import { putPlainReport, putReport, takeReport } from './fields.ts';
import { putPackedTouches, TOUCHES_MAX, takePackedTouches } from './packed-touches.ts';

const RUNS = { numRuns: fuzzCount(3_000) };

/** Few values, so that they repeat, or any. */
const i32 = fc.oneof(fc.integer({ min: -1, max: 3 }), fc.integer());
const grants = fc.record({
  generation: i32,
  serial: fc.oneof(fc.nat(3), fc.nat(), fc.constant(2 ** 52 - 1)),
  windowMs: fc.oneof(i32, fc.double({ min: -(2 ** 31), max: 2 ** 31 - 1, noNaN: true })),
});
const touchLists = fc.array(
  fc.record({ high: i32, low: i32, grant: grants }, { requiredKeys: ['high', 'low'] }),
  { maxLength: 300, size: 'max' },
);
const reports = fc.record({ number: fc.nat(), touches: touchLists, acceptsWithheld: fc.boolean() });

function encode(report: SessionReport, mayPack: boolean): Uint8Array {
  const writer = new Writer();
  (mayPack ? putReport : putPlainReport)(writer, report);
  return writer.written();
}

function pack(touches: readonly Touch[]): Uint8Array {
  const writer = new Writer();
  putPackedTouches(writer, touches);
  return writer.written();
}

/** The sort is stable, so it keeps the order of one session's touches. */
function received(report: SessionReport, mayPack: boolean): SessionReport {
  const reader = new Reader(encode(report, mayPack));
  const { touches, ...rest } = takeReport(reader);
  expect(reader.remaining).toBe(0);
  return { ...rest, touches: touches.toSorted((a, b) => (a.low >>> 0) - (b.low >>> 0)) };
}

it('a packed report says exactly what a plain one says', () => {
  const saysTheSame = (report: SessionReport) => {
    expect(received(report, true)).toEqual(received(report, false));
  };
  fc.assert(fc.property(reports, saysTheSame), RUNS);
});

it('a full frame in which every value is distinct arrives unchanged', () => {
  const touches = Array.from({ length: TOUCHES_MAX }, (_, i) => ({
    high: ~i,
    low: (i * 42_949) | 0,
    grant: { generation: i + 1, serial: 2 ** 52 - 1 - i, windowMs: i - 50_000 },
  }));
  const taken = takePackedTouches(new Reader(pack(touches.toReversed())));
  expect(JSON.stringify(taken) === JSON.stringify(touches)).toBe(true);
});

it('has a fixed format, and rounds a window up', () => {
  const touches = [
    { high: 7, low: 300, grant: { generation: 1, serial: 9, windowMs: 999.1 } },
    { high: 7, low: 2, grant: { generation: 1, serial: 9, windowMs: -1 } },
    { high: 7, low: 3 },
  ];
  const columns = ['01401c000000000000', '0200000000000000000105', '0200000000000000000905'];
  const windows = '03bff000000000000001e80724';
  expect(hexOf(pack(touches))).toBe(['03', '0201a902', ...columns, windows].join(''));
});

it.each([0.5, -1, 2 ** 52, Number.NaN])('a report with the serial %d stays plain', (serial) => {
  const grant = { generation: 1, serial, windowMs: 5 };
  const touches = [1, 2, 3].map((low) => ({ high: 1, low, grant }));
  const report = { number: 1, touches, acceptsWithheld: true };
  expect(encode(report, true)).toEqual(encode(report, false));
});

it('a truncated list is refused, and a corrupt one yields no more touches than bytes', () => {
  const lists = touchLists.filter(({ length }) => length > 0);
  const isBounded = (touches: Touch[], at: number, byte: number) => {
    const bytes = pack(touches);
    const truncated = new Reader(bytes.subarray(0, at % bytes.length));
    expect(() => takePackedTouches(truncated)).toThrow(DecodeError);
    bytes[at % bytes.length] = byte;
    let taken: Touch[];
    try {
      taken = takePackedTouches(new Reader(bytes));
    } catch (error) {
      if (error instanceof DecodeError) return;
      throw error;
    }
    expect(taken.length).toBeLessThan(bytes.length);
    expect(takePackedTouches(new Reader(pack(taken)))).toEqual(taken);
  };
  fc.assert(fc.property(lists, fc.nat(), fc.nat(255), isBounded), RUNS);
});

it.each([
  ['0 touches', [0], 0, []],
  ['100001 touches', [TOUCHES_MAX + 1, ...Array(TOUCHES_MAX).fill(0)], 0, []],
  ['5000 touches', [5_000], 0, []],
  ['the value 4294967296', [2, 2 ** 32 - 1, 1], 0, []],
  ['0 values for 1 touches', [1, 0, 0], 0, []],
  ['1000000000 values for 1 touches', [1, 0, 1e9], 0, []],
  ['the value NaN', [1, 0, 1], Number.NaN, []],
  ['the value 2147483648', [2, 0, 0, 2], 2 ** 31 - 1, [1]],
  ['the index 3', [3, 0, 0, 0, 3], 0, [1, 1, 3]],
])('refuses %s', (message, before, least, after) => {
  const writer = new Writer();
  for (const count of before) putCount(writer, count);
  writer.f64(least);
  for (const count of after) putCount(writer, count);
  for (let column = 0; column < 3; column++) {
    putCount(writer, 1);
    writer.f64(0);
  }
  expect(() => takePackedTouches(new Reader(writer.written()))).toThrow(message);
});

it.each([
  ['one after the other', 1, 4_000, 1, 1.5],
  ['among 80 million writes in 8 epochs', 8, 1e7, 3, 3.7],
  ['among 30 billion writes in 30 epochs', 30, 1e9, 3, 5],
])('sessions that were opened %s take few bytes', (_, epochs, zxids, servers, bytesMax) => {
  const prng = new Prng(1);
  // A heartbeat renews a fifth of 4,000 sessions.
  const touches = Array.from({ length: 800 }, () => ({
    high: (prng.between(1, servers) << 24) | prng.below(epochs),
    low: prng.below(zxids),
    grant: {
      generation: prng.between(1, servers),
      serial: 1e9,
      windowMs: 100 * prng.between(6, 10),
    },
  }));
  expect(pack(touches).length / touches.length).toBeLessThan(bytesMax);
});
