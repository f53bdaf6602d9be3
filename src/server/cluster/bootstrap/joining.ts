import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { type NamedServer, parseEnsembleText } from '../../../common/protocol/ensemble-text.ts';
import { ID_BYTES } from '../../../core/state/membership.ts';
import type { Topic } from '../peer-poll.ts';
import { FrameType } from '../transport/frames.ts';
import { Purpose } from '../transport/hello.ts';
import type { PeerListener } from '../transport/listener.ts';

/** A member's reply to a joining observer. */
export interface JoiningSummary {
  readonly clusterId: Uint8Array;
  /** The server that wrote slot 1. */
  readonly creatorId: number;
  /** The members, as /zookeeper/config has them. */
  readonly membershipText: string;
  /** The body of slot 1; null once it has been trimmed. */
  readonly genesis: Uint8Array | null;
}

/** The same, parsed. */
export interface FoundEnsemble extends Omit<JoiningSummary, 'membershipText'> {
  readonly servers: readonly NamedServer[];
}

/** Answers joining observers. */
export function serveJoining(listener: PeerListener, summary: () => JoiningSummary): void {
  listener.serve(Purpose.joining, (_hello, frames) => {
    encodeSummary(frames.begin(FrameType.joining), summary());
    frames.end();
    return null;
  });
}

/** `clusterId:16 creatorId:i32 members:ustring genesis:buffer` */
function encodeSummary(writer: Writer, summary: JoiningSummary): void {
  writer.raw(summary.clusterId);
  writer.i32(summary.creatorId);
  writer.ustring(summary.membershipText);
  writer.buffer(summary.genesis);
}

export function decodeJoining(reader: Reader): FoundEnsemble {
  const clusterId = reader.raw(ID_BYTES).slice();
  const creatorId = reader.i32();
  const parsed = parseEnsembleText(reader.ustring() ?? '');
  if ('key' in parsed) throw new DecodeError(`${parsed.key} ${parsed.message}`);
  return { clusterId, creatorId, servers: parsed.servers, genesis: reader.buffer() };
}

export const JOINING: Topic<FoundEnsemble> = { name: 'joining', decode: decodeJoining };
