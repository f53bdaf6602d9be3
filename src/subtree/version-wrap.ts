import { compareVersions, VERSION_MAX } from '../base/znode-version.ts';
import type { Change, Data, ExactFields } from './tree.ts';

/** Whether a znode must pass the largest version to get from `current` to `wanted`. */
export function needsWrap(current: number, wanted: number): boolean {
  return wanted < current && compareVersions(wanted, current) > 0;
}

/**
 * The server compares versions as signed numbers, so it does not raise one to a negative version.
 * The first of these writes raises it to the maximum, and the second one then wraps it.
 */
export function wrappingWrites(
  path: string,
  data: Data,
  current: number,
  exact: ExactFields,
): Change[] {
  const wrap: Change = { kind: 'set', path, data, version: VERSION_MAX, exact };
  if (current === VERSION_MAX) return [wrap];
  const stat = exact.stat && { ...exact.stat, version: VERSION_MAX };
  return [{ kind: 'set', path, data, version: current, exact: { ...exact, stat } }, wrap];
}
