import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { encodeRecord } from '../../common/protocol/codec.ts';
import { Err, Op, Perm } from '../../common/protocol/constants.ts';
import { ERR_GUARDED, TIME_MS_MAX } from '../../common/protocol/exact.ts';
import type { PolicyDocument } from '../../common/protocol/policy.ts';
import type { Stat } from '../../common/protocol/records.ts';
import type { NodeWriteOpcode } from '../../common/protocol/traits.ts';
import { CommandFlag, CommandKind } from './command.ts';
import { type Entry, GENESIS_TEXT, OPEN_ENTRIES } from './commands.test-helper.ts';
import { Level } from './ensemble.ts';
import { ensureWritable, ModelGuards } from './model-guards.test-helper.ts';
import {
  CONTAINER,
  copyOf,
  effectiveOpcode,
  ensure,
  freshNode,
  isEphemeral,
  LIMITS,
  ModelFailure,
  type ModelNode,
  type ModelOutcome,
  type ModelSession,
  type PlainCommand,
  type PlainWrite,
  parentOf,
  QUOTA,
  STATS,
  sizeOf,
  TTL,
  versionAfter,
} from './model-parts.test-helper.ts';
import { ModelPolicy } from './model-policy.test-helper.ts';
import {
  type Asker,
  modelExpandAcl,
  modelParseTrack,
  modelPathIsValid,
  modelPermits,
  modelSuffix,
} from './model-rules.test-helper.ts';
import { ApplyVerdict } from './outcome.ts';

const NOTHING = new Uint8Array(0);
const KEEPER_WRITES: readonly number[] = [
  Op.checkNotExists,
  Op.createIfNotExists,
  Op.removeRecursive,
  Op.checkStat,
  Op.tryRemove,
];
const EXACT_WRITES: readonly number[] = [Op.createExact, Op.setExact, Op.guard];

/**
 * A naive model of the whole state: maps of plain objects, a deep copy for rollback, and strings
 * for paths and data. Property tests compare it with the real one.
 */

export class Model {
  /** In the order of creation; the root is "/". */
  nodes: Map<string, ModelNode> = new Map();
  sessions: Map<string, ModelSession> = new Map();
  readonly guards: ModelGuards = new ModelGuards();
  zxid = 0;
  timeMs = 0;
  level = 1;
  policy: { readonly version: number; readonly document: PolicyDocument } | null = null;
  /** Null before genesis. */
  membershipVersion: number | null = null;
  /** The newest session that was opened under the id that its command asked for. */
  readonly opened: Map<string, readonly [high: number, low: number]> = new Map();
  protected readonly out: Writer = new Writer();
  private changes: string[] = [];
  protected command!: PlainCommand;
  /** The state before the multi, which quota checks use. */
  private committed = this.nodes;

  constructor() {
    for (const path of ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config']) {
      this.add(path, freshNode('', 0, 0, 0n, OPEN_ENTRIES));
    }
    this.node('/zookeeper/config').acl = [{ perms: 1, scheme: 'world', id: 'anyone' }];
    this.node('/zookeeper/config').aversion = -1;
  }

  apply(command: PlainCommand): ModelOutcome {
    this.command = command;
    this.level = Math.max(this.level, command.level ?? 0);
    if (command.timeMs >= 0) this.timeMs = command.timeMs;
    this.out.clear();
    this.changes = [];
    const outcome: ModelOutcome = {
      verdict: ApplyVerdict.applied,
      error: 0,
      zxid: 0,
      generation: command.generation,
      timeoutMs: 0,
      closedSession: false,
      body: NOTHING,
      changes: this.changes,
    };
    this.dispatch(outcome);
    outcome.zxid = this.zxid;
    outcome.body = outcome.error === 0 ? this.out.written().slice() : NOTHING;
    outcome.changes = this.changes;
    return outcome;
  }

