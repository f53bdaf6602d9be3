/**
 * A consumer's znode in the queue's `locks`, which tells it how many consumers are ahead of it.
 *
 * It also keeps out the consumers of version 0.11.0, whose claims are not exclusive. They take
 * turns through a mutex in that directory, and keep a claim only if they still hold the mutex
 * afterwards. A place looks like a contender to them, so later ones wait, and earlier ones are
 * deleted. From then on, and while the place exists, they can keep no new claim.
 */

import { childPath } from '../../../common/base/path.ts';
import { unlessAborted } from '../../../common/io/abort.ts';
import type { Client } from '../../client.ts';
import { NoNodeError, unless } from '../../errors.ts';
import type { CreatedNode } from '../../reply.ts';
import { createOnce, discard, removeInBackground } from '../common/ephemeral.ts';
import type { AclOptions } from '../common/options.ts';
import { UNLIMITED } from '../common/waiting.ts';
import { curatorName } from '../locks/contender-names.ts';
import { MUTEX_NAMES } from '../locks/mutex.ts';
import { FollowedDirectory } from './followed-directory.ts';

const ownName = curatorName('consumer-lock-');
const PLACE = /-consumer-lock-(-?\d{10})$/;
/** Without events, a consumer leaves time to those that have gone until it lists them again. */
const RELIST_MS = 10_000;

export interface Place extends CreatedNode {
  /** Its sequence number. */
  readonly number: string;
}

/** The children of `locks`, each with its sequence number if it is a place. */
class Entries extends Map<string, string | undefined> {
  apply(name: string, exists: boolean): void {
    if (exists) this.set(name, PLACE.exec(name)?.[1]);
    else this.delete(name);
  }
}

export class ConsumerPlaces {
  private readonly zk: Client;
  private readonly path: string;
  private readonly options: AclOptions;
  private readonly directory: FollowedDirectory<Entries>;
  private listedAtMs = 0;

  constructor(zk: Client, path: string, options: AclOptions) {
    this.zk = zk;
    this.path = path;
    this.options = options;
    const build = (names: readonly string[]): Entries =>
      new Entries(names.map((name) => [name, PLACE.exec(name)?.[1]]));
    const following = { path, options, build, onChange: () => {}, needsChanges: false };
    this.directory = new FollowedDirectory(zk, following);
  }

  /** Whether the places are those of now, not those of the last listing. */
  get areCurrent(): boolean {
    return this.directory.isFollowed && !this.directory.isStale;
  }

  /** The numbers of the places, in no order. */
  numbers(): string[] {
    return [...this.directory.names.values()].filter((number) => number !== undefined);
  }

  /** Takes a place. A later read of the items shows every claim that version 0.11.0 keeps. */
  async join(signal: AbortSignal): Promise<Place> {
    const { zk, path, directory } = this;
    const node = { data: zk.processName, ...this.options };
    const creation = createOnce(zk, path, ownName(zk.newId()), node, signal);
    directory.follow();
    try {
      const created = await unlessAborted(creation, signal);
      await this.list(signal);
      const isOld = (name: string): boolean =>
        MUTEX_NAMES.curator.rivals.test(name) && !PLACE.test(name);
      const evict = (name: string): Promise<unknown> =>
        unless(zk.delete(childPath(path, name), { signal, ...UNLIMITED }), NoNodeError);
      await Promise.all([...directory.names.keys()].filter(isOld).map(evict));
      return { ...created, number: PLACE.exec(created.path)?.[1] as string };
    } catch (error) {
      discard(zk, creation);
      throw error;
    }
  }

  /** Lists the places again, unless they are followed or were listed recently. */
  async refresh(signal: AbortSignal): Promise<void> {
    const { zk, directory } = this;
    const isOld = !directory.isFollowed && zk.clock.monotonicMs() - this.listedAtMs > RELIST_MS;
    if (directory.isStale || directory.canBeFollowed || isOld) await this.list(signal);
  }

  leave(place: Place): void {
    if (place.stat.ephemeralOwner === this.zk.sessionId) removeInBackground(this.zk, place);
  }

  /** Removes the watch. */
  stop(): void {
    this.directory.stop();
  }

  private async list(signal: AbortSignal): Promise<void> {
    await this.directory.list(signal);
    this.listedAtMs = this.zk.clock.monotonicMs();
  }
}
