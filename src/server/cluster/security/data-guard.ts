// A server that follows the log has every value on its disk, whatever the ACLs say. If peers need
// no credentials, any host that reaches the quorum port or the gossip port can ask for the log, and
// a check on that host's side protects nothing. So each server decides here who gets data from it.
//
// `PeerListener` asks for every purpose that carries data, and gossip asks before it sends entries.
// A server id is only a claim, so this stops a server that nobody has listed, but not a forgery.

import type { Stream } from '../../../common/io/network.ts';
import { isLoopbackHost } from '../../../common/protocol/server-line.ts';
import { parseAddress } from '../transport/address.ts';
import { EncryptedStream } from '../transport/encrypted-stream.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerDataGuard } from '../transport/listener.ts';
import { isDynamicObserver } from '../transport/origin.ts';
import { type JoinRefusal, RecentRefusals } from '../transport/refusals.ts';

export interface DataGuardOptions {
  /** See `ServerConfig.trustsAllPeers`. */
  readonly trustsAllPeers: boolean;
  /** The lines of the key file, of which the first encrypts. `plain` is an empty key. */
  readonly clusterKeys: () => readonly Uint8Array[];
  /** Whether the membership or this server's file has the id. */
  readonly lists: (serverId: number) => boolean;
  /** Whether the tree has anything that an anonymous client may not read. Must be cheap. */
  readonly isProtected: () => boolean;
  /** The slot whose state `isProtected` describes. */
  readonly appliedSlot: () => number;
  /** The tree has become protected, so the open connections must be checked again. */
  readonly onProtected: () => void;
  readonly nowMs: () => number;
}

/** Decides which peers get the log, snapshots and sessions of one replica instance. */
export class DataGuard implements PeerDataGuard {
  readonly refused: RecentRefusals;
  private readonly options: DataGuardOptions;
  private wasProtected = false;

  constructor(options: DataGuardOptions) {
    this.options = options;
    this.refused = new RecentRefusals(options.nowMs);
  }

  refusalOf(hello: Hello, stream: Stream): JoinRefusal | null {
    const refusal = this.refusalIfProtected(hello, stream);
    return refusal === 'unlisted' && !this.options.isProtected() ? null : refusal;
  }

  /**
   * The last slot that an admitted caller may fetch. While this server catches up, its disk is
   * ahead of its tree, so an open tree says nothing about later entries or a received snapshot.
   */
  lastSlotFor(hello: Hello, stream: Stream): number {
    const needsOpenTree = this.refusalIfProtected(hello, stream) !== null;
    return needsOpenTree ? this.options.appliedSlot() : Number.POSITIVE_INFINITY;
  }

  private refusalIfProtected(hello: Hello, stream: Stream): JoinRefusal | null {
    const { trustsAllPeers, lists } = this.options;
    if (trustsAllPeers || hasKey(stream) || isLoopbackHost(stream.remoteAddress)) return null;
    if (hello.purpose === Purpose.observing) return 'observer';
    // A member's questions have no server line either.
    if (lists(hello.serverId)) return null;
    return isDynamicObserver(hello) ? 'observer' : 'unlisted';
  }

  /** Only dynamic observers read the log by gossip, so it does not matter what id a peer claims. */
  mayGossipTo(address: string): boolean {
    const { trustsAllPeers, clusterKeys } = this.options;
    if (trustsAllPeers || (clusterKeys()[0]?.length ?? 0) > 0) return true;
    return isLoopbackHost(parseAddress(address)?.host ?? '');
  }

  /** Call after each applied entry: a server may have connected while the tree was open. */
  noteApplied(): void {
    const { wasProtected } = this;
    this.wasProtected = this.options.isProtected();
    if (this.wasProtected && !wasProtected) this.options.onProtected();
  }
}

/** A key file with the line `plain` also admits connections without a key. */
function hasKey(stream: Stream): boolean {
  return stream instanceof EncryptedStream && (stream.key?.length ?? 0) > 0;
}
