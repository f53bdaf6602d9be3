import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { Prng } from '../../common/base/prng.ts';
import { DecodeError, Reader } from '../../common/base/reader.ts';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { Writer } from '../../common/base/writer.ts';
import { decodeMessage, encodeMessage, putEntries, REUSED_CRC_BYTES_MIN } from './codec.ts';
import type { Message } from './messages.ts';

const FUZZ_COUNT = fuzzCount(20_000);

const count = fc.nat({ max: 2 ** 40 });
const ballot = fc.record({ round: count, replica: fc.nat({ max: 255 }) });
const hash = fc.uint8Array({ minLength: 32, maxLength: 32 });
const anchor = fc.record({ slot: count, hash });
const entry = fc.record({
  slot: count,
  round: count,
  replica: fc.nat({ max: 255 }),
  kind: fc.nat({ max: 2 }),
  body: fc.uint8Array({ maxLength: 40 }),
});
const base = { ballot, configurationId: count };
const log = { after: anchor, entries: fc.array(entry, { maxLength: 4 }), hash, decided: count };
const standing = { accepted: ballot, last: count, decided: count };

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: fc.constant('preVote' as const), ...base, ...standing }),
  fc.record({
    type: fc.constant('preVoteReply' as const),
    ...base,
    granted: fc.boolean(),
    promised: ballot,
    behind: fc.boolean(),
  }),
  fc.record({ type: fc.constant('prepare' as const), ...base, ...standing }),
  fc.record({
    type: fc.constant('promise' as const),
    ...base,
    ...standing,
    ...log,
    isCorrupt: fc.boolean(),
    isLast: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('nack' as const),
    ...base,
    promised: ballot,
    behind: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('acceptSync' as const),
    ...base,
    ...log,
    isFirst: fc.boolean(),
    isLast: fc.boolean(),
  }),
  fc.record({ type: fc.constant('accept' as const), ...base, ...log }),
  fc.record({ type: fc.constant('accepted' as const), ...base, slot: count, hash }),
  fc.record({ type: fc.constant('decide' as const), ...base, decided: count }),
  fc.record({ type: fc.constant('heartbeat' as const), ...base, probe: count, decided: count }),
  fc.record({
    type: fc.constant('heartbeatReply' as const),
    ...base,
    probe: count,
    synced: fc.boolean(),
    last: count,
    decided: count,
    isCorrupt: fc.boolean(),
  }),
  fc.record({
    type: fc.constant('heartbeatReply' as const),
    ...base,
    probe: count,
    synced: fc.boolean(),
    last: count,
    decided: count,
    isCorrupt: fc.constant(true),
    isRolledBack: fc.constant(true),
  }),
  fc.record({
    type: fc.constant('heartbeatReply' as const),
    ...base,
    probe: count,
    synced: fc.boolean(),
    last: count,
    decided: count,
    isCorrupt: fc.boolean(),
    awaitsRepair: fc.constant(true),
  }),
  fc.record({ type: fc.constant('behind' as const), ...base, decided: count }),
  fc.record({ type: fc.constant('handOver' as const), ...base }),
);

function encoded(value: Message): Uint8Array {
  const writer = new Writer();
  encodeMessage(writer, value);
  return writer.written().slice();
}

