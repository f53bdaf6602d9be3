import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { Listeners } from '../client/listeners.ts';
import { unlessAborted } from '../client/within.ts';
import type { Background } from './background.ts';
import { candidacy } from './candidacy.ts';
import { lineAt } from './contender.ts';
import { awaitCleanup, tooLate, withinLimits } from './deadline.ts';
import type { Holding } from './grant.ts';
import { curatorName, kazooName } from './line.ts';
import type { LockOptions } from './mutex.ts';
import { LOCK_KEYS, recipeOptions } from './options.ts';
import { type Participant, participantsOf } from './participants.ts';
import { firstOf } from './waiting.ts';

export const LATCH_NAMES: RegExp = /(?:latch-|__lock__)(-?\d{10})$/;
const OWN = { curator: curatorName('latch-'), kazoo: kazooName('__lock__') };

/**
 * Keeps one of several processes the leader, from `start` to `close`. Who leads does so until it
 * closes, or loses its session; then the next in line leads, and the old one stands again. `data`
 * is what others see of it: its id, for Curator's LeaderLatch.
 */
export class LeaderLatch {
  readonly path: string;
  private readonly zk: Client;
  private readonly candidacy: Background;
  private readonly listeners = new Listeners<boolean>();
  /** Those that wait for a change of any kind. */
  private readonly waiters = new Listeners<void>();
  private held: Holding | null = null;

  constructor(zk: Client, path: string, options: LockOptions = {}) {
    const { names = 'curator', ...node } = recipeOptions('LeaderLatch', options, LOCK_KEYS);
    this.zk = zk;
    this.path = path;
    const contest = lineAt(zk, path, { own: OWN[names], rivals: LATCH_NAMES }, node);
    this.candidacy = candidacy(zk, contest, async (leadership) => {
      this.changed(leadership);
      await firstOf([leadership.signal]);
      this.changed(null);
    });
    this.candidacy.stops.add(() => this.waiters.tell());
  }

  /** Resolves when it stands for election, and rejects if it can't. */
  async start(options?: CallOptions): Promise<this> {
    await this.candidacy.start(options);
    return this;
  }

  /** Whether it leads for certain, by the clock, at this moment. */
  get isLeader(): boolean {
    return this.held?.isHeld === true;
  }

  /**
   * With the fencing token, and the signal that fires before another can lead; null: it does not.
   */
  get leadership(): Holding | null {
    return this.isLeader ? this.held : null;
  }

  /**
   * Waits until it leads, by default for as long as that takes. Rejects when it is closed, or the
   * client is.
   */
  leading(options: CallOptions = {}): Promise<Holding> {
    const late = (): Error =>
      tooLate(this.zk, 'leading', this.path, 'another candidate is the leader');
    return withinLimits(this.zk, options, late, async (signal) => {
      while (this.held?.isHeld !== true) {
        this.candidacy.throwIfStopped('leading');
        let stop = (): void => {};
        const changed = new Promise<void>((resolve) => {
          stop = this.waiters.add(resolve);
        });
        await unlessAborted(changed, signal).finally(stop);
      }
      return this.held;
    });
  }

  /** Calls back with true when it begins to lead, and with false when it ends. */
  onChange(listener: (isLeader: boolean) => void): () => void {
    return this.listeners.add(listener);
  }

  /** The leader first, then those that stand in line. */
  participants(options?: CallOptions): Promise<Participant[]> {
    return participantsOf(this.zk, this.path, LATCH_NAMES, options);
  }

  /**
   * Gives up the leadership, or the place in the line. The leadership's signal fires first.
   */
  close(options?: CallOptions): Promise<void> {
    return awaitCleanup(this.zk, 'close', this.path, this.candidacy.close(), options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private changed(held: Holding | null): void {
    this.held = held;
    this.listeners.tell(held !== null);
    this.waiters.tell();
  }
}
