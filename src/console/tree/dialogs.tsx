import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Written, Znode } from '../../admin/http/api-types.ts';
import { write } from '../api.ts';
import { fromBase64, fromDraft, toBase64, toDraft } from '../data.ts';
import { printable } from '../format.ts';
import { linkTo } from '../route.ts';
import { Dialog } from '../ui/dialog.tsx';
import { childOf, parentOf } from './paths.ts';

export interface EditProps<T> {
  /** As it was when the dialog opened. Its version is the one that the write expects. */
  node: T;
  onClose: () => void;
}

export function EditData({
  node: { path, data, stat },
  asHex,
  onClose,
}: EditProps<Znode> & { asHex: boolean }): VNode {
  const [draft, setDraft] = useState(() => toDraft(fromBase64(data ?? ''), asHex));
  const save = async (): Promise<void> => {
    await write(
      'PUT',
      'node',
      { path },
      { data: toBase64(fromDraft(draft)), version: stat.version },
    );
  };
  return (
    <Dialog title={`Edit ${printable(path)}`} action="Save" onSubmit={save} onClose={onClose}>
      <label>
        {draft.encoding === 'hex' ? 'Data (hex)' : 'Data (UTF-8)'}
        <textarea
          rows={14}
          spellcheck={false}
          value={draft.text}
          onInput={({ currentTarget }) => setDraft({ ...draft, text: currentTarget.value })}
        />
      </label>
      <small>The data is saved only if the znode is still at version {stat.version}.</small>
    </Dialog>
  );
}

export function CreateChild({ node, onClose }: EditProps<{ path: string }>): VNode {
  const create = async (field: (name: string) => string): Promise<void> => {
    const path = childOf(node.path, field('name'));
    const identity =
      field('access') === 'auth' ? { scheme: 'auth', id: '' } : { scheme: 'world', id: 'anyone' };
    await write(
      'POST',
      'node',
      { path },
      { text: field('data'), acl: [{ ...identity, perms: 'cdrwa' }] },
    );
    location.hash = linkTo('tree', path);
  };
  return (
    <Dialog
      title={`New child of ${printable(node.path)}`}
      action="Create"
      onSubmit={create}
      onClose={onClose}
    >
      <label>
        Name
        <input
          name="name"
          required
          autocomplete="off"
          pattern="[^\/]+"
          title="A name without slashes"
        />
      </label>
      <label>
        Data (UTF-8)
        <textarea name="data" rows={6} spellcheck={false} />
      </label>
      <label>
        Access
        <select name="access">
          <option value="world">Anyone</option>
          <option value="auth">Only the user who is logged in</option>
        </select>
      </label>
    </Dialog>
  );
}

export function DeleteNode({ node: { path, stat }, onClose }: EditProps<Written>): VNode {
  const remove = async (): Promise<void> => {
    await write('DELETE', 'node', { path, version: stat.version });
    location.hash = linkTo('tree', parentOf(path));
  };
  return (
    <Dialog
      title={`Delete ${printable(path)}?`}
      action="Delete"
      onSubmit={remove}
      onClose={onClose}
    >
      <p class="muted">This cannot be undone.</p>
      {stat.ephemeralOwner !== null && (
        <p class="alert warning">
          A session owns this znode. If it is a lock, its client may continue to act as the holder.
        </p>
      )}
    </Dialog>
  );
}
