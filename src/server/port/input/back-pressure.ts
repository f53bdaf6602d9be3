import {
  OUTPUT_HIGH_WATER_BYTES,
  OUTSTANDING_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  REQUESTS_DEFERRED_MAX,
  SMALL_REQUESTS_DEFERRED_MAX,
} from '../../../common/base/limits.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { Caller } from '../caller.ts';
import { needsLeader, operationOf } from '../dispatch/opcodes.ts';
import type { Services } from '../services.ts';
import type { ConnectionWait, Stall } from './waits.ts';

/** Why the connection must not execute any request now; null if it may. */
export function stallOf(caller: Caller, nowMs: number): Stall | null {
  if (caller.phase === 'opening') return 'handshake';
  if (caller.sasl?.isBusy === true) return 'authentication';
  if (caller.replies.output.bytes > OUTPUT_HIGH_WATER_BYTES) return 'unread-replies';
  const { pending, context, attachment } = caller;
  if (attachment !== null && !attachment.covers(nowMs)) {
    context.replica.liveness.hold(attachment);
    return 'leader';
  }
  return pending.count === 0 ? null : limitOf(caller);
}

/**
 * For a request whose stall is `leader`: a write may be submitted while its session is confirmed.
 * The reply to closeSession could not be held, because no report names a closed session.
 */
export function stallOfUnconfirmed(caller: Caller, opcode: number): Stall | null {
  const { attachment, pending, nowMs } = caller;
  const { replica } = caller.context;
  const isWrite = opcode !== Op.closeSession && operationOf(opcode).kind === 'write';
  if (!isWrite || attachment === null || !replica.hasLeader) return 'leader';
  if (pending.count > 0 && limitOf(caller) !== null) return 'leader';
  return replica.leases.submitUnconfirmed(attachment, nowMs) ? null : 'leader';
}

function limitOf(caller: Caller): Stall | null {
  const { pending, context, replies } = caller;
  const isAtOwnLimit =
    pending.count >= OUTSTANDING_REQUESTS_MAX ||
    pending.requests >= SMALL_REQUESTS_DEFERRED_MAX ||
    (pending.requests >= REQUESTS_DEFERRED_MAX && pending.riskBytes >= OUTPUT_HIGH_WATER_BYTES) ||
    pending.hasCostlyRead ||
    replies.output.account.wait === 'socket' ||
    pending.byteCount + pending.writeBytes >= OUTSTANDING_BYTES_MAX;
  if (isAtOwnLimit) return 'earlier-requests';
  const isAtSharedLimit =
    (context.inFlight.requests >= context.limits.outstandingMax && hasItsRequests(caller)) ||
    (context.replica.pendingBytes >= context.limits.memory.pendingWriteBytes &&
      hasItsWrites(caller));
  return isAtSharedLimit ? 'server-limit' : null;
}

/** Under a policy, a shared limit stops only the tenants that have their part of it. */
function hasItsRequests({ account, context }: Caller): boolean {
  return account === null || account.hasItsPart(account.requests, context.limits.outstandingMax);
}

/** Accounts omit the commands' identities and closed connections, so twice the limit stops all. */
function hasItsWrites({ account, context }: Caller): boolean {
  const limit = context.limits.memory.pendingWriteBytes;
  if (account === null || context.replica.pendingBytes >= 2 * limit) return true;
  return account.hasItsPart(account.writeBytes, limit);
}

/**
 * The client has read some of the replies that its requests wait for. That counts as a heartbeat,
 * because its pings may be stuck in the paused input, or it may send none while it reads.
 * Other output proves nothing: the kernel accepts a lot of data for a dead host.
 */
export function recordReadProgress(
  caller: Caller,
  wait: ConnectionWait | null,
  nowMs: number,
): void {
  const { bytes, account } = caller.replies.output;
  const isBehind = wait !== null && bytes > OUTPUT_HIGH_WATER_BYTES;
  if (!isBehind && wait !== 'unread-replies' && account.wait !== 'socket') return;
  const { attachment } = caller;
  caller.nowMs = nowMs;
  if (attachment !== null) caller.context.replica.leases.noteInput(attachment, nowMs);
}

/** True while the client must get no output, because its session may have expired elsewhere. */
export function mustHoldOutput({ attachment, context, phase }: Caller): boolean {
  if (attachment === null) return false;
  if (phase === 'leaving' && attachment.unconfirmedWriteMs === null) return false;
  const { leases, liveness, turn } = context.replica;
  if (leases.maySend(attachment, turn.nowMs)) return false;
  liveness.mute(attachment);
  return true;
}

/**
 * Earlier reads must run before a write is applied, so they cannot pause once it is submitted. A
 * write therefore waits for reads that have paused, or whose replies cannot be promised memory.
 * Behind a barrier it waits for any large replies, because that costs no further commit.
 */
export function waitsForReads(caller: Caller, opcode: number): boolean {
  const { pending, replies } = caller;
  if (pending.requests === 0) return false;
  const operation = operationOf(opcode);
  // A read-only session gets its rejections at once, so they too must not pass its reads.
  if (caller.readOnlySession !== null) return needsLeader(operation);
  if (operation.kind !== 'write') return false;
  if (pending.isHeld) return true;
  const { output } = replies;
  if (pending.barriers > 0 && output.bytes + pending.riskBytes > OUTPUT_HIGH_WATER_BYTES)
    return true;
  return !output.mayPromise(pending.replyBytes, pending.promisedBytes);
}

/**
 * A write may replace or delete the values that its own client is still reading. If many such
 * orphans could close connections, it waits until those replies have been sent.
 */
export function waitsForValues({ replies, context }: Caller, opcode: number): boolean {
  if (replies.output.account.values.length === 0) return false;
  return operationOf(opcode).kind === 'write' && context.replyMemory.isExposed;
}

/**
 * Whether a frame of this length closes its connection. Checked before the frame is buffered and
 * again when it is complete, so that concurrent large requests cannot exceed their total limit.
 */
export function exceedsLimits({ limits, inFlight }: Services, length: number): boolean {
  if (length < 0 || length > limits.frameBytesMax) return true;
  if (length <= limits.largeRequestBytes) return false;
  return inFlight.largeBytes + length > limits.largeRequestsBytesMax;
}
