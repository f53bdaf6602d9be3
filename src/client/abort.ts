import { Listeners } from './listeners.ts';

interface Subscription {
  readonly listeners: Listeners<void>;
  readonly dispatch: () => void;
}

const subscriptions = new WeakMap<AbortSignal, Subscription>();

/**
 * Calls `listener` when the signal aborts, and returns a function that unsubscribes. As with
 * `addEventListener`, a signal that has already aborted does not call it.
 *
 * All subscribers share one event listener, because Node.js warns of a leak at the eleventh, and
 * programs commonly pass one shutdown signal to every call.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal === undefined) return () => {};
  const { listeners, dispatch } = subscriptions.get(signal) ?? subscribe(signal);
  let isSubscribed = true;
  const remove = listeners.add(() => {
    if (isSubscribed) listener();
  });
  return () => {
    if (!isSubscribed) return;
    isSubscribed = false;
    remove();
    if (listeners.size > 0) return;
    signal.removeEventListener('abort', dispatch);
    subscriptions.delete(signal);
  };
}

function subscribe(signal: AbortSignal): Subscription {
  const listeners = new Listeners<void>();
  const subscription = { listeners, dispatch: () => listeners.tell() };
  signal.addEventListener('abort', subscription.dispatch);
  subscriptions.set(signal, subscription);
  return subscription;
}
