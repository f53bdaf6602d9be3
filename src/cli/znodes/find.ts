import { NoAuthError, NoNodeError } from '../../client/errors.ts';
import { matchesGlob } from '../../common/base/glob.ts';
import { pipelined } from './pipelined.ts';
import type { ZnodeRun } from './run.ts';
import { visitJson } from './subtree.ts';
import { traverse, type Visit } from './traverse.ts';

export interface FindArguments {
  readonly depth?: number;
  readonly name?: string;
  readonly contains?: string;
  readonly ephemeral?: boolean;
  readonly minBytes?: number;
  /** In milliseconds. */
  readonly olderThan?: number;
  readonly childless?: boolean;
}

export async function find(run: ZnodeRun, args: FindArguments): Promise<void> {
  const { json, output } = run;
  for await (const [visit, isMatch] of matchesOf(run, args)) {
    if (!isMatch) continue;
    if (json) output.json(visitJson(visit));
    else output.line(visit.path);
    if (!(await output.flush())) return;
  }
}

/**
 * Yields each znode whose name and stat match, and whether its data does too. `onVisit` is called
 * for every znode.
 */
export function matchesOf(
  run: ZnodeRun,
  args: FindArguments,
  onVisit: () => void = () => {},
): AsyncGenerator<readonly [Visit, boolean], void> {
  const { zk, path, fail } = run;
  const { depth, contains, ephemeral, childless, olderThan, minBytes = 0 } = args;
  const nowMs = Date.now();
  const glob = args.name ?? '*';
  const bytesMin = Math.max(minBytes, Buffer.byteLength(contains ?? ''));
  const bytesOf = ({ stat }: Visit): number => stat?.dataLength ?? 0;
  const test = (visit: Visit): Promise<boolean> | null => {
    const { stat } = visit;
    const isYoung = olderThan !== undefined && (stat === null || nowMs - stat.mtime < olderThan);
    onVisit();
    if (isYoung || !matchesGlob(glob, visit.name) || bytesOf(visit) < bytesMin) return null;
    if (ephemeral && !stat?.ephemeralOwner) return null;
    if (childless && stat?.numChildren !== 0) return null;
    return contains ? hasText(run, visit.path, contains) : Promise.resolve(true);
  };
  return pipelined(traverse(zk, path, { depth, onDenied: fail }), test, bytesOf);
}

async function hasText({ zk, fail }: ZnodeRun, path: string, text: string): Promise<boolean> {
  try {
    return Buffer.from((await zk.getData(path)).data).includes(text);
  } catch (error) {
    if (error instanceof NoAuthError) fail(error);
    else if (!(error instanceof NoNodeError)) throw error;
    return false;
  }
}
