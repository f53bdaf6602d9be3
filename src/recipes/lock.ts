import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import type { ZooKeeperError } from '../client/errors.ts';
import type { CreatedNode } from '../client/reply.ts';
import { awaitTurn, type Contest, tryTurn } from './contender.ts';
import { tooLate, withinLimits } from './deadline.ts';
import { type Grant, runWith } from './grant.ts';

/** Something that some hold while others wait in a line. Made by the recipes that have one. */
export class Lock<G extends Grant = Grant> {
  readonly path: string;
  protected readonly zk: Client;
  private readonly contest: Contest;
  private readonly grantOf: (turn: CreatedNode) => G;

  constructor(zk: Client, contest: Contest, grantOf: (turn: CreatedNode) => G) {
    this.grantOf = grantOf;
    this.zk = zk;
    this.path = contest.directory;
    this.contest = contest;
  }

  /**
   * Waits until it is yours, by default for as long as that takes. Throws OperationTimeoutError
   * after `timeoutMs`, and the reason of `signal`: then it has given up its place in the line.
   */
  acquire(options: CallOptions = {}): Promise<G> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      return this.grantOf(await awaitTurn(this.zk, this.contest, signal));
    });
  }

  /** As {@link acquire}, but null at once if others have it. */
  tryAcquire(options: CallOptions = {}): Promise<G | null> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      const turn = await tryTurn(this.zk, this.contest, signal);
      return turn === null ? null : this.grantOf(turn);
    });
  }

  /** Acquires it, runs `task`, and releases it whatever comes of that. */
  async run<T>(task: (grant: G) => Promise<T> | T, options?: CallOptions): Promise<T> {
    return runWith(await this.acquire(options), task);
  }

  private readonly late = (): ZooKeeperError =>
    tooLate(this.zk, 'acquire', this.path, 'it is held by another owner');
}
