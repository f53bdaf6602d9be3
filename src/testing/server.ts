import type { SessionOwner } from './client-gate.ts';
import { awaited } from './clock.ts';
import { Member } from './member.ts';
import { Exchange } from './network.ts';
import { checkTestOptions, configOf, newStore, type TestOptions } from './options.ts';
import { eventually } from './waiting.ts';
import { world } from './world.ts';

/** Starts one server in this process, on a free port. */
export async function startServer(options: TestOptions = {}): Promise<TestServer> {
  return awaited(TestServer.start(checkTestOptions('startServer', options)));
}

/** One server for tests. What it has stored survives `kill` and `restart`. */
export class TestServer {
  private readonly member: Member;
  private readonly exchange: Exchange;

  private constructor(member: Member, exchange: Exchange) {
    this.exchange = exchange;
    this.member = member;
  }

  /** @internal */
  static async start(options: TestOptions): Promise<TestServer> {
    const [store, exchange] = [await newStore(options), new Exchange()];
    try {
      const clientPort = options.config?.clientPort ?? (await exchange.reserve(world.network));
      const config = configOf(options, store.dataDir, { clientPort });
      const member = new Member({ id: 1, config, store, exchange, log: options.log });
      await member.start();
      return new TestServer(member, exchange);
    } catch (error) {
      await Promise.all([exchange.close(), store.remove()]);
      throw error;
    }
  }

  /** For `connect`, and for every other client of ZooKeeper. */
  get connectString(): string {
    return `127.0.0.1:${this.port}`;
  }

  get port(): number {
    return this.member.port;
  }

  /** Where its files are; null if they are in memory. */
  get dataDir(): string | null {
    return this.member.directory;
  }

  /** Ends it as SIGKILL would, and with it every connection; sessions live on until they expire. */
  kill(): Promise<void> {
    return awaited(this.member.kill());
  }

  /** Starts it again on the same port with what it had stored, after killing it if it runs. */
  restart(): Promise<void> {
    return awaited(this.member.start());
  }

  /** As SIGSTOP would: it answers nothing until `resume`, and its clock goes on. */
  pause(): void {
    this.member.pause();
  }

  resume(): void {
    this.member.resume();
  }

  /**
   * Ends a session, with its ephemerals, as if its client had been silent for too long; resolves
   * once the client knows, if it is given.
   */
  async expire(session: SessionOwner): Promise<void> {
    await awaited(
      this.exchange.clients.expire(session, (id, wasLive) => expire([this.member], id, wasLive)),
    );
  }

  /** Blocks all traffic between one session's client and the servers, until `heal`. */
  partitionClient(session: SessionOwner): void {
    this.exchange.clients.partition(session);
  }

  /** Ends every partition. */
  heal(): void {
    this.exchange.heal();
  }

  /** Ends the server and removes its data. */
  close(): Promise<void> {
    this.heal();
    return awaited(this.member.remove());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Resolves with whoever has ended it. It is proposed again if the client came back meanwhile. */
export async function expire(
  members: readonly Member[],
  sessionId: bigint,
  wasLive: boolean,
): Promise<Member> {
  const name = `session 0x${sessionId.toString(16)}`;
  let isKnown = wasLive;
  const find = (): Member | null => {
    for (const member of members) {
      const answer = member.expireSession(sessionId);
      if (answer === 'proposed') isKnown = true;
      if (answer !== 'noSession') continue;
      if (isKnown) return member;
      throw new Error(`${name} does not exist: it was closed, has expired or was never created`);
    }
    return null;
  };
  return await eventually(find, () => `no leader is available to expire ${name}`);
}
