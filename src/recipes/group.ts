import type { Client } from '../client/client.ts';
import { type As, type Decoded, decodeBytes, type Encodable, encodeData } from '../client/data.ts';
import type { CallOptions } from '../client/engine.ts';
import { FollowedMap, type OnNodeError } from './followed-map.ts';
import { type AclOptions, recipeOptions } from './options.ts';
import { entryPath, nameOf } from './paths.ts';
import { PersistentNode } from './persistent-node.ts';

export interface GroupOptions<A extends As> extends AclOptions {
  /** What members say of themselves, as for `getData`. Default: `string`. */
  readonly as?: A;
  /** Told of a member whose data is something else; it is left out. */
  readonly onError?: OnNodeError;
}

/**
 * Who is there: a live map of members' data by their ids. Whoever ends, or is cut off for longer
 * than its session lasts, drops out. A member is an ephemeral child of the path, named after its
 * id, as Curator's GroupMember has it.
 */
export class Group<const A extends As = 'string'> extends FollowedMap<Decoded<A>> {
  protected readonly acl: AclOptions;
  private readonly as: A;

  constructor(zk: Client, path: string, options: GroupOptions<A> = {}) {
    const { as, onError, ...acl } = recipeOptions('Group', options, ['as', 'onError', 'acl']);
    const codec = as ?? ('string' as A);
    const view = {
      reach: 'children',
      keyOf: (found: string) => (found === path ? null : nameOf(found)),
      valueOf: ({ data }: { readonly data: Uint8Array }) => decodeBytes(data, codec) as Decoded<A>,
    } as const;
    super(zk, path, view, onError);
    this.as = codec;
    this.acl = acl;
  }

  /**
   * Makes this process a member until it leaves. Resolves when it is one, and this map shows it; if
   * another has the id, when that one has gone.
   */
  async join(id: string, value: Encodable<A>, options: CallOptions = {}): Promise<Member<A>> {
    const path = entryPath(this.path, id);
    const data = encodeData(value, this.as);
    const node = new PersistentNode(this.zk, path, { data, ...this.acl });
    await this.showing(node, options);
    return new Member(id, node, this.as);
  }
}

/** This process, as a member: `await using me = await group.join('worker-1', 'idle')`. */
export class Member<A extends As> implements AsyncDisposable {
  readonly id: string;
  /** The znode that stands for it. */
  readonly node: PersistentNode;
  /** How its data is written. */
  readonly as: A;

  constructor(id: string, node: PersistentNode, as: A) {
    this.id = id;
    this.node = node;
    this.as = as;
  }

  /** Tells the others something else of this member. */
  set(value: Encodable<A>, options?: CallOptions): Promise<void> {
    return this.node.set(encodeData(value, this.as), options);
  }

  leave(options?: CallOptions): Promise<void> {
    return this.node.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}
