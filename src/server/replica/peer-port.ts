import type { Confirmation, SessionReport } from '../../core/liveness/messages.ts';
import type { Ballot } from '../../core/paxos/ballot.ts';
import type { Message } from '../../core/paxos/messages.ts';
import type { StateDigest } from './digests/digest-votes.ts';
import type { Chunk } from './pipeline/outbox.ts';

/**
 * Sends to other replicas. Messages may be lost, but those of one connection arrive in order. A
 * request for the leader names a ballot and is ignored under any other: a chunk that is in flight
 * while its leader is deposed and re-elected must not overtake earlier chunks.
 */
export interface PeerPort {
  send(to: number, message: Message): void;
  /** False if commands for `to` must wait; a later turn is then scheduled. Absent means true. */
  takesCommands?(to: number): boolean;
  forward(to: number, ballot: Ballot, chunk: Chunk): void;
  /** Relays a chunk from an observer connected to this replica. The callee may keep the bytes. */
  relay(to: number, ballot: Ballot, origin: number, number: number, bytes: Uint8Array): void;
  /** This and the next three may overtake other messages. `isEndorsed`: see `PaxosStatus.endorses`. */
  report(to: number, ballot: Ballot, report: SessionReport, isEndorsed: boolean): void;
  confirmReport(to: number, confirmation: Confirmation): void;
  /** Absent, or dropped for a peer, if it could not overtake a heartbeat. */
  requestEndorsement?(to: number, ballot: Ballot, request: number): void;
  endorse?(to: number, ballot: Ballot, request: number): void;
  requestReadIndex(to: number, ballot: Ballot, number: number, isEndorsed: boolean): void;
  sendReadIndex(to: number, number: number, slot: number): void;
  sendDigests(to: number, ballot: Ballot, digests: readonly StateDigest[]): void;
  sendDigestMismatch(to: number, ballot: Ballot, digest: StateDigest): void;
  /** This replica lacks decided entries that `from`, and perhaps others, have. */
  fetch(from: number): void;
  /** Keeps the connections open while the event loop is held. Call `flush` afterwards. */
  sendKeepalives?(): void;
  /** Sends buffered messages now instead of at the end of the turn. */
  flush(): void;
}

/** The port of a standalone server, which has no peers. */
export const NO_PEERS: PeerPort = {
  send: () => {},
  forward: () => {},
  relay: () => {},
  report: () => {},
  confirmReport: () => {},
  requestReadIndex: () => {},
  sendReadIndex: () => {},
  sendDigests: () => {},
  sendDigestMismatch: () => {},
  fetch: () => {},
  flush: () => {},
};
