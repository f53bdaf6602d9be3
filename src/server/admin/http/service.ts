import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Duplex } from 'node:stream';
import { getRequestListener } from '@hono/node-server';
import { type App, adminApp, jmxApp, metricsApp } from './app.ts';
import { type HttpCall, IN_FLIGHT_MAX } from './call.ts';
import { ConcurrencyLimit } from './concurrency-limit.ts';
import { badRequest, HttpError } from './errors.ts';
import type { HttpHost, HttpService } from './host.ts';
import { sendJson } from './send.ts';
import { SessionPool } from './session-pool.ts';
import { HttpSocket } from './socket.ts';

/** Requests of one connection that await their response. Node.js sets no limit. */
export const PIPELINED_MAX = 8;

export function createService(
  host: HttpHost,
  consolePathOf: (name: string) => string,
): HttpService {
  const { admin, idleTimeoutMs } = host.config.http;
  const pool = new SessionPool(host);
  const inFlight = new ConcurrencyLimit<HttpCall>(host.status, 'http-requests', IN_FLIGHT_MAX);
  const servers = {
    metrics: serverOf(metricsApp(host)),
    jmx: host.scrapeJmx && serverOf(jmxApp(host, host.scrapeJmx)),
    admin: admin && serverOf(adminApp({ ...host, admin, pool, inFlight }, consolePathOf)),
  };
  return {
    accept: (port, stream) => {
      const socket = new HttpSocket(stream, idleTimeoutMs, host.status.refusalLog);
      servers[port]?.emit('connection', socket);
      return socket;
    },
  };
}

function serverOf(app: App): Server {
  const server = createServer(
    { keepAliveTimeout: 0, requireHostHeader: false },
    (request, response) => {
      const socket = request.socket as unknown as HttpSocket;
      response.setHeader('x-content-type-options', 'nosniff');
      response.setHeader('cache-control', 'no-store');
      if (socket.responses.length >= PIPELINED_MAX) socket.closeFor('http-pipeline-full');
      else socket.enqueue(response, () => void handle(app, request, response));
    },
  );
  // Without this field, Node.js drops the requests of a caller that has closed its output.
  Object.assign(server, { httpAllowHalfOpen: true });
  return server.on('clientError', rejectMalformed);
}

/** The listener is made per request, because its error handler is not given the response. */
function handle(app: App, request: IncomingMessage, response: ServerResponse): Promise<void> {
  return getRequestListener(app.fetch, {
    // For HTTP/1.0 health checks, which send no Host.
    hostname: 'localhost',
    overrideGlobalObjects: false,
    errorHandler: () => {
      const error = badRequest('invalid URL or Host header');
      (request.socket as unknown as HttpSocket).noteError(error, true);
      return sendJson(response, error, 400);
    },
  })(request, response);
}

function rejectMalformed(cause: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable) return;
  // The caller would take the error for the outcome of an earlier request, which may succeed.
  const earlier = (socket as HttpSocket).responses.findLast(({ req }) => req.complete);
  if (earlier?.headersSent === false) {
    earlier.setHeader('connection', 'close');
    return;
  }
  const error =
    cause.code === 'HPE_HEADER_OVERFLOW'
      ? new HttpError(431, 'tooLarge', 'the URL and headers exceed 16 KiB')
      : badRequest('malformed HTTP request');
  (socket as HttpSocket).noteError(error, true);
  const head = `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}\r\nconnection: close`;
  socket.end(`${head}\r\ncontent-type: application/json\r\n\r\n${JSON.stringify(error)}`);
}
