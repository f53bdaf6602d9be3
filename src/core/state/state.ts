import { longText } from '../../common/base/format.ts';
import type { Reader } from '../../common/base/reader.ts';
import { utf8Decode } from '../../common/base/utf8.ts';
import type { GuardInfo } from '../../common/protocol/exact.ts';
import { type Acl, AclTable } from './acl.ts';
import { permits } from './acl-rules.ts';
import { applyCommand } from './apply.ts';
import { ApplyContext } from './context.ts';
import type { Effects } from './effects.ts';
import { EnsembleState } from './ensemble.ts';
import { disband, planReconfig } from './ensemble-commands.ts';
import { mostGuardsOfOneClient } from './guard-shares.ts';
import { finishHash, LANE_HIGH, LANE_LOW, mix, Sum64 } from './hash.ts';
import type { Identities } from './identities.ts';
import type { Membership } from './membership.ts';
import type { ApplyOutcome } from './outcome.ts';
import type { Policy, PreviousPolicy } from './policy/policy.ts';
import { forEachReapable, type ReapVisitor } from './reap.ts';
import type { ReconfigPlan } from './reconfig.ts';
import { SessionTable } from './sessions.ts';
import { headroomBytes, StateSnapshot } from './snapshot.ts';
import { StateReader } from './state-reader.ts';
import { plantSystemNodes } from './system-nodes.ts';
import type { Row } from './tree/layout.ts';
import { Shrinker, type ShrinkTuning } from './tree/shrinker.ts';
import { Tree, type TreeOptions } from './tree/tree.ts';
import { failureOf, type TrialFailure, type TrialWrite } from './trial.ts';

export { wellFormedWrite } from './write-request.ts';

const TWO_32 = 4_294_967_296;

/** Approximate heap use of one session: its object, password hash and map entry. */
const SESSION_BYTES = 384;

export type StateOptions = TreeOptions;

/** The replicated state: znodes, ACLs, sessions and quotas. See `README.md` for its rules. */
export class State {
  readonly tree: Tree;
  readonly sessions: SessionTable;
  readonly acls: AclTable;
  /** The reads. */
  readonly query: StateReader;
  /** The last slot whose commands have all been applied. */
  slot = 0;
  private readonly context: ApplyContext;

  /** Creates a new server's state, or wraps the context that the loader built from a snapshot. */
  constructor(options: StateOptions, loaded?: ApplyContext) {
    this.context = loaded ?? freshContext(options);
    this.tree = this.context.tree;
    this.sessions = this.context.sessions;
    this.acls = this.context.acls;
    this.query = new StateReader(this.context);
  }

  /** The last zxid applied. */
  get zxid(): number {
    return this.context.zxid;
  }

  set zxid(zxid: number) {
    this.context.zxid = zxid;
  }

  /** The timestamp of the last command. */
  get timeMs(): number {
    return this.context.timeMs;
  }

  set timeMs(timeMs: number) {
    this.context.timeMs = timeMs;
  }

  /**
   * The work of this object since it was created or loaded: one for each command, operation of a
   * multi, ephemeral of a closed session, and znode that a write to a subtree visited. It is not
   * replicated, and only estimates how long a replay would take.
   */
  get operations(): number {
    return this.context.operations;
  }

  /** Null before genesis, and on a standalone server. */
  get membership(): Membership | null {
    return this.context.ensemble.membership;
  }

  get clusterId(): Uint8Array | null {
    return this.context.ensemble.clusterId;
  }

  /** The feature level that the log has reached. */
  get level(): number {
    return this.context.ensemble.level;
  }

  /** The tenant policy, or null. */
  get policy(): Policy | null {
    return this.context.sections.policy.value;
  }

  /** Null if the policy has not changed since feature level 5. */
  get previousPolicy(): PreviousPolicy | null {
    return this.context.sections.previousPolicy.value;
  }

  /** `abandoned`: a guard has outlived its session. */
  get guarding(): 'none' | 'held' | 'abandoned' {
    const guards = this.context.sections.guards.value;
    if (guards === null) return 'none';
    return guards.every(({ high, low }) => this.sessions.get(high, low)) ? 'held' : 'abandoned';
  }

  get mostGuardsOfOneClient(): number {
    return mostGuardsOfOneClient(this.context.sections.guards.value);
  }

  get guards(): GuardInfo[] {
    return (this.context.sections.guards.value ?? []).map(
      ({ path, label, high, low, ...rest }) => ({
        path: utf8Decode(path, 0, path.length),
        label: utf8Decode(label, 0, label.length),
        session: longText(high, low),
        isSessionOpen: this.sessions.get(high, low) !== undefined,
        sinceMs: rest.sinceMs,
        blocksReads: rest.blocksReads,
      }),
    );
  }