  private dispatch(outcome: ModelOutcome): void {
    switch (this.command.kind) {
      case CommandKind.openSession:
      case CommandKind.attachSession:
        this.openOrAttach(outcome);
        return;
      case CommandKind.expireSession: {
        const session = this.sessions.get(this.sessionKey);
        if (session?.generation !== this.command.generation) {
          outcome.verdict = ApplyVerdict.refused;
          return;
        }
        this.nextZxid();
        this.closeSession(outcome);
        return;
      }
      case CommandKind.reapNode:
        this.nextZxid();
        outcome.error = this.attempt(() => this.reap(String(this.command.path)));
        return;
      case CommandKind.genesis:
        if (this.membershipVersion !== null) outcome.verdict = ApplyVerdict.repeat;
        else this.found();
        return;
      case CommandKind.openEpoch:
        if (this.command.opensEpoch !== true) return;
        this.zxid = (Math.floor(this.zxid / 2 ** 32) + 1) * 2 ** 32;
        if (this.membershipVersion === 0) this.showMembership(this.zxid);
        return;
      case CommandKind.sessionAges: {
        const session = this.sessions.get(this.sessionKey);
        if (session?.generation === this.command.generation) session.age = this.command.age ?? 0;
        return;
      }
      case CommandKind.setMembership:
        this.nextZxid();
        this.showMembership(this.zxid);
        return;
      case CommandKind.mark:
        return;
      default:
        this.clientWrite(outcome);
    }
  }

  /** Applies genesis. Subclasses that model other ensembles override it. */
  protected found(): void {
    this.showMembership(0);
  }

  /** Throws what a reconfig is refused with. */
  protected reconfigure(): void {
    ensure(this.flag(CommandFlag.reconfigEnabled), Err.reconfigDisabled);
    ensure(this.membershipVersion !== null, Err.unimplemented);
    ensure(this.rules?.may('w', '/zookeeper/config') ?? true, Err.noAuth);
    this.require(this.node('/zookeeper/config'), Perm.write);
  }

  protected membershipText(version: number): string {
    return `${GENESIS_TEXT}\nversion=${version.toString(16)}`;
  }

  protected showMembership(version: number): void {
    this.membershipVersion = version;
    const node = this.node('/zookeeper/config');
    const before = sizeOf(node.data);
    node.data = this.membershipText(version);
    node.version = -1;
    node.mzxid = version;
    node.mtime = this.timeMs;
    this.changes.push('changed /zookeeper/config');
    this.addUsage('/zookeeper/config', 0, sizeOf(node.data) - before);
  }

  get sessionKey(): string {
    return `${this.command.high}:${this.command.low}`;
  }

  protected nextZxid(): void {
    this.zxid++;
    if (this.zxid % 2 ** 32 === 0) this.zxid++;
  }

  private attempt(operation: () => void): number {
    try {
      operation();
      return 0;
    } catch (error) {
      if (!(error instanceof ModelFailure)) throw error;
      return error.code;
    }
  }

  private openOrAttach(outcome: ModelOutcome): void {
    const opening = this.command.opening ?? { timeoutMs: 0, hash: '' };
    const known = this.sessions.get(this.sessionKey);
    if (this.command.kind === CommandKind.openSession) {
      this.nextZxid();
      const top = this.command.high & 0xff00_0000;
      const id = [top | Math.floor(this.zxid / 2 ** 32), this.zxid | 0] as const;
      this.opened.set(this.sessionKey, id);
      this.sessions.set(id.join(':'), { ...opening, generation: 1, sequence: 0, age: 0 });
      outcome.generation = 1;
    } else {
      if (known === undefined || known.hash !== opening.hash) {
        outcome.verdict = ApplyVerdict.refused;
        outcome.error = Err.sessionExpired;
        return;
      }
      if (known.generation !== this.command.generation) {
        outcome.verdict = ApplyVerdict.refused;
        outcome.error = Err.sessionMoved;
        outcome.generation = known.generation;
        return;
      }
      known.generation = known.generation === 2 ** 31 - 1 ? 1 : known.generation + 1;
      known.sequence = 0;
      known.age = 0;
      known.timeoutMs = opening.timeoutMs;
      outcome.generation = known.generation;
    }
    outcome.timeoutMs = opening.timeoutMs;
  }

