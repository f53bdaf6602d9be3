import type { Client } from '../client/client.ts';
import type { Encodable } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import {
  ConnectionLossError,
  NodeExistsError,
  NoNodeError,
  NotReadOnlyError,
  SessionExpiredError,
} from '../client/errors.ts';
import { Listeners } from '../client/listeners.ts';
import { unlessAborted } from '../client/within.ts';
import type { Stat } from '../protocol/records.ts';
import { Background } from './background.ts';
import { encodeValue } from './codecs.ts';
import { awaitCleanup, tooLate, withinLimits } from './deadline.ts';
import { type EphemeralOptions, makeDirectory, untilGone } from './ephemeral.ts';
import { NODE_KEYS, recipeOptions } from './options.ts';
import { parentPath } from './paths.ts';
import { isRefusedForNow, persistently, UNLIMITED } from './waiting.ts';

export interface PersistentNodeOptions extends EphemeralOptions {
  /** The mode of parents that have to be created. Default: `container`. */
  readonly parents?: 'container' | 'persistent';
}

/** What the znode is to have, since a call of `set`. */
interface Content {
  readonly data: Encodable<'bytes'>;
  /** Of the call; 0: what it began with. */
  readonly number: number;
  /** By the caller of `set`. */
  isAwaited: boolean;
  /** Why a server has refused it for good. */
  refusal: Error | null;
}

/** After these the next look shows what has to be done: somebody was faster, or it was done. */
const SHOWN_BY_A_LOOK = [ConnectionLossError, NodeExistsError, NoNodeError] as const;

/**
 * An ephemeral znode that is there from `start` to `close`: when its session is lost, or somebody
 * deletes it, it comes back. If there is one already, of a process that has just died for example,
 * it waits until that goes.
 *
 * All writes are made in the background, one at a time, so that one whose answer is lost can't be
 * taken for another.
 */
export class PersistentNode {
  readonly path: string;
  /** Resolves when nobody keeps it up any more: it was closed, or the client was. */
  readonly ended: Promise<void>;
  private readonly zk: Client;
  private readonly options: PersistentNodeOptions;
  private readonly background: Background;
  private stopListening: (() => void) | null = null;
  private calls = 0;
  private wanted: Content;
  /** The newest that a server has taken. What comes after it may be refused: then this stays. */
  private taken: Content;
  /** Between those two, the oldest first: the next to be wanted if the newest is refused. */
  private superseded: Content[] = [];
  /** Nobody knows what the znode has: a write may have been carried out, or none has been made. */
  private isInDoubt = true;
  private hasSent = false;
  /** The session of the znode that was seen last; 0: there was none, or it has changed since. */
  private owner = 0n;
  private wake: () => void = () => {};
  /** Told when a write has been taken or refused, and at the end. */
  private readonly outcomes: Listeners<void> = new Listeners();

  constructor(zk: Client, path: string, options: PersistentNodeOptions = {}) {
    this.zk = zk;
    this.path = path;
    this.options = recipeOptions('PersistentNode', options, [...NODE_KEYS, 'parents']);
    this.wanted = { data: this.options.data ?? '', number: 0, isAwaited: false, refusal: null };
    this.taken = this.wanted;
    this.background = new Background(
      zk,
      path,
      () => this.tend(),
      () => this.cleanUp(),
    );
    this.ended = this.background.ended;
    this.background.stops.add(() => {
      this.wake();
      this.outcomes.tell();
    });
  }

  /** Resolves with itself when the znode is there, and this client's. Rejects if it can't be. */
  async start(options: CallOptions = {}): Promise<this> {
    await this.background.start(options);
    return this;
  }

  /**
   * Writes other data, which the znode also has whenever it comes back. Resolves when it is there
   * with this data, or with what was set after it. Where a server refuses this data for good,
   * because it is too long for example, this throws why, and the znode keeps what it had. Throws
   * ClosedError if it is closed before, or the client is.
   */
  set(data: Encodable<'bytes'>, options: CallOptions = {}): Promise<void> {
    const late = (): Error => tooLate(this.zk, 'set', this.path);
    return withinLimits(this.zk, options, late, async (signal) => {
      this.background.throwIfStopped('set');
      // Rejects streams, which could not be sent again when the znode is recreated.
      const content = this.want(encodeValue(data, undefined));
      try {
        await this.settled(content, signal);
      } finally {
        content.isAwaited = false;
      }
    });
  }

