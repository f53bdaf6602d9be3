import { SERVERS_MAX } from '../../protocol/server-id.ts';
import { type Hello, sameId } from './hello.ts';

/** Replicas that have shown up and are no members, by the id that they bear. */
export class NonMembers {
  private readonly identities = new Map<number, Uint8Array>();

  /** Any peer can claim any id, so only the most recent ones are kept. */
  note({ serverId, identity }: Hello): void {
    const { identities } = this;
    identities.delete(serverId);
    identities.set(serverId, identity);
    const [oldest = serverId] = identities.keys();
    if (identities.size > SERVERS_MAX) identities.delete(oldest);
  }

  /**
   * Who is about to become the member with this id; `present` bears it now. A stranger that has
   * become the member is none any more: when its disk is lost in its turn, it would be taken for
   * the next replica, `quoll replace` would succeed and replace nothing.
   */
  identityOf(serverId: number, present: Uint8Array | null): Uint8Array | undefined {
    const identity = this.identities.get(serverId);
    if (identity === undefined) return undefined;
    return present !== null && sameId(present, identity) ? undefined : identity;
  }
}
