import type { Condition } from '../../health/service-state.ts';
import { type ArchiveObjects, NO_KEY_ID } from '../objects.ts';
import type { Range } from '../ranges.ts';

/** The keys that a restore from the first snapshot of each range needs. */
export function keyIdsOf(ranges: readonly Pick<Range, 'bases' | 'logs'>[]): string[] {
  const needed = ranges.flatMap(({ bases, logs }) => [
    ...bases.flatMap(({ snapshot }) => snapshot ?? []),
    ...logs.filter(({ to }) => to.slot > (bases[0]?.slot ?? 0)),
  ]);
  return [...new Set(needed.map(({ keyId }) => keyId))].filter((id) => id !== NO_KEY_ID);
}

/** Reports the keys that a restore needs, and that the key file lacks. */
export function findMissingKeys(
  objects: ArchiveObjects,
  ranges: readonly Range[],
  retainedKeyIds: ReadonlySet<string>,
): Condition[] {
  const newest = ranges.slice(-1).map(({ bases, logs }) => ({ bases: bases.slice(-1), logs }));
  const missing = [...retainedKeyIds].filter((id) => !objects.hasKey(id));
  if (missing.length === 0) return [];
  const isOfNewest = keyIdsOf(newest).some((id) => missing.includes(id));
  const code = isOfNewest ? 'archive-key-missing' : 'archive-old-key-missing';
  return [{ code, detail: `key ${missing.join(', ')}` }];
}
