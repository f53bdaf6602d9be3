import { BUILT_AT } from '../../../common/base/build.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import { bracketed } from '../../../common/base/format.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Listener, Network, Stream, StreamHandler } from '../../../common/io/network.ts';
import { isWildcardHost } from '../../../common/protocol/server-line.ts';
import type { HttpAddress } from '../../config/http-config.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { namesAddress } from '../../security/tls/host-check.ts';
import { TlsContext, type TlsIo } from '../../security/tls/tls-context.ts';
import { TlsService } from '../../security/tls/tls-service.ts';
import { emitMetrics } from '../metrics/series.ts';
import type { ProcessStatus } from '../process-status.ts';
import type { HttpBundle, HttpConnection, HttpControl, HttpService, PortName } from './host.ts';
import { JmxExporter } from './jmx/exporter.ts';

export const CONNECTIONS_MAX = 256;
const RETRY_MS = 5_000;
const PORT_KEYS = {
  admin: 'admin.serverPort',
  metrics: 'metricsProvider.httpPort',
  secureMetrics: 'metricsProvider.httpsPort',
  jmx: 'quoll.metrics.jmxExporter',
};
type ListenerName = keyof typeof PORT_KEYS;

export interface HttpIo extends TlsIo {
  readonly network: Network;
  /** Opens the admin port even if the configuration does not mention it. */
  readonly opensByDefault: boolean;
  loadBundle(): Promise<HttpBundle>;
}

/**
 * The listening sockets. Of this folder, only they and `jmx/` are in the server's own bundle. On
 * the default port the first connection loads the rest, so it costs nothing until it is used.
 */
export class HttpPorts implements HttpControl {
  private readonly config: ServerConfig;
  private readonly io: HttpIo;
  private readonly listeners = new Map<ListenerName, Listener>();
  private readonly retries = new Map<ListenerName, () => void>();
  /** The least recently used comes first. */
  private readonly streams = new Set<Stream>();
  private readonly connections = new WeakMap<Stream, HttpConnection>();
  private readonly tls = new Map<ListenerName, TlsContext>();
  private readonly jmx: JmxExporter | null;
  private status: ProcessStatus | null = null;
  private service: Promise<HttpService | null> | null = null;

  constructor(config: ServerConfig, io: HttpIo) {
    this.config = config;
    this.io = io;
    const { jmxExporter } = config.http;
    this.jmx = jmxExporter && new JmxExporter(jmxExporter, io.logger);
  }

  get url(): string | null {
    const listener = this.listeners.get('admin');
    if (listener === undefined) return null;
    const host = isWildcardHost(listener.address) ? 'localhost' : listener.address;
    const scheme = this.tls.has('admin') ? 'https' : 'http';
    return `${scheme}://${bracketed(host)}:${listener.port}`;
  }

  async open(status: ProcessStatus): Promise<void> {
    const { admin, metrics, secureMetrics, jmxExporter } = this.config.http;
    this.status = status;
    if (metrics !== null) await this.listen('metrics', metrics, true);
    if (secureMetrics !== null) await this.listen('secureMetrics', secureMetrics, true);
    if (admin !== null && (admin.isExplicit || this.io.opensByDefault)) {
      await this.listen('admin', admin, admin.isExplicit);
    }
    // The clients do not wait for the rules file.
    if (jmxExporter !== null) void this.listen('jmx', jmxExporter, true);
    // Loading blocks the event loop, which is harmless before the server has clients.
    if (metrics !== null || secureMetrics !== null || jmxExporter !== null || admin?.isExplicit)
      this.service ??= this.load(status);
  }

  get hasFailedReload(): boolean {
    return [...this.tls.values()].some((tls) => tls.hasFailedReload);
  }

  async reload(): Promise<void> {
    for (const tls of this.tls.values()) await tls.reload();
  }

  async close(): Promise<void> {
    const listeners = [...this.listeners.values()];
    for (const cancel of this.retries.values()) cancel();
    this.listeners.clear();
    this.tls.clear();
    this.status = null;
    this.service = null;
    await Promise.all(listeners.map((listener) => listener.close()));
  }

