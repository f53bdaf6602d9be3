import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclItem, ApiNodeAcl, NewAclItem } from '../../server/admin/http/api-types.ts';
import { write } from '../api.ts';
import { printable, shortPath } from '../format.ts';
import { Dialog } from '../ui/dialog.tsx';
import { Button, Table } from '../ui/parts.tsx';
import { isPublic } from './access-options.ts';
import type { EditProps } from './dialogs.tsx';

/** The API names each by its first letter. */
const PERMISSIONS = ['create', 'delete', 'read', 'write', 'admin'];

export function permissionNames(perms: string): string[] {
  return PERMISSIONS.filter((name) => perms.includes(name.charAt(0)));
}

export function AclTable({ acl }: { acl: AclItem[] }): VNode {
  return (
    <Table columns={['Scheme', 'Identity', 'Permissions']}>
      {acl.map(({ scheme, id, perms }, index) => (
        <tr key={index}>
          <td>{printable(scheme)}</td>
          <td class="mono">{printable(id)}</td>
          <td>
            {permissionNames(perms).map((name) => (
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

/** Gives each stored digest id the explicit form of a hash, so that the server need not guess. */
export function explicit(item: AclItem): NewAclItem {
  if (item.scheme !== 'digest') return item;
  const [id = '', ...rest] = item.id.split(':');
  return { ...item, id, hash: rest.join(':') };
}

export function useAclDraft(stored: AclItem[]): {
  acl: NewAclItem[];
  setAcl: (acl: NewAclItem[]) => void;
  isChanged: boolean;
} {
  const initial = stored.map(explicit);
  const [acl, setAcl] = useState(initial);
  return { acl, setAcl, isChanged: JSON.stringify(acl) !== JSON.stringify(initial) };
}

interface EntryProps {
  item: NewAclItem;
  onReplace: (...items: NewAclItem[]) => void;
}

function SecretFields({ item: { password, hash, ...rest }, onReplace }: EntryProps): VNode {
  const [form, label] = hash === undefined ? ['password', 'Password'] : ['hash', 'Hash'];
  return (
    <>
      <select
        aria-label="Given as"
        value={form}
        onInput={({ currentTarget }) => onReplace({ ...rest, [currentTarget.value]: '' })}
      >
        <option value="password">Password</option>
        <option value="hash">Hash</option>
      </select>
      <input
        class="secret"
        aria-label={label}
        placeholder={label}
        required
        autocomplete="off"
        spellcheck={false}
        value={hash ?? password}
        onInput={({ currentTarget }) => onReplace({ ...rest, [form]: currentTarget.value })}
      />
    </>
  );
}

function EntryFields({ item, onReplace }: EntryProps): VNode {
  const isDigest = item.scheme === 'digest';
  const label = isDigest ? 'User' : 'Identity';
  const setScheme = (scheme: string): void =>
    onReplace({
      scheme,
      // The one identity of the scheme world means nothing in any other.
      id: scheme === 'world' ? 'anyone' : item.scheme === 'world' ? '' : item.id,
      perms: item.perms,
      ...(scheme === 'digest' && { password: '' }),
    });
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
        onInput={({ currentTarget }) => setScheme(currentTarget.value)}
      />
      <input
        aria-label={label}
        placeholder={label}
        required={item.password !== undefined}
        autocomplete="off"
        spellcheck={false}
        value={item.id}
        onInput={({ currentTarget }) => onReplace({ ...item, id: currentTarget.value })}
      />
      <Button onClick={() => onReplace()}>Remove</Button>
      {isDigest && <SecretFields item={item} onReplace={onReplace} />}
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
  acl: NewAclItem[];
  onChange: (acl: NewAclItem[]) => void;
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
          ' The server stores only the hash of a password.'}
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
  const { acl, setAcl, isChanged } = useAclDraft(node.acl);
  const { aversion: version, czxid } = node.stat;
  const save = (): Promise<string[]> =>
    write('PUT', 'acl', { path: node.path }, { acl, version, czxid });
  return (
    <Dialog
      title={`ACL of ${shortPath(node.path)}`}
      action="Save"
      hasDraft={isChanged}
      isSave
      onSubmit={save}
      onClose={onClose}
    >
      <AclFields acl={acl} onChange={setAcl} />
      <NoAdminWarning acl={acl} />
      {node.stat.numChildren > 0 && (
        <p class={isPublic(node.acl) && !isPublic(acl) ? 'alert warning' : 'muted'}>
          The children keep their own ACLs, so whoever can read them now still can. To change them
          too, use Edit for subtree.
        </p>
      )}
      {isPublic(acl) && !isPublic(node.acl) && (
        <p class="alert warning">This makes 1 znode readable by everyone.</p>
      )}
    </Dialog>
  );
}
