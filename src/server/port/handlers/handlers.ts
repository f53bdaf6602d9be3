import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import { Err } from '../../../common/protocol/constants.ts';
import type { Caller } from '../caller.ts';
import { noteLargeRead } from '../monitoring/large-message-hooks.ts';
import { LARGE_REPLY_BYTES_MIN } from '../monitoring/large-messages.ts';
import { sampleRead } from '../monitoring/read-sampling.ts';
import { setWatches } from './watch-restore.ts';

/** Executes a request whose header has been read. It yields exactly one reply, now or on apply. */
export type Handler = (caller: Caller, reader: Reader, xid: number, opcode: number) => void;

/** Writes the body of a reply to `caller.replies.writer` and returns the reply's error code. */
export type ReadHandler = (caller: Caller, reader: Reader, opcode: number) => number;

/** The handler that frames the result of `query` as a reply. */
export function replyWith(query: ReadHandler): Handler {
  return (caller, reader, xid, opcode) => {
    const from = reader.at;
    caller.replies.begin();
    const code = runQuery(query, caller, reader, opcode);
    caller.replies.end(xid, caller.context.state.zxid, code);
    if (caller.replies.lastBytes >= LARGE_REPLY_BYTES_MIN)
      noteLargeRead(caller, opcode, reader, from);
    if (caller.context.readSampler !== null) sampleRead(caller, opcode, reader, from);
  };
}

/**
 * The catch-up events of setWatches precede its reply, so the reply begins after them. Clients
 * ignore an error in that reply, so `admitRestoredWatches` ends the connection instead.
 */
export function restoreWatches(caller: Caller, reader: Reader, xid: number, opcode: number): void {
  const code = runQuery(setWatches, caller, reader, opcode);
  if (code === Err.ok || code === Err.marshallingError)
    caller.replies.header(xid, caller.context.state.zxid, code);
}

export function ping(caller: Caller): void {
  caller.replies.ping(caller.context.state.zxid);
}

export function unimplemented(caller: Caller, _reader: Reader, xid: number, opcode: number): void {
  caller.replies.header(xid, -1, Err.unimplemented);
  caller.leave('unsupported-opcode', { opcode });
}

function runQuery(query: ReadHandler, caller: Caller, reader: Reader, opcode: number): number {
  try {
    return query(caller, reader, opcode);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return Err.marshallingError;
  }
}
