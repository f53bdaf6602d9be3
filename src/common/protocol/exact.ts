/** Exact reads and writes, Quoll's own extension. `docs/internals/exact-protocol.md` has the format. */
import { Err } from './constants.ts';

/** A server with the extension answers getData of this path with an `ExactAnnouncement` as JSON. */
export const EXACT_PATH = '/zookeeper/quoll/exact';

export const GuardAction = { blockWrites: 0, blockAll: 1, release: 2, check: 3 } as const;

/** The answer to a request that a guard blocks. Every stock client knows it, and retries it. */
export const ERR_GUARDED: number = Err.operationTimeout;

/** As a time: that of the transaction. */
export const NOW = -1;
/** As a version to raise to: any version is at least this. */
export const NO_VERSION: number = -(2 ** 31);
/** The end of the year 9999, after which date formats fail. */
export const TIME_MS_MAX = 253_402_300_799_999;
/** The `lifetime` of a container. That of a TTL znode is its TTL, and any other znode has 0. */
export const CONTAINER_LIFETIME = -1;

export interface GuardInfo {
  /** Absolute. */
  readonly path: string;
  /** What its holder does, such as `undo`. */
  readonly label: string;
  /** The holder's session id, in hexadecimal. */
  readonly session: string;
  readonly isSessionOpen: boolean;
  readonly sinceMs: number;
  readonly blocksReads: boolean;
}

/** The warning for a command that takes a guarded subtree as a source. */
export function incompleteText({ path, label }: Pick<GuardInfo, 'path' | 'label'>): string {
  return `${path} may be incomplete, because an unfinished ${label} guards it`;
}

export interface ExactAnnouncement {
  /** Always true. The commands of version 0.11.0 use the exact writes only then. */
  readonly writes: boolean;
  readonly guards: readonly GuardInfo[];
  /** Whether a hard quota refuses writes. */
  readonly enforcesQuota: boolean;
}