  private clientWrite(outcome: ModelOutcome): void {
    const { generation, sequence, kind, code } = this.command;
    const session = this.sessions.get(this.sessionKey);
    const isClose = kind === CommandKind.write && this.command.opcode === Op.closeSession;
    if (
      isClose &&
      this.level >= Level.closeAfterMove &&
      session &&
      generation < session.generation
    ) {
      this.nextZxid();
      this.closeSession(outcome);
      return;
    }
    if (session === undefined || session.generation !== generation) {
      outcome.verdict = ApplyVerdict.refused;
      outcome.error = session === undefined ? Err.sessionExpired : Err.sessionMoved;
      return;
    }
    if (sequence !== session.sequence + 1) {
      outcome.verdict = sequence <= session.sequence ? ApplyVerdict.repeat : ApplyVerdict.refused;
      return;
    }
    session.sequence = sequence;
    session.age = 0;
    this.nextZxid();
    if (kind === CommandKind.reject) outcome.error = code ?? 0;
    else if (this.command.opcode === Op.closeSession) this.closeSession(outcome);
    else outcome.error = this.attempt(() => this.request(this.command.write as PlainWrite));
  }

  private closeSession(outcome: ModelOutcome): void {
    const owner = this.sessionId();
    for (const [path, node] of [...this.nodes]) {
      if (isEphemeral(node.owner) && node.owner === owner) this.removeNode(path);
    }
    this.sessions.delete(this.sessionKey);
    outcome.closedSession = true;
  }

  private sessionId(): bigint {
    const { high, low } = this.command;
    return BigInt.asUintN(64, (BigInt(high) << 32n) | BigInt(low >>> 0));
  }

  private request(write: PlainWrite): void {
    if (write.opcode === Op.multi) this.multi(write.ops ?? []);
    else if (write.opcode === Op.setPolicy) this.setPolicy(write);
    else if (write.opcode === Op.reconfig) {
      this.reconfigure();
      const node = this.node('/zookeeper/config');
      this.showMembership(this.zxid);
      const stat = this.stat('/zookeeper/config');
      encodeRecord(this.out, 'GetDataResponse', { data: utf8Encode(String(node.data)), stat });
    } else {
      ensure(write.path !== null, Err.marshallingError);
      ensure(this.hasKeeperWrites || !KEEPER_WRITES.includes(write.opcode), Err.marshallingError);
      ensure(this.hasExactWrites || !EXACT_WRITES.includes(write.opcode), Err.marshallingError);
      this.committed = this.nodes;
      this.single(write, write.opcode);
    }
  }

  private setPolicy({ policy: document = null, version = -1 }: PlainWrite): void {
    ensure(this.level >= Level.sections, Err.marshallingError);
    const isOperator = ({ scheme }: { scheme: string }): boolean =>
      ['super', 'local'].includes(scheme);
    ensure(this.command.identities.some(isOperator), Err.noAuth);
    ensure(version === -1 || version === (this.policy?.version ?? 0), Err.badVersion);
    this.policy = document && { version: this.zxid, document };
  }

  /** The policy for the current command's caller. */
  private get rules(): ModelPolicy | null {
    return this.policy && new ModelPolicy(this.policy.document, this.command.identities);
  }

