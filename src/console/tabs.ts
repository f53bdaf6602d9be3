// All tabs of a browser share six connections to a host, so only one tab may make each kind of long
// request. They agree over a BroadcastChannel, because Web Locks need HTTPS on other hosts than
// localhost. Tabs can have different logins, so they exchange nothing that depends on one.

/** Takes the one turn to keep a stream open. Calls `onLost` when another tab takes it. */
export function takeStreamTurn(onLost: () => void, signal: AbortSignal): void {
  const channel = new BroadcastChannel('quoll-stream');
  channel.onmessage = onLost;
  channel.postMessage(null);
  signal.addEventListener('abort', () => channel.close());
}

type Load<T> = (signal: AbortSignal) => Promise<T>;

/** Lets the oldest visible tab load a value for all. A tab loads its own after `ageMsMax`. */
export function sharedAmongTabs<T>(name: string, ageMsMax: number, load: Load<T>): Load<T> {
  // A proxy may serve several servers under different prefixes.
  const channel = new BroadcastChannel(`quoll ${name} ${location.pathname}`);
  const rank = performance.timeOrigin + Math.random();
  let received: { value: T; atMs: number } | null = null;
  channel.onmessage = ({ data }: MessageEvent<{ rank: number; value: T }>) => {
    if (data.rank < rank) received = { value: data.value, atMs: performance.now() };
  };
  return async (signal) => {
    if (received !== null && performance.now() - received.atMs < ageMsMax) return received.value;
    const value = await load(signal);
    channel.postMessage({ rank, value });
    return value;
  };
}
