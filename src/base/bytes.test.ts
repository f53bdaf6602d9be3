import fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyBytes, copyWords, viewOf } from './bytes.ts';

test('copies any range to any offset, and leaves the bytes around it unchanged', () => {
  const place = fc.nat(9);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 400 }), place, place, place, (all, from, cut, at) => {
      const start = Math.min(from, all.length);
      const to = Math.max(start, all.length - cut);
      const expected = new Uint8Array(420).fill(7);
      expected.set(all.subarray(start, to), at);
      const byBytes = new Uint8Array(420).fill(7);
      copyBytes(all, start, to, byBytes, at);
      expect(byBytes).toEqual(expected);
      // A view that begins inside its buffer, as those of slabs do.
      const byWords = new Uint8Array(423).fill(7).subarray(3);
      copyWords(viewOf(all), start, to, byWords, viewOf(byWords), at);
      expect(byWords).toEqual(expected);
    }),
  );
});
