import { useLayoutEffect } from 'preact/hooks';

const QUESTION = 'Leave this page? Unsaved changes are lost, and a running operation stops.';
const EDIT_EVENTS = ['keydown', 'beforeinput', 'cut', 'paste', 'drop', 'mousedown', 'click'];

/** Asks the user if a dialog has a draft. One that has just saved is already closed. */
export function mayLeavePage(): boolean {
  return document.querySelector('dialog[open][data-draft="true"]') === null || confirm(QUESTION);
}

/** Makes the browser ask before it reloads or closes the tab, or goes to another site. */
export function useUnloadQuestion(hasDraft: boolean): void {
  useLayoutEffect(() => {
    const ask = (event: Event): void => event.preventDefault();
    if (hasDraft) addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, [hasDraft]);
}

/** The reply to a save closes its dialog, which would drop the edits made since. */
export function useEditLock(isSaving: boolean): void {
  useLayoutEffect(() => {
    const done = new AbortController();
    const refuse = (event: Event): void => {
      const { key, ctrlKey, metaKey } = event as KeyboardEvent;
      const editsNothing = ctrlKey || metaKey ? /^([acr+-]|Tab)$/ : /^(Tab|F\d)/;
      const exempt = event.type === 'mousedown' ? ':not(select)' : 'footer *';
      if (editsNothing.test(key) || (event.target as Element).matches(exempt)) return;
      event.preventDefault();
      event.stopPropagation();
    };
    for (const type of isSaving ? EDIT_EVENTS : [])
      addEventListener(type, refuse, { capture: true, signal: done.signal });
    return () => done.abort();
  }, [isSaving]);
}

/** Calls `save` on Ctrl-S or Command-S, for which the browser would offer to save the page. */
export function useSaveKey(save: () => void): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (!(event.ctrlKey || event.metaKey) || event.altKey || event.shiftKey) return;
      // On a layout without Latin letters, the position of the key counts.
      const isS = /^[ -~]$/.test(event.key) ? /s/i.test(event.key) : event.code === 'KeyS';
      if (!isS) return;
      event.preventDefault();
      if (!event.repeat) save();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  });
}