  private single(write: PlainWrite, type: number): void {
    const opcode = type as NodeWriteOpcode;
    const path = write.path as string;
    const version = write.version ?? -1;
    const mayRead = (at: string): boolean =>
      modelPermits(this.node(at).acl, Perm.read, this.asker());
    const refusal = this.attempt(() => this.rules?.admit(write, opcode, this.nodes, mayRead));
    if (refusal === Err.nodeExists && opcode === Op.createIfNotExists) {
      encodeRecord(this.out, 'CreateResponse', { path });
      return;
    }
    ensure(refusal === Err.ok, refusal);
    if (opcode !== Op.guard) this.guards.admit(write, opcode, this.sessionKey);
    switch (opcode) {
      case Op.guard:
        this.guards.apply(write, {
          session: this.sessionKey,
          identities: this.command.identities,
          isInMulti: this.command.opcode === Op.multi,
          nodes: this.nodes,
          sessions: this.sessions,
          mayAdminister: (top) => this.rules?.mayThroughout('a', top) ?? true,
          tenantOf: (list) =>
            this.policy ? new ModelPolicy(this.policy.document, list).tenant : 'default',
          require: (node, mask) => this.require(node, mask),
        });
        return;
      case Op.createExact:
      case Op.setExact:
        this.exactWrite(write, path);
        return;
      case Op.delete:
        this.remove(path, version);
        return;
      case Op.setData:
        this.setData(path, write.data ?? null, version);
        return;
      case Op.setACL:
        this.setACL(path, write.acl === undefined ? OPEN_ENTRIES : write.acl, version);
        return;
      case Op.check:
        this.check(path, version);
        return;
      case Op.checkNotExists:
      case Op.createIfNotExists:
      case Op.removeRecursive:
      case Op.checkStat:
      case Op.tryRemove:
        this.keeperWrite(write, path, version);
        return;
      default:
        opcode satisfies (typeof Op)['create' | 'create2' | 'createContainer' | 'createTTL'];
        this.create(write, opcode);
    }
  }

  private get hasExactWrites(): boolean {
    return this.level >= Level.exactWrites;
  }

  private exactWrite(write: PlainWrite, path: string): void {
    const { newVersion = 0, aversion = 0, counter = 0, ctime = -1, mtime = -1 } = write;
    const isCreate = write.opcode === Op.createExact;
    ensureWritable(path);
    const times = isCreate ? [ctime, mtime] : [mtime];
    ensure(counter >= 0 && times.every((ms) => ms >= -1 && ms <= TIME_MS_MAX), Err.badArguments);
    if (isCreate) {
      ensure([0, 4, 5].includes(write.flags ?? 0), Err.badArguments);
      this.create(write, write.opcode);
      const node = Object.assign(this.node(path), { version: newVersion, aversion });
      node.cversion = counter;
      if (ctime >= 0) node.ctime = ctime;
      if (mtime >= 0 && write.flags !== 5) node.mtime = mtime;
      return;
    }
    const node = this.node(path);
    const before = this.stat(path);
    const counterBefore = node.cversion;
    this.require(node, Perm.admin);
    const wanted = write.version ?? -1;
    const replyAt = this.out.at;
    if (write.hasData) this.setData(path, write.data ?? null, wanted);
    else ensure(wanted === -1 || wanted === node.version, Err.badVersion);
    node.version = Math.max(node.version, newVersion);
    node.aversion = Math.max(node.aversion, aversion);
    node.cversion = Math.max(node.cversion, counter);
    const isModified = write.hasData || node.version !== before.version;
    if (isModified) node.mtime = mtime < 0 || node.owner >> 56n === 0xffn ? this.timeMs : mtime;
    const isRaised = node.aversion !== before.aversion || node.cversion !== counterBefore;
    if (!write.hasData && (isModified || isRaised)) {
      node.mzxid = this.zxid;
      this.changes.push(`changed ${path}`);
    }
    this.out.at = replyAt;
    encodeRecord(this.out, 'SetDataResponse', { stat: this.stat(path) });
  }

  private get hasKeeperWrites(): boolean {
    return this.level >= Level.keeperWrites;
  }

