import {
  OUTPUT_HIGH_WATER_BYTES,
  OUTSTANDING_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  REQUESTS_DEFERRED_MAX,
} from '../base/limits.ts';
import type { Caller } from './caller.ts';
import { operationOf } from './opcodes.ts';
import type { Services } from './services.ts';

/**
 * True while the connection must not execute another request, because too much is queued here or in
 * the kernel. The shared limits stop only connections with outstanding requests: their next reply
 * triggers another check.
 */
export function isStalled(caller: Caller, nowMs: number): boolean {
  if (caller.phase === 'opening' || caller.sasl?.isBusy === true) return true;
  if (caller.replies.output.bytes > OUTPUT_HIGH_WATER_BYTES) return true;
  const { pending, context, attachment } = caller;
  if (attachment !== null && !context.replica.freshness.mayAnswer(attachment, nowMs)) return true;
  if (pending.count === 0) return false;
  return (
    pending.count >= OUTSTANDING_REQUESTS_MAX ||
    pending.requests >= REQUESTS_DEFERRED_MAX ||
    pending.hasCostlyRead ||
    pending.byteCount + pending.writeBytes >= OUTSTANDING_BYTES_MAX ||
    (context.inFlight.requests >= context.limits.outstandingMax && hasItsRequests(caller)) ||
    (context.replica.pendingBytes >= context.limits.memory.pendingWriteBytes &&
      hasItsWrites(caller))
  );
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
 * The client of a paused connection has read some of its replies. That counts as a heartbeat,
 * because its pings are stuck in the paused input. On a connection that is not paused it proves
 * nothing: the kernel accepts a lot of data for a dead host.
 */
export function recordReadProgress(caller: Caller, nowMs: number): void {
  if (caller.replies.output.bytes <= OUTPUT_HIGH_WATER_BYTES) return;
  const { attachment } = caller;
  const { freshness } = caller.context.replica;
  caller.nowMs = nowMs;
  if (attachment !== null && freshness.mayAnswer(attachment, nowMs)) {
    attachment.lease.heardMs = nowMs;
  }
}

/** True while the client must get no output, because its session may have expired elsewhere. */
export function isMute({ attachment, context, phase }: Caller): boolean {
  if (attachment === null || phase === 'leaving') return false;
  const { freshness, turn } = context.replica;
  return !freshness.maySend(attachment, turn.nowMs);
}

const OPCODE_AT = 4;

/**
 * A write must not be submitted while an earlier request waits for a barrier. Its outcome could
 * arrive before the leader reports the barrier's slot. Its reply would then overtake the earlier
 * one, and the reads in between would see a later write of the session. The same applies after
 * requests that wait for the client to read.
 */
export function waitsForBarrier(
  { pending }: Caller,
  view: DataView,
  at: number,
  length: number,
): boolean {
  return (
    (pending.barriers > 0 || pending.isHeld) &&
    length >= 8 &&
    operationOf(view.getInt32(at + OPCODE_AT)).kind === 'write'
  );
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
