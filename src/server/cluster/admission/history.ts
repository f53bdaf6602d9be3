import type { Anchor } from '../../../common/base/anchor.ts';
import { equalBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import type { BallotRange } from '../../../core/paxos/ballot-ranges.ts';
import { rangesConflict } from '../../../core/paxos/ballot-ranges.ts';
import { takeEntries } from '../../../core/paxos/codec.ts';
import type { Entry } from '../../../core/paxos/entry.ts';
import type { PaxosStatus } from '../../../core/paxos/status.ts';
import { GENESIS_HASH } from '../../storage/log/record.ts';
import type { PeerPoll, Target } from '../peer-poll.ts';
import { takeAnchor, takeBallotRanges } from '../transport/fields.ts';
import { type FrameStream, FrameType } from '../transport/frames.ts';
import { Purpose } from '../transport/hello.ts';
import type { PeerNotesStore } from './peer-notes-store.ts';
import { putAddresses } from './used-addresses.ts';

export interface HistoryOptions {
  readonly paxos: { readonly status: Pick<PaxosStatus, 'storedSlot' | 'hashAt'> };
  readonly peerNotes: Pick<PeerNotesStore, 'openingUpTo' | 'ballots'>;
  readonly readLog: (fromSlot: number, maxBytes: number) => Promise<Entry[] | null>;
}

/**
 * A decided entry at or before `slot` for a peer to compare. Two histories part at the first entry
 * of some leader, so the latest of those is as good as `slot` itself once the log is trimmed.
 */
export function anchorUpTo({ paxos, peerNotes }: HistoryOptions, slot: number): Anchor | null {
  const last = Math.min(slot, paxos.status.storedSlot);
  const hash = paxos.status.hashAt(last);
  return hash === null ? peerNotes.openingUpTo(last) : { slot: last, hash };
}

/**
 * True if a peer has decided other entries than this server. Null if that cannot be told. The
 * ballots reveal a leader that only one history has. The hash distinguishes two leaders that used
 * the same ballot.
 */
export async function contradicts(
  history: HistoryOptions,
  { anchor, ballots, opening }: PeerHistory,
): Promise<boolean | null> {
  const atAnchor = anchor && (await hashDiffers(history, anchor));
  if (atAnchor === null && opening !== null && (await hashDiffers(history, opening))) return true;
  // An equal hash proves more than the notes do.
  const agreedSlot = atAnchor === false ? (anchor?.slot ?? 0) : 0;
  return rangesConflict(history.peerNotes.ballots, ballots, agreedSlot) || atAnchor;
}

async function hashDiffers(history: HistoryOptions, theirs: Anchor): Promise<boolean | null> {
  const { slot } = theirs;
  if (slot === 0 || slot > history.paxos.status.storedSlot) return null;
  const known = anchorUpTo(history, slot);
  const own = known?.slot === slot ? known : (await history.readLog(slot, 1))?.[0];
  return own === undefined ? null : !equalBytes(own.hash, 0, theirs.hash, 0, own.hash.length);
}

/** What a peer has decided, as far as it says. */
export interface PeerHistory {
  readonly anchor: Anchor | null;
  readonly ballots: readonly BallotRange[];
  /** The first entry of the anchor's leader, for a receiver that has trimmed the anchor's slot. */
  readonly opening: Anchor | null;
}

export function requestEntries(
  frames: FrameStream,
  fromSlot: number,
  addresses?: readonly string[],
): void {
  const writer = frames.begin(FrameType.fetch);
  writer.f64(fromSlot);
  if (addresses !== undefined) putAddresses(writer, addresses);
  frames.end();
}

/** Reads an `entries` frame for its comparison alone. */
export function takePeerHistory(payload: Reader): PeerHistory {
  const anchor = takeAnchor(payload);
  payload.skip(GENESIS_HASH.length);
  takeEntries(payload);
  return historyAfter(anchor, payload);
}

export function historyAfter(anchor: Anchor | null, trailer: Reader): PeerHistory {
  const ballots = takeBallotRanges(trailer);
  return { anchor, ballots, opening: trailer.remaining > 0 ? takeAnchor(trailer) : null };
}

/** What is decided at an address, with an anchor at or before `slot`; null if it names none. */
export function historyAt(
  poll: PeerPoll,
  target: Target,
  clusterId: Uint8Array,
  slot: number,
): Promise<PeerHistory | null> {
  return poll.askOnce(
    target,
    { purpose: Purpose.fetch, clusterId },
    {
      request: (frames) => requestEntries(frames, slot + 1),
      replyType: FrameType.entries,
      decode: takePeerHistory,
      isLong: true,
    },
  );
}
