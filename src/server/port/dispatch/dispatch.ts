import { CHECKS, check } from '../../../common/base/check.ts';
import { OUTPUT_HIGH_WATER_BYTES } from '../../../common/base/limits.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { authorize } from '../auth/authorize.ts';
import type { Caller } from '../caller.ts';
import { noteLargeRequest } from '../monitoring/large-message-hooks.ts';
import { needsLeader, type OpcodeEntry, operationOf } from './opcodes.ts';
import { passesPausedCommand } from './paused-command.ts';
import { elapsedMs, PendingKind } from './pending.ts';
import { addedBytesOfRead, costOfRead } from './read-cost.ts';

const XID_BYTES = 4;

/**
 * Authorizes one request of an established session, then runs or defers it. The reader is at the
 * RequestHeader.
 */
export function handleRequest(caller: Caller, reader: Reader): void {
  caller.sendEvents();
  if (caller.phase === 'closed') return;
  if (CHECKS) {
    check(caller.phase === 'ready', 'requests run only in the phase ready');
    check(!caller.watched.isBehind, 'events are sent before a request can change the identities');
  }
  const from = reader.at;
  const xid = reader.i32();
  const opcode = reader.i32();
  const operation = operationOf(opcode);
  const code = authorize(caller, operation);
  if (code !== Err.ok) {
    caller.replies.header(xid, 0, code);
    caller.leave('auth-required');
    return;
  }
  caller.context.onRequest?.(opcode, reader, caller);
  if (reader.end - from >= caller.context.largeMessages.requestBytesMin)
    noteLargeRequest(caller, opcode, reader, from);
  if (operation.kind !== 'auth') {
    const { attachment, context, nowMs } = caller;
    caller.lastOpcode = opcode;
    if (attachment !== null) context.replica.leases.noteActivity(attachment, nowMs);
  }
  if (operation.kind !== 'write' && operation.kind !== 'internal') {
    caller.context.counters.operations.add(opcode);
  }
  if (opcode === Op.ping && caller.pings.takeReceived()) return;
  if (caller.readOnlySession !== null && needsLeader(operation)) {
    rejectReadOnly(caller, xid, opcode);
  } else if (operation.kind === 'write' || operation.kind === 'auth') {
    operation.handler(caller, reader, xid, opcode);
  } else if (needsBarrier(caller, operation)) {
    caller.context.replica.requestBarrier(caller, caller.pending.pushed);
    defer(caller, reader, from, PendingKind.barrier);
  } else if (caller.pending.count > 0) {
    defer(caller, reader, from, PendingKind.request);
    if (opcode === Op.ping) caller.pings.addDeferred();
  } else if (operation.kind === 'read' && delaysRead(caller)) {
    defer(caller, reader, from, PendingKind.barrier);
  } else if (caller.replies.output.needsAdmission && !admits(caller, reader, opcode)) {
    defer(caller, reader, from, PendingKind.request);
  } else {
    operation.handler(caller, reader, xid, opcode);
  }
}

/**
 * Runs deferred requests up to the next unfinished write or barrier. It waits for the client to
 * read, for watch events or for memory only if no write follows: that write may be applied
 * right after this call, and a read that ran only then would see a state newer than its position
 * in the session.
 */
export function drainPending(caller: Caller, reader: Reader, nowMs: number): void {
  const { pending, replies } = caller;
  while (pending.count > 0) {
    const { kind } = pending;
    if (kind !== PendingKind.request && kind !== PendingKind.error) return;
    const { hasWrite } = pending;
    if (!hasWrite && mustWait(caller, reader)) return;
    // The events must be checked against the current identities, not those of a deferred request.
    caller.sendEvents();
    if (isClosing(caller)) return;
    if (kind === PendingKind.error) {
      const { xid, detail } = pending;
      pending.pop();
      replies.header(xid, caller.context.state.zxid, detail);
    } else {
      const { bytes, view, detail: from, extra: to, xid: arrivedUs, nextReplyBytes } = pending;
      pending.pop();
      reader.reset(bytes, view, from, to);
      if (hasWrite) replies.plannedBytes = nextReplyBytes;
      const hasReply = runDeferred(caller, reader);
      replies.plannedBytes = Number.POSITIVE_INFINITY;
      if (!hasReply) continue;
      if (pending.kind === PendingKind.running) return;
      replies.recordDeferred(elapsedMs(nowMs, arrivedUs));
    }
    if (isClosing(caller)) return;
  }
}

function isClosing({ phase }: Caller): boolean {
  return phase === 'leaving' || phase === 'closed';
}

/** For the oldest deferred request, which no write follows. */
function mustWait(caller: Caller, reader: Reader): boolean {
  if (caller.replies.output.bytes > OUTPUT_HIGH_WATER_BYTES) return true;
  const { kind, bytes, view, detail: from, extra: to } = caller.pending;
  const passes =
    kind === PendingKind.request && passesPausedCommand(caller, bytes, from + XID_BYTES, to);
  if (!passes && caller.waitsForEvents()) return true;
  if (!caller.replies.output.needsAdmission) return false;
  // The estimate from its arrival may be out of date, above all on a server that lagged.
  reader.reset(bytes, view, from, to);
  reader.i32();
  return !admits(caller, reader, reader.i32());
}

/** The reader stays at the request's body. */
function admits(caller: Caller, reader: Reader, opcode: number): boolean {
  if (operationOf(opcode).kind !== 'read') return true;
  return caller.replies.output.admit(addedBytesOfRead(caller, reader, opcode));
}

/** An auth packet that arrives later must not change what the request may read. */
function defer(caller: Caller, reader: Reader, from: number, kind: number): void {
  const { replyBytes, riskBytes, isCostly } = costOfRead(caller, reader, caller.lastOpcode);
  const arrivedUs = caller.nowMs * 1000;
  caller.pending.pushRequest(
    reader.bytes,
    from,
    reader.end,
    arrivedUs,
    kind,
    replyBytes,
    riskBytes,
  );
  caller.deferredIdentities.push(caller.identities);
  if (isCostly) caller.pending.hasCostlyRead = true;
}

/** False for a ping that has had its reply. */
function runDeferred(caller: Caller, reader: Reader): boolean {
  caller.context.replica.applier.countRead();
  caller.followPolicy();
  const xid = reader.i32();
  const opcode = reader.i32();
  const current = caller.identities;
  caller.identities = caller.deferredIdentities.shift() ?? current;
  caller.lastOpcode = opcode;
  const needsReply = opcode !== Op.ping || !caller.pings.takeDeferred();
  if (needsReply) operationOf(opcode).handler(caller, reader, xid, opcode);
  caller.identities = current;
  return needsReply;
}

/** A read-only session has no leader whose entries it could wait for. */
function delaysRead(caller: Caller): boolean {
  const { readOnlySession, context, pending, nowMs } = caller;
  return readOnlySession === null && context.replica.delayRead(caller, pending.pushed, nowMs);
}

/** True if everything that was decided before the request arrived must be applied first. */
function needsBarrier({ context, readOnlySession }: Caller, { kind }: OpcodeEntry): boolean {
  const waits = kind === 'sync' || (kind === 'read' && context.limits.linearizableReads);
  return waits && readOnlySession === null && !context.replica.paxos.status.isAlone;
}

/** A read-only session is not in the log, so closing it succeeds without a leader. */
function rejectReadOnly(caller: Caller, xid: number, opcode: number): void {
  const isClose = opcode === Op.closeSession;
  caller.replies.header(xid, caller.context.state.zxid, isClose ? Err.ok : Err.notReadOnly);
  if (isClose) caller.finish();
}