  /** A configured port is retried: the ZooKeeper that this server replaces may still hold it. */
  private async listen(name: ListenerName, address: HttpAddress, retries: boolean): Promise<void> {
    const { clock, logger } = this.io;
    const { host, port } = address;
    try {
      if (name === 'jmx') await this.jmx?.load();
      const network = await this.networkOf(name);
      const served = name === 'secureMetrics' ? 'metrics' : name;
      // In Java, 0.0.0.0 includes IPv6.
      const options = { host: isWildcardHost(host) ? undefined : host, port, backlog: undefined };
      this.listeners.set(name, await network.listen(options, (one) => this.accept(served, one)));
      if (name === 'jmx') logger.info({ ...address }, 'JMX exporter port opened');
      if (name === 'admin') logger.info({ url: this.url }, 'admin port opened');
    } catch (error) {
      const fields = { host, port, key: PORT_KEYS[name], reason: errorOf(error).message };
      if (!this.retries.has(name))
        logger.warn(fields, 'cannot open the HTTP port; continuing without it');
      const retry = (): void => void this.listen(name, address, true);
      if (retries) this.retries.set(name, clock.after(RETRY_MS, retry));
    }
    if (this.status === null) await this.close();
  }

  private async networkOf(name: ListenerName): Promise<Network> {
    const tls = name === 'metrics' || name === 'jmx' ? null : this.config.http[name]?.tls;
    if (tls == null) return this.io.network;
    const context = this.tls.get(name) ?? (await TlsContext.open(tls, this.io));
    this.tls.set(name, context);
    const verifiesHost = tls.identifiesClients && this.config.clientTls?.verifiesCallerHost;
    const port = name === 'admin' ? 'http' : undefined;
    return new TlsService(context, this.io, CONNECTIONS_MAX, port).network({
      acceptsPlaintext: tls.acceptsPlaintext,
      verifyCaller: verifiesHost ? namesAddress : async () => true,
      verifiesServerHost: true,
    });
  }

  private accept(name: PortName, stream: Stream): StreamHandler | null {
    const { streams, status } = this;
    if (status === null) return null;
    if (streams.size >= CONNECTIONS_MAX) this.makeRoom(status);
    streams.add(stream);
    this.service ??= this.load(status);
    const ready = this.service.then((service) => {
      if (service === null) stream.destroy();
      const connection = service?.accept(name, stream);
      if (connection !== undefined) this.connections.set(stream, connection);
      return connection;
    });
    return {
      onData: (bytes) => {
        const copy = new Uint8Array(bytes);
        if (streams.delete(stream)) streams.add(stream);
        void ready.then((handler) => handler?.onData(copy));
      },
      onDrain: () => void ready.then((handler) => handler?.onDrain()),
      onEnd: () => void ready.then((handler) => handler?.onEnd?.()),
      onClose: () => {
        streams.delete(stream);
        void ready.then((handler) => handler?.onClose());
      },
    };
  }

  /** Idle connections must not lock out a health probe. A request that is cut off may be resent. */
  private makeRoom({ refusalLog }: ProcessStatus): void {
    const { streams, connections } = this;
    const idle = [...streams].filter((stream) => !connections.get(stream)?.isWorking);
    const oldest = oldestOfBusiestAddress(idle.length > 0 ? idle : streams);
    if (oldest === undefined) return;
    streams.delete(oldest);
    refusalLog.note('http-connections-full', oldest.remoteAddress, { limit: CONNECTIONS_MAX });
    oldest.destroy();
  }

  private async load(status: ProcessStatus): Promise<HttpService | null> {
    const { config, jmx } = this;
    const { logger } = this.io;
    try {
      const bundle = await this.io.loadBundle();
      if (bundle.BUILT_AT !== BUILT_AT) throw new Error('the installed version has changed');
      return bundle.createHttpService({
        config,
        logger,
        status,
        emitMetrics,
        scrapeJmx: jmx && (() => jmx.scrape(status, config)),
        writer: new Writer(),
      });
    } catch (error) {
      logger.error(
        { reason: errorOf(error).message },
        'cannot load the HTTP server; restart Quoll',
      );
      return null;
    }
  }
}

/** The oldest connection of the address with the most, so that a leak closes only its own. */
export function oldestOfBusiestAddress<T extends { readonly remoteAddress: string }>(
  oldestFirst: Iterable<T>,
): T | undefined {
  const byAddress = new Map<string, { oldest: T; count: number }>();
  for (const item of oldestFirst) {
    const { oldest = item, count = 0 } = byAddress.get(item.remoteAddress) ?? {};
    byAddress.set(item.remoteAddress, { oldest, count: count + 1 });
  }
  return [...byAddress.values()].sort((a, b) => b.count - a.count)[0]?.oldest;
}
