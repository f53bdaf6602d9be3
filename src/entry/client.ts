import type { Client } from '../client/client.ts';
import {
  type ClientOptions as CommonOptions,
  connectClient,
  type GivenOptions,
  openClient,
  type World,
} from '../client/open.ts';
import { type Given, setWarningHandler } from '../client/options.ts';
import { ClientClock, SessionClock } from '../common/io/node/client-clock.ts';
import { ChannelDiagnostics } from '../common/io/node/diagnostics.ts';
import { processName } from '../common/io/node/process/process-name.ts';
import { Dialer, type DialerTls, type DialerTlsSource } from '../common/io/node/sockets/dialer.ts';
import { readTlsOption } from './client-tls.ts';

// One shared list keeps the exports of the two entry points equal.
export * from './client-browser.ts';
export type { DialerTls as TlsOptions };

setWarningHandler((message, code) => process.emitWarning(message, { type: 'QuollWarning', code }));

export interface ClientOptions extends CommonOptions {
  /**
   * TLS to the servers' secure port; `true` trusts the default certificate authorities. A function
   * is called before each connection, and can return renewed certificates.
   */
  readonly tls?: DialerTls | DialerTlsSource | boolean;
}

/** {@link ClientOptions} as `connect` accepts them, also from environment variables. */
export type ConnectOptions = GivenOptions &
  Given<{
    readonly tls?:
      | Given<DialerTls>
      | (() => Given<DialerTls> | Promise<Given<DialerTls>>)
      | boolean;
  }>;

/**
 * Connects to an ensemble and resolves with a client that has a session. `servers` is ZooKeeper's
 * connect string: `host1:2181,host2:2181/chroot`. Rejects with AuthFailedError, with
 * OperationTimeoutError after `connectTimeoutMs`, with the reason of `signal`, and with TypeError
 * for an invalid connect string.
 */
export async function connect(servers: string, options: ConnectOptions = {}): Promise<Client> {
  return connectClient(servers, options, nodeWorld(options));
}

/** As {@link connect}, without waiting: calls wait until there is a session. */
export function open(servers: string, options: ConnectOptions = {}): Client {
  return openClient(servers, options, nodeWorld(options));
}

function nodeWorld(options: ConnectOptions | null): World {
  const network = new Dialer(readTlsOption(options?.tls as ClientOptions['tls']));
  return {
    network,
    usesTls: network.usesTls,
    clock: new ClientClock(),
    sessionClock: new SessionClock(),
    diagnostics: new ChannelDiagnostics(),
    seed: Math.floor(Math.random() * Number.MAX_SAFE_INTEGER),
    processName: processName(),
  };
}
