/**
 * The names of a directory's children: one listing, and then the events of a recursive watch. So a
 * consumer learns of a change without a request, however long the queue is and however many wait.
 *
 * An ACL can hide events, so `verify` compares the copy with the directory's stat. Its `cversion`
 * counts every creation and deletion of a child. If the copy has had as many events, it has had
 * them all. ZooKeeper 3.5 has no such watch, and there a change only makes the copy stale.
 */

import { nameOf, parentPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import type { WatchEvent } from '../../core/watch-table.ts';
import { NoNodeError, unless } from '../../errors.ts';
import type { NodeChildren } from '../../reply.ts';
import type { Watch } from '../../watch.ts';
import { makeDirectory } from '../common/ephemeral.ts';
import type { AclOptions } from '../common/options.ts';
import { UNLIMITED } from '../common/waiting.ts';

export interface Names {
  readonly size: number;
  apply(name: string, exists: boolean): void;
}

export interface Following<N extends Names> {
  readonly path: string;
  readonly options: AclOptions;
  readonly build: (names: readonly string[]) => N;
  readonly onChange: () => void;
  /** Whether a change makes the copy stale if there is no recursive watch. */
  readonly needsChanges: boolean;
}

/** The directory's stat, as the listing and the later events imply it. */
interface Version {
  /** Null if the events do not tell it, or if `cversion` may be wrong. `verify` then fails. */
  czxid: number | null;
  cversion: number;
  /** Null after an event without a zxid, as before ZooKeeper 3.9. */
  pzxid: number | null;
}

/** Its methods must not overlap. */
export class FollowedDirectory<N extends Names> {
  names: N;
  /** Whether `names` needs a `list`. */
  isStale = true;
  /** Whether a recursive watch updates `names`. */
  isFollowed = false;
  private readonly zk: Client;
  private readonly following: Following<N>;
  private watch: Promise<Watch | null> | null = null;
  /** The events that have arrived since a listing was sent. Null if none is in flight. */
  private early: WatchEvent[] | null = null;
  private version: Version = { czxid: 0, cversion: 0, pzxid: 0 };
  /** The last change that the listing shows. */
  private listedZxid = 0;

  constructor(zk: Client, following: Following<N>) {
    this.zk = zk;
    this.following = following;
    this.names = following.build([]);
  }

  /** Whether a `list` would set a watch that was not known to be possible before. */
  get canBeFollowed(): boolean {
    return this.watch === null && this.zk.hasSeenEventZxid;
  }

  /** Begins to set the watch, so that a later `list` need not wait for it. It may overlap. */
  follow(): void {
    if (this.watch !== null) return;
    this.isStale = true;
    this.watch = this.startWatch();
  }

  /** Lists the directory, which it creates if it is missing. */
  async list(signal: AbortSignal): Promise<void> {
    this.follow();
    await unlessAborted(this.watch as Promise<unknown>, signal);
    const early: WatchEvent[] = [];
    this.early = early;
    this.isStale = false;
    try {
      const { children, stat } = await this.read(signal);
      this.names = this.following.build(children);
      this.version = { czxid: stat.czxid, cversion: stat.cversion, pzxid: stat.pzxid };
      this.listedZxid = stat.pzxid;
    } catch (error) {
      this.isStale = true;
      throw error;
    } finally {
      this.early = null;
    }
    for (const event of early) this.apply(event);
    // An event that the listing shows already leaves the names right, but is counted twice.
    if (early.some(({ zxid }) => zxid === null)) this.version.czxid = null;
  }

  /**
   * Whether the copy has had every change so far. If it has missed one, it becomes stale. Neither
   * is known if a later event has overtaken the handling of the reply.
   */
  async verify(signal: AbortSignal): Promise<boolean> {
    const before = this.version.cversion;
    const stat = await this.zk.exists(this.following.path, { signal, ...UNLIMITED });
    const { czxid, cversion, pzxid } = this.version;
    const mayBeOvertaken =
      pzxid === null
        ? stat?.czxid === czxid && cversion !== before && stat.cversion <= cversion
        : stat !== null && stat.pzxid < pzxid;
    if (mayBeOvertaken) return false;
    const isSame = stat === null || (stat.czxid === czxid && stat.cversion === cversion);
    if (!isSame || this.names.size !== (stat?.numChildren ?? 0)) this.isStale = true;
    return !this.isStale;
  }

  /** Removes the watches. The next `list` sets them again. */
  stop(): void {
    this.zk.unwatch(this.following.path, this.invalidate);
    // The queue works without the watch, so its failures only cost speed.
    void this.watch?.then((opened) => opened?.close()).catch(() => {});
    this.watch = null;
    this.isFollowed = false;
    this.invalidate();
  }

  private readonly invalidate = (): void => {
    this.isStale = true;
    this.following.onChange();
  };

  private async read(signal: AbortSignal): Promise<NodeChildren> {
    const { zk } = this;
    const { path, options, needsChanges } = this.following;
    const limits = { signal, ...UNLIMITED };
    const how = needsChanges && !this.isFollowed ? { watch: this.invalidate, ...limits } : limits;
    for (;;) {
      const listing = await unless(zk.getChildrenUnlimited(path, how), NoNodeError);
      if (listing !== null) return listing;
      await makeDirectory(zk, path, { ...options, ...limits });
    }
  }

  /** Null if the server lacks or refuses it, or if it is stopped first. */
  private startWatch(): Promise<Watch | null> {
    const onEvent = (event: WatchEvent): void => {
      if (watch !== this.watch) return;
      if (this.early === null) this.apply(event);
      else this.early.push(event);
    };
    const how = { recursive: true, onEvent, ...UNLIMITED };
    const open = async (isPossible: boolean): Promise<Watch | null> => {
      if (watch !== this.watch) return null;
      if (!isPossible) {
        // An event may yet show that the server has such watches.
        this.watch = null;
        return null;
      }
      const opened = await this.zk.watch(this.following.path, how);
      if (watch === this.watch) this.isFollowed = true;
      return opened;
    };
    const watch = this.zk
      .hasRecursiveWatches()
      .then(open)
      .catch(() => null);
    return watch;
  }

  private apply({ type, path, zxid }: WatchEvent): void {
    const { following, version } = this;
    const isNew = zxid === null || zxid > this.listedZxid;
    if (type === 'resync') this.invalidate();
    else if (this.isStale || !isNew || (type !== 'created' && type !== 'deleted')) return;
    else if (path === following.path) {
      // The server removes an empty container, and the next `put` creates it again.
      this.names = following.build([]);
      this.version = { czxid: zxid, cversion: 0, pzxid: zxid };
    } else if (parentPath(path) === following.path) {
      this.names.apply(nameOf(path), type === 'created');
      version.cversion = (version.cversion + 1) | 0;
      version.pzxid = zxid;
      following.onChange();
    }
  }
}
