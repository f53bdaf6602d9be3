import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import * as z from 'zod';
import { AddWatchMode, Op } from '../../../protocol/constants.ts';
import type { WatchEvent } from '../api-types.ts';
import type { Call } from '../call.ts';
import { type Route, route } from './route.ts';
import { pathSchema } from './schemas.ts';

/** In the order of the protocol's event types, which start at 1. */
const TYPES = ['created', 'deleted', 'dataChanged', 'childrenChanged'] as const;
const BUFFERED_BYTES_MAX = 2 ** 20;
const HEARTBEAT_MS = 10_000;
const HEADERS = { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' };

export const WATCH_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/watch',
    summary: 'Stream changes as server-sent events, after an event named ready',
    query: z.strictObject({ path: pathSchema, recursive: z.stringbool().default(false) }),
    response: z.object({ type: z.enum(TYPES), path: z.string() }) satisfies z.ZodType<WatchEvent>,
    mediaType: HEADERS['content-type'],
  },
  (call, { path, recursive }) => watch(call, path, recursive),
);

/** The stream ends rather than skip an event. Its own session ends with it, and so the watch. */
async function watch(call: Call, path: string, recursive: boolean): Promise<Response> {
  const { outgoing, port, socket } = call;
  if (call.request.method === 'HEAD') return new Response(null, { headers: HEADERS });
  const session = await port.pool.open(call.principal);
  // Events of one batch become one write. Some may arrive together with the reply to addWatch.
  let unsent = 'event: ready\ndata: {}\n\n';
  const flush = (): void => {
    if (outgoing.writableLength > BUFFERED_BYTES_MAX) socket.destroy();
    else if (!outgoing.writableEnded) outgoing.write(unsent);
    unsent = '';
  };
  const send = (text: string): void => {
    if (unsent === '') queueMicrotask(flush);
    unsent += text;
  };
  session.onEvent = (event) =>
    send(`data: ${JSON.stringify({ type: TYPES[event.type - 1], path: event.path })}\n\n`);
  const close = (): void => session.close();
  try {
    const mode = recursive ? AddWatchMode.persistentRecursive : AddWatchMode.persistent;
    await session.call(Op.addWatch, { path, mode });
  } catch (error) {
    close();
    throw error;
  }
  // From here on, the limit on sessions applies instead.
  port.inFlight.delete(call);
  outgoing.writeHead(200, HEADERS);
  flush();
  const intervalMs = Math.min(HEARTBEAT_MS, port.config.http.idleTimeoutMs / 2 || HEARTBEAT_MS);
  const heartbeat = setInterval(() => send(':\n\n'), intervalMs).unref();
  if (socket.destroyed) close();
  else socket.once('close', close);
  void session.closed.then(() => {
    clearInterval(heartbeat);
    socket.off('close', close);
    outgoing.end();
  });
  return RESPONSE_ALREADY_SENT;
}
