import { CHECKS, check } from '../../../common/base/check.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { wellFormedWrite } from '../../../core/state/state.ts';
import { inspectMulti, multiLength, subtreeZnodes } from '../../../core/state/write-request.ts';
import type { Caller } from '../caller.ts';
import { PendingKind } from '../dispatch/pending.ts';
import { exceedsMemory } from '../limits/full-tree.ts';
import { recordWrite } from '../policy/record-use.ts';

/** About the size of a delete in a multi. */
const DELETE_BYTES = 48;

/** Submits a write to the replica. Its ACL check and its reply follow when it is applied. */
export function submitWrite(caller: Caller, reader: Reader, xid: number, opcode: number): void {
  const shape = opcode === Op.multi ? inspectMulti(reader) : 'plain';
  if (shape === 'extended') submitExtension(caller, reader, xid, opcode);
  else if (opcode === Op.multi ? shape === 'plain' : wellFormedWrite(opcode, reader)) {
    submit(caller, reader, xid, opcode, 0, Err.ok);
  } else refuse(caller, xid, Err.marshallingError);
}

/** A write that ZooKeeper lacks, or a multi with one of Keeper's. Without them, the replies are ZooKeeper's. */
export function submitExtension(caller: Caller, reader: Reader, xid: number, opcode: number): void {
  const { state, limits } = caller.context;
  if (!wellFormedWrite(opcode, reader)) refuse(caller, xid, Err.marshallingError);
  else if (opcode === Op.multi && !limits.keeperExtensions)
    submit(caller, reader, xid, opcode, 0, Err.marshallingError);
  else {
    // Back-pressure counts a recursive delete like the single deletes that it stands for.
    const extraBytes = DELETE_BYTES * subtreeZnodes(state.tree, opcode, reader);
    submit(caller, reader, xid, opcode, extraBytes, Err.ok);
  }
}

/** Unless `error` is ok, the log gets a rejection in place of the write. */
function submit(
  caller: Caller,
  reader: Reader,
  xid: number,
  opcode: number,
  extraBytes: number,
  error: number,
): void {
  const { context, attachment } = caller;
  if (attachment === null) {
    caller.close('session-detached');
    return;
  }
  const { at: from, bytes, end } = reader;
  const { audit } = context;
  // The end of a session has the reserve, as its beginning has: its ephemerals would stay else.
  const hasSpace = opcode === Op.closeSession ? context.attachable() : context.writable();
  if (!hasSpace) {
    context.counters.requestsRefusedNoSpace++;
    audit?.rejected(caller, attachment, opcode, bytes.subarray(from, end), Err.systemError);
    refuse(caller, xid, Err.systemError);
    return;
  }
  if (CHECKS) check(!caller.pending.isHeld, 'no write follows a read that waits for the client');
  caller.pending.push(
    PendingKind.write,
    xid,
    opcode,
    (caller.nowMs * 1000) | 0,
    end - from + extraBytes,
  );
  if (caller.account?.writes) {
    const parts = opcode === Op.multi ? Math.max(multiLength(reader) - 1, 0) : 0;
    caller.meter?.charge('writes', parts + extraBytes / DELETE_BYTES);
  }
  caller.meter?.submitted();
  recordWrite(caller, opcode, reader);
  const { commands } = context.replica;
  const code = error === Err.ok ? rejectionOf(caller, opcode, reader) : error;
  if (code !== Err.ok) commands.reject(attachment, opcode, xid, code);
  else commands.write(attachment, opcode, xid, caller.identities, reader.view, from, end);
  audit?.submitted(caller, attachment, opcode, bytes.subarray(from, end));
  // Nothing after a closeSession is answered; the connection closes with its outcome.
  if (opcode === Op.closeSession) caller.phase = 'finishing';
}

/** The error of a write whose data need not be logged, or ok. */
function rejectionOf(caller: Caller, opcode: number, reader: Reader): number {
  if (caller.context.memoryFull() && exceedsMemory(caller, opcode, reader))
    return Err.quotaExceeded;
  const failure = caller.precheck?.check(opcode, reader) ?? null;
  if (failure === null) return Err.ok;
  for (const refusal of failure.refusals) caller.refused(refusal);
  return failure.cause;
}

/** A refusal that never reaches the log: no zxid, but the reply keeps its place. */
function refuse(caller: Caller, xid: number, code: number): void {
  if (caller.pending.count > 0) caller.pending.push(PendingKind.error, xid, code, 0);
  else caller.replies.header(xid, caller.context.state.zxid, code);
}
