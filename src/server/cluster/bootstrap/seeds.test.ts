import { expect, it } from 'vitest';
import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { chooseSeed, decodeSeed, encodeSeed, type Seed } from './seeds.ts';

const WITHOUT_COUNTS: Seed = { kind: 'take-over', epoch: 1, acceptedEpoch: 1, zxid: 9 };
const seedWith = (znodes: number | null): Seed =>
  znodes === null ? WITHOUT_COUNTS : { ...WITHOUT_COUNTS, counts: { znodes, dataBytes: 2 ** 33 } };

function encoded(seed: Seed): Uint8Array {
  const writer = new Writer();
  encodeSeed(writer, seed);
  return writer.written();
}

it.each([
  [[5, 5, 5], 1],
  [[4, 5, 5], 2],
  [[6, 4, 5, 7, 5], 3],
  [[4, 5, null], 1],
  [[null, 5, 5], 1],
  [[4, 4, 5, 5, 6], 'tie'],
])('among voters with %j znodes, the choice is %s', (counts, expected) => {
  const seeds = new Map(counts.map((znodes, i) => [i + 1, seedWith(znodes)]));
  const voters = [...seeds.keys()].map((id) => ({ id, weight: 1, group: 0 }));
  const choice = chooseSeed(seeds, { voters, hierarchical: false, electionSize: 0, writeSize: 0 });
  expect(choice).toEqual(
    expected === 'tie'
      ? expect.stringContaining('no tree is more common')
      : expect.objectContaining({ serverId: expected }),
  );
});

it('the counts follow the seed of version 0.10.0, and may be absent', () => {
  const old = encoded(WITHOUT_COUNTS);
  expect(old).toHaveLength(25);
  expect(encoded(seedWith(5)).subarray(0, 25)).toEqual(old);
  for (const seed of [WITHOUT_COUNTS, seedWith(5)])
    expect(decodeSeed(new Reader(encoded(seed)))).toEqual(seed);
});

/** From zxid 7 on, one count of znodes for each transaction. */
function trailing(...znodes: number[]): Seed {
  const trail = znodes.map((count, i) => ({ zxid: 7 + i, znodes: count, dataBytes: 0 }));
  const { zxid = 0, ...counts } = trail.at(-1) ?? {};
  return { ...WITHOUT_COUNTS, zxid, counts: { znodes: 0, dataBytes: 0, ...counts }, trail };
}

const AHEAD = trailing(4, 5, 6);

it.each<[string, Seed[], number | RegExp]>([
  ['all agree', [trailing(4), AHEAD, trailing(4, 5)], 2],
  ['a lagging one differs', [AHEAD, trailing(2, 3), trailing(4)], 1],
  [
    'two differ',
    [AHEAD, trailing(8, 9), trailing(8)],
    /0x8, server 1: 5 z.*2: 9 z.*0x7, server 1: 4/,
  ],
  ['the only other one differs', [trailing(8), AHEAD], /^server 2 has the latest/],
  ['three of five differ', [AHEAD, AHEAD, trailing(8), trailing(8), trailing(8)], /^server 1 has/],
  ['one runs version 0.11.0', [AHEAD, trailing(8), { ...trailing(8), trail: undefined }], 1],
  ['the logs do not overlap', [AHEAD, { ...trailing(8), trail: [] }], 1],
])('among voters with different last zxids, of which %s', (_, all, expected) => {
  const seeds = new Map(all.map((seed, i) => [i + 1, decodeSeed(new Reader(encoded(seed)))]));
  const voters = [...seeds.keys()].map((id) => ({ id, weight: 1, group: 0 }));
  const choice = chooseSeed(seeds, { voters, hierarchical: false, electionSize: 0, writeSize: 0 });
  if (typeof expected === 'number') expect(choice).toEqual({ serverId: expected });
  else expect(choice).toMatch(expected);
});

it('the trail follows the seed of version 0.11.0', () => {
  const old = encoded({ ...AHEAD, trail: undefined });
  expect(old).toHaveLength(41);
  expect(encoded(AHEAD).subarray(0, 41)).toEqual(old);
});
