import type { Client } from '../../client.ts';
import type { CallOptions } from '../../session-driver.ts';
import { withOneDeadline } from '../../within.ts';
import type { FollowedMap, OnNodeError } from '../caches/followed-map.ts';
import { cleanUp } from '../common/cleanup.ts';
import { tooLate, withinLimits } from '../common/deadline.ts';
import { keyOfName } from '../common/key-names.ts';
import { type AclOptions, recipeOptions } from '../common/options.ts';
import { entryPath } from '../common/paths.ts';
import { childrenOf, UNLIMITED } from '../common/waiting.ts';
import { MUTEX_NAMES } from '../locks/mutex.ts';
import { participantsOf } from '../locks/participants.ts';
import { PersistentNode } from '../membership/persistent-node.ts';
import { OwnedPartitions, type PartitionTask } from './owned-partitions.ts';
import { OwnerMap, type PartitionOwner } from './owner-map.ts';
import { type Partitions, partitionNames } from './partition-plan.ts';
import { PartitionStore } from './partition-store.ts';
import { type PartitionMember, PlanFollower } from './plan-follower.ts';

export interface PartitionAssignmentOptions extends AclOptions {
  /**
   * Called when a task throws or ignores its signal, or a member cannot read the plan or lock a
   * partition. Without it, an error of the task's own code is uncaught unless the signal has fired,
   * and other failures cause a warning.
   */
  readonly onError?: OnNodeError | undefined;
}

/**
 * Divides partitions among members that come and go. A shared plan says which member should own
 * each partition. A lock per partition decides which one does, so that members which have read
 * different plans still never own a partition at the same time.
 */
export class PartitionAssignment {
  readonly path: string;
  private readonly store: PartitionStore;
  private readonly onError: OnNodeError | undefined;
  private partitions: readonly string[];

  constructor(
    zk: Client,
    path: string,
    partitions: Partitions,
    options: PartitionAssignmentOptions = {},
  ) {
    const { onError, ...acl } = recipeOptions('PartitionAssignment', options, ['onError', 'acl']);
    this.path = path;
    this.store = new PartitionStore(zk, path, acl);
    this.onError = onError;
    this.partitions = partitionNames(partitions);
  }

  /**
   * Makes this process a member, and calls `task` for each partition that it comes to own. Resolves
   * when the plan includes the member, which is before it owns anything. Waits while `id` is in use.
   * It adds this object's partitions to the plan, and removes none.
   */
  join(id: string, task: PartitionTask, options: CallOptions = {}): Promise<PartitionMember> {
    const { store } = this;
    const late = (): Error =>
      tooLate(store.zk, 'join', this.path, `the id ${JSON.stringify(id)} may be in use`);
    return withinLimits(store.zk, options, late, async (signal) => {
      if (typeof task !== 'function') throw new TypeError('join: `task` must be a function');
      const node = new PersistentNode(store.zk, entryPath(store.members, id), store.acl);
      await node.start({ signal });
      try {
        await store.addPartitions(this.partitions, { signal, ...UNLIMITED });
      } catch (error) {
        void cleanUp(store.zk, node.path, () => node.close());
        throw error;
      }
      return new PlanFollower(store, id, node, new OwnedPartitions(store, id, task, this.onError));
    });
  }

  /** Replaces the partitions, for all members. Those that remain move only to restore balance. */
  async setPartitions(partitions: Partitions, options?: CallOptions): Promise<void> {
    const names = partitionNames(partitions);
    await this.store.setPartitions(names, withOneDeadline(this.store.zk, options));
    this.partitions = names;
  }

  /**
   * A started live map from each partition that has an owner to that owner, for routing without a
   * request. It needs no `join`. Close it when you no longer need it.
   */
  followOwners(options?: CallOptions): Promise<FollowedMap<PartitionOwner>> {
    return new OwnerMap(this.store, this.onError).start(options);
  }

  /** The partitions that have an owner on the server. They are not read at one moment. */
  async owners(options?: CallOptions): Promise<Map<string, PartitionOwner>> {
    const { store } = this;
    const limits = withOneDeadline(store.zk, options);
    const names = await childrenOf(store.zk, store.owners, limits);
    const partitions = names.map(keyOfName).filter((name) => name !== null);
    const found = partitions.map(async (partition) => {
      const [first] = await participantsOf(
        store.zk,
        store.lockOf(partition),
        MUTEX_NAMES.curator.rivals,
        limits,
      );
      return first === undefined
        ? []
        : [[partition, { id: first.data, fencingToken: first.fencingToken }] as const];
    });
    return new Map((await Promise.all(found)).flat());
  }
}
