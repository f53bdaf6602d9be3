import { expect, test } from 'vitest';
import { censusOf, growingTables } from './census.test-helper.ts';
import { Writer } from './writer.ts';

class Link {
  next: Link | null = null;
}

class Leaks {
  readonly numbers: number[] = [];
  readonly byKey = new Map<number, undefined>();
  readonly record: Record<string, number> = Object.create(null);
  readonly output = new Writer();
  readonly skipped = new Set<number>();
  readonly recent: number[] = [];
  typed = new Int32Array(0);
  lazy: Uint8Array | null = null;
  chain: Link | null = null;

  work(i: number): void {
    this.numbers.push(i);
    this.byKey.set(i, undefined);
    this.record[`key${i}`] = i;
    this.output.i32(i);
    this.skipped.add(i);
    this.recent[i % 8] = i;
    this.typed = new Int32Array(i);
    if (i === 20) this.lazy = new Uint8Array(1_000);
    this.chain = Object.assign(new Link(), { next: this.chain });
  }
}

test('the census finds each kind of table that grows, and no other', () => {
  const leaks = new Leaks();
  const samples = Array.from({ length: 40 }, (_, i) => {
    leaks.work(i);
    return censusOf(leaks, /^Leaks\.skipped$/);
  });
  const found = growingTables(samples, { entries: 4, bytes: 16 });
  expect(found.map((line) => line.split(' grew')[0]).sort()).toEqual([
    'Leaks.byKey',
    'Leaks.numbers',
    'Leaks.output (bytes)',
    'Leaks.record',
    'Leaks.typed (bytes)',
    'instances of Link',
  ]);
});
