import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { hasCode } from '../api.ts';
import { useEditLock, useSaveKey, useUnloadQuestion } from '../drafts.ts';
import { requestLogin } from '../login-request.ts';
import { Button, breakable, Failure, type Parent, Warnings } from './parts.tsx';

/** What `onSubmit` resolves to if the dialog has something more to show. */
export const KEEP_OPEN = 'keep open';

/** Returns the value of a named form field; empty for an unchecked box. */
export type Fields = (name: string) => string;

interface Props extends Parent {
  title: string;
  action: string;
  /** The label of the closing button; null for none. */
  cancel?: string | null;
  /** While it is set, the closing button is Stop, and the dialog stays open for the outcome. */
  onStop?: (() => void) | null;
  isWide?: boolean;
  /** Escape does not close the dialog then, and leaving the page asks first. */
  hasDraft?: boolean;
  /** Set by an editor. If true, Ctrl-S submits; false while saving needs a confirmation. */
  isSave?: boolean;
  /** If it rejects, the dialog shows the error and keeps the input. It may resolve to warnings. */
  onSubmit: (field: Fields) => Promise<unknown>;
  onClose: () => void;
}

// A submit can turn the button into Overwrite or Move, which a repeated input must not confirm.
function ignoreDoubleClick(event: MouseEvent): void {
  if (event.detail > 1) event.preventDefault();
}

function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.repeat && event.key === 'Enter') event.preventDefault();
}

/** Takes the focus from the page, which gets it when a running operation disables a field. */
function SubmitButton({ isBusy, children }: Parent & { isBusy: boolean }): VNode {
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (!isBusy && document.activeElement === document.body) button.current?.focus();
  }, [isBusy]);
  return (
    <button
      ref={button}
      type="submit"
      class="primary"
      aria-disabled={isBusy}
      onClick={ignoreDoubleClick}
    >
      {children}
    </button>
  );
}

/** A modal form. The browser traps focus in it, and restores focus when it closes. */
export function Dialog(props: Props): VNode {
  const {
    title,
    action,
    cancel = 'Cancel',
    isWide,
    isSave,
    onSubmit,
    onStop,
    onClose,
    children,
  } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<Error | null>(null);
  const [isBusy, setBusy] = useState(false);
  const [warnings, setWarnings] = useState<string[]>([]);
  const isDone = warnings.length > 0;
  const hasDraft = props.hasDraft === true && !isDone;
  useUnloadQuestion(hasDraft);
  useEditLock(isBusy && isSave !== undefined);
  useSaveKey(() => isSave && !isDone && dialog.current?.querySelector('form')?.requestSubmit());
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();
  const finish = (outcome: unknown): void => {
    if (Array.isArray(outcome) && outcome.length > 0) setWarnings(outcome);
    else if (outcome !== KEEP_OPEN) close();
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isDone) close();
    if (isBusy || isDone) return;
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    setBusy(true);
    setError(null);
    void onSubmit((name) => String(fields.get(name) ?? ''))
      .then(finish, setError)
      .finally(() => setBusy(false));
  };
  return (
    <dialog
      ref={dialog}
      class={isWide ? 'wide' : undefined}
      data-draft={hasDraft}
      closedby={hasDraft ? 'none' : 'closerequest'}
      onCancel={(event) => hasDraft && event.preventDefault()}
      onClose={onClose}
      aria-label={title}
    >
      <form onSubmit={submit} onKeyDown={ignoreHeldEnter}>
        <h2>{breakable(title)}</h2>
        {isDone ? <b>Done, with a warning</b> : children}
        <Warnings of={warnings} />
        <Failure error={error} />
        <footer class="actions">
          {hasCode(error, 'noAuth') && <Button onClick={requestLogin}>Log in</Button>}
          {cancel !== null && !isDone && (
            <Button onClick={onStop ?? close}>{onStop ? 'Stop' : cancel}</Button>
          )}
          <SubmitButton isBusy={isBusy}>{isDone ? 'Close' : action}</SubmitButton>
        </footer>
      </form>
    </dialog>
  );
}
