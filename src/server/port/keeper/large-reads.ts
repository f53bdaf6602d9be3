import { LARGE_READ_HOLD_MS, LARGE_READ_REPEATED_HOLD_MS } from '../../../common/base/limits.ts';
import type { MemoryBudget } from '../../../common/base/memory-budget.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { EventLoopTurn, Flushable } from '../../replica/turn.ts';
import { LargeReadBlockingTimes } from './blocking-times.ts';

/** The connection of a large read. */
export interface ReadOwner {
  readonly remoteAddress: string;
  /** Lets a paused connection try to read again. */
  markDirty(): void;
  close(code: RefusalCode): void;
}

export interface SlicedRead {
  /** The size of the reply so far. */
  readonly replyBytes: number;
  /** The memory that the next slice needs. */
  readonly sliceBytes: number;
  /** Runs one slice. After the last it returns true, and calls `onSent` once the reply is freed. */
  step(onSent: () => void): boolean;
}

interface Hold {
  readonly owner: ReadOwner;
  readonly bytes: number;
  /** Infinite while the read waits for the server, not the server for the client. */
  sinceMs: number;
}

interface Queued {
  readonly owner: ReadOwner;
  readonly read: SlicedRead;
  hasBegun: boolean;
  sinceMs: number;
}

/** Connections that wait, and what they wait for. */
interface Block {
  readonly holds: readonly Pick<Hold, 'owner' | 'sinceMs'>[];
  readonly waiters: readonly ReadOwner[];
}

const WAITING = Number.POSITIVE_INFINITY;

/**
 * Schedules Keeper's reads whose request or reply is too large for one turn. One read runs at a
 * time, a slice per turn. Requests and replies have separate memory budgets, so that requests that
 * wait cannot take the memory that it needs to finish. An address that keeps others waiting goes
 * after them, so it gains nothing by repeating that or by opening more connections.
 */
export class LargeReadScheduler implements Flushable {
  private readonly turn: EventLoopTurn;
  private readonly clock: Clock;
  private readonly memory: MemoryBudget;
  /** Connections that wait for request memory, oldest first. */
  private readonly waiting = new Set<ReadOwner>();
  private readonly requests = new Map<ReadOwner, Hold>();
  /** Requests that have arrived whole and have not begun to run. */
  private readonly bodies = new Map<ReadOwner, Uint8Array>();
  private queue: Queued[] = [];
  private readonly replies = new Set<Hold>();
  private readonly blocking = new LargeReadBlockingTimes();
  private isScheduled = false;

  constructor({ turn, clock }: { turn: EventLoopTurn; clock: Clock }, memory: MemoryBudget) {
    this.turn = turn;
    this.clock = clock;
    this.memory = memory;
  }

  get heldBytes(): number {
    const building = this.queue[0]?.read.replyBytes ?? 0;
    return sum(this.requests.values()) + building + sum(this.replies);
  }

  /** Reserves memory for a request. If there is none, `owner` is woken when some is freed. */
  reserve(owner: ReadOwner, bytes: number): boolean {
    this.waiting.add(owner);
    const fits = sum(this.requests.values()) + bytes <= this.memory.keeperRequestBytes;
    if (this.firstWaiting !== owner || !fits) return false;
    this.waiting.delete(owner);
    this.requests.set(owner, { owner, bytes, sinceMs: this.clock.monotonicMs() });
    this.wakeFirst();
    return true;
  }

  /** Keeps a request's body while its header passes the pipeline, which would copy the body. */
  received(owner: ReadOwner, body: Uint8Array): void {
    this.bodies.set(owner, body);
    const hold = this.requests.get(owner);
    if (hold !== undefined) hold.sinceMs = WAITING;
  }

  bodyOf(owner: ReadOwner): Uint8Array | undefined {
    return this.bodies.get(owner);
  }

  run(owner: ReadOwner, read: SlicedRead): void {
    this.bodies.delete(owner);
    this.queue.push({ owner, read, hasBegun: false, sinceMs: WAITING });
    this.schedule();
  }

