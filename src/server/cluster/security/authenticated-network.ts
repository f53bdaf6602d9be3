import { errorOf } from '../../../common/base/error-of.ts';
import type { Ciphers } from '../../../common/io/ciphers.ts';
import type {
  Network,
  PeerCredentials,
  Stream,
  StreamHandler,
} from '../../../common/io/network.ts';
import type { Secrets } from '../../../common/io/secrets.ts';
import type { HandshakeChannel, PeerHandshake } from '../../../common/io/transport-security.ts';
import type { Rollout } from '../../security/peers/config.ts';
import { SaslRejectedError } from '../transport/auth-failure-tracker.ts';
import { EncryptedStream, type EncryptionFailure } from '../transport/encrypted-stream.ts';
import { AUTH_MESSAGE, AuthMessageChannel } from '../transport/message-channel.ts';

export interface AuthenticationOptions extends Rollout {
  readonly handshake: PeerHandshake;
  readonly ciphers: Ciphers;
  readonly secrets: Secrets;
  readonly onFailure: (address: string, reason: string) => void;
}

/**
 * `quorum.auth.*`: a handshake, then records encrypted with the key that it agreed on. The dialler
 * and `PeerListener` limit the time and number of handshakes.
 */
export function authenticatedNetwork(network: Network, options: AuthenticationOptions): Network {
  return {
    listen: (address, accept) =>
      network.listen(address, (raw) => {
        const stream = new AuthenticatedStream(raw, options);
        stream.handler = accept(stream);
        return stream.handler === null ? null : stream;
      }),
    connect: (peer, open, failed, reached) => {
      if (!options.isDialled) return network.connect(peer, open, failed, reached);
      let pending: AuthenticatedStream | null = null;
      const begin = (raw: Stream): StreamHandler => {
        const stream = new AuthenticatedStream(raw, options);
        pending = stream;
        reached?.();
        stream.initiate(peer.host, (error) => {
          if (pending === null) return;
          pending = null;
          if (error === null) stream.handler = open(stream);
          else
            failed(
              stream.hasReceived ? new SaslRejectedError(error.message, { cause: error }) : error,
            );
        });
        return stream;
      };
      const abandon = network.connect(peer, begin, failed, reached);
      return () => {
        abandon();
        pending?.destroy();
        pending = null;
      };
    },
  };
}

const CORRUPT = 'a message was changed on its way; check the network';
const CLOSED = 'the connection closed during the handshake; see the log of the peer';

/** A connection between servers that runs the quorum authentication before it carries data. */
class AuthenticatedStream implements Stream, StreamHandler {
  handler: StreamHandler | null = null;
  hasReceived = false;
  readonly remoteAddress: string;
  readonly remotePort: number;
  private readonly raw: Stream;
  private readonly options: AuthenticationOptions;
  private channel: AuthMessageChannel | null = null;
  private encrypted: EncryptedStream | null = null;
  /** The caller skipped the handshake, and may. */
  private isPlain = false;
  private isClosed = false;

  constructor(raw: Stream, options: AuthenticationOptions) {
    this.raw = raw;
    this.options = options;
    this.remoteAddress = raw.remoteAddress;
    this.remotePort = raw.remotePort;
  }

  get credentials(): PeerCredentials | undefined {
    return this.raw.credentials ?? (this.encrypted === null ? undefined : {});
  }

  get rawBytesRead(): number | undefined {
    return (this.encrypted ?? this.raw).rawBytesRead;
  }

  initiate(host: string, done: (error: Error | null) => void): void {
    this.authenticate((channel) => this.options.handshake.initiate(channel, host), done);
  }

  write(bytes: Uint8Array): boolean {
    if (this.isPlain) return this.raw.write(bytes);
    if (this.encrypted !== null) return this.encrypted.write(bytes);
    // A listener never speaks first.
    this.destroy();
    return true;
  }

  pause(): void {
    this.raw.pause();
  }

  resume(): void {
    this.raw.resume();
  }

  end(): void {
    (this.encrypted ?? this.raw).end();
  }

  destroy(): void {
    this.isClosed = true;
    (this.encrypted ?? this.raw).destroy();
  }

  onData(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.hasReceived = true;
    if (this.channel === null && !this.isPlain) {
      const { handshake, isRequired } = this.options;
      if (bytes[0] === AUTH_MESSAGE) this.authenticate((channel) => handshake.accept(channel));
      else if (isRequired)
        this.fail('no credentials; set quorum.auth.learnerRequireSasl on the peer');
      else this.isPlain = true;
    }
    if (this.isPlain) this.handler?.onData(bytes);
    else if (this.encrypted === null) this.channel?.push(bytes);
    else this.encrypted.onData(bytes);
  }

  onDrain(): void {
    (this.isPlain ? this.handler : this.encrypted)?.onDrain();
  }

  onClose(): void {
    this.isClosed = true;
    this.channel?.fail(CLOSED);
    this.handler?.onClose();
  }

  /** Only the dialler passes `done`. */
  private authenticate(
    run: (channel: HandshakeChannel) => Promise<Uint8Array>,
    done?: (error: Error | null) => void,
  ): void {
    this.channel = new AuthMessageChannel(this.raw);
    const agreed = (key: Uint8Array): void => {
      if (this.isClosed) {
        done?.(new Error(CLOSED));
        return;
      }
      const { ciphers, secrets } = this.options;
      const onFailure = (failure: EncryptionFailure): void => {
        if (failure === 'corrupt') this.options.onFailure(this.remoteAddress, CORRUPT);
      };
      const events = { onFailure, onClose: () => {} };
      const context = {
        ciphers,
        secrets,
        keys: () => [key],
        refusal: new Uint8Array(0),
        ...events,
      };
      this.encrypted = new EncryptedStream(this.raw, context, done === undefined ? null : key);
      done?.(null);
      this.encrypted.handler = this.handler;
    };
    run(this.channel).then(agreed, (error: unknown) => {
      this.fail(errorOf(error).message);
      done?.(errorOf(error));
    });
  }

  private fail(reason: string): void {
    this.options.onFailure(this.remoteAddress, reason);
    this.destroy();
  }
}
