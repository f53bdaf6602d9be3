import { childPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Stat } from '../../../common/protocol/records.ts';
import type { Client } from '../../client.ts';
import type { ReadOptions } from '../../operations.ts';
import type { CreatedNode } from '../../reply.ts';
import type { CallOptions } from '../../session-driver.ts';
import { addSetIfVersion, addVersionBump } from '../common/conditional-writes.ts';
import { waitWithinLimits } from '../common/deadline.ts';
import { type EphemeralOptions, removeInBackground } from '../common/ephemeral.ts';
import { NODE_KEYS, numberArgument, recipeOptions } from '../common/options.ts';
import { checkOrAwaitChange, UNLIMITED } from '../common/waiting.ts';
import { awaitTurn, type Contest, listingGate } from '../locks/contender.ts';
import { DoubleBarrierExit, READY, unlessOvertaken } from './double-barrier-exit.ts';

/**
 * Lets processes start and finish together: `enter` waits until `members` have entered, and `leave`
 * until all have left. More members may enter. The path can be reused once all have left. Curator
 * calls it DistributedDoubleBarrier.
 *
 * Each member has a znode, and the one that finds enough of them writes `ready`. A member is inside
 * if its znode is older than that write, so a `ready` left by crashed members admits no new one.
 */
export class DoubleBarrier {
  readonly path: string;
  private readonly zk: Client;
  private readonly members: number;
  private readonly contest: Contest;
  private readonly ready: string;
  /** Our znode, between `enter` and `leave`. */
  private place: CreatedNode | null = null;
  /** The zxid that created our znode. */
  private czxid = 0;
  private isInside = false;

  constructor(zk: Client, path: string, members: number, options: EphemeralOptions = {}) {
    this.zk = zk;
    this.path = path;
    this.members = numberArgument('DoubleBarrier', 'members', members);
    this.ready = childPath(path, READY);
    this.contest = {
      directory: path,
      own: (id) => `${id}-`,
      gate: () =>
        listingGate(zk, path, async () =>
          this.isInside ? null : (signal) => this.approach(signal),
        ),
      onPlace: ({ stat }) => {
        this.czxid = stat.czxid;
        this.isInside = false;
      },
      ...recipeOptions('DoubleBarrier', options, NODE_KEYS),
    };
  }

  /** A member that gives up, by `timeoutMs` or `signal`, no longer counts. */
  enter(options: CallOptions = {}): Promise<void> {
    return waitWithinLimits(
      this.zk,
      options,
      {
        operation: 'enter',
        path: this.path,
        why: 'not all members have entered',
        outlastsClose: true,
      },
      async (signal) => {
        this.place = await awaitTurn(this.zk, this.contest, signal);
      },
    );
  }

  /** A member that gives up has still left, but the others may take longer. */
  leave(options: CallOptions = {}): Promise<void> {
    const { zk, path, place } = this;
    if (place === null) return Promise.reject(new Error(`${path}: call enter() before leave()`));
    this.place = null;
    const wait = {
      operation: 'leave',
      path,
      why: 'not all members have left',
      outlastsClose: true,
    };
    return waitWithinLimits(zk, options, wait, (signal) =>
      unlessAborted(new DoubleBarrierExit(zk, path, place, signal).run(), signal),
    ).catch((error: unknown) => {
      removeInBackground(zk, place);
      throw error;
    });
  }

  /** Enters, or waits until `ready` is written. */
  private async approach(signal: AbortSignal): Promise<void> {
    const limits = { signal, ...UNLIMITED };
    const ask = (how: ReadOptions): Promise<boolean> => this.tryToEnter(how, limits);
    this.isInside = await checkOrAwaitChange(
      this.zk,
      { path: this.ready, ask },
      (isIn) => isIn,
      signal,
    );
  }

  private async tryToEnter(how: ReadOptions, limits: CallOptions): Promise<boolean> {
    const { zk, path, ready, members } = this;
    for (;;) {
      const sign = await zk.exists(ready, how);
      if (sign !== null && this.czxid < sign.mzxid) return true;
      const names = (await zk.getChildren(path, limits)).filter((name) => name !== READY);
      const enough = names.length < members ? await this.insideBy(sign, names, limits) : names;
      if (enough.length === 0) return false;
      await this.write(sign, enough.slice(0, members), limits);
    }
  }

  /** Returns one member that is inside, if any. That is enough to admit a latecomer. */
  private async insideBy(
    sign: Stat | null,
    names: readonly string[],
    limits: CallOptions,
  ): Promise<string[]> {
    if (sign === null) return [];
    const { zk, path } = this;
    const stats = await Promise.all(names.map((name) => zk.exists(childPath(path, name), limits)));
    const found = names.find((_, i) => (stats[i]?.czxid ?? sign.mzxid) < sign.mzxid);
    return found === undefined ? [] : [found];
  }

  /**
   * Admits all present members, in a transaction that checks that those we counted still exist.
   * Otherwise one of three could give up, and a late `ready` would admit the other two.
   */
  private async write(
    sign: Stat | null,
    enough: readonly string[],
    limits: CallOptions,
  ): Promise<void> {
    const { zk, path, ready, contest } = this;
    const multi = zk.multi();
    for (const name of enough) multi.check(childPath(path, name));
    if (sign !== null) addSetIfVersion(multi, ready, '', sign.version);
    else {
      multi.create(ready, '', contest.acl === undefined ? {} : { acl: contest.acl });
      // A new `ready` restarts at version 0; see DoubleBarrierExit.cleanUp.
      await unlessOvertaken(addVersionBump(zk, multi, path, limits));
    }
    await unlessOvertaken(multi.commit(limits));
  }
}
