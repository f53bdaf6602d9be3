import { describe, expect, it } from 'vitest';
import type { WatchKind, WatchTarget } from './watch-table.ts';
import { ClientWatchTable } from './watch-table.ts';

const KINDS: readonly WatchKind[] = ['data', 'exist', 'child', 'persistent', 'recursive'];

/** A table with one watch of each kind on the path. */
function table(path: string): {
  table: ClientWatchTable;
  fire: ClientWatchTable['fire'];
  left: () => string[];
} {
  const made = new ClientWatchTable();
  for (const kind of KINDS) made.add(kind, path, targetOf(kind));
  return {
    table: made,
    fire: (type, where) => made.fire(type, where),
    left: () => KINDS.filter((kind) => made.tables[kind].size > 0),
  };
}

const targets = new Map<string, WatchTarget>();
function targetOf(name: string): WatchTarget {
  const target = targets.get(name) ?? { onEvent: () => {}, onEnd: () => {} };
  targets.set(name, target);
  return target;
}

function names(told: ReadonlySet<WatchTarget>): string[] {
  return [...targets].filter(([, target]) => told.has(target)).map(([name]) => name);
}

describe('an event', () => {
  it.each([
    ['created', ['data', 'exist', 'persistent', 'recursive'], ['child']],
    ['dataChanged', ['data', 'exist', 'persistent', 'recursive'], ['child']],
    ['deleted', ['data', 'exist', 'child', 'persistent', 'recursive'], []],
    ['childrenChanged', ['child', 'persistent'], ['data', 'exist']],
  ] as const)('%s triggers %j, and removes one-shot watches', (type, told, oneShot) => {
    const { fire, left } = table('/a');
    expect(names(fire(type, '/a'))).toEqual(told);
    expect(left()).toEqual([
      ...KINDS.filter((kind) => (oneShot as readonly string[]).includes(kind)),
      'persistent',
      'recursive',
    ]);
  });

  it('below a path triggers only recursive watches', () => {
    for (const root of ['/a', '/']) {
      const { fire } = table(root);
      expect(names(fire('created', '/a/b/c'))).toEqual(['recursive']);
      expect(names(fire('childrenChanged', '/a/b'))).toEqual([]);
    }
    expect(names(table('/a').fire('created', '/ab'))).toEqual([]);
  });

  it('is delivered once to a target with several watches', () => {
    const made = new ClientWatchTable();
    for (const kind of KINDS) made.add(kind, '/a', targetOf('one'));
    made.add('recursive', '/', targetOf('one'));
    expect(made.fire('deleted', '/a').size).toBe(1);
  });
});

describe('a watch', () => {
  it('that is renewed beside quiet ones reuses its entry', () => {
    const made = new ClientWatchTable();
    for (let i = 0; i < 100; i++) made.add('data', `/quiet/${i}`, targetOf('one'));
    for (let round = 0; round < 300; round++) {
      made.add('data', '/busy', targetOf('one'));
      expect(made.fire('dataChanged', '/busy').size).toBe(1);
      expect(made.tables.data).toMatchObject({ size: 100, entryCount: 101 });
    }
  });

  it('reports on removal whether it was the last of its kind on its path', () => {
    const made = new ClientWatchTable();
    made.add('persistent', '/a', targetOf('one'));
    made.add('persistent', '/a', targetOf('two'));
    expect(made.remove('persistent', '/a', targetOf('one'))).toBe(false);
    expect(made.remove('persistent', '/a', targetOf('one'))).toBe(false);
    expect(made.remove('persistent', '/a', targetOf('two'))).toBe(true);
    expect(made.isEmpty).toBe(true);
  });
});
