import { createFourLetterWords, type FourLetterWords } from '../admin/four-letter/words.ts';
import type { ServerStatus } from '../admin/status.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { ListenerSet } from '../io/listener-set.ts';
import type { Stream, StreamHandler } from '../io/network.ts';
import type { ClientAddress } from '../protocol/server-line.ts';
import { type Accept, EarlyConnection } from '../server/early-connection.ts';
import type { Io } from './io.ts';

/** Beyond this the oldest is closed, so that idle connections cannot block a health probe. */
const EARLY_CONNECTIONS_MAX = 256;

/**
 * The listening socket for clients, open from process start to exit. Without an attached replica
 * instance it answers four-letter words: an orchestrator may wait for `ruok` before it starts the
 * peers that bootstrap needs.
 */
export class ClientListener {
  readonly fourLetterWord: FourLetterWords;
  /** Set for a standalone server, whose clients have no other server to try. */
  holdsClients = false;
  private readonly config: ServerConfig;
  private readonly io: Io;
  private readonly sockets: ListenerSet;
  private readonly early = new Set<EarlyConnection>();
  private wanted: ClientAddress;
  private target: Accept | null = null;

  constructor(config: ServerConfig, io: Io, status: ServerStatus) {
    this.config = config;
    this.io = io;
    this.fourLetterWord = createFourLetterWords(status);
    this.wanted = { host: config.clientPortAddress, port: config.clientPort };
    this.sockets = new ListenerSet(io.network, (stream) => this.accept(stream));
  }

  get address(): string {
    return this.sockets.first?.address ?? '';
  }

  get port(): number {
    return this.sockets.first?.port ?? 0;
  }

  /** Binds the address, unless it is bound already. Returns the errors. */
  listen(address: ClientAddress = this.wanted): Promise<Error[]> {
    this.wanted = address;
    return this.sockets.listenOn([{ ...address, backlog: this.config.listenBacklog }]);
  }

  /** Throws unless the server is listening. */
  async ensureOpen(): Promise<void> {
    const [error] = await this.listen();
    if (error !== undefined && this.sockets.first === undefined) throw error;
  }

  attach(target: Accept): void {
    this.target = target;
    for (const connection of [...this.early]) connection.transferTo(target);
  }

  detach(): void {
    this.target = null;
    this.holdsClients = false;
  }

  async close(): Promise<void> {
    await this.sockets.close();
  }

  private accept(stream: Stream): StreamHandler | null {
    if (this.target !== null) return this.target(stream);
    const { early, io, config } = this;
    const [oldest] = early;
    if (oldest !== undefined && early.size >= EARLY_CONNECTIONS_MAX) {
      early.delete(oldest);
      oldest.close();
    }
    const cancelTimeout = io.clock.after(config.sessionlessTimeoutMs, () => connection.close());
    const connection: EarlyConnection = new EarlyConnection(stream, {
      answerWord: (word, mask) => this.fourLetterWord(word, null, mask),
      holdsClients: this.holdsClients,
      onDone: () => {
        cancelTimeout();
        early.delete(connection);
      },
    });
    early.add(connection);
    return connection;
  }
}
