import { expect, it } from 'vitest';
import { Harness } from '../state/testing/harness.ts';
import { History } from './history.ts';
import type { RecordView } from './record.ts';

const MIB = 1024 * 1024;

function start(capacity: number) {
  const harness = new Harness();
  const zk = harness.open();
  const history = new History(harness.state, capacity);
  harness.state.observe(history);
  return { zk, history };
}

function pathsIn(history: History, record: RecordView): string[] {
  const paths: string[] = [];
  for (let at = history.start; at < history.end; at = record.next) {
    paths.push(history.read(at, record).path);
  }
  return paths;
}

it('a new history allocates only a part of a large capacity', () => {
  expect(start(32 * MIB).history.newView().bytes.length).toBe(4 * MIB);
});

it.each([4 * MIB + 8, 6 * MIB])(
  'a view made earlier reads every record while a ring of %i bytes grows and wraps',
  (capacity) => {
    const { zk, history } = start(capacity);
    const record = history.newView();
    const data = 'x'.repeat(MIB / 4);
    const fitting = Math.floor(capacity / data.length) - 2;
    const created: string[] = [];
    for (let i = 0; i < 2 * fitting; i++) {
      created.push(`/${i}`);
      zk.create(`/${i}`, data);
      const kept = pathsIn(history, record);
      expect(kept.length).toBeGreaterThanOrEqual(Math.min(created.length, fitting));
      expect(kept).toEqual(created.slice(-kept.length));
    }
    expect(record.bytes.length).toBe(capacity);
  },
);
