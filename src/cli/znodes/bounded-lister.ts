import type { Client } from '../../client/client.ts';
import { MarshallingError } from '../../client/errors.ts';
import { type Listing, statOf } from './traverse.ts';

/** Fewer names of 1 MiB each stay below a server's limit of 128 MiB for a reply. */
const WIDE_CHILDREN_MIN = 128;
/** A server copies a listing in one step, and its memory may be nearly full. */
const CHILDREN_MAX = 1_000_000;

/** Lists znodes in a tree where one parent may have more names than a reply can hold. */
export class BoundedLister {
  /** The parents that it has reported without their children. */
  readonly unlisted: Set<string> = new Set();
  private readonly zk: Client;
  private lastWide: Promise<unknown> = Promise.resolve();

  constructor(zk: Client) {
    this.zk = zk;
  }

  async list(path: string): Promise<Listing> {
    const stat = await statOf(this.zk, path);
    if (stat.numChildren === 0) return { stat, children: [] };
    if (stat.numChildren < WIDE_CHILDREN_MIN) return this.zk.getChildrenWithStat(path);
    if (stat.numChildren <= CHILDREN_MAX) {
      // One at a time, so that a lost connection points to one parent.
      const attempt = this.lastWide.then(() => this.listOnce(path));
      this.lastWide = attempt.catch(() => {});
      const listing = await attempt;
      if (listing !== null) return listing;
    }
    this.unlisted.add(path);
    return { stat, children: [] };
  }

  /** A server closes the connection at an oversized reply, and the client would ask again. */
  private async listOnce(path: string): Promise<Listing | null> {
    const abort = new AbortController();
    const unsubscribe = this.zk.onState(({ state }) => {
      if (state === 'suspended') abort.abort();
    });
    try {
      return await this.zk.getChildrenWithStat(path, { signal: abort.signal });
    } catch (error) {
      if (abort.signal.aborted || error instanceof MarshallingError) return null;
      throw error;
    } finally {
      unsubscribe();
    }
  }
}
