import type { Reader } from '../base/reader.ts';
import { Err, Op } from '../protocol/constants.ts';
import { takesMemory, wellFormedWrite } from '../state/state.ts';
import { hasNullAcl } from '../state/write-request.ts';
import type { Caller } from './caller.ts';
import { PendingKind } from './pending.ts';

/** Submits a write to the replica. Its ACL check and its reply follow when it is applied. */
export function submitWrite(caller: Caller, reader: Reader, xid: number, opcode: number): void {
  const { context, attachment } = caller;
  if (attachment === null) {
    caller.close();
    return;
  }
  const { at: from, bytes, end } = reader;
  const { audit } = context;
  if (opcode === Op.multi ? hasNullAcl(reader) : !wellFormedWrite(opcode, reader)) {
    refuse(caller, xid, Err.marshallingError);
    return;
  }
  // The end of a session has the reserve, as its beginning has: its ephemerals would stay else.
  const hasSpace = opcode === Op.closeSession ? context.attachable() : context.writable();
  if (!hasSpace) {
    context.counters.requestsRefusedNoSpace++;
    audit?.rejected(caller, attachment, opcode, bytes.subarray(from, end), Err.systemError);
    refuse(caller, xid, Err.systemError);
    return;
  }
  caller.pending.push(PendingKind.write, xid, opcode, caller.nowMs * 1000, end - from);
  const { commands } = context.replica;
  if (context.memoryFull() && takesMemory(opcode, reader)) {
    commands.reject(attachment, opcode, xid, Err.quotaExceeded);
  } else commands.write(attachment, opcode, xid, caller.identities, reader.view, from, end);
  audit?.submitted(caller, attachment, opcode, bytes.subarray(from, end));
  // Nothing after a closeSession is answered; the connection closes with its outcome.
  if (opcode === Op.closeSession) caller.phase = 'finishing';
}

/** A refusal that never reaches the log: no zxid, but the reply keeps its place. */
function refuse(caller: Caller, xid: number, code: number): void {
  if (caller.pending.count > 0) caller.pending.push(PendingKind.error, xid, code, 0);
  else caller.replies.header(xid, caller.context.state.zxid, code);
}
