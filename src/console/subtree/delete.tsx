import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { bytesText } from '../../common/base/format.ts';
import { parentPath } from '../../common/base/path.ts';
import type { Deletion } from '../../server/admin/http/api-types.ts';
import { plural, shortPath } from '../format.ts';
import { linkTo } from '../route.ts';
import type { EditProps, Target } from '../tree/dialogs.tsx';
import { Dialog, KEEP_OPEN } from '../ui/dialog.tsx';
import { Failure } from '../ui/parts.tsx';
import { UndoNote } from '../ui/undo-note.tsx';
import { useJob } from './use-job.tsx';

export function DeleteSubtree({ node: { path, czxid }, onClose }: EditProps<Target>): VNode {
  const { run, progress, stop } = useJob<Deletion>('delete');
  const [counted, setCounted] = useState<Deletion | null>(null);
  const [error, setError] = useState<Error | null>(null);
  const count = (): Promise<void> => run({ path }, { dryRun: true, czxid }).then(setCounted);
  useEffect(() => void count().catch(setError), []);
  const submit = async (): Promise<typeof KEEP_OPEN | undefined> => {
    setError(null);
    if (counted === null) {
      if (progress === null) await count();
      return KEEP_OPEN;
    }
    // After a failure, the user confirms a new count.
    await run({ path }, { plan: counted.plan, czxid }).finally(() => setCounted(null));
    location.hash = linkTo('tree', parentPath(path));
    return undefined;
  };
  return (
    <Dialog
      title={`Delete ${shortPath(path)} and its descendants?`}
      action={counted === null ? 'Count' : `Delete ${plural(counted.znodes, 'znode')}`}
      onStop={stop}
      hasDraft={counted !== null && progress !== null}
      onSubmit={submit}
      onClose={onClose}
    >
      {counted !== null && (
        <>
          <p>
            The subtree has {plural(counted.znodes, 'znode')} with {bytesText(counted.bytes)} of
            data.
          </p>
          {counted.ephemerals > 0 && (
            <p class="alert warning">
              It includes {plural(counted.ephemerals, 'ephemeral znode')}. Their clients may
              continue to act as lock holders or registered services.
            </p>
          )}
          <label class="check">
            <input type="checkbox" required />
            Delete the whole subtree
          </label>
          <UndoNote />
        </>
      )}
      {progress}
      <Failure error={error} />
    </Dialog>
  );
}
