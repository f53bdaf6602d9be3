import type { Client } from '../client/client.ts';
import type { As, Encodable } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { Listeners } from '../client/listeners.ts';
import { withOneDeadline } from '../client/within.ts';
import { Cache } from './cache.ts';
import { awaitCleanup } from './deadline.ts';
import { Group, type GroupOptions, Member } from './group.ts';
import { LeaderLatch } from './leader-latch.ts';
import { recipeOptions } from './options.ts';
import { childPath } from './paths.ts';

export interface JoinOptions extends CallOptions {
  /** False: it never leads. Default: true. */
  readonly stands?: boolean;
}

/**
 * A group that has a leader: a live map of the members' data by their ids, and the id of the one
 * that leads. Members are below `path/members`, the election is at `path/leader`.
 */
export class Cluster<const A extends As = 'string'> extends Group<A> {
  /** Those that stand for election, in line. */
  private readonly line: Cache<'string'>;
  private readonly leaderListeners: Listeners<string | null> = new Listeners();

  constructor(zk: Client, path: string, options: GroupOptions<A> = {}) {
    super(zk, childPath(path, 'members'), options);
    this.line = new Cache(zk, childPath(path, 'leader'), { as: 'string', reach: 'children' });
    let told: string | null = null;
    this.line.onChange(() => {
      const { leader } = this;
      if (leader === told) return;
      told = leader;
      this.leaderListeners.tell(leader);
    });
  }

  /**
   * The id of who leads, as far as this process has heard; null: nobody. Who leads itself has to
   * know for certain: see {@link ClusterMember.election}.
   */
  get leader(): string | null {
    let first: { readonly data: string; readonly stat: { readonly czxid: number } } | null = null;
    for (const node of this.line.values()) {
      if (first === null || node.stat.czxid < first.stat.czxid) first = node;
    }
    return first?.data ?? null;
  }

  /** Calls back when another leads, or nobody; returns the way to stop. */
  onLeader(listener: (id: string | null) => void): () => void {
    return this.leaderListeners.add(listener);
  }

  protected override async loaded(stop: AbortSignal): Promise<void> {
    await super.loaded(stop);
    await this.line.start({ signal: stop });
  }

  override async close(options?: CallOptions): Promise<void> {
    await Promise.all([super.close(options), this.line.close(options)]);
  }

  /** As for a group; the member also stands for election, unless it is told not to. */
  override async join(
    id: string,
    value: Encodable<A>,
    options: JoinOptions = {},
  ): Promise<ClusterMember<A>> {
    const { stands = true, ...rest } = recipeOptions('join', options, [
      'stands',
      'signal',
      'timeoutMs',
    ]);
    const limits = withOneDeadline(this.zk, rest);
    const member = await super.join(id, value, limits);
    const election = new LeaderLatch(this.zk, this.line.path, { data: id, ...this.acl });
    try {
      if (stands) await election.start(limits);
    } catch (error) {
      await member.leave(limits).catch(() => {});
      throw error;
    }
    return new ClusterMember(this.zk, member, election);
  }
}

/** This process, as a member of a cluster. */
export class ClusterMember<A extends As> extends Member<A> {
  /**
   * Tells for certain whether this member leads (`isLeader`), with a fencing token and a signal that
   * fires before another can (`leadership`), and waits for it (`leading`).
   */
  readonly election: LeaderLatch;
  private readonly zk: Client;

  constructor(zk: Client, member: Member<A>, election: LeaderLatch) {
    super(member.id, member.node, member.as);
    this.zk = zk;
    this.election = election;
  }

  /** Gives up the leadership first, so that the next one leads at once. */
  override leave(options?: CallOptions): Promise<void> {
    const left = this.election.close().then(() => super.leave());
    return awaitCleanup(this.zk, 'leave', this.node.path, left, options);
  }
}
