import { hexOf, viewOf } from '../../common/base/bytes.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import type { Checksums } from '../../common/io/checksums.ts';
import { CIPHER_NONCE_BYTES, CIPHER_TAG_BYTES, type Ciphers } from '../../common/io/ciphers.ts';
import { type ObjectStore, ObjectStoreError } from '../../common/io/object-store.ts';
import type { Secrets } from '../../common/io/secrets.ts';
import type { Pause } from '../datadir/snapshot-loader.ts';
import { StorageError } from '../storage/errors.ts';
import type { ArchiveTuning } from './tuning.ts';

/** `magic:4 version:4 keyId:4 salt:16`, then the content, then a CRC-32 or the cipher's tag. */
const HEADER_BYTES = 28;
const KEY_ID_AT = 8;
const SALT_AT = 12;
const CRC_BYTES = 4;
const MAGIC = 0x51415243;
const VERSION = 1;
/** Every object has its own key, so the nonce can be constant. */
const NONCE = new Uint8Array(CIPHER_NONCE_BYTES);
const KEY_ID_PURPOSE = utf8Encode('quoll archive key id');
const NO_KEY = new Uint8Array(0);
/** The key id of an object that is not encrypted. */
export const NO_KEY_ID = '00000000';

export interface ArchiveIo {
  readonly checksums: Checksums;
  readonly secrets: Secrets;
  readonly pause?: Pause | undefined;
  readonly ciphers?: Ciphers | undefined;
  readonly archiveTuning?: ArchiveTuning | undefined;
  /** Called after each page of a cluster's listing, with the number of names so far. */
  readonly onListed?: ((nameCount: number) => void) | undefined;
}

/** The first key encrypts, and all decrypt. An empty key stands for no encryption. */
export interface ArchiveKeys {
  readonly keys: readonly Uint8Array[];
}

export const NO_ENCRYPTION: ArchiveKeys = { keys: [NO_KEY] };

/** Reads and writes the objects of an archive, with their checksums or encryption. */
export class ArchiveObjects {
  readonly store: ObjectStore;
  readonly io: ArchiveIo;
  /** Whether `get` has found an object corrupt. */
  hasReadCorrupt = false;
  /** Its `keys` is another array after each change of the key file. */
  readonly ring: ArchiveKeys;

  constructor(store: ObjectStore, ring: ArchiveKeys, io: ArchiveIo) {
    this.store = store;
    this.ring = ring;
    this.io = io;
  }

  /** The same keys for another view of the store. */
  over(store: ObjectStore): ArchiveObjects {
    return new ArchiveObjects(store, this.ring, this.io);
  }

  /** Identifies the key that encrypts now. */
  get keyId(): string {
    return hexOf(this.idOf(this.ring.keys[0] as Uint8Array));
  }

  get hasKeys(): boolean {
    return this.ring.keys.some(({ length }) => length > 0);
  }

  hasKey(id: string): boolean {
    return this.ring.keys.some((one) => hexOf(this.idOf(one)) === id);
  }

  async put(key: string, content: Uint8Array): Promise<void> {
    const secret = this.ring.keys[0] as Uint8Array;
    const end = HEADER_BYTES + content.length;
    const bytes = new Uint8Array(end + (secret.length === 0 ? CRC_BYTES : CIPHER_TAG_BYTES));
    const view = viewOf(bytes);
    view.setUint32(0, MAGIC);
    view.setUint32(4, VERSION);
    if (secret.length === 0) {
      bytes.set(content, HEADER_BYTES);
      view.setUint32(end, this.crcOf(key, bytes, end));
    } else {
      bytes.set(this.idOf(secret), KEY_ID_AT);
      bytes.set(this.io.secrets.randomBytes(HEADER_BYTES - SALT_AT), SALT_AT);
      const own = this.objectKey(secret, bytes);
      const [encrypted, tag] = this.ciphers.seal(own, NONCE, utf8Encode(key), content);
      bytes.set(encrypted, HEADER_BYTES);
      bytes.set(tag, end);
    }
    try {
      await this.store.put(key, bytes);
    } catch (error) {
      if (!(error instanceof ObjectStoreError && error.isForbidden)) throw error;
      // A locked bucket forbids overwriting, and an earlier attempt may have been stored.
      if ((await this.store.get(key).catch(() => null)) === null) throw error;
    }
  }

  /** Throws a `StorageError` if the object is missing or corrupt, or its key is not known. */
  async get(key: string): Promise<Uint8Array> {
    const bytes = await this.store.get(key);
    if (bytes === null) throw this.damage(key, 'the object is missing');
    const view = viewOf(bytes);
    if (bytes.length < HEADER_BYTES + CRC_BYTES || view.getUint32(0) !== MAGIC)
      throw this.reportCorrupt(key);
    if (view.getUint32(4) !== VERSION) {
      const what = `the object is corrupt, or has a later format (${view.getUint32(4)})`;
      throw this.reportCorrupt(key, what);
    }
    const content = this.open(key, bytes, this.secretOf(key, bytes));
    if (content === null) throw this.reportCorrupt(key);
    return content;
  }

  damage(key: string, what: string): StorageError {
    return new StorageError('damage', `${this.store.name}/${key}`, -1, -1, what);
  }

  private reportCorrupt(key: string, what = 'the object is corrupt'): StorageError {
    this.hasReadCorrupt = true;
    return this.damage(key, what);
  }

  private open(key: string, bytes: Uint8Array, secret: Uint8Array): Uint8Array | null {
    if (secret.length > 0) {
      const own = this.objectKey(secret, bytes);
      return this.ciphers.open(own, NONCE, utf8Encode(key), bytes.subarray(HEADER_BYTES));
    }
    const end = bytes.length - CRC_BYTES;
    if (viewOf(bytes).getUint32(end) !== this.crcOf(key, bytes, end)) return null;
    return new Uint8Array(bytes.buffer, bytes.byteOffset + HEADER_BYTES, end - HEADER_BYTES);
  }

  private secretOf(key: string, bytes: Uint8Array): Uint8Array {
    const id = hexOf(bytes.subarray(KEY_ID_AT, SALT_AT));
    const secret = this.ring.keys.find((one) => hexOf(this.idOf(one)) === id);
    if (secret !== undefined) return secret;
    const [what, advice] =
      id === NO_KEY_ID
        ? ['the object is not encrypted', 'To accept it, add the line "plain" to the key file']
        : [
            `the object is encrypted with key ${id}`,
            'Specify a key file that contains this key: with --key-file or --config for a command, and as quoll.archive.keyFile for a server',
          ];
    throw new StorageError('foreign', `${this.store.name}/${key}`, -1, -1, what, advice);
  }

  /** Covers the key too, so an object that was stored under another name is rejected. */
  private crcOf(key: string, bytes: Uint8Array, end: number): number {
    const { checksums } = this.io;
    const name = utf8Encode(key);
    return checksums.crc32(bytes, 0, end, checksums.crc32(name, 0, name.length, 0)) >>> 0;
  }

  private objectKey(secret: Uint8Array, object: Uint8Array): Uint8Array {
    return this.ciphers.deriveKey(secret, object.subarray(0, HEADER_BYTES));
  }

  private idOf(secret: Uint8Array): Uint8Array {
    const length = SALT_AT - KEY_ID_AT;
    if (secret.length === 0) return new Uint8Array(length);
    return this.ciphers.deriveKey(secret, KEY_ID_PURPOSE).subarray(0, length);
  }

  private get ciphers(): Ciphers {
    if (this.io.ciphers === undefined) throw new Error('encryption is not available');
    return this.io.ciphers;
  }
}
