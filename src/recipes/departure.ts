import type { Client } from '../client/client.ts';
import {
  BadVersionError,
  NodeExistsError,
  NoNodeError,
  SessionExpiredError,
} from '../client/errors.ts';
import type { ReadOptions } from '../client/operations.ts';
import type { CreatedNode } from '../client/reply.ts';
import type { Stat } from '../protocol/records.ts';
import { removeEphemeral } from './ephemeral.ts';
import { childPath, nameOf } from './paths.ts';
import { acrossSessions, childrenOf, insistently, isSo, UNLIMITED } from './waiting.ts';

/** The znode by which those that wait before a double barrier are let in. */
export const READY = 'ready';

/**
 * The way out of a double barrier. Whoever has the first name stays until the others have gone, and
 * takes `ready` away in one step with its own znode; the others go at once and wait for the first.
 * So Curator does it, too.
 *
 * Only those are waited for that were inside when it began. Who comes again to the next round, or
 * stands before the door, may wait for us.
 */
export class Departure {
  private readonly zk: Client;
  private readonly path: string;
  private readonly ready: string;
  private readonly place: CreatedNode;
  private readonly signal: AbortSignal;

  constructor(zk: Client, path: string, place: CreatedNode, signal: AbortSignal) {
    this.zk = zk;
    this.path = path;
    this.ready = childPath(path, READY);
    this.place = place;
    this.signal = signal;
  }

  /** Resolves when all have left. */
  async run(): Promise<void> {
    while (!(await this.attempt()));
  }

  /** False: somebody has come in when we were the last to go. */
  private async attempt(): Promise<boolean> {
    const { zk, path, ready, place, signal } = this;
    // Somebody may have come in of whom our server has not heard yet.
    await acrossSessions(() => zk.sync(path, { signal, ...UNLIMITED }));
    const sign = await acrossSessions(() => zk.exists(ready, { signal, ...UNLIMITED }));
    if (sign === null) {
      await removeEphemeral(zk, place);
      return true;
    }
    const inside = new Set(await this.children());
    for (;;) {
      const children = await this.children();
      const names = children.filter((name) => name !== READY && inside.has(name)).sort();
      const [first, last] = [names[0], names.at(-1)];
      const own = nameOf(place.path);
      if (first === undefined || last === undefined) {
        if (children.length === 1 && children[0] === READY) await this.cleanUp();
        return true;
      }
      if (first === own && last === own) return this.removeBoth(sign);
      const other = first === own ? last : first;
      const goes = first !== own && names.includes(own);
      if (await this.isOutside(other, sign, goes)) inside.delete(other);
    }
  }

  private children(): Promise<string[]> {
    const { zk, path, signal } = this;
    return acrossSessions(() => childrenOf(zk, path, { signal, ...UNLIMITED }));
  }

  /**
   * False: it was inside, and something has happened to its znode. We go as soon as we know whom to
   * wait for: then the last one can take `ready` away.
   */
  private isOutside(name: string, sign: Stat, goes: boolean): Promise<boolean> {
    const path = childPath(this.path, name);
    const ask = async (how: ReadOptions): Promise<boolean> => {
      const stat = await this.zk.exists(path, how);
      const isOut = stat === null || stat.czxid > sign.mzxid;
      if (!isOut && goes) await removeEphemeral(this.zk, this.place);
      return isOut;
    };
    return isSo(this.zk, { path, ask }, (isOut) => isOut, this.signal);
  }

  private async removeBoth({ version }: Stat): Promise<boolean> {
    const { zk, place, ready } = this;
    try {
      const removal = zk.multi().delete(place.path).delete(ready, { version });
      await insistently(zk, () => removal.commit(UNLIMITED), place.stat.ephemeralOwner);
    } catch (error) {
      if (error instanceof BadVersionError) return false;
      const isGone = error instanceof NoNodeError || error instanceof SessionExpiredError;
      if (!isGone) throw error;
      // One of them had gone: by a first attempt, or by Curator's hand, which takes the sign first.
      await removeEphemeral(zk, place);
    }
    return true;
  }

  /**
   * Who was to take `ready` away has died. Its version alone does not tell whether it is still the
   * one that nobody needs: somebody else may have cleaned up, and a new round have begun. So who
   * creates it writes the parent as well.
   */
  private async cleanUp(): Promise<void> {
    const { zk, path, ready } = this;
    const parent = await acrossSessions(() => zk.exists(path, UNLIMITED));
    const sign = await acrossSessions(() => zk.exists(ready, UNLIMITED));
    const isOver = (await this.children()).length === 1;
    if (parent === null || sign === null || !isOver) return;
    const removal = zk
      .multi()
      .check(path, { version: parent.version })
      .delete(ready, { version: sign.version });
    await acrossSessions(() => unlessOvertaken(removal.commit(UNLIMITED)));
  }
}

/** It is not as it was when we looked: look again. */
export async function unlessOvertaken(commit: Promise<unknown>): Promise<void> {
  try {
    await commit;
  } catch (error) {
    const reasons = [BadVersionError, NodeExistsError, NoNodeError];
    if (!reasons.some((reason) => error instanceof reason)) throw error;
  }
}
