import { writeSync, writevSync } from 'node:fs';
import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { partOf } from '../../base/bytes.ts';
import type { WriteNow } from './socket-stream.ts';

/** Rarely does the kernel have more from one client at once; what is left makes another read. */
const READ_BUFFER_BYTES = 65_536;

/**
 * One buffer for all sockets: libuv asks for it, fills it and reports within one step, and whoever
 * gets the bytes keeps none. On Windows a read that waits holds its buffer, so there it can't be
 * shared.
 */
const readBuffer: Uint8Array | null =
  process.platform === 'win32' ? null : new Uint8Array(READ_BUFFER_BYTES);

/**
 * What the last read filled of it. Requests of one kind are often equally long; to make the object
 * and its view anew for each takes 3 % of the time of a write that comes alone.
 */
let lastRead: Uint8Array = new Uint8Array(0);

/** Node's option for a socket that reads into that buffer; null where none can. */
export function sharedReading(onData: (bytes: Uint8Array) => void): OnReadOpts | null {
  if (readBuffer === null) return null;
  const buffer = readBuffer;
  const callback = (count: number): boolean => {
    if (lastRead.length !== count) lastRead = partOf(buffer, 0, count);
    onData(lastRead);
    return true;
  };
  return { buffer, callback };
}

/**
 * Makes `socket`, just accepted and paused, hand its bytes to `onData`; they are valid only during
 * the call. Returns the socket to use from here on.
 *
 * By default Node allocates 64 KiB for every read and shrinks them to what came: a fifth of what a
 * request costs that comes alone. Its option `onread` avoids that, but an accepted socket can't be
 * given options, only a new one around the same handle. The handle is no documented property:
 * where it is missing, the socket reads as usual.
 */
export function readInto(socket: Socket, onData: (bytes: Uint8Array) => void): Socket {
  const owner = socket as Socket & { _handle?: object | null };
  const handle = owner._handle;
  const onread = sharedReading(onData);
  if (onread === null || !isLibuvHandle(handle)) {
    socket.on('data', onData);
    return socket;
  }
  const options = { handle, onread };
  const reader = new Socket(options as SocketConstructorOpts);
  owner._handle = null;
  socket.destroy();
  return reader;
}

/**
 * Writes to a connected socket as to a file: one system call, without what Node's streams do around
 * it for each write. What is left is given to the stream, which meets an error again and knows what
 * to do. Null where Node does not tell the descriptor, as on Windows. Not for sockets with TLS:
 * they tell the descriptor that their encrypted bytes leave by.
 */
export function writerPastStream(socket: Socket): WriteNow | null {
  const owner = socket as Socket & { _handle?: { fd?: number } | null };
  const handle = owner._handle;
  const descriptor = handle?.fd ?? -1;
  if (descriptor < 0 || !isLibuvHandle(handle)) return null;
  return (bytes) => {
    // The socket lets go of its handle as it closes it; the next connection may get the descriptor.
    if (owner._handle !== handle) return 0;
    try {
      return ArrayBuffer.isView(bytes)
        ? writeSync(descriptor, bytes)
        : writevSync(descriptor, bytes);
    } catch {
      return 0;
    }
  };
}

/** Other runtimes, such as Bun, have a `_handle` too, but it is not Node's stream wrapper. */
function isLibuvHandle(handle: object | null | undefined): boolean {
  return (
    typeof handle === 'object' &&
    handle !== null &&
    'useUserBuffer' in handle &&
    'readStart' in handle
  );
}
