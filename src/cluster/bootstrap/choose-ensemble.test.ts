import { expect, it } from 'vitest';
import { type Ancestor, Succession } from '../lineage/ancestor.ts';
import type { LineageNote } from '../lineage/note.ts';
import type { Sighting } from '../survey.ts';
import { chooseEnsemble } from './choose-ensemble.ts';
import type { BootstrapNote } from './note.ts';

const idOf = (letter: string) => new Uint8Array(16).fill(letter.charCodeAt(0));

function seen<T>(serverId: number, reply: unknown): Sighting<T> {
  const address = { host: `s${serverId}`, port: 2888 };
  return { serverId, address, state: 'reply', refusal: null, reply: reply as T, ageMs: 0 };
}

/**
 * `-` is empty, `c` a clone of `a`, and `n` is `a` in another spelling. `s` and `t` are successors
 * of `a`, `x` a contested one, and `r` one whose volume was brought from staging.
 */
function lineageOf(letter: string): Partial<LineageNote> {
  const succession = letter === 'x' ? Succession.contested : Succession.served;
  const ancestors = 'stxr'.includes(letter)
    ? [{ clusterId: idOf('a'), succession } as Ancestor]
    : [];
  const host = { c: 'staging', r: 'staging', n: '10.0.0.1' }[letter] ?? 's1';
  const used = { current: [`${host}:2888`], former: [] };
  return {
    ancestors,
    details: { used, isAtHome: host !== 'staging' } as unknown as LineageNote['details'],
  };
}

it.each<[string, number[] | null]>([
  ['a-', [1]],
  ['ab', null],
  ['ac', null],
  ['aab', [1, 2]],
  ['aca', [1, 3]],
  ['nc', null],
  ['ncn', [1, 3]],
  ['raa', [2, 3]],
  ['aabb', null],
  ['sa', [1]],
  ['saa', [1]],
  ['xaa', [2, 3]],
  ['st', null],
  ['staa', null],
  ['ssta', [1, 2]],
])('among the volumes %s, an empty server joins %j', (volumes, members) => {
  const ids = [...volumes].map((_, i) => i + 1);
  const ensembleOf = (letter: string) =>
    letter === '-' ? null : { clusterId: idOf('cn'.includes(letter) ? 'a' : letter) };
  const notes = [...volumes].map((one, i) =>
    seen<BootstrapNote>(i + 1, { ensemble: ensembleOf(one) }),
  );
  const lineages = [...volumes].map((one, i) => seen<LineageNote>(i + 1, lineageOf(one)));
  expect(chooseEnsemble(ids, notes, lineages).members).toEqual(members);
});
