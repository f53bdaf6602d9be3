import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button, Failure, type Parent } from './parts.tsx';

interface Props extends Parent {
  title: string;
  action: string;
  /** If it rejects, the dialog shows the error and keeps the input. */
  onSubmit: (field: (name: string) => string) => Promise<void>;
  onClose: () => void;
}

/** A modal form. The browser traps focus in it, and restores focus when it closes. */
export function Dialog({ title, action, onSubmit, onClose, children }: Props): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<Error | null>(null);
  const [isBusy, setBusy] = useState(false);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isBusy) return;
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    setBusy(true);
    onSubmit((name) => String(fields.get(name) ?? '')).then(close, (failure: Error) => {
      setError(failure);
      setBusy(false);
    });
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-label={title}>
      <form onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        <Failure error={error} />
        <footer class="actions">
          <Button onClick={close}>Cancel</Button>
          <button type="submit" class="primary" aria-disabled={isBusy}>
            {action}
          </button>
        </footer>
      </form>
    </dialog>
  );
}
