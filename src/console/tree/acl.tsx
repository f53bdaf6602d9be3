import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclItem, ApiNodeAcl } from '../../admin/http/api-types.ts';
import { write } from '../api.ts';
import { printable, shortPath } from '../format.ts';
import { Dialog } from '../ui/dialog.tsx';
import { Button, Table } from '../ui/parts.tsx';
import type { EditProps } from './dialogs.tsx';

/** The API names each by its first letter. */
const PERMISSIONS = ['create', 'delete', 'read', 'write', 'admin'];

export function AclTable({ acl }: { acl: AclItem[] }): VNode {
  return (
    <Table columns={['Scheme', 'Identity', 'Permissions']}>
      {acl.map(({ scheme, id, perms }, index) => (
        <tr key={index}>
          <td>{printable(scheme)}</td>
          <td class="mono">{printable(id)}</td>
          <td>
            {PERMISSIONS.filter((name) => perms.includes(name.charAt(0))).map((name) => (
              <span key={name} class="tag">
                {name}
              </span>
            ))}
          </td>
        </tr>
      ))}
    </Table>
  );
}

function EntryFields({
  item,
  onReplace,
}: {
  item: AclItem;
  onReplace: (...items: AclItem[]) => void;
}): VNode {
  const toggle = (letter: string): void => {
    const perms = item.perms.includes(letter)
      ? item.perms.replace(letter, '')
      : item.perms + letter;
    onReplace({ ...item, perms });
  };
  return (
    <fieldset>
      <input
        aria-label="Scheme"
        placeholder="Scheme"
        required
        value={item.scheme}
        onInput={({ currentTarget }) => onReplace({ ...item, scheme: currentTarget.value })}
      />
      <input
        aria-label="Identity"
        placeholder={item.scheme === 'digest' ? 'user:password' : 'Identity'}
        autocomplete="off"
        spellcheck={false}
        value={item.id}
        onInput={({ currentTarget }) => onReplace({ ...item, id: currentTarget.value })}
      />
      <Button onClick={() => onReplace()}>Remove</Button>
      <div class="actions">
        {PERMISSIONS.map((name) => (
          <label key={name}>
            <input
              type="checkbox"
              checked={item.perms.includes(name.charAt(0))}
              onChange={() => toggle(name.charAt(0))}
            />
            {name}
          </label>
        ))}
      </div>
    </fieldset>
  );
}

export function AclFields({
  acl,
  onChange,
}: {
  acl: AclItem[];
  onChange: (acl: AclItem[]) => void;
}): VNode {
  return (
    <>
      {acl.map((item, index) => (
        <EntryFields
          key={index}
          item={item}
          onReplace={(...items) => onChange(acl.toSpliced(index, 1, ...items))}
        />
      ))}
      <Button onClick={() => onChange([...acl, { scheme: 'auth', id: '', perms: 'cdrwa' }])}>
        Add entry
      </Button>
      <small>
        Schemes: world, digest, ip, sasl, x509, and auth for the user who is logged in.
        {acl.some(({ scheme }) => scheme === 'digest') &&
          ' A digest identity is user:password or user:hash. Only the hash is stored.'}
      </small>
    </>
  );
}

export function NoAdminWarning({ acl }: { acl: AclItem[] }): VNode | null {
  if (acl.some(({ perms }) => perms.includes('a'))) return null;
  return (
    <p class="alert warning">
      No entry grants admin, so only the super user can change this ACL again.
    </p>
  );
}

export function EditAcl({ node, onClose }: EditProps<ApiNodeAcl>): VNode {
  const [acl, setAcl] = useState(node.acl);
  const save = (): Promise<void> =>
    write('PUT', 'acl', { path: node.path }, { acl, version: node.stat.aversion });
  return (
    <Dialog
      title={`ACL of ${shortPath(node.path)}`}
      action="Save"
      onSubmit={save}
      onClose={onClose}
    >
      <AclFields acl={acl} onChange={setAcl} />
      <NoAdminWarning acl={acl} />
    </Dialog>
  );
}
