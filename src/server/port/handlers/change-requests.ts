import { equalBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { unlessMalformed } from '../../../common/base/reader.ts';
import { utf8Decode, utf8Encode } from '../../../common/base/utf8.ts';
import {
  AdjustFlag,
  CHANGES_PATH,
  formatPosition,
  Scope,
  SubscribeFlag,
} from '../../../common/protocol/changes.ts';
import { Err } from '../../../common/protocol/constants.ts';
import { isValidPath } from '../../../common/protocol/paths.ts';
import type { DetailsWriter } from '../../changes/page-writer.ts';
import { withheldToZxid } from '../../changes/replay-rule.ts';
import { SubscriptionScope } from '../../changes/subscription-scope.ts';
import type { Caller } from '../caller.ts';
import { exceedsStreamLimit } from '../limits/watch-limits.ts';
import { recordWatch } from '../policy/record-use.ts';
import type { Handler } from './handlers.ts';

const ANNOUNCEMENT = utf8Encode(CHANGES_PATH);
const STAT = new Uint8Array(68);
const DATA_LENGTH_AT = 52;
const FLAGS = SubscribeFlag.listing | SubscribeFlag.withoutData | SubscribeFlag.withDetails;

/**
 * Answers a getData that asks whether the server has change streams. A znode at that path is
 * hidden, or any client could turn the streams off for all by creating it.
 */
export function announceChanges(
  { context, replies }: Caller,
  path: Uint8Array,
  from: number,
  to: number,
): boolean {
  const { length } = ANNOUNCEMENT;
  if (to - from !== length || context.subscriptions === null) return false;
  if (!equalBytes(path, from, ANNOUNCEMENT, 0, length)) return false;
  const { writer } = replies;
  const position = formatPosition(context.subscriptions.changeBuffer);
  writer.ustring(position);
  writer.raw(STAT);
  writer.patchI32(writer.at - STAT.length + DATA_LENGTH_AT, position.length);
  return true;
}

/** A refused position is reported in a page, so the reply begins after that. */
export const subscribe: Handler = (caller, reader, xid) => {
  const code = unlessMalformed(() => startSubscription(caller, reader)) ?? Err.marshallingError;
  caller.replies.header(xid, caller.context.state.zxid, code);
};

function startSubscription(caller: Caller, reader: Reader): number {
  const { subscriptions } = caller.context;
  const id = reader.i32();
  const from = reader.span();
  const to = from + Math.max(reader.length, 0);
  const scope = reader.i32();
  const flags = reader.i32();
  const position = { zxid: reader.i64(), check: reader.i32() };
  const credit = reader.i32();
  if (subscriptions === null) return Err.unimplemented;
  const isKnown = scope >= Scope.node && scope <= Scope.subtree && (flags & ~FLAGS) === 0;
  if (!isKnown || id < 0 || credit < 0) return Err.badArguments;
  if (!isValidPath(reader.bytes, from, to)) return Err.badArguments;
  if (exceedsStreamLimit(caller, subscriptions, to - from)) return Err.throttledOp;
  const subscribed = new SubscriptionScope(utf8Decode(reader.bytes, from, to), scope);
  recordWatch(caller, reader.bytes, from, to, true);
  const withData = (flags & SubscribeFlag.withoutData) === 0;
  const writeDetails: DetailsWriter | undefined =
    (flags & SubscribeFlag.withDetails) === 0
      ? undefined
      : (row, out) => caller.context.state.query.writeDetails(row, caller, out);
  const options = { id, subscriber: caller, scope: subscribed, withData, writeDetails, credit };
  const start = (flags & SubscribeFlag.listing) === 0 ? position : null;
  subscriptions.subscribe({ ...options, withheldToZxid: withheldToZxid(caller, start) }, start);
  return Err.ok;
}

export function adjustSubscription(caller: Caller, reader: Reader): number {
  const { subscriptions } = caller.context;
  const id = reader.i32();
  const credit = reader.i32();
  const flags = reader.i32();
  if (subscriptions === null) return Err.unimplemented;
  if (credit < 0) return Err.badArguments;
  if ((flags & AdjustFlag.cancel) !== 0) subscriptions.cancel(caller, id);
  else subscriptions.adjust(caller, id, credit, (flags & AdjustFlag.progress) !== 0);
  return Err.ok;
}
