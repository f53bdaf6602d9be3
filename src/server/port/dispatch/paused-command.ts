// While a command is paused to match its watches, the tree already shows all of its changes, but
// the server does not know yet who gets their events. A client without watches gets none, so it may
// read. A read that sets a watch must wait, because that watch must not fire for the command.
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { Caller } from '../caller.ts';
import { decodeReads } from '../keeper/read-request.ts';
import { operationOf } from './opcodes.ts';

/** The reads whose requests have no watch flag. */
const UNWATCHABLE: ReadonlySet<number> = new Set([
  Op.ping,
  Op.getACL,
  Op.getAllChildrenNumber,
  Op.getEphemerals,
  Op.getExact,
]);

/** True if a command is paused, and the request in `bytes[at, to)`, from its opcode on, may run. */
export function passesPausedCommand(
  caller: Caller,
  bytes: Uint8Array,
  at: number,
  to: number,
): boolean {
  const { replica, state } = caller.context;
  if (!replica.watches.isPaused) return false;
  const { watched, pending, attachment } = caller;
  if (watched.size > 0 || watched.isBehind || pending.hasWrite) return false;
  // The command may have ended this session, whose connection is closed only after the pause.
  if (attachment !== null && state.sessions.get(attachment.high, attachment.low) === undefined)
    return false;
  return isReadWithoutWatch(new Reader(bytes.subarray(at, to)));
}

function isReadWithoutWatch(reader: Reader): boolean {
  try {
    const opcode = reader.i32();
    if (UNWATCHABLE.has(opcode)) return true;
    if (operationOf(opcode).kind !== 'read') return false;
    for (const { watch } of decodeReads(reader, opcode)) if (watch) return false;
    return true;
  } catch (error) {
    // It gets its error after the pause.
    if (error instanceof DecodeError) return false;
    throw error;
  }
}
