/** The program of an I/O thread (`quoll.ioThreads`). */
import { NodeClock } from '../io/node/clock.ts';
import { ownThread } from '../io/node/thread.ts';
import { runIoThread } from '../io/node/threads/io-thread.ts';
import type { FromIoThread } from '../io/node/threads/messages.ts';
import { ThreadTlsAcceptor } from '../security/tls/thread-tls.ts';

const thread = ownThread();
const tls = new ThreadTlsAcceptor(new NodeClock(), (address, reason) =>
  thread.send({ address, reason } satisfies FromIoThread),
);
runIoThread(thread, tls);
