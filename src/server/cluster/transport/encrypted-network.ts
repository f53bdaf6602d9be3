import type { BasicIo } from '../../../common/io/basic-io.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type {
  Listener,
  ListenOptions,
  Network,
  Peer,
  Stream,
  StreamHandler,
} from '../../../common/io/network.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import { KEY_REFUSAL } from './auth-failure-tracker.ts';
import {
  EncryptedStream,
  type EncryptionContext,
  type EncryptionFailure,
} from './encrypted-stream.ts';
import { refusalFrame } from './frames.ts';

const REFUSALS: Readonly<Record<EncryptionFailure, RefusalCode>> = {
  plain: 'peer-unencrypted',
  wrongKey: 'peer-wrong-key',
  refused: 'key-refused-by-peer',
  silent: 'key-unanswered',
  corrupt: 'peer-invalid-frame',
};

export interface EncryptedNetworkOptions
  extends Pick<BasicIo, 'network' | 'checksums' | 'secrets'> {
  readonly ciphers: Ciphers;
  readonly refusalLog: RefusalLog;
  /**
   * The first key encrypts, and all keys decrypt. An empty key means no encryption: in first place
   * it makes outgoing connections plaintext, and in any place it allows incoming plaintext.
   */
  readonly keys: readonly Uint8Array[];
}

/** Encrypts connections between replicas, and admits only peers that have a shared key. */
export class EncryptedNetwork implements Network {
  private readonly options: EncryptedNetworkOptions;
  private readonly context: EncryptionContext;
  private readonly streams = new Set<EncryptedStream>();
  private keys: readonly Uint8Array[];

  constructor(options: EncryptedNetworkOptions) {
    const { ciphers, secrets, checksums, keys, refusalLog } = options;
    this.options = options;
    this.keys = keys;
    this.context = {
      ciphers,
      secrets,
      keys: () => this.keys,
      refusal: refusalFrame(checksums, KEY_REFUSAL),
      onFailure: (failure, { remoteAddress, remotePort: port }) =>
        refusalLog.note(REFUSALS[failure], remoteAddress, { port }),
      onClose: (stream) => this.streams.delete(stream),
    };
  }

  /** Sets the keys and closes connections that use a removed key, which may have been stolen. */
  setKeys(keys: readonly Uint8Array[]): void {
    this.keys = keys;
    const names = new Set(keys.map(nameOf));
    for (const stream of [...this.streams]) {
      if (stream.key === null || names.has(nameOf(stream.key))) continue;
      this.options.refusalLog.note('peer-key-removed', stream.remoteAddress);
      stream.destroy();
    }
  }

  listen(
    options: ListenOptions,
    accept: (stream: Stream) => StreamHandler | null,
  ): Promise<Listener> {
    return this.options.network.listen(options, (stream) => {
      const encrypted = new EncryptedStream(stream, this.context, null);
      encrypted.handler = accept(encrypted);
      if (encrypted.handler === null) return null;
      this.streams.add(encrypted);
      return encrypted;
    });
  }

  connect(
    peer: Peer,
    open: (stream: Stream) => StreamHandler,
    failed: (error: Error) => void,
    reached?: () => void,
  ): () => void {
    const begin = (stream: Stream): StreamHandler => {
      // Use the current first key: `setKeys` cannot see a connection that is still being dialled.
      const [key] = this.keys;
      if (key === undefined) throw new Error('no encryption key is configured');
      const encrypted = new EncryptedStream(stream, this.context, key);
      encrypted.handler = open(encrypted);
      this.streams.add(encrypted);
      return encrypted;
    };
    return this.options.network.connect(peer, begin, failed, reached);
  }
}

function nameOf(key: Uint8Array): string {
  return String.fromCharCode(...key);
}
