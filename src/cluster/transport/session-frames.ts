import type { Reader } from '../../base/reader.ts';
import type { Confirmation, Touch } from '../../liveness/messages.ts';
import type { Ballot } from '../../paxos/ballot.ts';
import type { PeerInbox } from '../../replica/peer-inbox.ts';
import { inFrames, putBallot, putTouches, takeBallot, takeTouches } from './fields.ts';
import { type FrameStream, FrameType } from './frames.ts';

/** The number of a partial report that continues in the next frame. Its confirmation is ignored. */
const NO_REPORT = -1;

/** Only the last frame carries the report number, because frames arrive in order. */
export function sendReport(
  frames: FrameStream,
  type: typeof FrameType.report | typeof FrameType.endorsedReport,
  ballot: Ballot,
  number: number,
  touches: readonly Touch[],
): void {
  const parts = inFrames(touches);
  parts.forEach((part, i) => {
    const writer = frames.begin(type);
    putBallot(writer, ballot);
    writer.f64(i === parts.length - 1 ? number : NO_REPORT);
    putTouches(writer, part);
    frames.end();
  });
}

export function sendConfirmation(frames: FrameStream, confirmation: Confirmation): void {
  const writer = frames.begin(FrameType.confirmReport);
  writer.f64(confirmation.number);
  writer.f64(confirmation.decidedSlot);
  writer.f64(confirmation.endedSlot);
  frames.end();
}

/** Versions up to 0.4.0 send no slots, but their confirmations overtake no entry. */
function takeConfirmation(payload: Reader): Confirmation {
  const number = payload.f64();
  if (payload.remaining === 0) return { number, decidedSlot: 0, endedSlot: 0 };
  return { number, decidedSlot: payload.f64(), endedSlot: payload.f64() };
}

/** Does nothing without a connection. */
export function sendEndorsementFrame(
  frames: FrameStream | null,
  type: typeof FrameType.requestEndorsement | typeof FrameType.endorsement,
  ballot: Ballot,
  request: number,
): void {
  if (frames === null) return;
  const writer = frames.begin(type);
  putBallot(writer, ballot);
  writer.f64(request);
  frames.end();
}

/**
 * Handles a frame that keeps sessions alive, and ignores any other. `mayEndorse`: it comes
 * from the process whose votes count for server `from`.
 */
export function receiveSessionFrame(
  inbox: PeerInbox,
  from: number,
  type: number,
  payload: Reader,
  mayEndorse: boolean,
): void {
  switch (type) {
    case FrameType.report:
    case FrameType.endorsedReport: {
      const isEndorsed = mayEndorse && type === FrameType.endorsedReport;
      inbox.onReport(from, takeBallot(payload), payload.f64(), takeTouches(payload), isEndorsed);
      return;
    }
    case FrameType.confirmReport:
      inbox.onConfirmation(takeConfirmation(payload));
      return;
    case FrameType.requestEndorsement:
      inbox.onEndorsementRequest(from, takeBallot(payload), payload.f64());
      return;
    case FrameType.endorsement:
      if (mayEndorse) inbox.onEndorsement(from, takeBallot(payload), payload.f64());
  }
}
