import { addressText } from '../../common/base/format.ts';
import type { Peer } from '../../common/io/network.ts';
import { Dialer } from '../../common/io/node/sockets/dialer.ts';
import { askWord } from '../connection/ask-word.ts';
import { connectOnce } from '../connection/connect-once.ts';
import type { ConnectionSettings } from '../connection/load.ts';
import type { StatusHost } from './probe.ts';

/** Long enough for a busy server to accept a connection, and far below its handshake timeout. */
const WAIT_MS = 1_500;
const TIMEOUTS = { connectTimeoutMs: 5_000, requestTimeoutMs: 5_000 };

export function statusHost(connection: ConnectionSettings): StatusHost {
  return {
    ask: (server, word) => askWord(connection.network, server, word),
    closesAtOnce,
    readConfig: async (server) => {
      const zk = await connectOnce(addressText(server), connection, TIMEOUTS);
      try {
        return { text: (await zk.getConfig()).data, sessionId: zk.sessionId };
      } finally {
        await zk.close();
      }
    },
  };
}

/**
 * Whether the server closes a connection on which nothing was sent. A connection limit does that,
 * whereas a TLS mismatch shows only after the first bytes.
 */
function closesAtOnce(server: Peer): Promise<boolean> {
  return new Promise((resolve) => {
    const finish = (isClosed: boolean): void => {
      clearTimeout(timer);
      resolve(isClosed);
      close();
    };
    const timer = setTimeout(() => finish(false), WAIT_MS);
    let close = new Dialer(null).connect(
      server,
      (stream) => {
        close = () => stream.destroy();
        return { onData: () => {}, onDrain: () => {}, onClose: () => finish(true) };
      },
      () => finish(false),
    );
  });
}
