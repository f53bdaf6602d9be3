/** Streams of bytes between this process and others. */
export interface StreamHandler {
  /** Bytes that arrived; they are valid only during the call. */
  onData(bytes: Uint8Array): void;
  /** Everything handed to `write` has left; buffers given before are free again. */
  onDrain(): void;
  /** The other side sends no more. Absent: the stream then ends its own output too. */
  onEnd?(): void;
  /** Called exactly once, whichever side closed the stream. `error` is the socket's, if known. */
  onClose(error?: Error): void;
}

/** What a secure handshake established about the caller. Empty if it sent no certificate. */
export interface PeerCredentials {
  /** The subject of its verified certificate. */
  readonly subject?: string;
  /** The certificate's URI names, such as a SPIFFE id. */
  readonly uris?: readonly string[];
  readonly matchesHost?: (host: string) => boolean;
}

export interface Stream {
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Of an accepted secure connection; set before the first `onData`. */
  readonly credentials?: PeerCredentials | undefined;
  /**
   * Of a stream that decrypts: the bytes that have arrived, including those of an incomplete
   * record, which `onData` cannot deliver yet. Only a change of the number has a meaning.
   */
  readonly rawBytesRead?: number | undefined;
  /**
   * Of an in-memory connection to the client port: what the HTTP API uses it for. Its sender keeps
   * its own queue, and still sends pings while it is paused.
   */
  readonly inProcess?: 'requests' | 'events' | undefined;
  /** Hands over bytes. True: they are gone and the buffer is free. False: not before `onDrain`. */
  write(bytes: Uint8Array): boolean;
  /** As `write`, for several buffers in one system call. */
  writev?(parts: readonly Uint8Array[]): boolean;
  /**
   * The written bytes that the peer has yet to take, as far as they are known. Until `onDrain`, a
   * change of the number means that the peer reads.
   */
  queuedBytes?(): number;
  /** Stops `onData` until `resume`; what the sender sends meanwhile waits in the kernel. */
  pause(): void;
  resume(): void;
  /** Closes once what was written has left. */
  end(): void;
  /** Closes at once; what has not left yet is lost. */
  destroy(): void;
}

/** Returns the handler of a new connection, or null to close it at once. */
export type AcceptStream = (stream: Stream) => StreamHandler | null;

export interface Listener {
  readonly address: string;
  readonly port: number;
  /** Frees the port and keeps the accepted connections. Absent: only `close` frees it. */
  stopAccepting?(): void;
  /** Also closes the accepted connections. */
  close(): Promise<void>;
}

/** As in Java, listening on this address includes IPv6. */
export const ALL_ADDRESSES = '0.0.0.0';

export interface ListenOptions {
  /** An address of this host; undefined or `ALL_ADDRESSES` listens on all of them. */
  readonly host: string | undefined;
  /** 0 picks a free port. */
  readonly port: number;
  /** Connections that wait for `accept`; undefined leaves it to the operating system. */
  readonly backlog: number | undefined;
}

export interface Peer {
  /** A name or an address; a name is resolved again on each call. */
  readonly host: string;
  readonly port: number;
}

/**
 * How long a dial waits for one address of a name before it tries the next. The default of Node.js
 * 20 is 250 ms, which is less than a round trip to a far site.
 */
export const ADDRESS_ATTEMPT_MS = 500;

export interface Network {
  listen(options: ListenOptions, accept: AcceptStream): Promise<Listener>;
  /**
   * Dials a peer. Either `open` is called with the stream and returns its handler, or `failed` is
   * called, but never before `connect` has returned. The returned function cancels the dial, after
   * which neither is called. Small writes leave at once (no Nagle). The caller must set a timeout.
   * A network that shakes hands before `open` calls `reached` when the TCP connection is up.
   */
  connect(
    peer: Peer,
    open: (stream: Stream) => StreamHandler,
    failed: (error: Error) => void,
    reached?: () => void,
  ): () => void;
  /**
   * Resolves when output waits only for peers that do not read. Absent: a write passes on all that
   * the kernel takes.
   */
  whenSent?(): Promise<void>;
}
