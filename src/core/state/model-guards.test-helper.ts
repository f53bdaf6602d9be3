import type { Identity } from '../../common/protocol/acl.ts';
import { Err, Op, Perm } from '../../common/protocol/constants.ts';
import { ERR_GUARDED, GuardAction } from '../../common/protocol/exact.ts';
import { ensure, type ModelNode, type PlainWrite, parentOf } from './model-parts.test-helper.ts';
import { modelPathIsValid } from './model-rules.test-helper.ts';

interface ModelGuard {
  readonly label: string;
  readonly blocksReads: boolean;
  readonly session: string;
  readonly identities: readonly Identity[];
}

/** What the guard operation sees of the model and of the command. */
export interface GuardCaller {
  readonly session: string;
  readonly identities: readonly Identity[];
  readonly isInMulti: boolean;
  readonly nodes: ReadonlyMap<string, ModelNode>;
  readonly sessions: ReadonlyMap<string, unknown>;
  /** Whether the tenant policy grants ADMIN throughout the subtree. */
  mayAdminister(top: string): boolean;
  tenantOf(identities: readonly Identity[]): string;
  require(node: ModelNode, mask: number): void;
}

export function isWithin(path: string, top: string): boolean {
  return top === '/' || path === top || path.startsWith(`${top}/`);
}

export function ensureWritable(path: string): void {
  ensure(modelPathIsValid(path) && !isWithin(path, '/zookeeper'), Err.badArguments);
}

/** The model's guards, by path. */
export class ModelGuards extends Map<string, ModelGuard> {
  blocksRead(path: string): boolean {
    return [...this].some(([top, { blocksReads }]) => blocksReads && isWithin(path, top));
  }

  overlaps(path: string): boolean {
    return [...this.keys()].some((top) => isWithin(path, top) || isWithin(top, path));
  }

  admit(write: PlainWrite, opcode: number, session: string): void {
    const plain: number[] = [Op.create, Op.create2, Op.createContainer, Op.createTTL];
    const isCreate = plain.includes(opcode) || opcode === Op.createIfNotExists;
    let path = write.path as string;
    if (isCreate && [2, 3, 6].includes(write.flags ?? 0))
      path = path.slice(0, Math.max(path.lastIndexOf('/'), 0));
    for (const [top, guard] of this) {
      const isAbove = opcode === Op.removeRecursive && isWithin(top, path);
      ensure(guard.session === session || !(isWithin(path, top) || isAbove), ERR_GUARDED);
    }
  }

  apply({ path: given, action = 0, label = 'undo' }: PlainWrite, caller: GuardCaller): void {
    const path = given as string;
    const { session, identities } = caller;
    ensureWritable(path);
    if (action === GuardAction.check) {
      const held = [...this].some(([top, one]) => isWithin(path, top) && one.session === session);
      ensure(held, Err.badVersion);
      return;
    }
    ensure(!caller.isInMulti && action >= 0 && action <= 2, Err.badArguments);
    const inner = [...this].filter(([top]) => isWithin(top, path));
    const authorize = (top: string): void => {
      const one = this.get(top);
      if (one?.session !== session && clientOf(one?.identities) !== clientOf(identities))
        requireControl(top, caller);
    };
    if (action === GuardAction.release) {
      ensure(inner.length > 0, Err.noNode);
      for (const [top] of inner) authorize(top);
    } else {
      ensure(label !== '', Err.badArguments);
      authorize(path);
      for (const [, one] of inner)
        ensure(one.label === label || !caller.sessions.has(one.session), ERR_GUARDED);
      ensure(![...this.keys()].some((top) => top !== path && isWithin(path, top)), ERR_GUARDED);
      const kept = [...this].filter(([top]) => !isWithin(top, path));
      ensureRoom([...kept.map(([, one]) => one.identities), identities], caller);
    }
    for (const [top] of inner) this.delete(top);
    if (action === GuardAction.release) return;
    this.set(path, { label, blocksReads: action === GuardAction.blockAll, session, identities });
  }
}

function clientOf(identities: readonly Identity[] | undefined): string {
  return JSON.stringify(identities);
}

/** The tests that use the model stay below the limits on bytes. */
function ensureRoom(
  holders: readonly (readonly Identity[])[],
  { identities, tenantOf }: GuardCaller,
): void {
  const addressOf = (list: readonly Identity[]): string | undefined =>
    list.find(({ scheme }) => scheme === 'ip')?.id;
  const sharing = (key: (list: readonly Identity[]) => unknown): number =>
    holders.filter((one) => key(one) === key(identities)).length;
  ensure(holders.length <= 256 && sharing(clientOf) <= 64, Err.quotaExceeded);
  ensure(addressOf(identities) === undefined || sharing(addressOf) <= 128, Err.quotaExceeded);
  ensure(tenantOf(identities) === 'default' || sharing(tenantOf) <= 128, Err.quotaExceeded);
}

function requireControl(top: string, caller: GuardCaller): void {
  const { nodes } = caller;
  let nearest = top;
  while (!nodes.has(nearest)) nearest = parentOf(nearest);
  if (nearest !== top) caller.require(nodes.get(nearest) as ModelNode, Perm.create);
  else ensure(caller.mayAdminister(top), Err.noAuth);
  for (const [path, node] of nodes) if (isWithin(path, top)) caller.require(node, Perm.admin);
}
