import type { Reader } from '../../../common/base/reader.ts';
import { utf8Decode } from '../../../common/base/utf8.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { traitsOf } from '../../../common/protocol/traits.ts';
import { decodeAcl, heapBytesOf } from '../../../core/state/acl.ts';
import { expandAcl } from '../../../core/state/acl-rules.ts';
import type { State } from '../../../core/state/state.ts';
import { ROW_BYTES, type Row } from '../../../core/state/tree/layout.ts';
import { takesMemory, WriteRequest } from '../../../core/state/write-request.ts';
import type { Caller } from '../caller.ts';

/** What each kind of remedy may add to a full tree per hour. The super user has no such limit. */
export const ALLOWANCE_BYTES = 262_144;
const ALLOWANCE_MS = 3_600_000;
/** The most data that a cleanup may write beside its deletions: enough for an id. */
const MARKER_BYTES_MAX = 128;
/** Expanding an ACL is costly, so the further distinct ones of a multi count as new. */
const ACLS_EXAMINED_MAX = 16;
const QUOTAS = '/zookeeper/quota/';

const request = new WriteRequest();
/**
 * A write that may enlarge a full tree a little: an ACL or quota that stops the offender, or a
 * delete that leaves small markers. ClickHouse begins to drop a table with such a multi.
 */
type Remedy = 'restriction' | 'cleanup';
const allowances = new WeakMap<State, Map<Remedy, { sinceMs: number; usedBytes: number }>>();

/**
 * While the tree or its ACLs are at their memory limit: whether to refuse a well-formed write.
 * Admitted are writes that need no more of that memory, and a few remedies.
 * This reads the local tree, so writes in flight can make it err by their own size.
 */
export function exceedsMemory(caller: Caller, opcode: number, body: Reader): boolean {
  if (!takesMemory(opcode, body)) return false;
  const { state, limits, counters, refusalLog } = caller.context;
  const growth = new MemoryGrowthEstimate(caller, body);
  growth.measure(opcode);
  const isAclLimit = !state.isFull && state.acls.bytesUsed >= limits.memory.aclBytes;
  const bytes = isAclLimit ? growth.aclBytes : growth.aclBytes + growth.znodeBytes;
  if (bytes <= 0 || takeAllowance(caller, growth.remedy, bytes)) return false;
  counters[isAclLimit ? 'aclsRefused' : 'treeWritesRefused']++;
  refusalLog.note(isAclLimit ? 'acl-memory' : 'tree-full', caller.remoteAddress);
  return true;
}

function takeAllowance(
  { context, identities, nowMs }: Caller,
  remedy: Remedy | null,
  bytes: number,
): boolean {
  if (remedy === null) return false;
  if (identities.isSuper) return true;
  const byRemedy = allowances.get(context.state) ?? new Map();
  let allowance = byRemedy.get(remedy);
  if (allowance === undefined || nowMs - allowance.sinceMs >= ALLOWANCE_MS) {
    allowance = { sinceMs: nowMs, usedBytes: 0 };
    allowances.set(context.state, byRemedy.set(remedy, allowance));
  }
  if (allowance.usedBytes + bytes > ALLOWANCE_BYTES) return false;
  allowance.usedBytes += bytes;
  return true;
}

/** The most memory that one write adds if it succeeds. */
class MemoryGrowthEstimate {
  /** Negative if a multi deletes more than it adds. */
  znodeBytes = 0;
  aclBytes = 0;
  /** The most data of a znode that it creates or sets outside the quotas; -1 if there is none. */
  private dataBytesMax = -1;
  private readonly caller: Caller;
  private readonly body: Reader;
  private readonly deleted = new Set<Row>();
  private readonly examinedAcls = new Set<string>();

  constructor(caller: Caller, body: Reader) {
    this.caller = caller;
    this.body = body;
  }

  get remedy(): Remedy | null {
    if (this.dataBytesMax < 0) return 'restriction';
    return this.deleted.size > 0 && this.dataBytesMax <= MARKER_BYTES_MAX ? 'cleanup' : null;
  }

  measure(opcode: number): void {
    const { body } = this;
    const from = body.at;
    if (opcode === Op.multi) while (request.decodeOfMulti(body)) this.addOperation();
    else {
      request.decode(opcode, body);
      this.addOperation();
    }
    body.at = from;
  }

  private addOperation(): void {
    const { tree } = this.caller.context.state;
    const { opcode, pathFrom, pathTo } = request;
    const traits = traitsOf(opcode)?.write;
    if (opcode !== Op.delete && traits?.takesMemory !== true) return;
    const { bytes } = this.body;
    const found = request.isSequential
      ? 0
      : this.caller.context.state.find(bytes, pathFrom, pathTo);
    const row = this.deleted.has(found) ? 0 : found;
    const znodeBytes = ROW_BYTES + pathTo - bytes.lastIndexOf(0x2f, pathTo - 1);
    const before = row === 0 ? 0 : znodeBytes + Math.max(tree.dataLength(row), 0);
    if (opcode === Op.delete) {
      if (row !== 0) this.deleted.add(row);
      this.znodeBytes -= before;
      return;
    }
    if (traits?.audit === 'create' || opcode === Op.setACL) this.addAcl();
    if (opcode === Op.setACL) return;
    // Shrinking earns nothing, because a multi can repeat it on the same znode.
    this.znodeBytes += Math.max(0, znodeBytes + Math.max(request.dataLength, 0) - before);
    const start = utf8Decode(bytes, pathFrom, Math.min(pathTo, pathFrom + QUOTAS.length));
    if (start !== QUOTAS) this.dataBytesMax = Math.max(this.dataBytesMax, request.dataLength, 0);
  }

  private addAcl(): void {
    const { bytes } = this.body;
    const { aclFrom, aclTo } = request;
    const { identities, context } = this.caller;
    const { acls } = context.state;
    if (acls.open.isEncodedAs(bytes, aclFrom, aclTo)) return;
    const claims = decodeAcl(bytes, aclFrom, aclTo);
    const key = JSON.stringify(claims);
    if (this.examinedAcls.has(key)) return;
    const auths = claims.filter(({ scheme }) => scheme === 'auth').length;
    if (Math.max(this.examinedAcls.size, auths) >= ACLS_EXAMINED_MAX) {
      this.aclBytes = Number.POSITIVE_INFINITY;
      return;
    }
    this.examinedAcls.add(key);
    // Apply refuses an invalid ACL.
    const entries = expandAcl(claims, identities, context.replica.flags);
    const acl = entries === null ? acls.open : acls.intern(entries);
    if (acl.id === 0) this.aclBytes += heapBytesOf(acl);
  }
}
