import { connect, createServer, type Socket } from 'node:net';
import {
  ADDRESS_ATTEMPT_MS,
  ALL_ADDRESSES,
  type Listener,
  type ListenOptions,
  type Network,
  type Peer,
  type Stream,
  type StreamHandler,
} from '../network.ts';
import { addressOf, peerLookup } from './dns/lookups.ts';
import { realTime } from './real-time.ts';
import { AcceptBatch } from './sockets/accept-batch.ts';
import {
  type AcceptedHandle,
  type AcceptedSocket,
  readInto,
  sharedReading,
  takeHandles,
  writerPastStream,
} from './sockets/accepted-socket.ts';
import { queuedBytesOf } from './sockets/queued-bytes.ts';
import { SocketStream } from './sockets/socket-stream.ts';
import { hostToBind } from './sockets/wildcard.ts';

/** TCP by `node:net`. */
export class NodeNetwork implements Network {
  private readonly keepsAlive: boolean;

  /** Unless `keepsAlive`, the process may end though sockets are open. */
  constructor({ keepsAlive = true }: { readonly keepsAlive?: boolean } = {}) {
    this.keepsAlive = keepsAlive;
  }

  listen(
    options: ListenOptions,
    accept: (stream: Stream) => StreamHandler | null,
  ): Promise<Listener> {
    const adopt = (accepted: AcceptedSocket): Socket => adoptPlaintext(accepted, accept);
    return listenTcp(options, this.keepsAlive, adopt, adopt);
  }

  connect(
    peer: Peer,
    open: (stream: Stream) => StreamHandler,
    failed: (error: Error) => void,
  ): () => void {
    let handler: StreamHandler | null = null;
    const onData = (bytes: Uint8Array): void => handler?.onData(bytes);
    const onread = sharedReading(onData);
    const options = {
      host: peer.host,
      port: peer.port,
      noDelay: true,
      lookup: peerLookup,
      autoSelectFamilyAttemptTimeout: ADDRESS_ATTEMPT_MS,
    };
    const socket = connect(onread === null ? options : { ...options, onread });
    if (onread === null) socket.on('data', onData);
    if (!this.keepsAlive) socket.unref();
    socket.once('error', failed);
    socket.once('connect', () => {
      socket.off('error', failed);
      const stream = new SocketStream(socket, writerPastStream(socket));
      handler = open(stream);
      stream.attach(handler);
    });
    return () => {
      // After `open`, the stream belongs to its handler. Before that, later errors are ignored.
      if (!socket.connecting) return;
      socket.off('error', failed);
      socket.on('error', () => {});
      socket.destroy();
    };
  }
}

/** Offers a connection to `accept` as a stream, and returns its socket. */
export function adoptPlaintext(
  accepted: AcceptedSocket,
  accept: (stream: Stream) => StreamHandler | null,
): Socket {
  let handler: StreamHandler | null = null;
  const socket = readInto(accepted, (bytes) => handler?.onData(bytes));
  const stream = new SocketStream(socket, writerPastStream(socket));
  stream.queuedBytes = () => queuedBytesOf(socket);
  handler = accept(stream);
  if (handler === null) socket.destroy();
  else stream.attach(handler);
  return socket;
}

/**
 * `adopt` takes each accepted socket, paused, and returns any to close with the listener.
 * `adoptHandle` is called instead where the runtime allows it. `onAccepted` is called before a
 * socket waits for its batch.
 */
export async function listenTcp(
  options: ListenOptions & { readonly onAccepted?: () => void },
  keepsAlive: boolean,
  adopt: (accepted: Socket) => Socket | null,
  adoptHandle?: (accepted: AcceptedHandle) => Socket | null,
): Promise<Listener> {
  const host = hostToBind(options.host);
  // Without a host, Node listens on IPv6 and IPv4, or on IPv4 if the machine has no IPv6.
  const where = host === undefined ? {} : { host: await addressOf('bind', host) };
  const sockets = new Set<Socket>();
  // Test servers must accept connections under fake timers too.
  const clock = { afterTurn: realTime.setImmediate, monotonicMs: realTime.monotonicMs };
  const batch = new AcceptBatch<() => Socket | null>(clock, (start) => {
    const socket = start()?.on('error', ignoreError);
    if (socket === undefined || socket.destroyed) return;
    if (!keepsAlive) socket.unref();
    sockets.add(socket);
    socket.prependListener('close', () => sockets.delete(socket));
  });
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (it) => {
    options.onAccepted?.();
    batch.add(() => adopt(it));
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(
      {
        port: options.port,
        ...where,
        ...(options.backlog === undefined ? {} : { backlog: options.backlog }),
      },
      () => {
        server.off('error', reject);
        resolve();
      },
    );
  });
  if (adoptHandle !== undefined) takeHandles(server, (it) => batch.add(() => adoptHandle(it)));
  if (!keepsAlive) server.unref();
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('listener has no TCP address');
  return {
    address: options.host === ALL_ADDRESSES ? ALL_ADDRESSES : bound.address,
    port: bound.port,
    stopAccepting: () => void server.close(),
    close: async () => {
      batch.startAll();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      const gone = [...sockets].map(
        (socket) => new Promise((resolve) => socket.once('close', resolve)),
      );
      for (const socket of sockets) socket.destroy();
      await Promise.all([closed, ...gone]);
    },
  };
}

/** A socket error is always followed by 'close'. */
function ignoreError(): void {}
