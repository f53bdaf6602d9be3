import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclChanges, ApiNodeAcl } from '../../admin/http/api-types.ts';
import { plural, shortPath } from '../format.ts';
import { AclFields, NoAdminWarning, useAclDraft } from '../tree/acl.tsx';
import type { EditProps } from '../tree/dialogs.tsx';
import { Choice } from '../ui/parts.tsx';
import { Paths, PreviewDialog } from './preview-dialog.tsx';
import { useJob } from './use-job.tsx';

const MODES = {
  set: 'Replace each ACL with these entries',
  add: 'Grant these permissions',
  remove: 'Revoke these permissions',
};

export function SubtreeAcl({ node, onClose }: EditProps<ApiNodeAcl>): VNode {
  const { path } = node;
  const { acl, setAcl, isChanged } = useAclDraft(node.acl);
  const [mode, setMode] = useState('set');
  const { run, progress } = useJob<AclChanges>('acl');
  return (
    <PreviewDialog
      title={`ACLs of ${shortPath(path)} and its descendants`}
      action="Apply"
      progress={progress}
      hasDraft={isChanged}
      inputKey={JSON.stringify(acl)}
      run={(_, dryRun) => run({ path }, { mode, acl, dryRun, czxid: node.stat.czxid })}
      report={({ changed, unchanged }) => (
        <>
          <Paths label="Changed" of={changed} />
          <p>Unchanged: {plural(unchanged, 'znode')}</p>
        </>
      )}
      onClose={onClose}
    >
      <Choice name="mode" label="Change" of={MODES} onChange={setMode} />
      <AclFields acl={acl} onChange={setAcl} />
      {mode === 'set' && <NoAdminWarning acl={acl} />}
    </PreviewDialog>
  );
}
