/** What of a state ZooKeeper cannot take as it is. An export and its dry run report the same. */
import { JUTE_MAXBUFFER_DEFAULT } from '../../../common/base/limits.ts';
import { utf8Decode } from '../../../common/base/utf8.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import { kindOf, NodeKind } from '../../../core/state/node-kind.ts';
import { findPath } from '../../../core/state/policy/subtrees.ts';
import type { State } from '../../../core/state/state.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import { hasDerivedPassword } from '../../replica/sessions/passwords.ts';
import { unusable } from '../unusable.ts';
import { largestRecordBytes, REQUEST_OVERHEAD_BYTES } from './largest-znode.ts';

const QUOTAS = '/zookeeper/quota';
const LIMITS = '/zookeeper_limits';
/**
 * ZooKeeper writes a snapshot with one Java call for each level. With 8,000 levels, 3.8 overflowed
 * its stack and granted no session. The exact limit depends on the JVM.
 */
const LEVELS_SAFE = 1_000;
const PATH_START_CHARS = 100;

export interface ExportSurvey {
  readonly zxid: number;
  readonly znodes: number;
  readonly sessions: number;
  /** Those whose passwords ZooKeeper accepts. It reports the others as expired. */
  readonly resumableSessions: number;
  /** JVM flags without which ZooKeeper would misread the data. */
  readonly requiredFlags: readonly string[];
  /** The first release that knows every kind of znode and quota in the tree. */
  readonly oldestZooKeeper: string;
  /** Subtrees that an interrupted command has left incomplete. ZooKeeper has no guards. */
  readonly guarded: readonly string[];
  /** The znodes that the export leaves out. */
  readonly omitted: readonly string[];
  /** The deepest path, if ZooKeeper may fail on it. */
  readonly deepPath: { readonly levels: number; readonly start: string } | null;
}

export function refusePolicy({ policy }: State, dataDir: string): void {
  if (policy === null) return;
  const what = 'the data has a tenant policy, which ZooKeeper cannot enforce';
  const advice =
    'Every client could use all znodes that their ACLs leave open. To accept that, pass --drop-policy';
  throw unusable(dataDir, what, advice);
}

export function survey(state: State, secrets: Secrets): ExportSurvey {
  const { tree, zxid } = state;
  const sessions = [...state.sessions.values()];
  const omitted = [...rootQuotaRows(tree)].map((row) => tree.pathString(row));
  const kinds = kindsIn(tree);
  return {
    zxid,
    znodes: tree.count - omitted.length,
    sessions: sessions.length,
    resumableSessions: sessions.filter((session) => hasDerivedPassword(secrets, session)).length,
    requiredFlags: requiredFlags(state, kinds),
    oldestZooKeeper: oldestZooKeeper(tree, kinds),
    guarded: state.guards.map(({ path }) => path),
    omitted,
    deepPath: deepPath(tree),
  };
}

/**
 * The znodes that ZooKeeper up to 3.9.5 takes for a quota of the empty path, and exits on. It cuts
 * the path of each childless `zookeeper_limits` at the first occurrence of that name.
 */
export function rootQuotaRows(tree: Tree): Set<Row> {
  const top = findPath(tree, QUOTAS);
  const candidates: Row[] = [];
  for (let row = top; row !== 0; row = nextInPreorder(tree, row, top)) {
    const path = tree.pathString(row);
    if (path.startsWith(QUOTAS + LIMITS) && path.endsWith(LIMITS)) candidates.push(row);
  }
  const rows = new Set<Row>();
  // Children first, because a parent becomes childless without them.
  for (const row of candidates.reverse()) {
    let kept = tree.firstChild(row);
    while (rows.has(kept)) kept = tree.nextSibling(kept);
    if (kept === 0) rows.add(row);
  }
  return rows;
}

function deepPath(tree: Tree): ExportSurvey['deepPath'] {
  const ancestors: Row[] = [];
  let deepest = { row: tree.root, levels: 0 };
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    while (ancestors.length > 0 && ancestors.at(-1) !== tree.parent(row)) ancestors.pop();
    if (ancestors.length > deepest.levels) deepest = { row, levels: ancestors.length };
    ancestors.push(row);
  }
  const { row, levels } = deepest;
  if (levels <= LEVELS_SAFE) return null;
  return { levels, start: tree.pathString(row).slice(0, PATH_START_CHARS) };
}

function kindsIn(tree: Tree): Set<number> {
  const kinds = new Set<number>();
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    const kind = kindOf(tree.ownerHigh(row), tree.ownerLow(row));
    if (kind !== NodeKind.persistent) kinds.add(kind);
  }
  return kinds;
}

function requiredFlags(state: State, kinds: ReadonlySet<number>): string[] {
  const largest = largestRecordBytes(state);
  return [
    ...(kinds.has(NodeKind.ttl) ? ['-Dzookeeper.extendedTypesEnabled=true'] : []),
    ...(largest > JUTE_MAXBUFFER_DEFAULT
      ? [`-Djute.maxbuffer=${largest + REQUEST_OVERHEAD_BYTES}`]
      : []),
  ];
}

/**
 * ZooKeeper 3.4 takes containers and TTL znodes for the ephemerals of a dead session, and deletes
 * them. 3.5.5 is the first stable release of its line. Hard quotas came with 3.7.
 */
function oldestZooKeeper(tree: Tree, kinds: ReadonlySet<number>): string {
  const top = findPath(tree, QUOTAS);
  for (let row = top; row !== 0; row = nextInPreorder(tree, row, top)) {
    const data = new Writer();
    tree.writeData(row, data);
    if (/HardLimit=\d/.test(utf8Decode(data.written(), 0, data.at))) return '3.7';
  }
  return kinds.has(NodeKind.container) || kinds.has(NodeKind.ttl) ? '3.5.5' : '3.4';
}
