import { Writer } from '../../common/base/writer.ts';
import { hashBytes, LANE_HIGH, LANE_LOW, Sum64 } from './hash.ts';
import { encodeMembership, type Membership } from './membership.ts';

/**
 * The highest feature level that this version supports. Any change to an outcome needs the next
 * level and must check `level`, so that every version applies a log in the same way.
 */
export const LEVEL_SUPPORTED = 6;

/**
 * Every leader's first entry raises the log to this level, without asking its peers: one that lacks
 * it may not connect. The levels below are only rules for replay.
 */
export const LEVEL_WRITTEN_MIN = 6;

/** The first level that has each change to an outcome. */
export const Level = {
  /** `setMembership`, voters without an identity, and reconfig authorized before it is parsed. */
  reconciler: 2,
  /** Reconfig accepts server ids outside 1 to 254. */
  wideServerIds: 2,
  /** Sessions may have ZooKeeper's ids, which `openSession` skips. */
  importedSessions: 2,
  /** ClickHouse Keeper's writes. Their rows in `common/protocol/traits.ts` enforce it. */
  keeperWrites: 3,
  /** A replica stops at a write whose opcode it does not know. */
  unknownWriteStops: 3,
  /** `createExact`, `setExact` and guards. Their rows in `common/protocol/traits.ts` enforce it. */
  exactWrites: 4,
  /** Snapshots may have sections. */
  sections: 4,
  /** Server lines may have a TLS port. */
  securePortInLines: 4,
  /** closeSession works on a connection that the session has left. */
  closeAfterMove: 4,
  /** A data or ACL version that has wrapped goes from -2 to 0. */
  skipsAnyVersion: 5,
  /** The state keeps the tenant policy that the current one has replaced. */
  previousPolicy: 5,
} as const;

/** The log needs a feature level or an operation that this version does not support. */
export class FeatureLevelError extends Error {
  override readonly name = 'FeatureLevelError';

  constructor(reason: string) {
    super(`this replica is too old: ${reason}. Install the version that the other servers run`);
  }
}

/** The replicated state of the ensemble itself: cluster id, membership and feature level. */
export class EnsembleState {
  /** Its part of the state digest. Zero for a standalone server at level 1. */
  readonly digest: Sum64 = new Sum64();
  private ownClusterId: Uint8Array | null = null;
  private ownMembership: Membership | null = null;
  private ownLevel = 1;

  get clusterId(): Uint8Array | null {
    return this.ownClusterId;
  }

  /** Null until genesis is applied, which never happens on a standalone server. */
  get membership(): Membership | null {
    return this.ownMembership;
  }

  /** The feature level. The log raises it, and never lowers it. */
  get level(): number {
    return this.ownLevel;
  }

  found(clusterId: Uint8Array, membership: Membership): void {
    this.ownClusterId = clusterId;
    this.become(membership);
  }

  /** Drops the cluster id and the membership, as on a standalone server. */
  disband(): void {
    this.ownClusterId = null;
    this.ownMembership = null;
    this.rehash();
  }

  become(membership: Membership): void {
    this.ownMembership = membership;
    this.rehash();
  }

  /** Throws if this version does not support the level. */
  raiseLevel(level: number): void {
    if (level > LEVEL_SUPPORTED) {
      throw new FeatureLevelError(
        `the ensemble uses feature level ${level}, but this version of Quoll supports up to ${LEVEL_SUPPORTED}`,
      );
    }
    if (level <= this.ownLevel) return;
    this.ownLevel = level;
    this.rehash();
  }

  private rehash(): void {
    const { digest, ownClusterId, ownMembership } = this;
    digest.subtract(digest.high, digest.low);
    if (ownMembership === null && this.ownLevel === 1) return;
    const writer = new Writer(512);
    writer.i32(this.ownLevel);
    if (ownClusterId !== null && ownMembership !== null) {
      writer.raw(ownClusterId);
      encodeMembership(writer, ownMembership);
    }
    const bytes = writer.written();
    digest.add(hashBytes(LANE_HIGH, bytes), hashBytes(LANE_LOW, bytes));
  }
}
