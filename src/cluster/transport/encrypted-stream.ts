import { copyBytes } from '../../base/bytes.ts';
import type { Ciphers } from '../../io/ciphers.ts';
import type { Stream, StreamHandler } from '../../io/network.ts';
import type { Secrets } from '../../io/secrets.ts';
import { Direction, HEADER_BYTES, recordBytes } from './encrypted-records.ts';

/** First byte of a greeting; a plain frame begins with its length, and so with a zero. */
const GREETING = 0x51;

const SALT_BYTES = 16;
const GREETING_BYTES = 1 + SALT_BYTES;
const PURPOSE = new Uint8Array([...'quoll peers 1'].map((letter) => letter.charCodeAt(0)));
const [FROM_DIALLER, FROM_LISTENER] = [1, 2];

/** Why a connection did not come about. */
export type EncryptionFailure =
  /** The one who dialled has no key, and one is needed here. */
  | 'plain'
  /** What came was sealed with no key of ours. */
  | 'wrongKey'
  /** The one who was dialled wants nothing to do with our key. */
  | 'refused'
  /** The one who was dialled has ended the connection without a word, as one without keys does. */
  | 'silent';

/** What all streams of a network have in common. */
export interface EncryptionContext {
  readonly ciphers: Ciphers;
  readonly secrets: Secrets;
  /** All that open; without a key of no bytes, nothing plain is taken. */
  readonly keys: () => readonly Uint8Array[];
  /** What one who can't read anything sealed is told, before the connection ends. */
  readonly refusal: Uint8Array;
  readonly onFailure: (failure: EncryptionFailure, stream: Stream) => void;
  readonly onClose: (stream: EncryptedStream) => void;
}

/**
 * One connection whose bytes only those read and make who have a key.
 *
 * ```
 * dialler  → 0x51 salt:16
 * listener → 0x51 salt:16
 * both     → records: 0x53 length:u24 gcm(bytes) tag:16
 * ```
 * Each direction has a key of its own, HMAC-SHA-256(key, "quoll peers 1" ‖ direction ‖ salts), and
 * counts its records in the nonce. Both sides draw a salt: with the dialler's alone, whoever has
 * recorded a connection could play it to the listener again, writes of clients included. The
 * dialler seals with its first key; which one that is, the listener finds out by the first record.
 */
export class EncryptedStream implements Stream, StreamHandler {
  handler: StreamHandler | null = null;
  /** The one of the file that this connection hangs on; of no bytes: plain. Null: not known yet. */
  key: Uint8Array | null;
  private readonly stream: Stream;
  private readonly context: EncryptionContext;
  private readonly isDialler: boolean;
  private readonly salt: Uint8Array;
  private theirSalt: Uint8Array | null = null;
  private sending: Direction | null = null;
  private receiving: Direction | null = null;
  /** What is arriving: a greeting, a record's header, its body. */
  private readonly greeting = new Uint8Array(GREETING_BYTES);
  private readonly header = new Uint8Array(HEADER_BYTES);
  private target: Uint8Array = this.greeting;
  private filled = 0;
  /** What was written before there was anything to seal it with. */
  private readonly waiting: Uint8Array[] = [];
  private isEnding = false;
  private hasOpened = false;
  /** Nothing that still comes is heard. */
  private isOver = false;

  /** `key`: what to seal with, for the side that dials. */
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

  write(bytes: Uint8Array): boolean {
    if (this.isPlain) return this.stream.write(bytes);
    const { sending } = this;
    if (sending !== null) return this.stream.write(sending.seal(bytes));
    if (this.isDialler && this.waiting.length === 0) this.greet();
    this.waiting.push(bytes);
    return false;
  }

  /** What has been read from the socket already still comes. */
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

  /** Whoever dials says by the first byte whether it has a key. */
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
    // Whoever refuses does so in plain, perhaps in fewer bytes than a greeting has.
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
    if (length !== null) this.target = new Uint8Array(length);
    else this.fail(this.isDialler ? 'refused' : 'wrongKey');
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
    const directed = (direction: number): Direction => {
      const purpose = new Uint8Array(PURPOSE.length + 1 + 2 * SALT_BYTES);
      purpose.set(PURPOSE);
      purpose[PURPOSE.length] = direction;
      for (const [i, each] of salts.entries()) {
        purpose.set(each, PURPOSE.length + 1 + i * SALT_BYTES);
      }
      return new Direction(context.ciphers, context.ciphers.deriveKey(key, purpose));
    };
    this.sending = directed(isDialler ? FROM_DIALLER : FROM_LISTENER);
    this.receiving = directed(isDialler ? FROM_LISTENER : FROM_DIALLER);
  }

  /** What was written too early leaves as soon as it is known how. */
  private sendWaiting(): void {
    const isKnown = this.isPlain || this.sending !== null;
    if (!isKnown || this.waiting.length === 0) return;
    let isGone = true;
    for (const bytes of this.waiting.splice(0)) isGone = this.write(bytes) && isGone;
    if (this.isEnding) this.stream.end();
    if (isGone) this.handler?.onDrain();
  }

  /** In plain, because whoever has no key of ours could not read anything else. */
  private refuse(failure: EncryptionFailure): void {
    this.isOver = true;
    this.context.onFailure(failure, this.stream);
    this.stream.write(this.context.refusal);
    this.stream.end();
  }

  private fail(failure: EncryptionFailure): void {
    this.isOver = true;
    // Later it is the connection that is broken, not what the two have in common.
    if (!this.hasOpened) this.context.onFailure(failure, this.stream);
    this.stream.destroy();
  }
}

const NO_KEY = new Uint8Array(0);
