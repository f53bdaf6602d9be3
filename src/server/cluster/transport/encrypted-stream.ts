import { writeBuffers } from '../../../common/base/buffer-pool.ts';
import { copyBytes, partOf } from '../../../common/base/bytes.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type { Stream, StreamHandler } from '../../../common/io/network.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import { HEADER_BYTES, RecordCipher, recordBytes } from './record-cipher.ts';

/** First byte of a greeting; a plain frame begins with its length, and so with a zero. */
const GREETING = 0x51;

const SALT_BYTES = 16;
const GREETING_BYTES = 1 + SALT_BYTES;
const PURPOSE = new Uint8Array([...'quoll peers 1'].map((letter) => letter.charCodeAt(0)));
const FROM_DIALLER = 1;
const FROM_LISTENER = 2;

/** Why a connection has failed. */
export type EncryptionFailure =
  /** The dialler has no key, but this server requires one. */
  | 'plain'
  /** The peer encrypted with a key that this server does not have. */
  | 'wrongKey'
  /** The listener rejected our key. */
  | 'refused'
  /** The listener closed the connection without replying, as a server without keys does. */
  | 'silent'
  /** After the handshake, a record was changed, left out or repeated. */
  | 'corrupt';

/** What all streams of a network have in common. */
export interface EncryptionContext {
  readonly ciphers: Ciphers;
  readonly secrets: Secrets;
  /** The keys that decrypt. Plaintext is accepted only if one of them is empty. */
  readonly keys: () => readonly Uint8Array[];
  /** The plaintext sent to a peer without a matching key before the connection is closed. */
  readonly refusal: Uint8Array;
  readonly onFailure: (failure: EncryptionFailure, stream: Stream) => void;
  readonly onClose: (stream: EncryptedStream) => void;
}

/**
 * A connection that is encrypted and authenticated with a shared key.
 *
 * ```
 * dialler  → 0x51 salt:16
 * listener → 0x51 salt:16
 * both     → records: 0x53 length:u24 gcm(bytes) tag:16
 * ```
 * Each direction has a key of its own, HMAC-SHA-256(key, "quoll peers 1" ‖ direction ‖ salts), and
 * counts its records in the nonce. Both sides draw a salt: with only the dialler's, an attacker who
 * recorded a connection could replay it to the listener, including client writes. The
 * dialler encrypts with its first key, and the listener identifies that key from the first record.
 */
export class EncryptedStream implements Stream, StreamHandler {
  handler: StreamHandler | null = null;
  /** The key that this connection uses: empty for plaintext, null while unknown. */
  key: Uint8Array | null;
  /** The listener has answered the greeting, and has then refused this dialler's key. */
  isKeyRejected = false;
  private readonly stream: Stream;
  private readonly context: EncryptionContext;
  private readonly isDialler: boolean;
  private readonly salt: Uint8Array;
  private theirSalt: Uint8Array | null = null;
  private sending: RecordCipher | null = null;
  private receiving: RecordCipher | null = null;
  /** What is arriving: a greeting, a record's header, its body. */
  private readonly greeting = new Uint8Array(GREETING_BYTES);
  private readonly header = new Uint8Array(HEADER_BYTES);
  /** Grows to the longest record, which has about 16 KiB. */
  private record = new Uint8Array(0);
  private target: Uint8Array = this.greeting;
  private filled = 0;
  private bytesRead = 0;
  /** Data written before the handshake completed. */
  private readonly waiting: Uint8Array[] = [];
  private isEnding = false;
  private hasOpened = false;
  /** True once further input is ignored. */
  private isOver = false;

  /** `key` is the dialler's encryption key, or null on the listener's side. */
  constructor(stream: Stream, context: EncryptionContext, key: Uint8Array | null) {
    this.stream = stream;
    this.context = context;
    this.isDialler = key !== null;
    this.key = key;
    this.salt = context.secrets.randomBytes(SALT_BYTES);
  }

  get remoteAddress(): string {
    return this.stream.remoteAddress;
  }

  get remotePort(): number {
    return this.stream.remotePort;
  }

  get credentials(): Stream['credentials'] {
    return this.stream.credentials;
  }

  get rawBytesRead(): number {
    return this.stream.rawBytesRead ?? this.bytesRead;
  }

  write(bytes: Uint8Array): boolean {
    if (this.isPlain) return this.stream.write(bytes);
    const { sending } = this;
    if (sending !== null) {
      const records = sending.seal(bytes);
      const isGone = this.stream.write(records.written());
      if (isGone) writeBuffers.release(records);
      return isGone;
    }
    if (this.isDialler && this.waiting.length === 0) this.greet();
    this.waiting.push(bytes);
    return false;
  }

  /** Data already read from the socket is still delivered. */
  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  end(): void {
    if (this.waiting.length === 0) this.stream.end();
    else this.isEnding = true;
  }

  destroy(): void {
    this.isOver = true;
    this.stream.destroy();
  }

  onDrain(): void {
    if (this.waiting.length === 0) this.handler?.onDrain();
  }

  onClose(): void {
    const isUnheard = this.isDialler && !this.isPlain && this.theirSalt === null;
    if (isUnheard && !this.isOver) this.context.onFailure('silent', this.stream);
    this.isOver = true;
    this.context.onClose(this);
    this.handler?.onClose();
  }

