import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclItem, Written } from '../../admin/http/api-types.ts';
import { childPath, parentPath } from '../../base/path.ts';
import { write } from '../api.ts';
import { useEditor } from '../editor/use-editor.tsx';
import { shortPath } from '../format.ts';
import { linkTo } from '../route.ts';
import { Dialog, type Fields } from '../ui/dialog.tsx';
import { Choice } from '../ui/parts.tsx';
import { UndoNote } from '../ui/undo-note.tsx';

export interface EditProps<T> {
  /** As it was when the dialog opened. The write expects its version and its czxid. */
  node: T;
  onClose: () => void;
}

/** The czxid is undefined if the page could not read the znode. */
export interface Target {
  path: string;
  czxid: string | undefined;
}

/** The ACL of a new znode. `chosenAcl` reads it. */
export function AccessChoice(): VNode {
  const choices = { world: 'Anyone', auth: 'Only the user who is logged in' };
  return <Choice name="access" label="Access" of={choices} />;
}

export function chosenAcl(field: Fields): AclItem[] {
  const identity =
    field('access') === 'auth' ? { scheme: 'auth', id: '' } : { scheme: 'world', id: 'anyone' };
  return [{ ...identity, perms: 'cdrwa' }];
}

export function CreateChild({ node, onClose }: EditProps<Target>): VNode {
  const [name, setName] = useState('');
  const editor = useEditor({ path: name, initial: '' });
  const create = async (field: Fields): Promise<void> => {
    const path = childPath(node.path, name);
    const body = { text: editor.read(), acl: chosenAcl(field), parentCzxid: node.czxid };
    await write('POST', 'node', { path }, body);
    location.hash = linkTo('tree', path);
  };
  return (
    <Dialog
      title={`New child of ${shortPath(node.path)}`}
      action="Create"
      hasDraft={editor.isChanged}
      isSave
      onSubmit={create}
      onClose={onClose}
    >
      <label>
        Name
        <input
          value={name}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
          required
          autocomplete="off"
          pattern="[^\/]+"
          title="A name without slashes"
        />
      </label>
      {editor.field}
      <AccessChoice />
    </Dialog>
  );
}

export function DeleteNode({ node: { path, stat }, onClose }: EditProps<Written>): VNode {
  const remove = async (): Promise<void> => {
    await write('DELETE', 'node', { path, version: stat.version, czxid: stat.czxid });
    location.hash = linkTo('tree', parentPath(path));
  };
  return (
    <Dialog
      title={`Delete ${shortPath(path)}?`}
      action="Delete"
      onSubmit={remove}
      onClose={onClose}
    >
      <UndoNote />
      {stat.ephemeralOwner !== null && (
        <p class="alert warning">
          A session owns this znode. If it is a lock, its client may continue to act as the holder.
        </p>
      )}
    </Dialog>
  );
}