  private keeperWrite(write: PlainWrite, path: string, version: number): void {
    const except = (codes: readonly number[], operation: () => void): number => {
      const code = this.attempt(operation);
      ensure(code === Err.ok || codes.includes(code), code);
      return code;
    };
    switch (write.opcode) {
      case Op.checkNotExists: {
        const code = except([Err.noNode, Err.badVersion], () => this.check(path, version));
        ensure(code !== Err.ok, Err.nodeExists);
        return;
      }
      case Op.checkStat:
        this.check(path, version);
        for (const [field, wanted] of Object.entries(write.stat ?? {})) {
          const actual = this.stat(path)[field as keyof Stat];
          ensure(Number(wanted) === -1 || wanted === actual, Err.badVersion);
        }
        return;
      case Op.createIfNotExists:
        ensure(![2, 3, 6].includes(write.flags ?? 0), Err.badArguments);
        if (except([Err.nodeExists], () => this.create(write, write.opcode)) !== Err.ok) {
          encodeRecord(this.out, 'CreateResponse', { path });
        }
        return;
      case Op.tryRemove:
        except([Err.noNode, Err.badVersion, Err.notEmpty], () => this.remove(path, version));
        return;
      default:
        except([Err.noNode], () => this.removeRecursive(path, (write.limit ?? -1) >>> 0));
    }
  }

  private removeRecursive(path: string, limit: number): void {
    this.deletable(path);
    const below = (top: string): string[] => [
      ...[...this.node(top).children].reverse().flatMap(below),
      top,
    ];
    const paths = below(path);
    this.require(this.node(path), Perm.delete);
    ensure(paths.length <= limit, Err.notEmpty);
    for (const each of paths) this.require(this.node(each), Perm.delete);
    for (const each of paths) this.removeNode(each);
  }

  private multi(ops: readonly PlainWrite[]): void {
    const allowed: number[] = [
      Op.create,
      Op.create2,
      Op.createContainer,
      Op.createTTL,
      Op.delete,
      Op.setData,
      Op.check,
      ...(this.hasKeeperWrites ? KEEPER_WRITES : []),
      ...(this.hasExactWrites ? EXACT_WRITES : []),
    ];
    for (const op of ops) {
      const isExtension = op.opcode === Op.createIfNotExists || op.opcode === Op.createExact;
      const flags = isExtension ? 0 : (op.flags ?? 0);
      const decodable = allowed.includes(op.opcode) && op.path !== null;
      const fits = flags <= 4 || op.opcode === Op.createTTL;
      ensure(decodable && fits && flags >= 0 && flags <= 6, Err.marshallingError);
    }
    const before = new Map([...this.nodes].map(([path, node]) => [path, copyOf(node)]));
    this.committed = before;
    for (const [index, op] of ops.entries()) {
      const opcode = effectiveOpcode(op);
      const type = opcode === Op.createContainer || opcode === Op.createTTL ? 15 : opcode;
      encodeRecord(this.out, 'MultiHeader', { type, done: false, err: 0 });
      const code = this.attempt(() => this.single(op, opcode));
      if (code === 0) continue;
      this.nodes = before;
      this.changes = [];
      this.out.clear();
      for (let i = 0; i < ops.length; i++) this.errorResult(i < index ? 0 : i > index ? -2 : code);
      break;
    }
    encodeRecord(this.out, 'MultiHeader', { type: -1, done: true, err: -1 });
  }

  private errorResult(err: number): void {
    encodeRecord(this.out, 'MultiHeader', { type: -1, done: false, err });
    encodeRecord(this.out, 'ErrorResponse', { err });
  }

  protected flag(flag: number): boolean {
    return (this.command.flags & flag) !== 0;
  }

  private asker(): Asker {
    return {
      identities: this.command.identities,
      skipACL: this.flag(CommandFlag.skipACL),
      flags: this.command.flags,
    };
  }

  node(path: string): ModelNode {
    const node = this.nodes.get(path === '' ? '/' : path);
    ensure(node !== undefined, Err.noNode);
    return node;
  }

  private add(path: string, node: ModelNode): void {
    this.nodes.set(path, node);
    if (path !== '/') this.node(parentOf(path)).children.add(path);
  }

  protected require(node: ModelNode, mask: number): void {
    ensure(modelPermits(node.acl, mask, this.asker()), Err.noAuth);
  }

