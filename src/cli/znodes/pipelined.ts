const REQUESTS_MAX = 256;
const BYTES_MAX = 16_777_216;

interface Pending<T, R> {
  readonly item: T;
  readonly result: Promise<R>;
  isSettled: boolean;
}

/**
 * Sends a request for each item without waiting for earlier replies, and yields the results in the
 * order of the items. `request` returns null to skip an item. `bytesOf` is the size of its reply.
 */
export async function* pipelined<T, R>(
  items: AsyncIterable<T>,
  request: (item: T) => Promise<R> | null,
  bytesOf: (item: T) => number = () => 0,
): AsyncGenerator<readonly [T, R], void> {
  const queue: Pending<T, R>[] = [];
  let bytes = 0;
  for await (const item of items) {
    const result = request(item);
    if (result !== null) {
      queue.push(pendingOf(item, result));
      bytes += bytesOf(item);
    }
    while (queue[0]?.isSettled || queue.length >= REQUESTS_MAX || bytes >= BYTES_MAX) {
      const first = queue.shift() as Pending<T, R>;
      bytes -= bytesOf(first.item);
      yield [first.item, await first.result];
    }
  }
  for (const { item, result } of queue) yield [item, await result];
}

/** Also marks a failure as handled, because the caller may stop before its turn. */
function pendingOf<T, R>(item: T, result: Promise<R>): Pending<T, R> {
  const pending = { item, result, isSettled: false };
  const settle = (): void => {
    pending.isSettled = true;
  };
  result.then(settle, settle);
  return pending;
}
