import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { childPath } from '../../common/base/path.ts';
import { write } from '../api.ts';
import { useEditor } from '../editor/use-editor.tsx';
import { shortPath } from '../format.ts';
import { linkTo } from '../route.ts';
import { Dialog } from '../ui/dialog.tsx';
import { useAccess } from './access.tsx';
import type { EditProps, Target } from './dialogs.tsx';

export function CreateChild({ node, onClose }: EditProps<Target>): VNode {
  const [name, setName] = useState('');
  const editor = useEditor({ path: name, initial: '' });
  const access = useAccess(node.path);
  const create = async (): Promise<void> => {
    const path = childPath(node.path, name);
    const body = { text: editor.read(), acl: await access.read(), parentCzxid: node.czxid };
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
      {access.field}
    </Dialog>
  );
}