  /** Forgets the request of `owner`. A finished reply is freed with the connection's output. */
  drop(owner: ReadOwner): void {
    this.waiting.delete(owner);
    this.requests.delete(owner);
    this.bodies.delete(owner);
    this.queue = this.queue.filter((queued) => queued.owner !== owner);
    this.wakeFirst();
    this.schedule();
  }

  /**
   * Call it every `elapsedMs`. Returns the connections that have kept other large reads waiting for
   * too long.
   */
  sweep(nowMs: number, elapsedMs: number): ReadOwner[] {
    const { blocking } = this;
    const blocks = this.blocks();
    const blockers = blocks.flatMap(({ holds, waiters }) => {
      const addresses = new Set(waiters.map(addressOf));
      const blocksOthers = (address: string): boolean =>
        addresses.size > Number(addresses.has(address));
      return holds.map(({ owner }) => owner.remoteAddress).filter(blocksOthers);
    });
    blocking.advance(elapsedMs, new Set(blockers));
    const late = blocks.flatMap(({ holds, waiters }) => {
      const next = blocking.least(waiters, addressOf);
      if (next === undefined) return [];
      return holds.filter(({ owner, sinceMs }) => {
        const excessMs = blocking.of(owner.remoteAddress) - blocking.of(next.remoteAddress);
        const isRepeated = excessMs > LARGE_READ_HOLD_MS;
        return nowMs - sinceMs > (isRepeated ? LARGE_READ_REPEATED_HOLD_MS : LARGE_READ_HOLD_MS);
      });
    });
    // The order may have changed.
    this.wakeFirst();
    this.schedule();
    return [...new Set(late.map(({ owner }) => owner))];
  }

  private blocks(): Block[] {
    const { queue } = this;
    const [head] = queue;
    const waiting = [...this.waiting];
    const requests = { holds: [...this.requests.values()], waiters: waiting };
    if (head === undefined) return [requests];
    const all = [...queue.map(({ owner }) => owner), ...waiting];
    if (this.fits(head.read)) return [requests, { holds: [head], waiters: all.slice(1) }];
    return [requests, { holds: [...this.replies], waiters: all }];
  }

  flush(): void {
    this.isScheduled = false;
    const head = this.chooseHead();
    if (head === undefined) return;
    const { owner, read } = head;
    if (!this.fits(read)) {
      head.sinceMs = WAITING;
      return;
    }
    const nowMs = this.clock.monotonicMs();
    head.hasBegun = true;
    head.sinceMs = Math.min(head.sinceMs, nowMs);
    const reply = { owner, bytes: 0, sinceMs: nowMs };
    this.replies.add(reply);
    const isDone = read.step(() => {
      this.replies.delete(reply);
      this.schedule();
    });
    if (isDone) {
      reply.bytes = read.replyBytes;
      this.drop(owner);
    } else {
      this.replies.delete(reply);
      this.schedule();
    }
  }

  /** Alone, a read always runs, and fails by itself if its reply exceeds the budget. */
  private fits({ replyBytes, sliceBytes }: SlicedRead): boolean {
    const unsent = sum(this.replies);
    return unsent === 0 || unsent + replyBytes + sliceBytes <= this.memory.keeperReplyBytes;
  }

  /** Moves the read that runs next to the front of the queue. */
  private chooseHead(): Queued | undefined {
    const [first] = this.queue;
    if (first?.hasBegun) return first;
    const head = this.blocking.least(this.queue, ({ owner }) => owner.remoteAddress);
    if (head !== undefined && head !== first)
      this.queue = [head, ...this.queue.filter((queued) => queued !== head)];
    return head;
  }

  private get firstWaiting(): ReadOwner | undefined {
    return this.blocking.least(this.waiting, addressOf);
  }

  private wakeFirst(): void {
    this.firstWaiting?.markDirty();
  }

  private schedule(): void {
    if (this.isScheduled || this.queue.length === 0) return;
    this.isScheduled = true;
    this.turn.add(this);
  }
}

function addressOf({ remoteAddress }: ReadOwner): string {
  return remoteAddress;
}

function sum(holds: Iterable<{ readonly bytes: number }>): number {
  let total = 0;
  for (const { bytes } of holds) total += bytes;
  return total;
}
