import type { VNode } from 'preact';
import { parentPath } from '../../common/base/path.ts';
import type {
  AclItem,
  ApiNodeAcl,
  ApiZnode,
  PastChange,
} from '../../server/admin/http/api-types.ts';
import { hasCode, write } from '../api.ts';
import { formatTime, shortPath } from '../format.ts';
import { useApi } from '../resource.ts';
import { Dialog } from '../ui/dialog.tsx';
import type { Parent } from '../ui/parts.tsx';
import { NO_PARENT, useAccess } from './access.tsx';
import { isPublic } from './access-options.ts';
import type { EditProps } from './dialogs.tsx';
import { DataDifference } from './difference.tsx';

interface Props {
  path: string;
  change: PastChange;
  onClose: () => void;
}

function RestoreDialog(
  props: Props & Parent & { before: string | null; onSubmit: () => Promise<string[]> },
): VNode {
  const { path, change, before, onSubmit, onClose, children } = props;
  return (
    <Dialog
      title={`Restore version ${change.stat.version} of ${shortPath(path)}?`}
      action="Restore"
      isWide
      onSubmit={onSubmit}
      onClose={onClose}
    >
      <p class="muted">
        This writes the value of {formatTime(change.time)}. Red lines are removed, and green lines
        are added.
      </p>
      <DataDifference before={before} after={change.data} />
      {children}
    </Dialog>
  );
}

/** Writes an earlier value as a new version. */
export function RestoreValue({ node, ...props }: Props & EditProps<ApiZnode>): VNode {
  const { path, change } = props;
  const { version, czxid } = node.stat;
  const acl = useApi<ApiNodeAcl>('acl', { path }).value?.acl ?? [];
  const restore = (): Promise<string[]> =>
    write('PUT', 'node', { path }, { data: change.data, version, czxid });
  return (
    <RestoreDialog {...props} before={node.data} onSubmit={restore}>
      {!change.isPublic && isPublic(acl) && (
        <p class="alert warning">This value was protected, but everyone can read the znode now.</p>
      )}
      <small>The data is saved only if the znode is still at version {version}.</small>
    </RestoreDialog>
  );
}

/** Creates a deleted znode again. `lastAcl` is null if everyone could read it. */
export function RestoreZnode({ lastAcl, ...props }: Props & { lastAcl: AclItem[] | null }): VNode {
  const { path, change } = props;
  const access = useAccess(parentPath(path), lastAcl);
  const restore = async (): Promise<string[]> =>
    write('POST', 'node', { path }, { data: change.data, acl: await access.read() }).catch(
      (error: Error) => {
        throw hasCode(error, 'noNode') ? new Error(NO_PARENT) : error;
      },
    );
  return (
    <RestoreDialog {...props} before={null} onSubmit={restore}>
      <p class="alert warning">
        This creates a new persistent znode, without its children.
        {lastAcl === null &&
          ' Its last ACL is not known: everyone could read it, but it may have restricted changes.'}{' '}
        <code>quoll undo</code> restores the children and the ACLs too.
      </p>
      {lastAcl === null && !change.isPublic && (
        <p class="alert warning">This value was protected when it was written.</p>
      )}
      {access.field}
    </RestoreDialog>
  );
}
