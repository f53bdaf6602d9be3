import type { Disk } from '../../common/io/disk.ts';
import { ListenerSet } from '../../common/io/listener-set.ts';
import type { AcceptStream, Stream, StreamHandler } from '../../common/io/network.ts';
import {
  type ClientAddress,
  isWildcardHost,
  type ServerLine,
} from '../../common/protocol/server-line.ts';
import { createFourLetterWords, type FourLetterWords } from '../admin/four-letter/words.ts';
import type { ProcessStatus } from '../admin/process-status.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { OperatorHandler } from '../port/accept/operator-request.ts';
import { StartupConnection } from '../port/startup-connection.ts';
import type { RefusalLog } from '../refusals/log.ts';
import type { Platform, StartupResults } from './io.ts';
import { syncLocalAccess, writeLocalAccess } from './local-access.ts';

type ClientListenerIo = Pick<Platform, 'clock' | 'disk' | 'network' | 'clientNetwork' | 'logger'> &
  Pick<StartupResults, 'security' | 'localToken'>;

/** Beyond this the oldest is closed, so that idle connections cannot block a health probe. */
const EARLY_CONNECTIONS_MAX = 256;
const SECURE_BACKLOG = 4_096;
const NO_TLS = 'the TLS port opens after a restart with ssl.keyStore.location';

/**
 * The listening socket for clients, open from process start to exit. Without an attached replica
 * instance it answers four-letter words: an orchestrator may wait for `ruok` before it starts the
 * peers that bootstrap needs.
 */
export class ClientListener {
  isPlaintextClosed: boolean;
  readonly fourLetterWord: FourLetterWords;
  /** Set for a standalone server, whose clients have no other server to try. */
  holdsClients = false;
  readonly answerOperator: OperatorHandler;
  private readonly config: ServerConfig;
  private readonly io: ClientListenerIo;
  private readonly refusalLog: RefusalLog;
  private readonly sockets: ListenerSet;
  private readonly secureSockets: ListenerSet;
  private readonly early = new Set<StartupConnection>();
  private wanted: readonly ClientAddress[];
  private wantedSecure: readonly ClientAddress[];
  private target: AcceptStream | null = null;
  private isAnnounced = false;

  constructor(
    config: ServerConfig,
    io: ClientListenerIo,
    status: ProcessStatus,
    answerOperator: OperatorHandler,
  ) {
    this.answerOperator = answerOperator;
    this.config = config;
    this.io = io;
    this.refusalLog = status.refusalLog;
    this.fourLetterWord = createFourLetterWords(status);
    this.wanted = [{ host: config.clientPortAddress, port: config.clientPort }];
    this.wantedSecure = config.clientTls?.securePort ? [config.clientTls.securePort] : [];
    this.isPlaintextClosed = config.clientTls?.clientPortMode === 'closed';
    const tls = io.security?.clients;
    if (config.clientTls !== null && tls == null) {
      throw new Error('secureClientPort: TLS is not available in this process');
    }
    const unified = config.clientTls?.clientPortMode === 'unified' ? tls?.unified : undefined;
    const accept: AcceptStream = (stream) => this.accept(stream);
    this.sockets = new ListenerSet(unified ?? io.clientNetwork ?? io.network, accept);
    this.secureSockets = new ListenerSet(tls?.secure ?? io.network, accept);
  }

  get address(): string {
    return (this.sockets.first ?? this.secureSockets.first)?.address ?? '';
  }

  /** The secure port, if there is no other. */
  get port(): number {
    return this.sockets.first?.port ?? this.securePort ?? 0;
  }

  get securePort(): number | null {
    return this.secureSockets.first?.port ?? null;
  }

  /** Binds the addresses that are not bound yet. Returns the errors. */
  async listen(): Promise<Error[]> {
    const { clientTls, listenBacklog: backlog } = this.config;
    const plain = this.isPlaintextClosed ? [] : this.wanted;
    const errors = await this.sockets.listenOn(plain.map((address) => ({ ...address, backlog })));
    if (clientTls === null) return errors;
    // Handshakes are slow, so a burst of clients would overflow the default backlog.
    const secure = this.wantedSecure.map((one) => ({ ...one, backlog: backlog ?? SECURE_BACKLOG }));
    return [...(await this.secureSockets.listenOn(secure)), ...errors];
  }