  private create(write: PlainWrite, opcode: number): void {
    const { flags = 0, ttl = -1, data = '' } = write;
    let path = write.path as string;
    ensure(flags >= 0 && flags <= 6, Err.badArguments);
    const withTTL = flags === 5 || flags === 6;
    if (withTTL) ensure(this.flag(CommandFlag.extendedTypes), Err.unimplemented);
    const isExact = opcode === Op.createExact;
    if (withTTL)
      ensure(
        (opcode === Op.createTTL || isExact) && ttl > 0 && ttl <= 0xffffffffff,
        Err.badArguments,
      );
    else ensure(opcode !== Op.createTTL, Err.badArguments);
    ensure(path.includes('/') && !path.includes('\0'), Err.badArguments);
    const asked = write.acl === undefined ? OPEN_ENTRIES : write.acl;
    const acl = modelExpandAcl(asked, this.command.identities, this.command.flags);
    ensure(acl !== null, Err.invalidACL);
    const parentPath = path.slice(0, path.lastIndexOf('/'));
    const parent = this.node(parentPath);
    this.require(parent, Perm.create);
    if (flags === 2 || flags === 3 || flags === 6) path += modelSuffix(parent.cversion);
    ensure(modelPathIsValid(path), Err.badArguments);
    ensure(!this.nodes.has(path), Err.nodeExists);
    ensure(!isEphemeral(parent.owner), Err.noChildrenForEphemerals);
    this.checkQuota(path, 1, sizeOf(data));
    this.rules?.checkSize(path, 1, sizeOf(data), this.nodes);

    let owner = flags === 1 || flags === 3 ? this.sessionId() : 0n;
    if (opcode === Op.createContainer) owner = CONTAINER;
    if ((opcode === Op.createIfNotExists || isExact) && flags === 4) owner = CONTAINER;
    if (withTTL) owner = TTL | BigInt(ttl);
    const node = freshNode(data, this.zxid, this.timeMs, owner, acl);
    this.add(path, node);
    const advances = !isExact || write.advancesParent || parent.cversion < parent.children.size;
    if (isExact) parent.pzxid = this.zxid;
    if (advances && parent.cversion < 2 ** 31 - 1) {
      parent.cversion++;
      parent.pzxid = this.zxid;
    }
    this.changes.push(`created ${path}`);
    const hasStat = opcode !== Op.create && opcode !== Op.createIfNotExists && !isExact;
    if (!hasStat) encodeRecord(this.out, 'CreateResponse', { path });
    else encodeRecord(this.out, 'Create2Response', { path, stat: this.stat(path) });
    if (path.startsWith(`${QUOTA}/`) && path.endsWith(STATS)) this.computeUsage(path);
    this.addUsage(path, 1, sizeOf(data));
  }

  private deletable(path: string): ModelNode {
    ensure(path.includes('/') && !path.includes('\0'), Err.badArguments);
    const system = ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config'];
    ensure(!system.includes(path), Err.badArguments);
    this.require(this.node(path.slice(0, path.lastIndexOf('/'))), Perm.delete);
    return this.node(path);
  }

  private remove(path: string, version: number): void {
    const node = this.deletable(path);
    ensure(version === -1 || version === node.version, Err.badVersion);
    ensure(node.children.size === 0, Err.notEmpty);
    this.removeNode(path);
  }

  private removeNode(path: string): void {
    const node = this.node(path);
    this.nodes.delete(path);
    const parent = this.node(parentOf(path));
    parent.children.delete(path);
    parent.pzxid = this.zxid;
    this.changes.push(`deleted ${path}`);
    this.addUsage(path, -1, -sizeOf(node.data));
  }

  private setData(path: string, data: string | null, version: number): void {
    ensure(modelPathIsValid(path), Err.badArguments);
    const node = this.node(path);
    this.require(node, Perm.write);
    const growth = sizeOf(data) - sizeOf(node.data);
    this.checkQuota(path, 0, growth);
    this.rules?.checkSize(path, 0, growth, this.nodes);
    ensure(version === -1 || version === node.version, Err.badVersion);
    node.data = data;
    node.version = versionAfter(node.version, this.level);
    node.mzxid = this.zxid;
    node.mtime = this.timeMs;
    this.changes.push(`changed ${path}`);
    encodeRecord(this.out, 'SetDataResponse', { stat: this.stat(path) });
    this.addUsage(path, 0, growth);
  }

