import type { Reader } from '../../../../common/base/reader.ts';
import { Writer } from '../../../../common/base/writer.ts';
import { withResolvers } from '../../../../common/io/resolvers.ts';
import { readPage, type WireChange } from '../../../../common/protocol/change-pages.ts';
import {
  describePositionError,
  encodeAdjust,
  encodeSubscribe,
  formatPosition,
  OP_ADJUST_SUBSCRIPTION,
  OP_SUBSCRIBE,
  PositionErr,
  type StreamPosition,
  SubscribeFlag,
} from '../../../../common/protocol/changes.ts';
import { decodeRecord } from '../../../../common/protocol/codec.ts';
import { Err, Op } from '../../../../common/protocol/constants.ts';
import { withheldToZxid } from '../../../changes/replay-rule.ts';
import type { Subscriptions } from '../../../changes/subscriptions.ts';
import { zxidHex } from '../../four-letter/format.ts';
import type { ChangeEvent } from '../api-types.ts';
import type { CallSession, HttpCall } from '../call.ts';
import { HttpError, httpFailureOf } from '../errors.ts';
import type { InProcessSession } from '../session.ts';
import { nodeStatOf } from './schemas.ts';

const ID = 1;
const WINDOW_BYTES = 262_144;

export interface ChangeRequest {
  readonly path: string;
  readonly scope: number;
  readonly withData: boolean;
  /** Null: from now. */
  readonly from: StreamPosition | null;
}

/**
 * Subscribes the session, and passes the text of server-sent events to `send`. A slow reader only
 * holds the subscription back. Rejects if the position is not in the history, or if the caller may
 * not replay from it.
 */
export async function subscribeEvents(
  { outgoing }: HttpCall,
  session: InProcessSession,
  request: ChangeRequest,
  send: (text: string) => void,
): Promise<void> {
  const from = await startOf(session, request.from);
  const events = new ChangeEventFormatter(request.withData);
  let owedBytes = 0;
  const returnCredit = (): void => {
    if (outgoing.writableNeedDrain || owedBytes < WINDOW_BYTES / 2) return;
    const body = new Writer();
    encodeAdjust(body, ID, owedBytes, 0);
    owedBytes = 0;
    session.callExtension(OP_ADJUST_SUBSCRIPTION, body.written()).catch(() => {});
  };
  outgoing.on('drain', returnCredit);
  const firstPage = withResolvers<HttpError | null>();
  session.onPage = (code, page) => {
    const failure = code === Err.ok ? null : refusal(code, page.i64());
    firstPage.resolve(failure);
    if (failure !== null) {
      send(`event: failure\ndata: ${JSON.stringify(failure)}\n\n`);
      session.close();
      return;
    }
    owedBytes += page.remaining;
    send(events.of(page));
    // After `send` has written.
    queueMicrotask(returnCredit);
  };
  send(`event: ready\nid: ${formatPosition(from)}\ndata: ${readyData(session)}\n\n`);
  const { path, scope, withData } = request;
  const body = new Writer();
  const flags = withData ? 0 : SubscribeFlag.withoutData;
  encodeSubscribe(body, { id: ID, path, scope, flags, from, credit: WINDOW_BYTES });
  await session.callExtension(OP_SUBSCRIBE, body.written());
  if (withheldToZxid(session.connection, from) < from.zxid) return;
  // After a `failure` event, an EventSource would ask for the same position again, for ever.
  const failure = await Promise.race([firstPage.promise, session.closed]);
  if (failure) throw failure;
}

/** An EventSource cannot read the header that marks read-only mode. */
export function readyData({ connection }: InProcessSession): string {
  return JSON.stringify(connection.readOnlySession === null ? {} : { readOnly: true });
}

/** Throws if the server keeps no history. */
export function subscriptionsOf(session: CallSession): Subscriptions {
  const { subscriptions } = session.connection.context;
  if (subscriptions !== null) return subscriptions;
  throw new HttpError(501, 'noHistory', 'change streams are off, because quoll.historyBytes is 0');
}

async function startOf(
  session: InProcessSession,
  from: StreamPosition | null,
): Promise<StreamPosition> {
  const { changeBuffer } = subscriptionsOf(session);
  if (from === null) return { zxid: changeBuffer.zxid, check: changeBuffer.check };
  // The position may come from a server that is ahead of this one.
  if (from.zxid > changeBuffer.zxid) await session.call(Op.sync, { path: '/' });
  const found = changeBuffer.locate(from);
  if (found < 0) throw refusal(found, changeBuffer.oldest.zxid);
  return from;
}

function refusal(code: number, oldestZxid: number): HttpError {
  if (code === Err.noAuth) return httpFailureOf(code);
  const name = code === PositionErr.tooOld ? 'positionTooOld' : 'foreignPosition';
  return new HttpError(410, name, describePositionError(code, oldestZxid));
}

/**
 * Only the last change of a transaction has an id, so a reader never resumes inside one. It holds
 * back one change, until it knows whether that is the last.
 */
class ChangeEventFormatter {
  private readonly withData: boolean;
  private held: WireChange | null = null;

  constructor(withData: boolean) {
    this.withData = withData;
  }

  of(page: Reader): string {
    const { changes, end } = readPage(page, (reader) => decodeRecord(reader, 'Stat'));
    let text = '';
    for (const change of changes) {
      if (this.held !== null) text += this.event(this.held, change.zxid !== this.held.zxid);
      this.held = change;
    }
    if (end === null) return text;
    if (this.held !== null) text += this.event(this.held, true);
    if (this.held?.zxid !== end.zxid)
      text += `event: progress\nid: ${formatPosition(end)}\ndata: {}\n\n`;
    this.held = null;
    return text;
  }

  private event(change: WireChange, isLast: boolean): string {
    const { path, zxid, timeMs: time, stat, data } = change;
    const type = change.type as ChangeEvent['type'];
    const event: ChangeEvent = {
      type,
      path,
      zxid: zxidHex(zxid),
      time,
      isLast,
      stat: stat && nodeStatOf(stat),
    };
    if (this.withData) event.data = data && Buffer.from(data).toString('base64');
    const id = isLast ? `id: ${formatPosition(change)}\n` : '';
    return `${id}data: ${JSON.stringify(event)}\n\n`;
  }
}
