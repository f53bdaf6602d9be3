import { type Reader, unlessMalformed } from '../../common/base/reader.ts';
import { Err } from '../../common/protocol/constants.ts';
import type { ApplyContext } from './context.ts';
import { DeletedEphemerals } from './deleted-ephemerals.ts';
import { kindOf, NodeKind } from './node-kind.ts';
import { removeNode } from './nodes.ts';
import { ApplyVerdict } from './outcome.ts';
import type { Session } from './sessions.ts';
import type { Row } from './tree/layout.ts';

const TWO_32 = 4_294_967_296;
const SERVER_BYTE = 0xff00_0000;

/** The body of openSession and attachSession. */
interface Opening {
  readonly timeoutMs: number;
  readonly passwordHash: Uint8Array;
}

function decodeOpening(body: Reader): Opening | null {
  return unlessMalformed(() => {
    const timeoutMs = body.i32();
    const passwordHash = body.buffer();
    return passwordHash === null ? null : { timeoutMs, passwordHash };
  });
}

/**
 * Opens a session under an id that has never been used: the requested top byte, which identifies
 * the server, followed by the zxid. A duplicate command therefore opens a second, unused session,
 * which expires.
 *
 * If the sender chose the id, a closed session could return. Suppose an observer sends the opening
 * of S and its writes through a voter that stalls, and then again through another. S opens, writes
 * and closes. When the first voter resumes, S would reopen and its writes would run again.
 * Preventing that would mean remembering every closed id.
 */
export function openSession(c: ApplyContext, body: Reader): void {
  const { outcome, header, sessions, tree } = c;
  const opening = decodeOpening(body);
  const server = header.sessionHigh & SERVER_BYTE;
  // A znode's owner field must distinguish a session from a TTL.
  if (opening === null || kindOf(server, 1) !== NodeKind.ephemeral) {
    outcome.verdict = ApplyVerdict.refused;
    outcome.error = Err.sessionExpired;
    return;
  }
  let high: number;
  let low: number;
  // A session that was imported from ZooKeeper may have the id of a later zxid.
  do {
    c.takeZxid();
    // An epoch has 21 bits.
    high = server | Math.floor(c.zxid / TWO_32);
    low = (c.zxid % TWO_32) | 0;
  } while (sessions.get(high, low) !== undefined);
  outcome.sessionHigh = high;
  outcome.sessionLow = low;
  attached(c, sessions.open(high, low, opening.timeoutMs, opening.passwordHash, tree.newList()));
}

/**
 * A compare-and-set on the generation, because a new leader may receive an attach that the old one
 * already proposed. If the duplicate opened a second generation, the connection would hold the
 * first, and all its writes would be refused.
 */
export function attachSession(c: ApplyContext, body: Reader): void {
  const opening = decodeOpening(body);
  const session = c.sessions.get(c.header.sessionHigh, c.header.sessionLow);
  if (
    opening === null ||
    session === undefined ||
    !isSamePasswordHash(session.passwordHash, opening.passwordHash)
  ) {
    c.outcome.verdict = ApplyVerdict.refused;
    c.outcome.error = Err.sessionExpired;
    return;
  }
  if (session.generation !== c.header.generation) {
    c.outcome.verdict = ApplyVerdict.refused;
    c.outcome.error = Err.sessionMoved;
    c.outcome.generation = session.generation;
    return;
  }
  c.sessions.attach(session, opening.timeoutMs);
  attached(c, session);
}

/** The zxid at which the session of this id was opened. Arbitrary for an imported session. */
export function openingZxidOf(high: number, low: number): number {
  return (high & ~SERVER_BYTE) * TWO_32 + (low >>> 0);
}

function attached(c: ApplyContext, session: Session): void {
  c.outcome.verdict = ApplyVerdict.applied;
  c.outcome.generation = session.generation;
  c.outcome.timeoutMs = session.timeoutMs;
}

/** Ends a session and deletes its ephemerals, each with its events, in the order of creation. */
export function closeSession(c: ApplyContext, session: Session): void {
  if (c.tree.listSize(session.list) > 0) deleteEphemerals(c, session.list);
  c.tree.dropList(session.list);
  c.sessions.close(session);
  c.outcome.closedSession = true;
}

function deleteEphemerals(c: ApplyContext, list: number): void {
  const { tree } = c;
  const deleted = new DeletedEphemerals(tree, c.acls, c.path, c.onLongWork);
  for (let row: Row = tree.listFirst(list); row !== 0; ) {
    const next = tree.listNext(row);
    deleted.add(row);
    const path = deleted.buildPath();
    removeNode(c, row, path.bytes, 0, path.at, true);
    c.snapshot?.limitMemory();
    row = next;
  }
  c.outcome.changes.setEphemerals(deleted);
}

/** Compares in constant time, to prevent timing attacks. */
export function isSamePasswordHash(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < a.length; i++) difference |= (a[i] as number) ^ (b[i] ?? 0);
  return difference === 0;
}
