/** What of a state ZooKeeper cannot take as it is. An export and its dry run report the same. */
import { JUTE_MAXBUFFER_DEFAULT } from '../../../common/base/limits.ts';
import { utf8Decode } from '../../../common/base/utf8.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import { NodeKind } from '../../../core/state/node-kind.ts';
import { findPath } from '../../../core/state/policy/subtrees.ts';
import type { State } from '../../../core/state/state.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { Tree } from '../../../core/state/tree/tree.ts';
import { hasDerivedPassword } from '../../replica/sessions/passwords.ts';
import { unusable } from '../unusable.ts';
import { REQUEST_OVERHEAD_BYTES } from './largest-znode.ts';
import { type TreeCensus, takeCensus } from './tree-census.ts';

const QUOTAS = '/zookeeper/quota';
const LIMITS = '/zookeeper_limits';
/** Their passwords take about a millisecond to hash. */
const STEP_SESSIONS = 256;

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
  readonly deepPath: TreeCensus['deepPath'];
}

export function refusePolicy({ policy }: State, dataDir: string): void {
  if (policy === null) return;
  const what = 'the data has a tenant policy, which ZooKeeper cannot enforce';
  const advice =
    'Every client could use all znodes that their ACLs leave open. To accept that, pass --drop-policy';
  throw unusable(dataDir, what, advice);
}

export function survey(state: State, secrets: Secrets): ExportSurvey {
  for (const steps = surveyInSteps(state, secrets); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** For a server that serves: the state may change at each `yield`. */
export function* surveyInSteps(state: State, secrets: Secrets): Generator<void, ExportSurvey> {
  const sessions = [...state.sessions.values()];
  let resumableSessions = 0;
  for (const [at, session] of sessions.entries()) {
    if (hasDerivedPassword(secrets, session)) resumableSessions++;
    if ((at + 1) % STEP_SESSIONS === 0) yield;
  }
  const census = yield* takeCensus(state.tree);
  const { tree, zxid } = state;
  const omitted = [...rootQuotaRows(tree)].map((row) => tree.pathString(row));
  return {
    zxid,
    znodes: tree.count - omitted.length,
    sessions: sessions.length,
    resumableSessions,
    requiredFlags: requiredFlags(state, census),
    oldestZooKeeper: oldestZooKeeper(tree, census.kinds),
    guarded: state.guards.map(({ path }) => path),
    omitted,
    deepPath: census.deepPath,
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

function requiredFlags({ acls }: State, { kinds, largestRecordBytes }: TreeCensus): string[] {
  // ZooKeeper reads an ACL in one piece too.
  const largest = acls
    .capture()
    .reduce((most, { acl }) => Math.max(most, acl.encoded.length), largestRecordBytes);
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
