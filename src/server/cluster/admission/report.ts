import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { putBallot } from '../../../core/paxos/codec.ts';
import type { Watermark } from '../../../core/paxos/watermark.ts';
import type { Candidacy } from '../leadership/candidacy.ts';
import { takeBallot } from '../transport/fields.ts';
import { putUsed, takeUsed, type UsedAddresses } from './used-addresses.ts';

/** What a member appends to each keepalive. */
export interface PeerReport {
  /** The sender counts the receiver's votes. */
  readonly countsReceiver: boolean;
  /** The sender has found that the receiver's decided entries differ from its own. */
  readonly conflictsWithReceiver: boolean;
  /** The sender leads, and a quorum has accepted its log. */
  readonly isLeading: boolean;
  readonly isRolledBack: boolean;
  /** The checksum of the sender's membership if it dials those addresses; otherwise 0. */
  readonly trustedMembership: number;
  readonly watermark: Watermark | null;
  readonly candidacy: Candidacy;
  readonly used: UsedAddresses;
  /** The end of the sender's log, decided or not. */
  readonly lastSlot: number;
}

/** What a member appends to its welcome. */
export interface WelcomeExtra {
  /** What the sender remembers of the caller's votes, or null if it has seen none. */
  readonly remembered: Remembered | null;
  readonly used: UsedAddresses;
}

export interface Remembered {
  readonly watermark: Watermark;
  /** The configuration of the member that remembers. */
  readonly configurationId: number;
}

export function encodeReport(writer: Writer, report: PeerReport): void {
  writer.bool(report.countsReceiver);
  writer.bool(report.conflictsWithReceiver);
  writer.bool(report.isLeading);
  writer.bool(report.isRolledBack);
  writer.i32(report.trustedMembership);
  putWatermark(writer, report.watermark);
  writer.i32(report.candidacy.priority);
  writer.bool(report.candidacy.isHealthy);
  putUsed(writer, report.used);
  writer.f64(report.lastSlot);
}

export function decodeReport(reader: Reader): PeerReport {
  return {
    countsReceiver: reader.bool(),
    conflictsWithReceiver: reader.bool(),
    isLeading: reader.bool(),
    isRolledBack: reader.bool(),
    trustedMembership: reader.i32(),
    watermark: takeWatermark(reader),
    candidacy: { priority: reader.i32(), isHealthy: reader.bool() },
    used: takeUsed(reader),
    lastSlot: reader.f64(),
  };
}

export function encodeWelcomeExtra(writer: Writer, { remembered, used }: WelcomeExtra): void {
  putWatermark(writer, remembered?.watermark ?? null);
  if (remembered !== null) writer.f64(remembered.configurationId);
  putUsed(writer, used);
}

export function decodeWelcomeExtra(reader: Reader): WelcomeExtra {
  const watermark = takeWatermark(reader);
  const remembered = watermark && { watermark, configurationId: count(reader.f64()) };
  return { remembered, used: takeUsed(reader) };
}

/** `isThere:bool [configurationId:f64 accepted:ballot slot:f64 promised:ballot]` */
export function putWatermark(writer: Writer, watermark: Watermark | null): void {
  writer.bool(watermark !== null);
  if (watermark === null) return;
  writer.f64(watermark.configurationId);
  putBallot(writer, watermark.accepted);
  writer.f64(watermark.slot);
  putBallot(writer, watermark.promised);
}

export function takeWatermark(reader: Reader): Watermark | null {
  if (!reader.bool()) return null;
  const configurationId = count(reader.f64());
  const accepted = takeBallot(reader);
  const slot = count(reader.f64());
  const promised = takeBallot(reader);
  count(accepted.round);
  count(promised.round);
  return { configurationId, accepted, slot, promised };
}

function count(value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new DecodeError(`invalid count ${value}`);
}
