import { useEffect, useRef, useState } from 'preact/hooks';
import { BusyError, get, isTemporary, type Query, sleep } from './api.ts';
import { showNotice } from './notices.ts';

export interface Resource<T> {
  /** The last successful result for the current key. */
  value: T | null;
  error: Error | null;
  /** When `value` arrived. */
  loadedAtMs: number;
  reload: () => void;
}

export interface Refresh {
  /** The pause between loads. Without it, the resource loads until the server has answered. */
  everyMs?: number;
  /** A change reloads the resource while its value stays on screen. */
  revision?: number;
  /** Returns the value of the previous key until that of a new key has loaded. */
  keepsValue?: boolean;
  /** For loads that scan: a pause of four times its duration follows each successful load. */
  isCostly?: boolean;
}

const REST_FACTOR = 4;
/** A load that took long may only have waited for a server that hung. */
const REST_MS_MAX = 10_000;
const RETRY_MS = 3000;

/** Runs one load at a time. A reload during a load follows it, so a slow load still completes. */
function startLoading(
  load: () => Promise<void>,
  signal: AbortSignal,
  everyMs?: number,
): () => void {
  let timer: number | undefined;
  let isLoading = false;
  let isDue = true;
  const runIfDue = (): void => {
    if (!isDue || isLoading || signal.aborted || document.hidden) return;
    clearTimeout(timer);
    isDue = false;
    isLoading = true;
    void load().then(() => {
      isLoading = false;
      if (everyMs !== undefined) timer = setTimeout(reload, everyMs);
      runIfDue();
    });
  };
  const reload = (): void => {
    isDue = true;
    runIfDue();
  };
  document.addEventListener('visibilitychange', runIfDue, { signal });
  runIfDue();
  return reload;
}

/** Loads whenever `key` changes. A hidden tab sends no requests. */
export function useResource<T>(
  key: string,
  load: (signal: AbortSignal) => Promise<T>,
  { everyMs, revision, keepsValue, isCostly }: Refresh,
): Resource<T> {
  const empty = { key, value: null as T | null, error: null as Error | null, loadedAtMs: 0 };
  const [state, setState] = useState(empty);
  const reload = useRef<(() => void) | null>(null);
  useEffect(() => reload.current?.(), [revision]);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    let value: T | null = null;
    let loadedAtMs = 0;
    const update = async (): Promise<void> => {
      const startedMs = performance.now();
      let error: Error | null = null;
      try {
        value = await load(signal);
        loadedAtMs = Date.now();
      } catch (failure) {
        error = failure as Error;
      }
      if (signal.aborted) return;
      if (error instanceof BusyError) {
        // What the page shows stays, and the load is repeated when the server allows it.
        const { retryAfterMs } = error;
        showNotice('busy', retryAfterMs);
        reload.current?.();
        return sleep(retryAfterMs);
      }
      setState({ key, value, error, loadedAtMs });
      if (everyMs === undefined && isTemporary(error)) {
        reload.current?.();
        return sleep(RETRY_MS);
      }
      const restMs = REST_FACTOR * (performance.now() - startedMs);
      if (isCostly && error === null) await sleep(Math.min(restMs, REST_MS_MAX));
    };
    reload.current = startLoading(update, signal, everyMs);
    return () => controller.abort();
  }, [key, everyMs]);
  return { ...(state.key === key || keepsValue ? state : empty), reload: () => reload.current?.() };
}

export function useApi<T>(route: string, query: Query, refresh: Refresh = {}): Resource<T> {
  return useResource(
    JSON.stringify([route, query]),
    (signal) => get<T>(route, query, signal),
    refresh,
  );
}
