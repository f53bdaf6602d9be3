import type { Connection } from './connection/load.ts';
import type { Client } from '../client/client.ts';
import { connectClient, type World } from '../client/open.ts';
import { NodeClock } from '../io/node/clock.ts';

/** Long enough for a leader election. */
const TIMEOUT_MS = 20_000;
const SESSION_TIMEOUT_MS = 30_000;

/** The server is unreachable or did not grant a session. */
export class ConnectError extends Error {
  override readonly name = 'ConnectError';
}

/** Opens a session on one server, and reports the first failed attempt instead of retrying. */
export function connectOnce(server: string, connection: Connection): Promise<Client> {
  const abort = new AbortController();
  let attempts = 0;
  let reason = 'the server closed the connection without granting a session';
  const network: World['network'] = {
    connect: (peer, open, failed) => {
      // The abort has no effect once the client has a session.
      if (++attempts > 1) queueMicrotask(() => abort.abort(new ConnectError(reason)));
      return connection.network.connect(peer, open, (error) => {
        reason = `cannot reach ${server}: ${error.message}`;
        failed(error);
      });
    },
  };
  const options = {
    ...connection.authentication,
    signal: abort.signal,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    connectTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
  };
  const seed = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
  return connectClient(server, options, {
    network,
    clock: new NodeClock(),
    diagnostics: null,
    seed,
  });
}
