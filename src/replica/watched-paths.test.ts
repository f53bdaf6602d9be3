import fc from 'fast-check';
import { expect, test } from 'vitest';
import { WatchedPaths } from './watched-paths.ts';

test('has the size and the order of a Set after any additions and deletions', () => {
  const paths = ['/a', '/b', '/c'].map((path) => ({ path }));
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(...paths), fc.boolean())), (steps) => {
      const watched = new WatchedPaths<object>();
      const expected = new Set<object>();
      for (const [path, adds] of steps) {
        const isNew = adds && !expected.has(path);
        for (const collection of [watched, expected]) {
          if (isNew) collection.add(path);
          else collection.delete(path);
        }
        expect([watched.size, ...watched]).toEqual([expected.size, ...expected]);
      }
    }),
  );
});
