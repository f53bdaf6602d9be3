import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclItem, ApiNodeAcl, NewAclItem } from '../../server/admin/http/api-types.ts';
import { get, hasCode } from '../api.ts';
import { useApi } from '../resource.ts';
import { Failure } from '../ui/parts.tsx';
import { accessOptions, isPublic } from './access-options.ts';
import { AclTable, explicit } from './acl.tsx';

const LABELS = {
  last: 'Its last ACL',
  parent: "The parent's ACL",
  auth: 'Only the user who is logged in',
  world: 'Anyone',
};

export const NO_PARENT =
  'The parent of this znode does not exist. Restore or create it first, or restore the whole subtree with "quoll undo".';

const PARENT_CHANGED =
  "The parent's ACL has changed, so nothing was created. Check the access, and try again.";

export interface Access {
  field: VNode;
  /** Rejects until the user has been shown an ACL, and if the parent's has changed since. */
  read(): Promise<NewAclItem[]>;
}

/** Null if the user may not read it. It includes a change that another server has acknowledged. */
async function currentAclOf(parent: string): Promise<AclItem[] | null> {
  try {
    return (await get<ApiNodeAcl>('acl', { path: parent, sync: true })).acl;
  } catch (error) {
    if (hasCode(error as Error, 'noAuth')) return null;
    throw hasCode(error as Error, 'noNode') ? new Error(NO_PARENT) : error;
  }
}

/**
 * The ACL of a new child of `parent`. `last` is that of the deleted znode that it replaces, or null
 * if that ACL is not known.
 */
export function useAccess(parent: string, last?: AclItem[] | null): Access {
  const { value, error, reload } = useApi<ApiNodeAcl>('acl', { path: parent });
  const [picked, setPicked] = useState<string | null>(null);
  const isLoading = value === null && error === null;
  const parentAcl = error === null ? (value?.acl ?? null) : null;
  const inherits = last === undefined ? 'parent' : 'last';
  const { options, preferred } = accessOptions(parentAcl, last ?? null, inherits);
  const choice = options.find(({ name }) => name === picked)?.name ?? preferred;
  const acl = options.find(({ name }) => name === choice)?.acl;
  const guarded = last ?? parentAcl;
  const read = async (): Promise<NewAclItem[]> => {
    if (isLoading) throw new Error("The parent's ACL has not loaded yet.");
    if (JSON.stringify(await currentAclOf(parent)) !== JSON.stringify(parentAcl)) {
      reload();
      throw new Error(PARENT_CHANGED);
    }
    if (acl === undefined) throw new Error('Choose who has access.');
    return acl.map(explicit);
  };
  const field = hasCode(error, 'noNode') ? (
    <p class="alert warning">{NO_PARENT}</p>
  ) : (
    <>
      <label>
        Access
        <select
          value={choice ?? ''}
          onInput={({ currentTarget }) => setPicked(currentTarget.value)}
        >
          {choice === null && <option value="">{isLoading ? 'Loading…' : 'Choose…'}</option>}
          {options.map(({ name }) => (
            <option key={name} value={name}>
              {LABELS[name]}
            </option>
          ))}
        </select>
      </label>
      {acl !== undefined && <AclTable acl={acl} />}
      {choice === null && !isLoading && last !== null && (
        <small>
          {LABELS[inherits]} cannot be used, because the console could not read all of it. That
          needs the admin permission.
        </small>
      )}
      {acl !== undefined && isPublic(acl) && !isLoading && !isPublic(guarded ?? []) && (
        <p class="alert warning">
          Everyone will be able to read this znode, although {last ? 'it was' : 'its parent is'}{' '}
          protected.
        </p>
      )}
      {!hasCode(error, 'noAuth') && <Failure error={error} />}
    </>
  );
  return { field, read };
}
