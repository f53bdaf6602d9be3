import type { QuorumSpec } from '../../../core/paxos/quorum.ts';
import { canServe } from '../../../core/paxos/quorum.ts';
import type { Timeouts } from '../../config/timeouts.ts';
import type { ArchiveView } from './archive-view.ts';

/** When an empty server may create an ensemble. By default: as soon as all voters are empty. */
export interface CreationPolicy {
  /** Reconfig may have added voters that the files do not list. */
  readonly mayHaveGrown?: boolean;
  /** If set, a quorum of empty voters is enough. */
  readonly quorums?: QuorumSpec | undefined;
}

/**
 * What a new ensemble would begin with: nothing, data that `quoll restore` has written, or nothing
 * although it is known to have had data.
 */
export type CreationOrigin = 'empty' | 'restore' | 'lost';

export interface ArchiveRequest {
  readonly origin: CreationOrigin;
  readonly isCreator: boolean;
  /** The lowest epoch that a restored directory may begin with. */
  readonly epoch: number;
  /** Whether the directory is formatted already. If so, it cannot take a restored state. */
  readonly isFormatted?: boolean;
  /** A voter has set aside an unused standalone history, which it may have uploaded. */
  readonly ranStandalone?: boolean;
}

export interface CreationArchiveFacts {
  /** It may provide data in place of what was lost. */
  readonly mayRestore: boolean;
  /** What a recent listing allows to be created, and what that listing had. */
  readonly cleared: { readonly origin: CreationOrigin; readonly view: ArchiveView } | null;
}

/** The archive of a server that may create an ensemble. */
export interface CreationGate {
  readonly facts: CreationArchiveFacts;
  /** Starts a check if one is due. Its result appears in `facts`. */
  request(request: ArchiveRequest): void;
  /** Polling it keeps it current. */
  view(): ArchiveView;
}

export interface CreationView {
  readonly serverId: number;
  readonly voters: readonly number[];
  /** Servers that are empty and have the same server lines, this one included. */
  readonly empty: ReadonlySet<number>;
  /** Those of them that do not count towards a majority. */
  readonly uncounted?: readonly number[];
  readonly unreachable: ReadonlySet<number>;
  readonly waitedMs: number;
  readonly timeouts: Pick<Timeouts, 'contactMs' | 'handshake'>;
  /** A member of an existing ensemble has dialled this server since it started. */
  readonly wasContacted?: boolean;
}

/** True if this server is the one to create the ensemble, and may do so now. */
export function mayCreate(view: CreationView, { mayHaveGrown, quorums }: CreationPolicy): boolean {
  const { serverId, voters, empty, unreachable, waitedMs, wasContacted } = view;
  const { contactMs, handshake } = view.timeouts;
  const present = new Set(voters.filter((id) => empty.has(id)));
  if (serverId !== Math.min(...present)) return false;
  // A sole voter has no peer to ask, so it gives its former ensemble the time to dial it.
  if (voters.length === 1 && mayHaveGrown)
    return waitedMs >= contactMs + handshake.normalMs && !wasContacted;
  if (present.size === voters.length) return true;
  if (quorums === undefined || waitedMs < contactMs) return false;
  if (!voters.every((id) => present.has(id) || unreachable.has(id))) return false;
  // Each server enters one ensemble only, so of two that are created at most one gets both quorums.
  const counted = [...present].filter((id) => !view.uncounted?.includes(id));
  return canServe(quorums, counted);
}
