import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import type { ZooKeeperError } from '../client/errors.ts';
import { awaitTurn, type Contest, tryTurn } from './contender.ts';
import { tooLate, withinLimits } from './deadline.ts';
import { type Grant, HeldNode, runWith } from './grant.ts';

/** Something that some hold while others wait in a line. Made by the recipes that have one. */
export class Lock {
  readonly path: string;
  protected readonly zk: Client;
  private readonly contest: Contest;

  constructor(zk: Client, contest: Contest) {
    this.zk = zk;
    this.path = contest.directory;
    this.contest = contest;
  }

  /**
   * Waits until it is yours, by default for as long as that takes. Throws OperationTimeoutError
   * after `timeoutMs`, and the reason of `signal`: then it has given up its place in the line.
   */
  acquire(options: CallOptions = {}): Promise<Grant> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      return new HeldNode(this.zk, await awaitTurn(this.zk, this.contest, signal));
    });
  }

  /** As {@link acquire}, but null at once if others have it. */
  tryAcquire(options: CallOptions = {}): Promise<Grant | null> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      const turn = await tryTurn(this.zk, this.contest, signal);
      return turn === null ? null : new HeldNode(this.zk, turn);
    });
  }

  /** Acquires it, runs `task`, and releases it whatever comes of that. */
  async run<T>(task: (grant: Grant) => Promise<T> | T, options?: CallOptions): Promise<T> {
    return runWith(await this.acquire(options), task);
  }

  private readonly late = (): ZooKeeperError =>
    tooLate(this.zk, 'acquire', this.path, 'it is held by another owner');
}
