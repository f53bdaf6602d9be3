import type { Client } from '../../client/client.ts';
import { parseConnectString } from '../../client/connect-string.ts';
import { LoginError } from '../../client/connection-error.ts';
import { AuthFailedError } from '../../client/errors.ts';
import { type ClientOptions, openClient, type World } from '../../client/open.ts';
import { NodeClock } from '../../common/io/node/clock.ts';
import { processName } from '../../common/io/node/process/process-name.ts';
import { Dialer } from '../../common/io/node/sockets/dialer.ts';
import type { Terminal } from '../terminal.ts';
import type { ConnectionSettings } from './load.ts';
import { TLS_OPTIONS, withMissingOption } from './missing-option.ts';
import { credentialAdder, tlsFailurePrinter } from './reconnects.ts';

/** Long enough for a leader election. */
const TIMEOUT_MS = 20_000;
const SESSION_TIMEOUT_MS = 30_000;

/** The server is unreachable or did not grant a session. */
export class ConnectError extends Error {
  override readonly name = 'ConnectError';
}

export interface ConnectOptions extends ClientOptions {
  readonly retry?: boolean;
  /** Gets the TLS errors of later attempts to reconnect. */
  readonly terminal?: Terminal;
}

/** Opens a session. Tries each server of the connect string once, unless `retry` is set. */
export async function connectOnce(
  server: string,
  connection: ConnectionSettings,
  { retry = false, terminal, ...overrides }: ConnectOptions = {},
): Promise<Client> {
  let attemptsMax = retry ? Number.POSITIVE_INFINITY : parseConnectString(server).hosts.length;
  const abort = new AbortController();
  let attempts = 0;
  const tls = connection.network instanceof Dialer && connection.network.usesTls;
  const needed = tls ? 'a certificate that it trusts (--tls-cert)' : TLS_OPTIONS;
  let reason = `the server closed the connection without granting a session; it may have no leader, be at its connection limit, or require ${needed}. "quoll status" tells which`;
  let opened: Client | null = null;
  let onReconnect = (): void => {};
  const network: World['network'] = {
    connect: (peer, open, failed) => {
      // Not at once, because the client is in the middle of a step.
      queueMicrotask(onReconnect);
      const failure = opened?.connectionError;
      if (failure?.kind === 'tls')
        reason = `cannot reach ${server}: ${withMissingOption(failure.cause, tls)}`;
      // After a refused Kerberos ticket, the client limits its own attempts and reports why.
      if (failure?.kind === 'authentication') attemptsMax = Number.POSITIVE_INFINITY;
      // The abort has no effect once the client has a session.
      if (++attempts > attemptsMax) queueMicrotask(() => abort.abort(new ConnectError(reason)));
      return connection.network.connect(peer, open, (error) => {
        reason = `cannot reach ${server}: ${withMissingOption(error, tls)}`;
        failed(error);
      });
    },
  };
  const { auth = [], currentAuth = () => auth, hint, ...sasl } = connection.authentication;
  const options = {
    ...sasl,
    signal: abort.signal,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    connectTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
    ...overrides,
  };
  const client = openClient(server, options, { ...worldOn(network), usesTls: tls });
  opened = client;
  const limits = { signal: options.signal, timeoutMs: options.connectTimeoutMs };
  await client.connected(limits).catch(async (error: unknown) => {
    await client.close();
    if (hint === undefined || !(error instanceof AuthFailedError)) throw error;
    const why = error.cause instanceof LoginError ? error.cause.message : hint;
    throw new ConnectError(`authentication failed; ${why}`, { cause: error });
  });
  const addCredentials = credentialAdder(client, currentAuth);
  const printTlsFailure = tls && terminal ? tlsFailurePrinter(client, terminal) : null;
  onReconnect = () => {
    printTlsFailure?.();
    // After a timeout, the next attempt adds them again. A rejection closes the client.
    addCredentials().catch(() => {});
  };
  try {
    // Unlike the `auth` option, this waits for the result before the command sends anything.
    await addCredentials();
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

function worldOn(network: World['network']): World {
  const seed = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
  return { network, clock: new NodeClock(), diagnostics: null, seed, processName: processName() };
}
