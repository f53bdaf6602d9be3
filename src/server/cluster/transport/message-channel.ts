import { CHECKS } from '../../../common/base/check.ts';
import { checkU16 } from '../../../common/base/widths.checks.ts';
import type { Stream } from '../../../common/io/network.ts';
import type { HandshakeChannel } from '../../../common/io/transport-security.ts';

/** A frame starts with 0, the key file's greeting with 0x51 and TLS with 0x16. */
export const AUTH_MESSAGE = 0x41;
const HEADER_BYTES = 3;
const MESSAGE_BYTES_MAX = 65_535;

/**
 * Handshake messages, `0x41 length:u16 bytes`. The sides take turns, so one is buffered at most.
 */
export class AuthMessageChannel implements HandshakeChannel {
  private readonly stream: Stream;
  private readonly input: number[] = [];
  private failure: Error | null = null;
  private wake: (() => void) | null = null;

  constructor(stream: Stream) {
    this.stream = stream;
  }

  send(message: Uint8Array): void {
    const { length } = message;
    if (length > MESSAGE_BYTES_MAX) throw new Error('handshake message is too long');
    this.stream.write(new Uint8Array([AUTH_MESSAGE, length >> 8, length & 0xff, ...message]));
    if (CHECKS) checkU16(length);
  }

  async receive(): Promise<Uint8Array> {
    for (;;) {
      if (this.failure !== null) throw this.failure;
      const [type = AUTH_MESSAGE, high = 0, low = 0] = this.input;
      const end = HEADER_BYTES + ((high << 8) | low);
      if (type !== AUTH_MESSAGE || this.input.length > end) {
        throw new Error('unexpected data; check quorum.auth.enableSasl on the peer');
      }
      if (this.input.length === end)
        return Uint8Array.from(this.input.splice(0)).slice(HEADER_BYTES);
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  push(bytes: Uint8Array): void {
    if (this.input.length + bytes.length > HEADER_BYTES + MESSAGE_BYTES_MAX) {
      this.fail('handshake message is too long');
      return;
    }
    for (const byte of bytes) this.input.push(byte);
    this.wake?.();
  }

  fail(reason: string): void {
    this.failure ??= new Error(reason);
    this.wake?.();
  }
}
