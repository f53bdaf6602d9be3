import {
  connect as connectTcp,
  isIP,
  type LookupFunction,
  type OnReadOpts,
  type Socket,
} from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { Network, Peer, Stream, StreamHandler } from '../network.ts';
import { AddressRotation } from './address-rotation.ts';
import { orderedLookup } from './lookups.ts';
import { SocketStream } from './socket-stream.ts';

/** TLS as `node:tls` takes it: certificates and keys as PEM. */
export interface DialerTls {
  /** The trusted CAs. Default: those that come with Node.js. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[];
  /** The client's own certificate, for servers that ask for one. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  readonly passphrase?: string;
  /** The name that the server's certificate must have; left out, the host that is dialled. */
  readonly serverName?: string;
  /** False takes any certificate: for tests only. */
  readonly rejectUnauthorized?: boolean;
}

const READ_BUFFER_BYTES = 65_536;

/**
 * Dials servers by TCP or TLS. Names are resolved at each dial, and all addresses of a name are
 * tried. Reads go into one buffer, instead of 64 KiB that Node would allocate for each.
 */
export class Dialer implements Pick<Network, 'connect'> {
  private readonly tls: DialerTls | null;
  private readonly rotations = new Map<string, AddressRotation>();
  private readonly acceptsOwnName: (host: string) => boolean;

  /** Hosts that `acceptsOwnName` selects may have a certificate for themselves or `serverName`. */
  constructor(tls: DialerTls | null, acceptsOwnName: (host: string) => boolean = () => false) {
    this.tls = tls;
    this.acceptsOwnName = acceptsOwnName;
  }

  connect(
    peer: Peer,
    open: (stream: Stream) => StreamHandler,
    failed: (error: Error) => void,
  ): () => void {
    let handler: StreamHandler | null = null;
    let hasResponded = false;
    const rotation = this.rotationOf(peer);
    const lookup = orderedLookup((addresses) => rotation.order(addresses));
    const socket = this.dial(peer, lookup, (bytes) => {
      if (!hasResponded) rotation.responded(socket.remoteAddress);
      hasResponded = true;
      handler?.onData(bytes);
    });
    const onError = (error: Error): void => failed(withMessage(error));
    socket.once('error', onError);
    socket.once(this.tls === null ? 'connect' : 'secureConnect', () => {
      socket.off('error', onError);
      const stream = new SocketStream(socket);
      handler = open(stream);
      stream.attach(handler);
    });
    return () => {
      // After `open`, the stream belongs to its handler. Before that, later errors are ignored.
      if (handler !== null) return;
      socket.off('error', onError);
      socket.on('error', () => {});
      socket.destroy();
    };
  }

  private rotationOf({ host, port }: Peer): AddressRotation {
    const key = `${host}:${port}`;
    const rotation = this.rotations.get(key) ?? new AddressRotation();
    if (isIP(host) === 0) this.rotations.set(key, rotation);
    return rotation;
  }

  private dial(
    { host, port }: Peer,
    lookup: LookupFunction,
    onData: (bytes: Uint8Array) => void,
  ): Socket {
    // The connection is the client's own: a buffer of its own, filled and looked at in one step.
    const buffer = new Uint8Array(READ_BUFFER_BYTES);
    const callback: OnReadOpts['callback'] = (count) => {
      onData(buffer.subarray(0, count));
      return true;
    };
    if (this.tls === null) {
      return connectTcp({ host, port, lookup, noDelay: true, onread: { buffer, callback } });
    }
    // Node.js sends SNI only on request. RFC 6066 allows neither an address nor a trailing dot.
    const sni = isIP(host) === 0 ? { servername: host.replace(/\.$/, '') } : {};
    // Loaded on demand: the command line includes this module, and node:tls slows every start.
    const { connect: connectTls, checkServerIdentity } = process.getBuiltinModule('node:tls');
    const options = { host, port, lookup, ...sni, ...tlsOptions(this.tls) };
    if (this.acceptsOwnName(host)) {
      options.checkServerIdentity = (name, certificate) =>
        checkServerIdentity(name, certificate) && checkServerIdentity(host, certificate);
    }
    const socket = connectTls(options);
    socket.setNoDelay(true);
    socket.on('data', onData);
    return socket;
  }
}

/** When all addresses of a name fail, Node.js reports an AggregateError without a message. */
function withMessage(error: Error & { readonly errors?: readonly Error[] }): Error {
  error.message ||= error.errors?.map(({ message }) => message).join(', ') ?? '';
  return error;
}

/** For the command line only, which reads the settings of ZooKeeper's Java client. */
export interface CommandTls extends DialerTls {
  /** Accepts a trusted certificate whatever host it names. */
  readonly acceptsAnyName?: boolean;
}

function tlsOptions(tls: CommandTls): ConnectionOptions {
  const { ca, cert, key, passphrase, serverName, rejectUnauthorized = true } = tls;
  return {
    rejectUnauthorized,
    ...(tls.acceptsAnyName ? { checkServerIdentity: () => undefined } : {}),
    ...(ca === undefined ? {} : { ca: ca as NonNullable<ConnectionOptions['ca']> }),
    ...(cert === undefined ? {} : { cert: cert as NonNullable<ConnectionOptions['cert']> }),
    ...(key === undefined ? {} : { key: key as NonNullable<ConnectionOptions['key']> }),
    ...(passphrase === undefined ? {} : { passphrase }),
    ...(serverName === undefined || serverName === '' ? {} : { servername: serverName }),
  };
}
