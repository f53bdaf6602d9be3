// Linux calls a socket writable only once a third of its send buffer is free, which can be 1.4 MB.
// A slow client takes a minute for that, so only the length of the queue shows that it still reads.
import type { Socket } from 'node:net';
import { loadLibc } from '../libc.ts';

const SIOCOUTQ = 0x5411;
const result = new Int32Array(1);
/** Null while it loads, and where the kernel cannot be asked. Most servers never need it. */
let ioctl: ((...args: unknown[]) => number) | null | undefined;

/** What the kernel has taken and the peer has not acknowledged; 0 if that is unknown. */
export function kernelQueueBytes(descriptor: number): number {
  if (ioctl === undefined && process.platform === 'linux') {
    ioctl = null;
    loadLibc().then(
      ({ func }) => {
        ioctl = func('int ioctl(int, unsigned long, ...)');
      },
      () => {},
    );
  }
  return ioctl?.(descriptor, SIOCOUTQ, 'int *', result) === 0 ? (result[0] as number) : 0;
}

/** For `Stream.queuedBytes`. Node's own socket timeout reads `writeQueueSize` for this purpose. */
export function queuedBytesOf(socket: Socket): number {
  const { _handle } = socket as { _handle?: { fd?: number; writeQueueSize?: number } | null };
  return (_handle?.writeQueueSize ?? 0) + kernelQueueBytes(_handle?.fd ?? -1);
}
