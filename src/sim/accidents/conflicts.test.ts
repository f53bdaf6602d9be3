import { expect, it } from 'vitest';
import { checkConflicts } from './conflicts.ts';

function member(name: string, hashes: string, hasReported = false, hasKeptLog = hasReported) {
  const decided = [...hashes].map((hash, i) => ({ slot: i + 1, hash }));
  return { name, first: null, decided, hasReported, hasKeptLog };
}

it.each([
  ['a lagging member', member('b', 'xy'), []],
  ['a conflict that is reported and kept', member('b', 'xq', true), []],
  ['a silent conflict', member('b', 'xq'), [/slot 2, and reported no conflict/]],
  ['a conflict whose log is gone', member('b', 'xq', true, false), [/lost its conflicting log/]],
  ['a false alarm', member('b', 'xy', true), [/does not conflict/]],
  ['a conflict in a snapshot', { ...member('b', '', true), first: { slot: 2, hash: 'q' } }, []],
  [
    'a false alarm after a snapshot',
    { ...member('b', '', true), first: { slot: 2, hash: 'y' } },
    [/does not conflict/],
  ],
  ['a snapshot beyond the log', { ...member('b', '', true), first: { slot: 4, hash: 'q' } }, []],
  [
    'a false alarm after a snapshot that no peer can compare',
    { ...member('b', 'xy', true), first: { slot: 0, hash: 'q' } },
    [/does not conflict/],
  ],
])('judges %s', (_, other, expected) => {
  expect(checkConflicts([member('a', 'xyz'), other])).toEqual(
    expected.map((pattern) => expect.stringMatching(pattern)),
  );
});
