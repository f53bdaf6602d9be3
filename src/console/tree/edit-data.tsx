import type { VNode } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { hasCode, write } from '../api.ts';
import { comparable, fromDraft, toBase64, toDraft } from '../data.ts';
import { useEditor } from '../editor/use-editor.tsx';
import { shortPath } from '../format.ts';
import { gzip } from '../gzip.ts';
import { Dialog, KEEP_OPEN } from '../ui/dialog.tsx';
import { type Content, loadContent, type Notation } from './content.ts';
import type { EditProps } from './dialogs.tsx';

const DELETED =
  'Another client deleted this znode, so your draft was not saved. Copy the draft, and create the znode again with New child on its parent.';

export function EditData({ node, asHex, isGzip, onClose }: EditProps<Content> & Notation): VNode {
  const { path } = node;
  const bytesOf = ({ stored, expanded }: Content): Uint8Array =>
    isGzip ? (expanded ?? stored) : stored;
  const draft = useMemo(() => toDraft(bytesOf(node), asHex), []);
  const [theirs, setTheirs] = useState<Content | null>(null);
  const original = useMemo(() => theirs && comparable(bytesOf(theirs), draft), [theirs]);
  const isHex = draft.encoding === 'hex';
  const editor = useEditor({ path, initial: draft.text, isHex, original, autofocus: true });
  const { version, czxid } = (theirs ?? node).stat;
  const isReplaced = czxid !== node.stat.czxid;
  const overwritten = isReplaced ? 'the new znode' : `version ${version}`;
  // The values of saves that failed, but may have been applied nevertheless.
  const inDoubt = useRef<(string | null)[]>([]);
  const put = async (
    data: string | null,
    expected: number,
  ): Promise<typeof KEEP_OPEN | string[]> => {
    try {
      return await write('PUT', 'node', { path }, { data, version: expected, czxid });
    } catch (error) {
      if (hasCode(error as Error, 'noNode')) throw new Error(DELETED);
      if (!['badVersion', 'conflict'].some((code) => hasCode(error as Error, code))) {
        inDoubt.current.push(data);
        throw error;
      }
    }
    const current = await loadContent(path);
    if (current.stat.czxid === czxid && inDoubt.current.splice(0).includes(current.data))
      return current.data === data ? [] : put(data, current.stat.version);
    setTheirs(current);
    return KEEP_OPEN;
  };
  const save = async (): Promise<typeof KEEP_OPEN | string[]> => {
    const text = editor.read();
    // Encoding again could change line endings or compressed bytes, and null would become empty.
    if (theirs !== null && text === original) return put(theirs.data, version);
    if (text === draft.text) return put(node.data, version);
    const bytes = fromDraft({ ...draft, text });
    return put(toBase64(isGzip ? await gzip(bytes) : bytes), version);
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
          , so your draft was not saved.{' '}
          {original === null
            ? 'Their value can be edited only as hex, so it cannot be merged with your text. Copy your draft and cancel to see it, or overwrite it.'
            : 'Red lines are only in their version, and green lines only in yours.'}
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
