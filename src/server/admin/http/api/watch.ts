import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import * as z from 'zod';
import { parsePosition, Scope } from '../../../../common/protocol/changes.ts';
import { AddWatchMode, Op } from '../../../../common/protocol/constants.ts';
import type { ApiWatchEvent, ChangeEvent } from '../api-types.ts';
import type { HttpCall } from '../call.ts';
import { badRequest, type HttpError } from '../errors.ts';
import type { InProcessSession } from '../session.ts';
import { readyData, subscribeEvents } from './change-events.ts';
import { type Route, route } from './route.ts';
import { pathSchema, statSchema } from './schemas.ts';

/** In the order of the protocol's event types, which start at 1. */
const TYPES = ['created', 'deleted', 'dataChanged', 'childrenChanged'] as const;
export const UNSENT_BYTES_MAX: number = 2 ** 20;
/** What `parsePosition` reads, for the OpenAPI document. */
const POSITION_PATTERN = String.raw`^\s*(0[xX][01]?[0-9a-fA-F]{1,13}(-[0-9a-fA-F]{8})?|[0-9]{1,16})\s*$`;
const HEARTBEAT_MS = 10_000;
const HEADERS = { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' };

type EitherEvent = { [K in Exclude<keyof ChangeEvent, 'type'>]?: ChangeEvent[K] | undefined } & {
  type: (ApiWatchEvent | ChangeEvent)['type'];
};

/** Starts the events of a session. */
type Source = (session: InProcessSession, send: (text: string) => void) => Promise<void>;

const querySchema = z.strictObject({
  path: pathSchema,
  recursive: z.stringbool().default(false),
  data: z.stringbool().optional().describe('Selects the change stream, with or without values.'),
  from: z
    .string()
    .meta({ pattern: POSITION_PATTERN })
    .optional()
    .describe('An event id or a zxid. Last-Event-ID overrides it.'),
  scope: z.enum(['node', 'children', 'subtree']).optional(),
});

/** One object, not a union: generated clients find `type` and `path` only among its properties. */
const eventSchema = z
  .object({
    type: z.enum([...TYPES, 'aclChanged', 'revoked']),
    path: z.string(),
    zxid: z.string().optional(),
    time: z.int().optional(),
    isLast: z.boolean().optional(),
    stat: statSchema.nullable().optional(),
    data: z.base64().nullable().optional(),
  })
  .describe(
    'The data of an unnamed event. A watch has only type and path. Only a change stream has ' +
      'aclChanged and revoked, and only a watch has childrenChanged.',
  ) satisfies z.ZodType<EitherEvent>;

export const WATCH_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/watch',
    summary: 'Stream changes as server-sent events, after an event named ready',
    query: querySchema,
    response: eventSchema,
    mediaType: HEADERS['content-type'],
  },
  (call, query) => stream(call, changeSource(call, query) ?? watchSource(call, query)),
);

/**
 * Answers a temporary failure with a stream that ends at once, because an EventSource gives up for
 * good on every status but 200. Null for other failures, and for clients that do not reconnect.
 */
export function retryLater(
  { request, outgoing, socket }: HttpCall,
  failure: HttpError,
): Response | null {
  const lastId = request.headers.get('last-event-id');
  const reconnects = lastId !== null || request.headers.get('accept') === HEADERS['content-type'];
  const isTemporary = [429, 503].includes(failure.status) || failure.code === 'quotaExceeded';
  if (!reconnects || !isTemporary || request.method !== 'GET') return null;
  socket.noteError(failure);
  // By the standard, an event without an id would clear the position in a new stream.
  const id = lastId !== null && parsePosition(lastId) !== null ? `id: ${lastId}\n` : '';
  outgoing.writeHead(200, { ...HEADERS, 'cache-control': 'no-store' });
  outgoing.end(`event: unavailable\n${id}data: ${JSON.stringify(failure)}\n\n`);
  return RESPONSE_ALREADY_SENT;
}

/** Null for a request that has none of the change stream's options. */
function changeSource(call: HttpCall, query: z.infer<typeof querySchema>): Source | null {
  const text = call.request.headers.get('last-event-id') || query.from;
  if (text === undefined && query.data === undefined && query.scope === undefined) return null;
  const from = text === undefined ? null : parsePosition(text);
  if (text !== undefined && from === null) {
    throw badRequest('from and Last-Event-ID must be an event id, or a zxid such as 0x100000005');
  }
  const scope = Scope[query.scope ?? (query.recursive ? 'subtree' : 'node')];
  const request = { path: query.path, scope, withData: query.data === true, from };
  return (session, send) => subscribeEvents(call, session, request, send);
}

/** A watch cannot wait for its reader, so the stream ends rather than skip an event. */
function watchSource({ outgoing, socket }: HttpCall, query: z.infer<typeof querySchema>): Source {
  return async (session, send) => {
    send(`event: ready\ndata: ${readyData(session)}\n\n`);
    session.onEvent = ({ type, path }) => {
      if (outgoing.writableLength > UNSENT_BYTES_MAX) socket.closeFor('http-not-reading');
      else send(`data: ${JSON.stringify({ type: TYPES[type - 1], path })}\n\n`);
    };
    const mode = query.recursive ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
    await session.call(Op.addWatch, { path: query.path, mode });
  };
}

/** The stream has its own session, which ends with it. */
async function stream(call: HttpCall, source: Source): Promise<Response> {
  const { outgoing, port, socket } = call;
  if (call.request.method === 'HEAD') return new Response(null, { headers: HEADERS });
  const session = await call.openSession('events');
  // Events of one batch become one write. Some may arrive before the source has started.
  let unsent = '';
  let isStarted = false;
  const flush = (): void => {
    if (!outgoing.writableEnded) outgoing.write(unsent);
    unsent = '';
  };
  const send = (text: string): void => {
    if (isStarted && unsent === '') queueMicrotask(flush);
    unsent += text;
  };
  const close = (): void => session.close();
  const { signal } = socket;
  if (signal.aborted) close();
  else signal.addEventListener('abort', close);
  void session.closed.then(() => signal.removeEventListener('abort', close));
  try {
    await source(session, send);
  } catch (error) {
    close();
    throw error;
  }
  // From here on, the limit on streams applies instead.
  port.inFlight.delete(call);
  outgoing.writeHead(200, HEADERS);
  isStarted = true;
  flush();
  const intervalMs = Math.min(HEARTBEAT_MS, port.config.http.idleTimeoutMs / 2 || HEARTBEAT_MS);
  const heartbeat = setInterval(() => send(':\n\n'), intervalMs).unref();
  void session.closed.then(() => {
    clearInterval(heartbeat);
    outgoing.end();
  });
  return RESPONSE_ALREADY_SENT;
}
