import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { hasCode, write } from '../api.ts';
import { comparable, fromDraft, toBase64, toDraft } from '../data.ts';
import { useEditor } from '../editor/use-editor.tsx';
import { shortPath } from '../format.ts';
import { gzip } from '../gzip.ts';
import { Dialog, KEEP_OPEN } from '../ui/dialog.tsx';
import { type Content, loadContent, type Notation } from './content.ts';
import type { EditProps } from './dialogs.tsx';

export function EditData({ node, asHex, isGzip, onClose }: EditProps<Content> & Notation): VNode {
  const { path } = node;
  const bytesOf = ({ stored, expanded }: Content): Uint8Array =>
    isGzip ? (expanded ?? stored) : stored;
  const draft = useMemo(() => toDraft(bytesOf(node), asHex), []);
  const [theirs, setTheirs] = useState<Content | null>(null);
  const original = useMemo(
    () => (theirs ? comparable(bytesOf(theirs), draft) : undefined),
    [theirs],
  );
  const isHex = draft.encoding === 'hex';
  const editor = useEditor({ path, initial: draft.text, isHex, original, autofocus: true });
  const { version, czxid } = (theirs ?? node).stat;
  const isReplaced = czxid !== node.stat.czxid;
  const overwritten = isReplaced ? 'the new znode' : `version ${version}`;
  const save = async (): Promise<typeof KEEP_OPEN | string[]> => {
    const text = editor.read();
    const bytes = fromDraft({ ...draft, text });
    // Compressing again would change the bytes, and null data would become empty.
    const data = text === draft.text ? node.data : toBase64(isGzip ? await gzip(bytes) : bytes);
    try {
      return await write('PUT', 'node', { path }, { data, version, czxid });
    } catch (error) {
      if (!['badVersion', 'conflict'].some((code) => hasCode(error as Error, code))) throw error;
      setTheirs(await loadContent(path));
      return KEEP_OPEN;
    }
  };
  return (
    <Dialog
      title={`Edit ${shortPath(path)}`}
      action={theirs === null ? 'Save' : `Overwrite ${overwritten}`}
      isWide
      isSave={theirs === null}
      hasDraft={editor.isChanged}
      onSubmit={save}
      onClose={onClose}
    >
      {theirs !== null && (
        <p class="alert warning" role="alert">
          Another client{' '}
          {isReplaced
            ? 'deleted this znode and created it again'
            : `changed this znode to version ${version}`}
          , so your draft was not saved. Red lines are only in their version, and green lines only
          in yours.
        </p>
      )}
      {editor.field}
      <small>
        The data is {isGzip && 'compressed with gzip again, and '}saved only if the znode is still
        at version {version}.
      </small>
    </Dialog>
  );
}