function hex(bytes: Uint8Array): string {
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

const HEAD = { ballot: { round: 3, replica: 2 }, configurationId: 1 };
/** `round:f64 replica:i32 configurationId:f64` of the above. */
const HEAD_HEX = '4008000000000000000000023ff0000000000000';
const ONE = 'ff'.repeat(32);

describe('codec of messages', () => {
  it('round-trips every message', () => {
    fc.assert(
      fc.property(message, (value) => {
        expect(decodeMessage(new Reader(encoded(value)))).toEqual(value);
      }),
    );
  });

  it('covers every type', () => {
    const types = new Set(fc.sample(message, { numRuns: 1000, seed: 1 }).map(({ type }) => type));
    expect(types.size).toBe(13);
  });

  it.each<[Message, string]>([
    [{ type: 'handOver', ...HEAD }, `0c${HEAD_HEX}`],
    [{ type: 'decide', ...HEAD, decided: 2 }, `08${HEAD_HEX}4000000000000000`],
    [
      { type: 'nack', ...HEAD, promised: { round: 1, replica: 1 }, behind: true },
      `04${HEAD_HEX}3ff00000000000000000000101`,
    ],
    [
      { type: 'accepted', ...HEAD, slot: 1, hash: new Uint8Array(32).fill(255) },
      `07${HEAD_HEX}3ff0000000000000${ONE}`,
    ],
    [
      {
        type: 'accept',
        ...HEAD,
        after: { slot: 1, hash: new Uint8Array(32).fill(255) },
        entries: [{ slot: 2, round: 3, replica: 2, kind: 1, body: Uint8Array.of(7) }],
        hash: new Uint8Array(32).fill(255),
        decided: 0,
      },
      `06${HEAD_HEX}3ff0000000000000${ONE}00000001` +
        `400000000000000040080000000000000000000200000001${'00000001'}07${ONE}0000000000000000`,
    ],
  ])('writes %o as it always has', (value, bytes) => {
    expect(hex(encoded(value))).toBe(bytes);
  });

  it('rejects a message that is truncated at any byte or has trailing bytes', () => {
    for (const value of fc.sample(message, { numRuns: 50, seed: SEED })) {
      const bytes = encoded(value);
      for (let length = 0; length < bytes.length; length++) {
        const reader = new Reader(bytes.slice(0, length));
        expect(() => decodeMessage(reader)).toThrow(DecodeError);
      }
      const longer = new Reader(Uint8Array.of(...bytes, 0));
      expect(() => decodeMessage(longer)).toThrow(DecodeError);
    }
  });

  it.each([
    ['an unknown type', `0d${HEAD_HEX}`, 'unknown type'],
    ['a negative slot', `08${HEAD_HEX}bff0000000000000`, '-1 counts nothing'],
    ['a fraction of a slot', `08${HEAD_HEX}3fe0000000000000`, '0.5 counts nothing'],
    ['a negative count', `06${HEAD_HEX}${'00'.repeat(40)}ffffffff`, '-1 entries'],
    ['a count that cannot fit', `06${HEAD_HEX}${'00'.repeat(40)}00000002${ONE}`, '2 entries'],
    [
      'no body',
      `06${HEAD_HEX}${'00'.repeat(40)}00000001${'00'.repeat(24)}ffffffff`,
      'without a body',
    ],
  ])('rejects a message with %s, and says so', (_, bytes, reason) => {
    const reader = new Reader(Uint8Array.from(Buffer.from(bytes, 'hex')));
    expect(() => decodeMessage(reader)).toThrow(reason);
  });

  it('decodes corrupt bytes to a message or a DecodeError, and checks counts', () => {
    const prng = new Prng(SEED).fork();
    const samples = fc.sample(message, { numRuns: 200, seed: SEED }).map(encoded);
    let refused = 0;
    for (let i = 0; i < FUZZ_COUNT; i++) {
      const bytes = prng.pick(samples).slice();
      for (let n = prng.between(1, 4); n > 0; n--) bytes[prng.below(bytes.length)] = prng.u32();
      try {
        const decoded = decodeMessage(new Reader(bytes));
        if ('entries' in decoded) expect(decoded.entries.length * 28).toBeLessThan(bytes.length);
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
        refused++;
      }
    }
    expect(refused).toBeGreaterThan(FUZZ_COUNT / 20);
  });
});

it.each([
  ['long and undecided', { slot: 6, crc: 9 }, REUSED_CRC_BYTES_MIN, [[9, REUSED_CRC_BYTES_MIN]]],
  ['short', { slot: 6, crc: 9 }, REUSED_CRC_BYTES_MIN - 1, []],
  ['decided', { slot: 5, crc: 9 }, REUSED_CRC_BYTES_MIN, []],
  ['without a CRC', { slot: 6 }, REUSED_CRC_BYTES_MIN, []],
])('a frame reuses only the CRC of a long, undecided entry: %s', (_, fields, length, expected) => {
  const reused: number[][] = [];
  const entries = [{ round: 1, replica: 1, kind: 1, body: new Uint8Array(length), ...fields }];
  putEntries(new Writer(), entries, { reuseCrc: (...values) => reused.push(values) }, 5);
  expect(reused).toEqual(expected);
});
