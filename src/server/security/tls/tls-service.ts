import type { Network } from '../../../common/io/network.ts';
import type { IoThreads } from '../../../common/io/node/threads/io-threads.ts';
import type { TlsStatus, TransportSecurity } from '../../../common/io/transport-security.ts';
import { RefusalLog } from '../../refusals/log.ts';
import { NOT_BEGUN } from './accepted-stream.ts';
import { HandshakeLimiter } from './handshakes.ts';
import { clientVerifier } from './host-check.ts';
import type { ThreadTlsSettings } from './thread-tls.ts';
import type { TlsContext, TlsIo } from './tls-context.ts';
import { TlsNetwork, type TlsNetworkOptions } from './tls-network.ts';

const PORT_NAMES = { ssl: 'client', 'ssl.quorum': 'quorum', 'metricsProvider.ssl': 'metrics' };

export type { IoThreads };

type ClientNetworks = NonNullable<TransportSecurity['clients']>;
type Policy = Pick<
  TlsNetworkOptions,
  'acceptsPlaintext' | 'verifiesServerHost' | 'verifyCaller' | 'handshakeMsMax'
>;

/** What the ports that share a key store have in common: limits, counters and logging. */
export class TlsService {
  readonly context: TlsContext;
  private readonly io: TlsIo;
  private readonly handshakes: HandshakeLimiter;
  private readonly refusalLog: RefusalLog;
  private readonly port: string;

  /** `port` names a port that uses the stores of another, for the log. */
  constructor(context: TlsContext, io: TlsIo, handshakesMax: number, port?: 'http') {
    this.port = port ?? PORT_NAMES[context.config.prefix];
    this.context = context;
    this.io = io;
    this.handshakes = new HandshakeLimiter(io.clock, handshakesMax);
    this.refusalLog = new RefusalLog(io.clock, io.logger);
  }

  get status(): TlsStatus {
    const { context, handshakes } = this;
    return {
      expiresAtMs: Math.min(context.expiresAtMs, context.outgoing.expiresAtMs),
      renewalDueAtMs: Math.min(context.renewalDueAtMs, context.outgoing.renewalDueAtMs),
      reloadFailures: context.both.reduce((sum, one) => sum + one.reloadFailures, 0),
      handshakesOutstanding: handshakes.outstanding,
      handshakesFailed: handshakes.failed,
      handshakesExceeded: handshakes.exceeded,
      handshakesAbandoned: handshakes.abandoned,
      handshakesMax: handshakes.limit,
    };
  }

  network(policy: Policy): Network {
    const { context, handshakes, io } = this;
    const onFailure = (peer: string, reason: string): void => this.reportFailure(peer, reason);
    return new TlsNetwork({ context, handshakes, clock: io.clock, onFailure, ...policy });
  }

  /** The networks of the client ports. With `threads`, their handshakes run there. */
  clientNetworks(threads: IoThreads | null): ClientNetworks {
    const verifyCaller = clientVerifier(this.context.config);
    const network = (mode: 'secure' | 'unified'): Network => {
      const acceptsPlaintext = mode === 'unified';
      const own = this.network({ acceptsPlaintext, verifyCaller, verifiesServerHost: true });
      return threads?.network(mode, own) ?? own;
    };
    if (threads !== null) this.shareWith(threads);
    return { secure: network('secure'), unified: network('unified') };
  }

  private shareWith(threads: IoThreads): void {
    const { context, handshakes } = this;
    const { clientAuth, verifiesCallerHost } = context.config;
    threads.onTlsFailure = ({ address, reason }) => this.reportFailure(address, reason);
    context.onReloaded = () =>
      threads.configureTls({
        options: context.material.options,
        config: { clientAuth, verifiesCallerHost },
        handshakesMax: handshakes.limit,
        handshakeCounts: handshakes.counts,
      } satisfies ThreadTlsSettings);
    context.onReloaded();
  }

  private reportFailure(peer: string, reason: string): void {
    const { port, context, refusalLog } = this;
    if (reason === NOT_BEGUN) {
      refusalLog.note('tls-not-begun', peer, { port });
      return;
    }
    if (context.config.prefix === 'ssl')
      this.io.audit?.authenticationFailed({ ip: peer, scheme: 'x509', reason });
    // Neither the subject of a certificate nor a duration makes a new cause.
    const cause = reason.replace(/^certificate .* does not name|\d+/g, '');
    refusalLog.note('tls-failed', peer, { port, reason }, cause);
  }
}
