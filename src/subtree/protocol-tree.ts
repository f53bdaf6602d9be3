import { CreateMode, Err, Op } from '../protocol/constants.ts';
import type { Body } from '../protocol/frames.ts';
import type { MultiOp, MultiResult } from '../protocol/multi.ts';
import type { RecordOf } from '../protocol/records.ts';
import type { Acl } from './acl.ts';
import { requestError } from './errors.ts';
import type { Change, Tree } from './tree.ts';

/** Sends requests of the client protocol. It rejects with a `code` such as `noNode`. */
export interface ProtocolSession {
  call<T extends Body>(type: number, body: Body): Promise<T>;
}

/** A `Tree` on a session without a chroot. */
export function protocolTree(
  session: ProtocolSession,
  requestBytesMax: number,
  hasRemoveRecursive = false,
): Tree {
  const call = <T extends Body>(verb: string, path: string, type: number, body: Body): Promise<T> =>
    session.call<T>(type, body).catch((error: { code?: string }) => {
      const err = Err[error.code as keyof typeof Err] as number | undefined;
      throw err === undefined ? error : requestError(err, verb, path);
    });
  const deleteAtomically = async (path: string, limit: number): Promise<void> => {
    await call('delete', path, Op.removeRecursive, { path, limit });
  };
  return {
    ...(hasRemoveRecursive ? { deleteAtomically } : {}),
    chroot: '',
    requestBytesMax,
    async sync() {
      await call('sync', '/', Op.sync, { path: '/' });
    },
    getData: (path) =>
      call<RecordOf<'GetDataResponse'>>('read', path, Op.getData, { path, watch: false }),
    async getChildren(path) {
      type Reply = RecordOf<'GetChildren2Response'>;
      const reply = await call<Reply>('read', path, Op.getChildren2, { path, watch: false });
      return { children: (reply.children ?? []) as readonly string[], stat: reply.stat };
    },
    async getAcl(path) {
      const reply = await call<RecordOf<'GetACLResponse'>>('read', path, Op.getACL, { path });
      const acl = (reply.acl ?? []).map(({ perms, id }) => ({
        scheme: id.scheme ?? '',
        id: id.id ?? '',
        perms,
      }));
      return { acl, stat: reply.stat };
    },
    async setAcl(path, acl, version) {
      await call('set the ACL of', path, Op.setACL, { path, acl: aclRecords(acl), version });
    },
    async commit(changes) {
      const path = changes[0]?.path ?? '/';
      const results = await call<MultiResult[]>('write', path, Op.multi, changes.map(multiOp));
      for (const [index, { kind, path }] of changes.entries()) {
        const err = results[index]?.err ?? Err.marshallingError;
        if (err !== Err.ok) throw requestError(err, kind, path);
      }
    },
    async ownAddress() {
      const { clientInfo } = await session.call<RecordOf<'WhoAmIResponse'>>(Op.whoAmI, null);
      return clientInfo?.find(({ authScheme }) => authScheme === 'ip')?.user ?? undefined;
    },
  };
}

function aclRecords(acl: Acl): RecordOf<'ACL'>[] {
  return acl.map(({ scheme, id, perms }) => ({ perms, id: { scheme, id } }));
}

function multiOp(change: Change): MultiOp {
  if (change.kind === 'delete') return { type: Op.delete, request: change };
  if (change.kind === 'set') return { type: Op.setData, request: change };
  const { path, data, isEphemeral, lifetime } = change;
  const request = { path, data, acl: aclRecords(change.acl) };
  if (lifetime === undefined) {
    const flags = isEphemeral ? CreateMode.ephemeral : CreateMode.persistent;
    return { type: Op.create, request: { ...request, flags } };
  }
  if ('mode' in lifetime)
    return { type: Op.createContainer, request: { ...request, flags: CreateMode.container } };
  const flags = CreateMode.persistentWithTTL;
  return { type: Op.createTTL, request: { ...request, flags, ttl: lifetime.ttlMs } };
}
