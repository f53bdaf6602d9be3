import { useEffect, useState } from 'preact/hooks';
import { watch } from '../api.ts';

/** A znode may change thousands of times per second; the page reloads it once per interval. */
const THROTTLE_MS = 400;
const RETRY_MS = 2000;

function useIsVisible(): boolean {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const update = (): void => setVisible(!document.hidden);
    document.addEventListener('visibilitychange', update);
    return () => document.removeEventListener('visibilitychange', update);
  }, []);
  return isVisible;
}

/**
 * Calls `onChange` when the znode or its children may have changed, and returns whether the watch
 * is connected. A hidden tab disconnects, because all tabs share six connections per server.
 */
export function useWatch(path: string, onChange: () => void): boolean {
  const [isLive, setLive] = useState(false);
  const isVisible = useIsVisible();
  useEffect(() => {
    if (!isVisible) return undefined;
    const controller = new AbortController();
    let throttle: number | undefined;
    let retry: number | undefined;
    const onActivity = (): void => {
      setLive(true);
      throttle ??= setTimeout(() => {
        throttle = undefined;
        onChange();
      }, THROTTLE_MS);
    };
    const onEnd = (): void => {
      setLive(false);
      if (!controller.signal.aborted) retry = setTimeout(connect, RETRY_MS);
    };
    const connect = (): void => {
      watch(path, onActivity, controller.signal).then(onEnd, onEnd);
    };
    connect();
    return () => {
      controller.abort();
      clearTimeout(throttle);
      clearTimeout(retry);
    };
  }, [path, isVisible]);
  return isLive;
}
