/** What the server's answers have said about everything on the page. */
export type Notice = 'readOnly' | 'busy';

/** Longer than the pause between two refreshes, for which an answer stays on the page. */
const SHOWN_MS = 15_000;

const timers = new Map<Notice, ReturnType<typeof setTimeout>>();
let listener: (notices: Notice[]) => void = () => {};

export function watchNotices(onChange: typeof listener): void {
  listener = onChange;
  listener([...timers.keys()]);
}

export function showNotice(notice: Notice, extraMs = 0): void {
  const hide = (): void => {
    timers.delete(notice);
    listener([...timers.keys()]);
  };
  clearTimeout(timers.get(notice));
  timers.set(notice, setTimeout(hide, SHOWN_MS + extraMs));
  listener([...timers.keys()]);
}
