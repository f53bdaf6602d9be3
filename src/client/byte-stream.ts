import { utf8Encode } from '../base/utf8.ts';
import { Writer } from '../base/writer.ts';
import { Err } from '../protocol/constants.ts';
import { tooLong } from './call-errors.ts';
import type { As, Encodable } from './data.ts';
import type { CallOptions, Engine } from './engine.ts';
import { errorOf } from './errors.ts';
import { unlessAborted, within } from './within.ts';

/**
 * Data that comes piece by piece: `createReadStream(file)`, the body of a `fetch`, a generator.
 * Text goes as UTF-8.
 */
export type ByteStream = AsyncIterable<Uint8Array | string>;

/** What `create` and `setData` take. A codec's own values may be streams, and are the codec's. */
export type Sendable<A> = A extends 'json' | object ? Encodable<A> : Encodable<A> | ByteStream;

/**
 * Those that have been read, or begun. A second look finds most of them empty: whoever repeats a
 * call that was lost with its connection would leave a znode without data, and hear no complaint.
 */
const taken = new WeakSet<ByteStream>();

/** Throws where the two do not go together: JSON would make `{}` of a stream. */
export function isByteStream(data: unknown, as: As | undefined): data is ByteStream {
  if (typeof data !== 'object' || data === null || data instanceof Uint8Array) return false;
  if (typeof as === 'object' || !(Symbol.asyncIterator in data)) return false;
  if (as === 'json') throw new TypeError('a stream cannot be encoded as JSON: leave out `as`');
  return true;
}

/**
 * All that a stream has to say. ZooKeeper has one message for it, so nothing is sent before the
 * end: a stream that fails, is too long or comes too late leaves nothing behind.
 */
export async function readStream(
  engine: Engine,
  call: { readonly operation: string; readonly path: string | null },
  stream: ByteStream,
  { signal, timeoutMs = engine.timeoutMs }: CallOptions,
): Promise<Uint8Array> {
  if (taken.has(stream)) {
    throw new TypeError('this stream has been read before: each call needs a new one');
  }
  taken.add(stream);
  const bytesMax = engine.session.options.requestBytesMax;
  const late = (): Error => {
    const note = 'the data stream did not end before the timeout';
    return errorOf({ ...call, code: Err.operationTimeout, note });
  };
  const overflow = (): Error => {
    const note = tooLong(`more than ${bytesMax}`, bytesMax);
    return errorOf({ ...call, code: Err.badArguments, note });
  };
  const limits = signal === undefined ? { timeoutMs } : { timeoutMs, signal };
  return within(engine, limits, late, (own) =>
    unlessAborted(collect(stream, bytesMax, overflow, own), own),
  );
}

/** Whoever leaves the loop early closes the stream with it. */
async function collect(
  stream: ByteStream,
  bytesMax: number,
  overflow: () => Error,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const writer = new Writer();
  for await (const piece of stream) {
    signal.throwIfAborted();
    const bytes = typeof piece === 'string' ? utf8Encode(piece) : piece;
    if (!(bytes instanceof Uint8Array))
      throw new TypeError('a data stream must yield bytes or text');
    if (writer.at + bytes.length > bytesMax) throw overflow();
    // Copied at once, for many a source fills the same buffer again.
    writer.raw(bytes);
  }
  return writer.written();
}