  onData(bytes: Uint8Array): void {
    this.bytesRead += bytes.length;
    if (this.key === null && this.theirSalt === null && this.filled === 0) this.beginWith(bytes);
    if (this.isPlain) {
      if (!this.isOver) this.handler?.onData(bytes);
      return;
    }
    let at = 0;
    while (at < bytes.length && !this.isOver) at = this.take(bytes, at);
  }

  private get isPlain(): boolean {
    return this.key?.length === 0;
  }

  /** The dialler's first byte shows whether it uses encryption. */
  private beginWith(bytes: Uint8Array): void {
    if (bytes[0] === GREETING) return;
    this.key = NO_KEY;
    if (this.context.keys().some(({ length }) => length === 0)) this.sendWaiting();
    else this.refuse('plain');
  }

  private take(bytes: Uint8Array, at: number): number {
    const { target } = this;
    const count = Math.min(target.length - this.filled, bytes.length - at);
    copyBytes(bytes, at, at + count, target, this.filled);
    this.filled += count;
    // A refusal is plaintext, and may be shorter than a greeting.
    const isRefusal = this.theirSalt === null && this.greeting[0] !== GREETING;
    if (isRefusal) this.fail('refused');
    if (isRefusal || this.filled < target.length) return at + count;
    this.filled = 0;
    if (target === this.greeting) this.greeted();
    else if (target === this.header) this.beginRecord();
    else this.open(target);
    return at + count;
  }

  private greeted(): void {
    this.theirSalt = this.greeting.slice(1);
    this.target = this.header;
    if (!this.isDialler) this.greet();
    else if (this.key !== null) this.agree(this.key);
    this.sendWaiting();
  }

  private greet(): void {
    const greeting = new Uint8Array(GREETING_BYTES);
    greeting[0] = GREETING;
    greeting.set(this.salt, 1);
    this.stream.write(greeting);
  }

  private beginRecord(): void {
    const length = recordBytes(this.header);
    if (length === null) {
      this.fail(this.isDialler ? 'refused' : 'wrongKey');
      return;
    }
    if (length > this.record.length) this.record = new Uint8Array(length);
    this.target = partOf(this.record, 0, length);
  }

  private open(record: Uint8Array): void {
    this.target = this.header;
    const plain = this.receiving === null ? this.openFirst(record) : this.openWith(record);
    if (plain === null) {
      if (this.receiving === null) this.refuse('wrongKey');
      else this.fail('wrongKey');
      return;
    }
    this.hasOpened = true;
    this.sendWaiting();
    this.handler?.onData(plain);
  }

  private openWith(record: Uint8Array): Uint8Array | null {
    const { receiving } = this;
    return receiving === null ? null : receiving.open(this.header, record);
  }

  /** Only the first record tells the listener which of its keys the other side has. */
  private openFirst(record: Uint8Array): Uint8Array | null {
    for (const key of this.context.keys()) {
      if (key.length === 0) continue;
      this.agree(key);
      const plain = this.openWith(record);
      if (plain === null) continue;
      this.key = key;
      return plain;
    }
    this.receiving = this.sending = null;
    return null;
  }

  private agree(key: Uint8Array): void {
    const { isDialler, salt, theirSalt, context } = this;
    if (theirSalt === null) return;
    const salts = isDialler ? [salt, theirSalt] : [theirSalt, salt];
    const directed = (direction: number): RecordCipher => {
      const purpose = new Uint8Array(PURPOSE.length + 1 + 2 * SALT_BYTES);
      purpose.set(PURPOSE);
      purpose[PURPOSE.length] = direction;
      for (const [i, each] of salts.entries()) {
        purpose.set(each, PURPOSE.length + 1 + i * SALT_BYTES);
      }
      return new RecordCipher(context.ciphers, context.ciphers.deriveKey(key, purpose));
    };
    this.sending = directed(isDialler ? FROM_DIALLER : FROM_LISTENER);
    this.receiving = directed(isDialler ? FROM_LISTENER : FROM_DIALLER);
  }

  /** Sends the buffered data once the handshake has determined how to encrypt it. */
  private sendWaiting(): void {
    const isKnown = this.isPlain || this.sending !== null;
    if (!isKnown || this.waiting.length === 0) return;
    let isGone = true;
    for (const bytes of this.waiting.splice(0)) isGone = this.write(bytes) && isGone;
    if (this.isEnding) this.stream.end();
    if (isGone) this.handler?.onDrain();
  }

  /** Refuses in plaintext, because a peer without our key could not read anything else. */
  private refuse(failure: EncryptionFailure): void {
    this.isOver = true;
    this.context.onFailure(failure, this.stream);
    this.stream.write(this.context.refusal);
    this.stream.end();
  }

  private fail(failure: EncryptionFailure): void {
    this.isOver = true;
    // After the handshake, a failure means a broken connection, not a key mismatch.
    this.context.onFailure(this.hasOpened ? 'corrupt' : failure, this.stream);
    this.isKeyRejected = !this.hasOpened && failure === 'refused' && this.theirSalt !== null;
    this.stream.destroy();
  }
}

const NO_KEY = new Uint8Array(0);