  private setACL(path: string, asked: readonly Entry[] | null, version: number): void {
    ensure(modelPathIsValid(path), Err.badArguments);
    const acl = modelExpandAcl(asked, this.command.identities, this.command.flags);
    ensure(acl !== null, Err.invalidACL);
    const node = this.node(path);
    this.require(node, Perm.admin);
    ensure(version === -1 || version === node.aversion, Err.badVersion);
    node.acl = acl;
    node.aversion = versionAfter(node.aversion, this.level);
    encodeRecord(this.out, 'SetACLResponse', { stat: this.stat(path) });
  }

  private check(path: string, version: number): void {
    ensure(modelPathIsValid(path), Err.badArguments);
    const node = this.node(path);
    this.require(node, Perm.read);
    ensure(version === -1 || version === node.version, Err.badVersion);
  }

  private reap(path: string): void {
    const node = this.node(path);
    ensure(!this.guards.overlaps(path), ERR_GUARDED);
    ensure(node.children.size === 0, Err.notEmpty);
    const ttl = node.owner >> 56n === 0xffn;
    const outlived = ttl && this.timeMs - node.mtime > Number(node.owner & 0xffffffffffn);
    ensure(node.owner === CONTAINER || outlived, Err.badVersion);
    this.removeNode(path);
  }

  stat(path: string): Stat {
    const node = this.node(path);
    const numChildren = node.children.size;
    return {
      czxid: node.czxid,
      mzxid: node.mzxid,
      ctime: node.ctime,
      mtime: node.mtime,
      version: node.version,
      cversion: (2 * node.cversion - numChildren) | 0,
      aversion: node.aversion,
      ephemeralOwner: isEphemeral(node.owner) ? node.owner : 0n,
      dataLength: sizeOf(node.data),
      numChildren,
      pzxid: node.pzxid,
    };
  }

  /** The path of the nearest quota at or above `path`. */
  private quotaOf(path: string, nodes: Map<string, ModelNode>): string | null {
    for (let at = path; at !== '/'; at = parentOf(at)) {
      if (nodes.has(QUOTA + at + LIMITS)) return at;
    }
    return null;
  }

  private checkQuota(path: string, count: number, bytes: number): void {
    if (!this.flag(CommandFlag.enforceQuota)) return;
    const quota = this.quotaOf(path, this.committed);
    if (quota === null) return;
    const limits = this.committed.get(QUOTA + quota + LIMITS);
    const stats = this.committed.get(QUOTA + quota + STATS);
    if (limits === undefined || stats === undefined) return;
    const { countHardLimit, byteHardLimit } = modelParseTrack(limits.data ?? '');
    const usage = modelParseTrack(stats.data ?? '');
    const tooMany = count > 0 && countHardLimit > -1 && usage.count + count > countHardLimit;
    const tooLarge = bytes !== 0 && byteHardLimit > -1 && usage.bytes + bytes > byteHardLimit;
    ensure(!tooMany && !tooLarge, Err.quotaExceeded);
  }

  private addUsage(path: string, count: number, bytes: number): void {
    const quota = this.quotaOf(path, this.nodes);
    const stats = quota === null ? undefined : this.nodes.get(QUOTA + quota + STATS);
    if (stats === undefined || (count === 0 && bytes === 0)) return;
    const usage = modelParseTrack(stats.data ?? '');
    stats.data = `count=${usage.count + count},bytes=${usage.bytes + bytes}`;
  }

  private computeUsage(statsPath: string): void {
    const top = statsPath.slice(QUOTA.length, -STATS.length) || '/';
    let count = 0;
    let bytes = 0;
    for (const [path, node] of this.nodes) {
      if (path !== top && top !== '/' && !path.startsWith(`${top}/`)) continue;
      count++;
      bytes += sizeOf(node.data);
    }
    this.node(statsPath).data = `count=${count},bytes=${bytes}`;
  }
}
