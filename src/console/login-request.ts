// A modal dialog covers the page's Log in button, so it asks for the login dialog with this event.
import { useEffect } from 'preact/hooks';

const EVENT = 'quoll-log-in';

export function requestLogin(): void {
  dispatchEvent(new Event(EVENT));
}

export function useLoginRequests(open: () => void): void {
  useEffect(() => {
    addEventListener(EVENT, open);
    return () => removeEventListener(EVENT, open);
  }, []);
}