  /**
   * Takes note of the TLS ports in this server's line: as the process started with it, as it is
   * now, and in the log. `moveTo` then binds them. Returns the errors.
   */
  followSecurePorts(
    configured: ServerLine,
    own: ServerLine,
    logged: ServerLine | undefined,
  ): Error[] {
    const { clientTls } = this.config;
    const port = own.secureClient?.port;
    const initial = configured.secureClient;
    if (clientTls === null) {
      return port === undefined || initial !== undefined ? [] : [new Error(NO_TLS)];
    }
    const { securePort, hasPortKey } = clientTls;
    // Flags may override the configured line.
    const isUnchanged = port === initial?.port && own.secureClient?.host === initial?.host;
    const main = isUnchanged
      ? securePort
      : (own.secureClient ?? (hasPortKey.secure ? securePort : null));
    const extra = logged?.secureClient?.port === port ? undefined : logged?.secureClient;
    this.wantedSecure = [main, extra].flatMap((one) =>
      one == null ? [] : [{ host: one.host ?? securePort?.host, port: one.port }],
    );
    // A server that started without plaintext opens it only when its last TLS port goes.
    const isTlsOnly = own.client === null && port !== undefined && !hasPortKey.plaintext;
    const staysClosed =
      clientTls.clientPortMode === 'closed' && (main !== null || own.client === null);
    this.isPlaintextClosed = isTlsOnly || staysClosed;
    return [];
  }

  /**
   * Listens on `main` (null: as configured) and `extra`; open connections stay. An address without
   * a host keeps the configured one, so that it does not expose the port on other interfaces.
   */
  async moveTo(main: ClientAddress | null, extra: ClientAddress | null): Promise<Error[]> {
    const { clientPortAddress, clientPort } = this.config;
    const first = main ?? { host: undefined, port: clientPort };
    const all = extra === null || extra.port === first.port ? [first] : [first, extra];
    this.wanted = all.map(({ host = clientPortAddress, port }) => ({ host, port }));
    const before = this.sockets.first ?? this.secureSockets.first;
    const errors = await this.listen();
    if ((this.sockets.first ?? this.secureSockets.first) === before) return errors;
    this.io.logger.info({ address: this.address, port: this.port }, 'client port moved');
    await this.writeLocalAccess();
    await this.syncLocalAccess();
    return errors;
  }

  /**
   * Logs, once, the line of ZooKeeper that Testcontainers set-ups wait for. Some of their patterns
   * include the address, so the message has it too, in Java's notation.
   */
  announce(): void {
    const { address, port } = this;
    if (this.isAnnounced || port === 0) return;
    this.isAnnounced = true;
    const host = isWildcardHost(address) ? '0.0.0.0/0.0.0.0' : `/${address}`;
    this.io.logger.info({ address, port }, `binding to port ${host}:${port}`);
  }

  /** Tells commands on this machine where the server listens. */
  async writeLocalAccess(disk: Disk = this.io.disk): Promise<void> {
    const { logger, localToken: token } = this.io;
    const { address, port } = this;
    if (token === undefined) return;
    await writeLocalAccess(disk, this.config.dataDir, { address, port, token }, logger);
  }

  async syncLocalAccess(disk: Disk = this.io.disk): Promise<void> {
    const { logger, localToken } = this.io;
    if (localToken !== undefined) await syncLocalAccess(disk, this.config.dataDir, logger);
  }

  /** Throws unless the server is listening. */
  async ensureOpen(): Promise<void> {
    const [error] = await this.listen();
    const lacksSecure = this.config.clientTls?.securePort != null && this.securePort === null;
    if (error !== undefined && (this.sockets.first === undefined || lacksSecure)) throw error;
  }

  attach(target: AcceptStream): void {
    this.target = target;
    for (const connection of [...this.early]) connection.transferTo(target);
  }

  detach(): void {
    this.target = null;
    this.holdsClients = false;
  }

  async close(): Promise<void> {
    await Promise.all([this.sockets.close(), this.secureSockets.close()]);
  }

  private accept(stream: Stream): StreamHandler | null {
    if (this.target !== null) return this.target(stream);
    const { early, io, config } = this;
    const [oldest] = early;
    if (oldest !== undefined && early.size >= EARLY_CONNECTIONS_MAX) {
      early.delete(oldest);
      oldest.refuse();
    }
    const cancelTimeout = io.clock.after(config.sessionlessTimeoutMs, () => connection.refuse());
    const connection: StartupConnection = new StartupConnection(stream, {
      answerWord: (word, mask) => this.fourLetterWord(word, null, mask, stream.remoteAddress),
      refusalLog: this.refusalLog,
      answerOperator: this.answerOperator,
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
