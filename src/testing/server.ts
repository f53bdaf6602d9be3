import type { SessionOwner } from './client-gate.ts';
import { awaited } from './clock.ts';
import { expire } from './expire.ts';
import { TestMember } from './member.ts';
import { EnsembleNetwork } from './network.ts';
import { checkTestOptions, configOf, type TestOptions } from './options.ts';
import { newStore } from './storage.ts';
import { world } from './world.ts';

/** Starts one server in this process, on a free port. */
export async function startServer(options: TestOptions = {}): Promise<TestServer> {
  return awaited(TestServer.start(checkTestOptions('startServer', options)));
}

/** One server for tests. What it has stored survives `kill` and `restart`. */
export class TestServer {
  private readonly member: TestMember;
  private readonly ensembleNetwork: EnsembleNetwork;

  private constructor(member: TestMember, ensembleNetwork: EnsembleNetwork) {
    this.ensembleNetwork = ensembleNetwork;
    this.member = member;
  }

  /** @internal */
  static async start(options: TestOptions): Promise<TestServer> {
    const store = await newStore(options.data);
    const ensembleNetwork = new EnsembleNetwork();
    try {
      const clientPort =
        options.config?.clientPort ?? (await ensembleNetwork.reserve(world.network));
      const config = configOf(options, store.dataDir, { clientPort });
      const member = new TestMember({ id: 1, config, store, ensembleNetwork, log: options.log });
      await member.start();
      return new TestServer(member, ensembleNetwork);
    } catch (error) {
      await Promise.all([ensembleNetwork.close(), store.remove()]);
      throw error;
    }
  }

  /** The address, for any ZooKeeper client. */
  get connectString(): string {
    return `127.0.0.1:${this.port}`;
  }

  get port(): number {
    return this.member.port;
  }

  /** The data directory; null if the data is in memory. */
  get dataDir(): string | null {
    return this.member.directory;
  }

  /** Kills it like SIGKILL. Its connections close, and its sessions last until they expire. */
  kill(): Promise<void> {
    return awaited(this.member.kill());
  }

  /** Restarts it with the same port and data, and kills it first if it is running. */
  restart(): Promise<void> {
    return awaited(this.member.start());
  }

  /** Pauses it like SIGSTOP: it answers nothing until `resume`, and its clock keeps running. */
  pause(): void {
    this.member.pause();
  }

  resume(): void {
    this.member.resume();
  }

  /**
   * Expires a session and deletes its ephemerals. If a client is given, resolves when it has
   * noticed.
   */
  async expire(session: SessionOwner): Promise<void> {
    await awaited(
      this.ensembleNetwork.clients.expire(session, (id, wasLive) =>
        expire([this.member], id, wasLive),
      ),
    );
  }

  /** Blocks all traffic between one session's client and the servers, until `heal`. */
  partitionClient(session: SessionOwner): void {
    this.ensembleNetwork.clients.partition(session);
  }

  /** Ends every partition. */
  heal(): void {
    this.ensembleNetwork.heal();
  }

  /** Stops the server and removes its data. */
  close(): Promise<void> {
    this.heal();
    return awaited(this.member.remove());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