  /** Approximate memory use, on and off the heap. */
  get bytesUsed(): number {
    const { tree, acls, sessions } = this;
    return tree.bytesUsed + acls.bytesUsed + sessions.size * SESSION_BYTES;
  }

  /** Callers then reject writes that need memory. Apply does not, since replicas differ in this. */
  get isFull(): boolean {
    return this.bytesUsed >= this.tree.maxBytes;
  }

  /** The memory left for waiting commands. Negative while a snapshot retains too much. */
  get headroomBytes(): number {
    return headroomBytes(this.context);
  }

  /** Releases the old values that the snapshot in progress retains. Call it between commands. */
  abandonSnapshot(): void {
    this.context.snapshot?.abandon();
  }

  /** Reports the effects of all later commands to `effects`, in place of an earlier observer. */
  observe(effects: Effects | null): void {
    this.context.effects = effects;
  }

  /**
   * Calls `onLongWork` at short intervals while the end of a large session is applied, read or
   * released. The command may be half done then, so the callback must not use the tree.
   */
  observeLongWork(onLongWork: () => void): void {
    this.context.onLongWork = onLongWork;
  }

  /** Call before the first command of a log entry. */
  beginEntry(hash: Uint8Array): void {
    this.context.effects?.beginEntry(hash);
  }

  /** Call after the last command of a log entry. Its outcome is no longer valid then. */
  applied(slot: number): void {
    this.context.outcome.changes.releaseEphemerals();
    this.slot = slot;
  }

  /** Applies one command, which `command` spans exactly. Read the outcome before the next one. */
  apply(command: Reader): ApplyOutcome {
    const outcome = applyCommand(this.context, command);
    this.context.effects?.commit();
    return outcome;
  }

  /**
   * Plans a reconfig from the state alone, for the leader to check before it proposes. `command` is
   * the whole command. A number is the error that apply would return.
   */
  planReconfig(command: Reader): ReconfigPlan | number {
    return planReconfig(this.context, command);
  }

  /** How a write would fail if it were applied next, or null. It changes nothing. */
  failureOf(write: TrialWrite): TrialFailure | null {
    return failureOf(this.context, write);
  }

  /** Converts the state to a standalone server's. */
  disband(): void {
    disband(this.context);
  }

  find(bytes: Uint8Array, from: number, to: number): Row {
    return this.tree.find(bytes, from, to);
  }

  permits(acl: Acl, perm: number, identities: Identities, flags: number): boolean {
    return permits(acl, perm, identities, flags);
  }

  forEachReapable(nowMs: number, maxNeverUsedIntervalMs: number, visit: ReapVisitor): void {
    forEachReapable(this.context, nowMs, maxNeverUsedIntervalMs, visit);
  }

  /** A shrinker of the tree, which tells the observer of each znode that it moves. */
  createShrinker(tuning?: ShrinkTuning): Shrinker {
    return new Shrinker(this.tree, (from, to) => this.context.effects?.moved?.(from, to), tuning);
  }

  beginSnapshot(): StateSnapshot {
    this.context.outcome.changes.releaseEphemerals();
    return new StateSnapshot(this.context, this.slot);
  }

  get digestHigh(): number {
    return this.digest().high;
  }

  get digestLow(): number {
    return this.digest().low;
  }

  /** Equal on replicas that agree: znodes, ACLs, sessions, membership, sections, zxid and time. */
  private digest(): Sum64 {
    const { tree, sessions, acls } = this;
    const { ensemble, sections } = this.context;
    const sum = new Sum64();
    sum.add(tree.digestHigh, tree.digestLow);
    sum.add(sessions.digest.high, sessions.digest.low);
    sum.add(acls.digest.high, acls.digest.low);
    sum.add(ensemble.digest.high, ensemble.digest.low);
    sum.add(sections.digest.high, sections.digest.low);
    sum.add(this.clockHash(LANE_HIGH), this.clockHash(LANE_LOW));
    return sum;
  }

  private clockHash(lane: number): number {
    let hash = lane;
    for (const value of [this.zxid, this.timeMs]) {
      hash = mix(mix(hash, Math.floor(value / TWO_32)), value | 0);
    }
    return finishHash(hash);
  }
}

export function freshContext(options: StateOptions): ApplyContext {
  const tree = new Tree(options);
  const acls = new AclTable();
  const lists = { containers: tree.newList(), ttls: tree.newList() };
  plantSystemNodes(tree, acls);
  const ensemble = new EnsembleState();
  return new ApplyContext(tree, lists, acls, new SessionTable(), ensemble);
}
