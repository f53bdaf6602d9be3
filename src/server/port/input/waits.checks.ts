import { check } from '../../../common/base/check.ts';
import type { Caller } from '../caller.ts';
import { PendingKind } from '../dispatch/pending.ts';
import type { Sender } from '../output/send-queue.ts';
import { willRelease } from '../policy/gate.checks.ts';
import type { FrameReader } from './frames.ts';
import { type ConnectionWait, readsAhead } from './waits.ts';

type Waiting = Caller & Sender;

/** For each state, whether the event that ends it is still to come. */
const WILL_END: Record<ConnectionWait, (caller: Waiting, frames: FrameReader) => boolean> = {
  shutdown: () => true,
  handshake: ({ phase }) => phase === 'opening',
  authentication: ({ sasl }) => sasl?.isBusy === true,
  'unread-replies': awaitsDrain,
  leader: awaitsFresh,
  'earlier-requests': ({ pending }) => pending.count > 0,
  'server-limit': ({ pending }) => pending.count > 0,
  'read-memory': (caller) => caller.context.largeReads['waiting'].has(caller),
  'watch-events': awaitsEvents,
  turn: isFlushDue,
  'watch-restore': ({ context }, frames) =>
    frames['slice'] === 'waiting' && context.restores.size > 0,
  'write-check': awaitsBarrier,
  'tenant-sessions': (_, { gate }) => willRelease(gate),
  'tenant-rate': (_, { gate }) => willRelease(gate),
  'tenant-turn': (_, { gate }) => willRelease(gate),
  'tenant-growth': (_, { gate }) => willRelease(gate),
};

/** No connection waits without something that will wake it. Call it when the connection is idle. */
export function checkWaits(caller: Waiting, frames: FrameReader): void {
  if (caller.phase === 'closed') return;
  const { wait } = frames;
  const willFlush = isFlushDue(caller) || awaitsFresh(caller);
  check(willFlush || !caller.replies.output.canSend, 'a flush will send the output');
  check(willFlush || willAdvance(caller), 'something will run the oldest pending request');
  if (caller.phase !== 'opening' && caller.phase !== 'ready') return;
  check(wait !== null || !(frames.isPaused || frames.isHeld), 'a stopped connection has a wait');
  if (wait === null || wait === 'shutdown') return;
  check(frames.isHeld === wait.startsWith('tenant-'), 'the gate holds exactly the tenant waits');
  const mayRead = frames.isHeld || readsAhead(wait);
  check(mayRead || frames.isPaused, 'a connection reads ahead only in a wait that may be long');
  const willWake = WILL_END[wait](caller, frames) || (willFlush && !frames.isHeld);
  check(willWake, `something will wake a connection that waits for ${wait}`);
}

function willAdvance(caller: Waiting): boolean {
  const { pending, context } = caller;
  if (pending.barriers > 0 && !awaitsBarrier(caller)) return false;
  if (pending.kind === PendingKind.running)
    return context.largeReads['queue'].some(({ owner }) => owner === caller);
  const isRunnable = pending.kind === PendingKind.request || pending.kind === PendingKind.error;
  const awaitsMemory = caller.context.replyMemory['waiting'].includes(
    caller.replies.output.account,
  );
  return !isRunnable || awaitsMemory || awaitsDrain(caller) || awaitsEvents(caller);
}

function isFlushDue({ isPrompt, isBulk }: Waiting): boolean {
  return isPrompt || isBulk;
}

function awaitsDrain({ replies: { output } }: Waiting): boolean {
  return output.bytes > 0 && !output.canSend;
}

/** Confirmed clients are resumed in slices, and are in no list meanwhile. */
function awaitsFresh(caller: Waiting): boolean {
  const { leases, slices } = caller.context.replica;
  return (caller.attachment !== null && leases.isWaiting(caller.attachment)) || !slices.isIdle;
}

/** The timer of that wait does not count: it would cost a quarter of the session timeout. */
function awaitsEvents(caller: Waiting): boolean {
  return caller.watched.isBehind || caller.context.replica.watches['waiters'].has(caller);
}

function awaitsBarrier(caller: Waiting): boolean {
  const { replica } = caller.context;
  const indexes = replica['readIndexes'];
  return (
    indexes['gathering'].some(({ client }) => client === caller) ||
    indexes['asked'].some(({ barriers }) => barriers.some(({ client }) => client === caller)) ||
    replica['readDelay']['delayed'].some(({ reader }) => reader === caller)
  );
}
