import type { Socket } from 'node:net';
import type { Stream, StreamHandler } from '../../network.ts';

/** Hands bytes to the kernel and returns how many it took; 0 if that fails or all is closed. */
export type WriteNow = (bytes: Uint8Array | readonly Uint8Array[]) => number;

/** A socket of `node:net` or `node:tls` as a stream. */
export class SocketStream implements Stream {
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Set by the server's listener, so that the client's bundle needs no native library. */
  declare queuedBytes?: () => number;
  private readonly socket: Socket;
  private handler: StreamHandler | null = null;
  private waiting = false;
  /** Null: everything goes by the stream, as it must once it has been ended. */
  private writeNow: WriteNow | null;
  /** One function for all writes of this stream: no closure per message. */
  private readonly onWritten: () => void = () => {
    if (!this.waiting || this.socket.writableLength > 0) return;
    this.waiting = false;
    this.handler?.onDrain();
  };

  constructor(socket: Socket, writeNow: WriteNow | null = null) {
    this.socket = socket;
    this.writeNow = writeNow;
    this.remoteAddress = plainAddress(socket.remoteAddress ?? '');
    this.remotePort = socket.remotePort ?? 0;
  }

  attach(handler: StreamHandler): void {
    const socket = this.socket;
    this.handler = handler;
    // An error is always followed by 'close'.
    let failure: Error | undefined;
    socket.on('error', (error) => {
      failure ??= error;
    });
    socket.on('close', () => handler.onClose(failure));
    if (handler.onEnd !== undefined) {
      socket.allowHalfOpen = true;
      socket.on('end', () => handler.onEnd?.());
    }
    socket.resume();
  }

  write(bytes: Uint8Array): boolean {
    const written = this.waiting || this.writeNow === null ? 0 : this.writeNow(bytes);
    if (written === bytes.length || this.socket.destroyed) return true;
    this.socket.write(written === 0 ? bytes : bytes.subarray(written), this.onWritten);
    // libuv tries at once: when nothing is left queued the kernel has it all and `bytes` is free.
    this.waiting = this.socket.writableLength > 0;
    return !this.waiting;
  }

  writev(parts: readonly Uint8Array[]): boolean {
    const { socket } = this;
    let written = this.waiting || this.writeNow === null ? 0 : this.writeNow(parts);
    if (socket.destroyed) return true;
    socket.cork();
    for (const part of parts) {
      if (written < part.length) socket.write(part.subarray(written), this.onWritten);
      written = Math.max(written - part.length, 0);
    }
    socket.uncork();
    this.waiting = socket.writableLength > 0;
    return !this.waiting;
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  end(): void {
    this.writeNow = null;
    this.socket.end();
  }

  destroy(): void {
    this.socket.destroy();
  }
}

/** An IPv4 client of a dual-stack listener shows as `::ffff:1.2.3.4`; ACLs want `1.2.3.4`. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') ? address.slice(7) : address;
}
