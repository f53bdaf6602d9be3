import type { VNode } from 'preact';
import type { ApiZnode, PastChange } from '../../admin/http/api-types.ts';
import { write } from '../api.ts';
import { formatTime, shortPath } from '../format.ts';
import { Dialog, type Fields } from '../ui/dialog.tsx';
import { AccessChoice, chosenAcl, type EditProps } from './dialogs.tsx';
import { DataDifference } from './difference.tsx';

/** Writes an earlier value. `node` is null for a deleted znode, which is created again. */
export function RestoreValue(
  props: EditProps<ApiZnode | null> & { path: string; change: PastChange },
): VNode {
  const { path, node, change, onClose } = props;
  const { data } = change;
  const restore = (field: Fields): Promise<string[]> =>
    node === null
      ? write('POST', 'node', { path }, { data, acl: chosenAcl(field) })
      : write(
          'PUT',
          'node',
          { path },
          { data, version: node.stat.version, czxid: node.stat.czxid },
        );
  return (
    <Dialog
      title={`Restore version ${change.stat.version} of ${shortPath(path)}?`}
      action="Restore"
      isWide
      onSubmit={restore}
      onClose={onClose}
    >
      <p class="muted">
        This writes the value of {formatTime(change.time)}. Red lines are removed, and green lines
        are added.
      </p>
      <DataDifference before={node?.data ?? null} after={data} />
      {node === null ? (
        <>
          <p class="alert warning">
            This creates a new persistent znode, without the earlier ACL and children. The command
            quoll undo restores those too.
          </p>
          <AccessChoice />
        </>
      ) : (
        <small>The data is saved only if the znode is still at version {node.stat.version}.</small>
      )}
    </Dialog>
  );
}