  /** Deletes it, for good. */
  close(options?: CallOptions): Promise<void> {
    const closed = this.background.close().then(() => this.cleanUp());
    return awaitCleanup(this.zk, 'close', this.path, closed, options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async cleanUp(): Promise<void> {
    this.stopListening?.();
    this.stopListening = null;
    this.owner = 0n;
    this.zk.unwatch(this.path, this.noticed);
    // Without a session there is none of ours, whatever was sent.
    if (!this.hasSent || this.zk.sessionId === 0n) return;
    await untilGone(this.zk, this.zk.sessionId, () => this.remove());
    this.hasSent = false;
  }

  /**
   * Looks each time: another's may have taken the place of ours. A server that lags behind the one
   * that made it would not show it. A read-only one of Apache ZooKeeper refuses to sync, and its
   * sessions have no ephemerals.
   */
  private async remove(): Promise<void> {
    try {
      await this.zk.sync(this.path, UNLIMITED);
    } catch (error) {
      if (error instanceof NotReadOnlyError) return;
      throw error;
    }
    const stat = await this.zk.exists(this.path, UNLIMITED);
    if (stat?.ephemeralOwner === this.zk.sessionId) await this.zk.delete(this.path, UNLIMITED);
  }

  private want(data: Encodable<'bytes'>): Content {
    this.calls += 1;
    if (this.wanted !== this.taken) this.superseded.push(this.wanted);
    this.superseded = this.superseded.filter(({ isAwaited }) => isAwaited);
    this.wanted = { data, number: this.calls, isAwaited: true, refusal: null };
    this.wake();
    return this.wanted;
  }

  private async settled(content: Content, signal: AbortSignal): Promise<void> {
    while (this.taken.number < content.number) {
      if (content.refusal !== null) throw content.refusal;
      this.background.throwIfStopped('set');
      let stop = (): void => {};
      const outcome = new Promise<void>((resolve) => {
        stop = this.outcomes.add(resolve);
      });
      await unlessAborted(outcome, signal).finally(stop);
    }
  }

  private readonly noticed = (): void => {
    this.owner = 0n;
    this.wake();
  };

  /** Not any more as soon as the session is lost: the next may find another's in its place. */
  private get isOurs(): boolean {
    return this.owner !== 0n && this.owner === this.zk.sessionId;
  }

  private get isBehind(): boolean {
    return this.isInDoubt || this.taken !== this.wanted;
  }

  /** Does what has to be done about the znode, or waits until it changes, or what it is to have. */
  private async tend(): Promise<void> {
    this.stopListening ??= this.zk.onState(() => this.wake());
    if (this.isOurs && this.isBehind) await this.write();
    const woken = new Promise<void>((resolve) => {
      this.wake = resolve;
    });
    const stat = await this.look();
    this.owner = stat?.ephemeralOwner ?? 0n;
    if (stat === null) await this.create();
    else if (!this.isOurs || !this.isBehind) {
      if (this.isOurs) this.background.up();
      if (!this.background.closing.aborted) await woken;
    }
  }

  private async look(): Promise<Stat | null> {
    const options = { watch: this.noticed, signal: this.background.closing, ...UNLIMITED };
    try {
      return (await persistently(() => this.zk.getData(this.path, options))).stat;
    } catch (error) {
      if (error instanceof NoNodeError) return null;
      throw error;
    }
  }

  private write(): Promise<void> {
    const limits = { signal: this.background.closing, ...UNLIMITED };
    return this.send((data) => this.zk.setData(this.path, data, limits));
  }

  private async create(): Promise<void> {
    if (this.background.closing.aborted) return;
    const acl = this.options.acl === undefined ? {} : { acl: this.options.acl };
    const how = {
      mode: 'ephemeral',
      ...acl,
      signal: this.background.closing,
      ...UNLIMITED,
    } as const;
    await this.send(async (data) => {
      try {
        await this.zk.create(this.path, data, how);
      } catch (error) {
        if (error instanceof NoNodeError) {
          await makeDirectory(this.zk, parentPath(this.path), acl, this.options.parents);
        }
        throw error;
      }
    });
  }

  private async send(write: (data: Encodable<'bytes'>) => Promise<unknown>): Promise<void> {
    const content = this.wanted;
    this.hasSent = true;
    try {
      await write(content.data);
      this.taken = content;
      this.superseded = this.superseded.filter(({ number }) => number > content.number);
      this.isInDoubt = false;
    } catch (error) {
      this.failed(content, error);
    }
    this.outcomes.tell();
  }

  /** Throws what may be over after a while: then the background tries again. */
  private failed(content: Content, error: unknown): void {
    const isShown = SHOWN_BY_A_LOOK.some((one) => error instanceof one);
    const isOver = error instanceof SessionExpiredError || this.background.closing.aborted;
    if (isShown || isOver || isRefusedForNow(error)) {
      this.isInDoubt = true;
      if (!isShown) throw error;
    } else if (content !== this.taken) {
      content.refusal = error as Error;
      this.superseded = this.superseded.filter((one) => one !== content);
      if (this.wanted === content) this.wanted = this.superseded.pop() ?? this.taken;
    } else if (this.isOurs) {
      // It is there, and may not be written, by its ACL for example: what it has has to do.
      this.isInDoubt = false;
    } else throw error;
  }
}
