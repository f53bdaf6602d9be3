import { Backoff } from '../base/backoff.ts';
import type { Peer } from '../io/network.ts';
import { ask } from './ask.ts';
import type { SessionDriver } from './engine.ts';

const EVERY_MIN_MS = 1_000;
const EVERY_MAX_MS = 60_000;
/** The reply to `isro` of a server that accepts writes. */
const WRITABLE = 'rw';

/**
 * While the client is on a read-only server, searches for a writable one. Like Apache's client, it
 * sends `isro` on separate connections, with exponential backoff.
 */
export class WritableServerSearch {
  private readonly engine: SessionDriver;
  private readonly backoff = new Backoff(EVERY_MIN_MS, EVERY_MAX_MS);
  /** Cancels the next probe. Null while no search is running. */
  private callOff: (() => void) | null = null;

  constructor(engine: SessionDriver) {
    this.engine = engine;
  }

  /** Starts or stops the search. Called on each state change. */
  look(): void {
    const { session } = this.engine;
    if (!session.isReadOnly || session.isClosed) {
      // A leftover timer would keep the process from exiting.
      this.callOff?.();
      this.callOff = null;
    } else if (this.callOff === null) {
      this.backoff.reset();
      this.plan();
    }
  }

  private plan(): void {
    this.callOff = this.engine.clock.after(this.backoff.next(), () => {
      for (const server of this.engine.session.hosts.all) void this.ask(server);
      this.plan();
    });
  }

  private async ask(server: Peer): Promise<void> {
    const { engine } = this;
    const { session, clock } = engine;
    const answer = await ask(engine, server, 'isro');
    if (answer?.text !== WRITABLE || !session.isReadOnly) return;
    session.learnHosts(session.hosts.all, [server], clock.monotonicMs());
    engine.perform();
  }
}
