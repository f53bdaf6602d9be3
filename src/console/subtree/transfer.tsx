import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { nameOf } from '../../common/base/path.ts';
import type { Transfer } from '../../server/admin/http/api-types.ts';
import { download } from '../api.ts';
import { plural, shortPath } from '../format.ts';
import { linkTo } from '../route.ts';
import type { EditProps, Target } from '../tree/dialogs.tsx';
import { Dialog, type Fields } from '../ui/dialog.tsx';
import { Choice } from '../ui/parts.tsx';
import { Paths, PreviewDialog, type Step } from './preview-dialog.tsx';
import { useJob } from './use-job.tsx';

type Props = EditProps<Target>;

const EXISTING_FOR_MOVE = {
  refuse: 'Refuse',
  merge: 'Add missing znodes; refuse if others differ',
  overwrite: 'Add missing znodes; overwrite those that differ',
};
const EXISTING = { ...EXISTING_FOR_MOVE, skip: 'Add missing znodes; keep those that differ' };
const KEEPS = {
  all: 'Data, ACLs, versions, sequence counters and kinds',
  exact: 'Those, and the times of new znodes',
  plain: 'Only data and ACLs',
};
const EPHEMERALS = { skip: 'Leave them out', persist: 'Copy them as persistent znodes' };
const EPHEMERALS_FOR_MOVE = {
  refuse: 'Refuse',
  leave: 'Leave them in the source, with their ancestors',
};
/** The server's limit. A browser reports the refusal of a running upload as a lost connection. */
const FILE_BYTES_MAX = 32 * 2 ** 20;

function Choices({ isMove }: { isMove: boolean }): VNode {
  return (
    <>
      <Choice
        name="existing"
        label="If the destination exists"
        of={isMove ? EXISTING_FOR_MOVE : EXISTING}
      />
      <Choice
        name="ephemerals"
        label="Ephemeral znodes"
        of={isMove ? EPHEMERALS_FOR_MOVE : EPHEMERALS}
      />
      {!isMove && <Choice name="keeps" label="Properties to keep" of={KEEPS} />}
      <label class="check">
        <input type="checkbox" name="acl" defaultChecked />
        Keep ACLs; otherwise new znodes are open to anyone
      </label>
      <label class="check">
        <input type="checkbox" name="force" />
        Force: accept a lost sequence counter or TTL
      </label>
    </>
  );
}

function choicesOf(field: Fields): Record<string, string | boolean> {
  const keeps = field('keeps');
  return {
    existing: field('existing'),
    ephemerals: field('ephemerals'),
    acl: field('acl') !== '',
    force: field('force') !== '',
    ...((keeps === 'exact' || keeps === 'plain') && { [keeps]: true }),
  };
}

function report(result: Transfer): VNode {
  return (
    <>
      <p>
        Destination: <code>{shortPath(result.path)}</code>
      </p>
      <Paths label="Created" of={result.created} />
      <Paths label="Overwritten" of={result.updated} isWarning />
      {result.unchanged > 0 && <p>Already equal: {plural(result.unchanged, 'znode')}</p>}
      {result.deleted > 0 && <p>Deleted from the source: {plural(result.deleted, 'znode')}</p>}
      <Paths label="Different, and kept" of={result.skipped} />
      <Paths label="Ephemeral, and left out" of={result.skippedEphemerals} />
      <Paths label="With a lower sequence counter" of={result.lowCounters} isWarning />
      <Paths label="Able to expire" of={result.expiring} />
      <Paths
        label="Changed by another client, and still in the source"
        of={result.kept}
        isWarning
      />
    </>
  );
}

function showDestination(result: Transfer | null, onClose: () => void): void {
  onClose();
  if (result !== null) location.hash = linkTo('tree', result.path);
}

export function CopyOrMove({
  node: { path, czxid },
  isMove,
  onClose,
}: Props & { isMove: boolean }): VNode {
  const action = isMove ? 'Move' : 'Copy';
  const job = useJob<Transfer>(isMove ? 'move' : 'copy');
  return (
    <PreviewDialog
      title={`${action} ${shortPath(path)}`}
      action={action}
      job={job}
      run={(field, step) =>
        job.run({ path }, { to: field('to'), ...choicesOf(field), ...step, czxid })
      }
      report={report}
      onClose={(result) => showDestination(result, onClose)}
    >
      <label>
        New path
        <input name="to" required autocomplete="off" spellcheck={false} defaultValue={path} />
      </label>
      <Choices isMove={isMove} />
    </PreviewDialog>
  );
}

/** Reads before the upload, because `fetch` reports an unreadable file as a lost connection. */
async function readChosenFile(input: HTMLInputElement): Promise<Blob> {
  const file = input.files![0]!;
  if (file.size > FILE_BYTES_MAX) throw new Error('The file exceeds 32 MiB. Use quoll load.');
  try {
    return new Blob([await file.arrayBuffer()]);
  } catch {
    // A browser ignores the choice of a file that is already chosen.
    input.value = '';
    throw new Error('The file has changed or cannot be read. Choose the file again.');
  }
}

export function Load({ onClose }: Pick<Props, 'onClose'>): VNode {
  const input = useRef<HTMLInputElement>(null);
  const job = useJob<Transfer>('import');
  const load = async (field: Fields, step: Step): Promise<Transfer> => {
    const file = await readChosenFile(input.current!);
    return job.run({ path: field('to'), ...choicesOf(field), ...step }, file);
  };
  return (
    <PreviewDialog
      title="Load a subtree"
      action="Load"
      job={job}
      run={load}
      report={report}
      onClose={(result) => showDestination(result, onClose)}
    >
      <label>
        File from Dump or quoll dump
        <input ref={input} type="file" required />
      </label>
      <label>
        Path for the file's root
        <input name="to" autocomplete="off" spellcheck={false} placeholder="Its original path" />
      </label>
      <Choices isMove={false} />
    </PreviewDialog>
  );
}

export function Dump({ node: { path, czxid }, onClose }: Props): VNode {
  const save = async (field: Fields): Promise<string[]> => {
    const query = { path, czxid: czxid ?? null, acl: field('acl') !== '' };
    const { file, warnings } = await download('subtree/export', query);
    const href = URL.createObjectURL(file);
    const name = `${nameOf(path).slice(0, 100) || 'root'}.json`;
    Object.assign(document.createElement('a'), { href, download: name }).click();
    URL.revokeObjectURL(href);
    return warnings;
  };
  return (
    <Dialog title={`Dump ${shortPath(path)}`} action="Download" onSubmit={save} onClose={onClose}>
      <p class="muted">
        Saves this znode and its descendants as a JSON file for Load or <code>quoll load</code>.
      </p>
      <label class="check">
        <input type="checkbox" name="acl" defaultChecked />
        Include ACLs, with their password hashes
      </label>
    </Dialog>
  );
}
