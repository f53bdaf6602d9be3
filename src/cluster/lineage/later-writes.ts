import { Reader } from '../../base/reader.ts';
import type { Anchor, Entry } from '../../paxos/entry.ts';
import { Op } from '../../protocol/constants.ts';
import { openEntry } from '../../replica/pipeline/applier.ts';
import { CommandHeader, CommandKind } from '../../state/command.ts';
import { sameId } from '../transport/hello.ts';
import type { Ancestor } from './ancestor.ts';
import { comparePositions, type Position, type ReadableLog } from './position.ts';

const READ_BYTES = 1_048_576;

/**
 * True unless the log shows that it has no client's write that the successor lacks. Undecided
 * entries count, because a leader may have acknowledged them. Elections and sessions do not.
 */
export async function hasLaterWrites(
  storage: ReadableLog,
  position: Position | null,
  ancestor: Ancestor,
): Promise<boolean> {
  const { end, decidedSlot, position: source } = ancestor;
  if (position !== null && source !== null && comparePositions(position, source) <= 0) return false;
  let slot = (await contains(storage, end)) ? end.slot : decidedSlot;
  while (slot < storage.log.tail.slot) {
    const entries = await storage.readLog(slot + 1, READ_BYTES);
    const last = entries?.at(-1);
    if (entries === null || last === undefined || entries.some(hasClientWrite)) return true;
    slot = last.slot;
  }
  return false;
}

async function contains(storage: ReadableLog, { slot, hash }: Anchor): Promise<boolean> {
  const { tail } = storage.log;
  const [found] = slot >= tail.slot ? [tail] : ((await storage.readLog(slot, 1)) ?? []);
  return found?.slot === slot && sameId(found.hash, hash);
}

function hasClientWrite(entry: Entry): boolean {
  const batch = new Reader();
  const header = new CommandHeader();
  openEntry(batch, entry);
  while (batch.remaining > 0) {
    header.decode(new Reader(batch.bytes.subarray(batch.span(), batch.at)));
    if (header.kind === CommandKind.write && header.opcode !== Op.closeSession) return true;
  }
  return false;
}
