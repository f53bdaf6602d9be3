import { utf8Encode } from '../../common/base/utf8.ts';
import type { Identity } from '../../common/protocol/acl.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import type { PolicyDocument } from '../../common/protocol/policy.ts';
import type { NodeWriteOpcode } from '../../common/protocol/traits.ts';
import { inCidr } from './ip.ts';
import { isWithin } from './model-guards.test-helper.ts';
import {
  ensure,
  type ModelNode,
  type PlainWrite,
  QUOTA,
  sizeOf,
} from './model-parts.test-helper.ts';
import { modelSuffix } from './model-rules.test-helper.ts';

type Nodes = ReadonlyMap<string, ModelNode>;

const ALL = 'cdrwa';
const OPERATOR = '';
/** A name that no entry has. It stands for all such children. */
const ANY_NAME = '/?';
const CREATES = [
  Op.create,
  Op.create2,
  Op.createContainer,
  Op.createTTL,
  Op.createIfNotExists,
  Op.createExact,
] as const;

function isCreate(opcode: number): opcode is (typeof CREATES)[number] {
  return CREATES.some((one) => one === opcode);
}

function isSystem(path: string): boolean {
  return isWithin(path, '/zookeeper') || isWithin(path, '/keeper');
}

/** The tenant policy as one caller meets it, by scanning the document for every question. */
export class ModelPolicy {
  private readonly entries: [string, PolicyDocument['paths'][string]][];
  readonly tenant: string;
  private readonly hasOldClients: boolean;

  constructor({ tenants, paths }: PolicyDocument, identities: readonly Identity[]) {
    const isListed = (member: string): boolean =>
      identities.some(({ scheme, id }) =>
        scheme === 'ip' && member.startsWith('ip:')
          ? inCidr(member.slice(3), id)
          : member === `${scheme}:${id}`,
      );
    const isOperator = identities.some(({ scheme }) => scheme === 'super' || scheme === 'local');
    const name = tenants.find(({ members }) => members?.some(isListed))?.name ?? 'default';
    this.tenant = isOperator ? OPERATOR : name;
    this.hasOldClients = tenants.some((one) => one.name === name && one.oldClients);
    this.entries = Object.entries(paths).filter(([, { dryRun }]) => !dryRun);
  }

  may(letter: string, given: string): boolean {
    const path = given.length <= 1 ? '/' : given;
    if (this.tenant === OPERATOR) return true;
    if (letter === 'r' && (path === '/zookeeper/config' || isWithin(path, '/keeper'))) return true;
    if (path.startsWith(`${QUOTA}/`)) {
      if (!this.may(letter === 'r' ? 'r' : 'a', path.slice(QUOTA.length))) return false;
    }
    const [top = '/', nearest] =
      this.entries
        .filter(([entry, { access }]) => access !== undefined && isWithin(path, entry))
        .sort(([a], [b]) => b.length - a.length)[0] ?? [];
    const letters = nearest === undefined ? ALL : (nearest.access?.[this.tenant] ?? '');
    if (!isSystem(path)) return letters.includes(letter);
    if (this.tenant !== 'default') return letter === 'r' && letters.includes(letter);
    return !isSystem(top) || letters.includes(letter);
  }

  maySee(given: string): boolean {
    const path = given.length <= 1 ? '/' : given;
    const granted = this.entries.filter(([, { access }]) => access?.[this.tenant]).map(([p]) => p);
    const quotas = granted
      .filter((entry) => entry !== '/' && !isSystem(entry))
      .map((entry) => QUOTA + entry)
      .filter((quota) => [...ALL].some((letter) => this.may(letter, quota)));
    const isAncestor = (entry: string): boolean => entry !== path && isWithin(entry, path);
    return this.may('r', path) || [...granted, ...quotas].some(isAncestor);
  }

  mayThroughout(letter: string, given: string): boolean {
    const top = given.length <= 1 ? '/' : given;
    const named = this.entries.flatMap(([entry]) => [entry, QUOTA + entry.replace(/\/$/, '')]);
    const inside = [top, QUOTA, '/keeper', ...named].filter((path) => isWithin(path, top));
    return inside.every(
      (path) => this.may(letter, path) && this.may(letter, path.replace(/\/$/, '') + ANY_NAME),
    );
  }

  /** Throws what the policy answers before the operation runs. */
  admit(
    write: PlainWrite,
    opcode: NodeWriteOpcode,
    nodes: Nodes,
    aclAllowsRead: (path: string) => boolean,
  ): void {
    const given = write.path as string;
    const path = given === '' ? '/' : given;
    if (isCreate(opcode)) {
      const isSequential = opcode !== Op.createExact && [2, 3, 6].includes(write.flags ?? 0);
      const parent = nodes.get(given.slice(0, Math.max(given.lastIndexOf('/'), 0)) || '/');
      if (this.may('c', isSequential ? given + modelSuffix(parent?.cversion ?? 0) : path)) return;
      const isKnown = !isSequential && this.maySee(path) && nodes.has(path) && aclAllowsRead(path);
      ensure(false, isKnown ? Err.nodeExists : Err.noAuth);
    }
    ensure(this.allows(write, opcode, path, nodes), Err.noAuth);
  }

  private allows(
    write: PlainWrite,
    opcode: Exclude<NodeWriteOpcode, (typeof CREATES)[number]>,
    path: string,
    nodes: Nodes,
  ): boolean {
    switch (opcode) {
      case Op.check:
      case Op.checkNotExists:
      case Op.checkStat:
        return this.maySee(path);
      case Op.setData:
        return this.may('w', path);
      case Op.setACL:
        return this.may('a', path);
      case Op.setExact:
        return this.may('a', path) && (!write.hasData || this.may('w', path));
      case Op.guard:
        return this.mayThroughout('a', path) || this.mayThroughout('c', path);
      case Op.removeRecursive: {
        const doomed = [...nodes.keys()].filter((one) => nodes.has(path) && isWithin(one, path));
        return this.mayThroughout('d', path) && !doomed.some((one) => this.protects(one, nodes));
      }
      case Op.delete:
      case Op.tryRemove:
        return this.may('d', path) && !this.protects(path, nodes);
    }
  }

  private protects(path: string, nodes: Nodes): boolean {
    const isCovered = this.entries.some(([entry, { protect }]) => protect && isWithin(path, entry));
    return isCovered && nodes.get(path)?.owner === 0n;
  }

  /** For a write that adds `count` znodes, and `bytes` of data. */
  checkSize(path: string, count: number, bytes: number, nodes: Nodes): void {
    const nameBytes = (of: string): number => utf8Encode(of.slice(of.lastIndexOf('/') + 1)).length;
    const growth = bytes + count * nameBytes(path);
    if (this.tenant === OPERATOR || growth <= 0) return;
    for (const [entry, limits] of this.entries.filter(([one]) => isWithin(path, one))) {
      const inside = [...nodes].filter(([one]) => isWithin(one, entry));
      const used = inside.reduce((sum, [one, { data }]) => sum + nameBytes(one) + sizeOf(data), 0);
      const fits =
        (count === 0 || inside.length < (limits.znodes ?? Infinity)) &&
        used + growth <= (limits.bytes ?? Infinity);
      ensure(fits, this.hasOldClients ? Err.systemError : Err.quotaExceeded);
    }
  }
}
