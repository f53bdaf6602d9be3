import type { Reader } from '../../../common/base/reader.ts';
import type {
  Confirmation,
  ReceivedConfirmation,
  SessionReport,
} from '../../../core/liveness/messages.ts';
import type { Ballot } from '../../../core/paxos/ballot.ts';
import { putBallot } from '../../../core/paxos/codec.ts';
import type { PeerInbox } from '../../replica/peer-inbox.ts';
import {
  inFrames,
  putReport,
  putWithheld,
  takeBallot,
  takeReport,
  takeWithheld,
} from './fields.ts';
import { type FrameStream, FrameType } from './frames.ts';

export function sendReport(
  frames: FrameStream,
  type: typeof FrameType.report | typeof FrameType.endorsedReport,
  ballot: Ballot,
  report: SessionReport,
): void {
  for (const part of inFrames(report)) {
    const writer = frames.begin(type);
    putBallot(writer, ballot);
    putReport(writer, part);
    frames.end();
  }
}

export function sendConfirmation(
  frames: FrameStream,
  confirmation: Confirmation,
  heardMs: number,
): void {
  const writer = frames.begin(FrameType.confirmReport);
  writer.f64(confirmation.number);
  writer.f64(confirmation.decidedSlot);
  writer.f64(confirmation.endedSlot);
  putWithheld(writer, confirmation.withheld);
  writer.f64(heardMs);
  frames.end();
}

function takeConfirmation(payload: Reader): ReceivedConfirmation {
  return {
    number: payload.f64(),
    decidedSlot: payload.f64(),
    endedSlot: payload.f64(),
    withheld: takeWithheld(payload),
    heardMs: payload.f64(),
  };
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
      inbox.onReport(from, takeBallot(payload), takeReport(payload), isEndorsed);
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
