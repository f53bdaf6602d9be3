import { DecodeError, Reader } from '../../base/reader.ts';
import { decodeRecord } from '../../protocol/codec.ts';
import { Op, Perm } from '../../protocol/constants.ts';
import { decodeMultiReply, decodeMultiRequest } from '../../protocol/multi.ts';
import { operations } from '../../protocol/operations.ts';
import type { ACL, RecordName } from '../../protocol/records.ts';

/** What a write does, in the fields of ZooKeeper's audit log. It never holds znode data. */
export interface AuditedOperation {
  readonly operation: string;
  readonly znode?: string | undefined;
  readonly znode_type?: string | undefined;
  readonly acl?: string;
}

export interface AuditedRequest {
  readonly whole: AuditedOperation;
  /** The operations of a multi; null for other requests. */
  readonly parts: readonly AuditedOperation[] | null;
}

interface RequestFields {
  readonly path?: string | null;
  readonly flags?: number;
  readonly acl?: readonly ACL[] | null;
}

/** Indexed by `CreateMode`. */
const ZNODE_TYPES = [
  'persistent',
  'ephemeral',
  'persistent_sequential',
  'ephemeral_sequential',
  'container',
  'persistent_with_ttl',
  'persistent_sequential_with_ttl',
];
const PERMISSIONS = { c: Perm.create, d: Perm.delete, r: Perm.read, w: Perm.write, a: Perm.admin };

export function describeRequest(opcode: number, body: Uint8Array): AuditedRequest {
  const reader = new Reader(body);
  try {
    if (opcode === Op.multi) {
      const parts = decodeMultiRequest(reader).map(({ type, request }) => describe(type, request));
      return { whole: describe(opcode, {}), parts };
    }
    const request = decodeRecord(reader, operations.get(opcode)?.request as RecordName);
    return { whole: describe(opcode, request as RequestFields), parts: null };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return { whole: describe(opcode, {}), parts: null };
  }
}

/** What a request with this reply body did, or the error code of a multi that failed. */
export function describeReply(
  request: AuditedRequest,
  body: Uint8Array,
): AuditedOperation[] | number {
  const { whole, parts } = request;
  const reader = new Reader(body);
  if (whole.operation === 'create') return [{ ...whole, znode: reader.ustring() ?? '' }];
  if (whole.operation !== 'multiOperation') return [whole];
  const results = decodeMultiReply(reader);
  const failed = results.find(({ err }) => err !== 0);
  if (failed !== undefined) return failed.err;
  return (parts ?? [whole])
    .map((part, i) => {
      const result = results[i]?.result;
      return result && 'path' in result ? { ...part, znode: result.path ?? '' } : part;
    })
    .filter(({ operation }) => operation !== 'check');
}

function describe(opcode: number, { path, flags = -1, acl }: RequestFields): AuditedOperation {
  const znode = path ?? undefined;
  switch (opcode) {
    case Op.create:
    case Op.create2:
    case Op.createContainer:
    case Op.createTTL:
      return { operation: 'create', znode, znode_type: ZNODE_TYPES[flags] };
    case Op.setACL:
      return { operation: 'setAcl', znode, acl: (acl ?? []).map(aclText).join(',') };
    case Op.reconfig:
      return { operation: 'reconfig', znode: '/zookeeper/config' };
    case Op.multi:
      return { operation: 'multiOperation' };
    case Op.check:
      return { operation: 'check', znode };
    default:
      return { operation: operations.get(opcode)?.name ?? String(opcode), znode };
  }
}

/** A digest id holds a password hash, and users often put `user:password` into an `auth` id. */
function aclText({ perms, id: { scheme, id } }: ACL): string {
  const isPublic = ['world', 'ip', 'sasl', 'x509'].includes(scheme ?? '');
  const letters = Object.entries(PERMISSIONS).map(([letter, bit]) => (perms & bit ? letter : ''));
  return `${scheme}:${isPublic ? id : (id ?? '').replace(/:.*/s, ':x')}:${letters.join('')}`;
}
