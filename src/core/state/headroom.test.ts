import { expect, it } from 'vitest';
import { Harness } from './harness.test-helper.ts';
import { State } from './state.ts';

const MIB = 2 ** 20;
const DATA = 'x'.repeat(MIB / 4);
const PATHS = Array.from({ length: 40 }, (_, i) => `/${i}`);

/** A tree of 10 MiB. */
function filled(maxBytes) {
  const state = new State({ seed: [1, 2], maxBytes });
  const client = new Harness(state).open();
  for (const path of PATHS) client.create(path, DATA);
  const overwrite = (paths) => {
    for (const path of paths) client.setData(path, DATA);
  };
  return { state, overwrite };
}

it.each([
  ['nearly full', 12 * MIB],
  ['beyond its limit', MIB],
])('a tree that is %s lacks headroom only until a snapshot has its old values', (_, maxBytes) => {
  const { state, overwrite } = filled(maxBytes);
  expect(state.headroomBytes).toBeGreaterThanOrEqual(4 * MIB);
  const snapshot = state.beginSnapshot();
  overwrite(PATHS.slice(0, 8));
  expect(state.headroomBytes).toBeGreaterThan(0);
  overwrite(PATHS);
  expect(state.headroomBytes).toBeLessThan(0);
  while (state.tree.isImaging) snapshot.next(MIB);
  expect(state.headroomBytes).toBeGreaterThanOrEqual(4 * MIB);
});

it('a tree at half its limit has headroom for all its old values', () => {
  const { state, overwrite } = filled(22 * MIB);
  state.beginSnapshot();
  overwrite(PATHS);
  expect(state.headroomBytes).toBeGreaterThan(0);
});
