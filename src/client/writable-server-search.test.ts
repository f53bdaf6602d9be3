import { expect, it } from 'vitest';
import type { SessionDriver } from './session-driver.ts';
import { WritableServerSearch } from './writable-server-search.ts';

it('the search for a writable server leaves no timer behind', () => {
  const timers = new Set<() => void>();
  const session = { isReadOnly: true, isClosed: false, servers: [] };
  const after = (_: number, task: () => void): (() => void) => {
    timers.add(task);
    return () => timers.delete(task);
  };
  const search = new WritableServerSearch({
    session,
    clock: { after },
  } as unknown as SessionDriver);
  search.look();
  search.look();
  expect(timers.size).toBe(1);
  session.isClosed = true;
  search.look();
  expect(timers.size).toBe(0);
});
