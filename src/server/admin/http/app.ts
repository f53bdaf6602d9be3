import { readFile } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { getMimeType } from 'hono/utils/mime';
import { STANDALONE, unknownVerdict } from '../../health/ensemble/safe-to-stop.ts';
import { accessOf } from '../../security/access.ts';
import { openApiDocument } from './api/openapi.ts';
import { API_PREFIX, ROUTES } from './api/routes.ts';
import { retryLater, WATCH_ROUTE } from './api/watch.ts';
import { type AdminPort, HttpCall, READ_ONLY_HEADER } from './call.ts';
import { listCommands, runCommand } from './commands/dispatch.ts';
import { createCommands } from './commands/table.ts';
import { asHttpError, HttpError, notServing } from './errors.ts';
import { checkHost, checkOrigin } from './guards.ts';
import type { HttpHost } from './host.ts';
import { metricsResponse, TEXT_FORMAT } from './prometheus.ts';
import { send, sendJson } from './send.ts';
import type { HttpSocket } from './socket.ts';

const POLICY =
  "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

export type App = Hono<{ Bindings: HttpBindings }>;

interface Endpoint {
  /** `METHOD /path`: the row in the access table. */
  readonly name: string;
  readonly guard?: (call: HttpCall) => void;
  readonly handle: (call: HttpCall, parameter: string) => Response | Promise<Response>;
}

export function metricsApp(host: HttpHost): App {
  const app = createApp(host);
  if (accessOf('route', 'GET /metrics') === 'open')
    app.get('/metrics', ({ env }) => metricsResponse(host, env.outgoing));
  return rejectOtherMethods(app);
}

/** Like the exporter before version 1, it serves the metrics at every path. */
export function jmxApp(host: HttpHost, scrape: () => Promise<string | null>): App {
  const app = createApp(host);
  if (accessOf('route', 'GET /metrics') === 'open') {
    app.get('/-/healthy', ({ env }) => send(env.outgoing, 'text/plain', 'Exporter is healthy.\n'));
    app.get('*', async ({ env }) => {
      const text = await scrape();
      if (text !== null) return send(env.outgoing, TEXT_FORMAT, text);
      return send(env.outgoing, 'text/plain', 'The rules file needs authentication or TLS.\n', 503);
    });
  }
  return rejectOtherMethods(app);
}

export function adminApp(port: AdminPort, consolePathOf: (name: string) => string): App {
  const app = createApp(port);
  for (const { name, guard, handle } of endpoints(consolePathOf)) {
    const [method = '', path = ''] = name.split(' ');
    const mounted = path.replace(/^\/commands/, () => port.admin.commandPath) || '/';
    const access = accessOf('route', name);
    app.on(method, mounted, async ({ req, env }) => {
      const call = new HttpCall(port, req.raw, env.outgoing);
      guard?.(call);
      // The other routes of the API take the mark from their session.
      if (access === 'open' && guard === guardApi && port.status.mode() === 'read-only')
        env.outgoing.setHeader(READ_ONLY_HEADER, 'true');
      try {
        return await call.authorize(access, () => handle(call, req.param('name') ?? ''));
      } catch (error) {
        const isWatch = handle === WATCH_ROUTE.handle && error instanceof HttpError;
        const response = isWatch ? retryLater(call, error) : null;
        if (response === null) throw error;
        return response;
      }
    });
  }
  return rejectOtherMethods(app);
}

export function endpoints(consolePathOf: (name: string) => string): Endpoint[] {
  const commands = createCommands();
  const command: Endpoint['handle'] = (call, name) => runCommand(commands, call, name);
  const file: Endpoint['handle'] = ({ outgoing }, name) =>
    consoleFile(outgoing, consolePathOf, name || 'index.html');
  return [
    {
      name: 'GET /livez',
      handle: ({ port, outgoing }) => sendJson(outgoing, { phase: port.status.phase }),
    },
    { name: 'GET /readyz', handle: readiness },
    { name: 'GET /safe-to-stop', handle: safeToStop },
    { name: 'GET /metrics', handle: ({ port, outgoing }) => metricsResponse(port, outgoing) },
    { name: 'GET /commands', handle: (call) => listCommands(commands, call) },
    { name: 'GET /commands/:name', handle: command },
    { name: 'POST /commands/:name', handle: command },
    { name: 'GET /', guard: guardConsole, handle: file },
    { name: 'GET /console/:name', guard: guardConsole, handle: file },
    {
      name: `GET ${API_PREFIX}/openapi.json`,
      guard: guardConsole,
      handle: ({ outgoing }) => sendJson(outgoing, openApiDocument()),
    },
    ...ROUTES.map(({ method, path, handle }) => ({
      name: `${method} ${API_PREFIX}${path}`,
      guard: guardApi,
      handle,
    })),
  ];
}

function readiness({ port: { status }, outgoing }: HttpCall): Response {
  const service = status.service();
  // This is the answer to a probe, and no refusal.
  if (!service.acceptsSessions) return sendJson(outgoing, notServing(service), 503);
  return sendJson(outgoing, { mode: status.mode() });
}

async function safeToStop({ port: { status }, outgoing }: HttpCall): Promise<Response> {
  const { clients, phase } = status;
  const verdict =
    clients !== null && phase === 'running'
      ? ((await clients.peerStatusPoll?.verdict()) ?? STANDALONE)
      : unknownVerdict(`the server is ${phase}`);
  return sendJson(outgoing, verdict, verdict.safe ? 200 : 503);
}

/** Other sites may link to the console, so only the API checks the origin. */
function guardConsole({ port, request }: HttpCall): void {
  if (!port.admin.hasApi) {
    throw new HttpError(
      403,
      'apiDisabled',
      'the JSON API and the console are disabled; set quoll.http.api=true',
    );
  }
  checkHost(request, port.config);
}

function guardApi(call: HttpCall): void {
  guardConsole(call);
  checkOrigin(call.request);
}

function createApp({ logger }: HttpHost): App {
  const app: App = new Hono({ strict: false });
  app.notFound(({ env }) => respond(env.outgoing, new HttpError(404, 'notFound', 'no such route')));
  return app.onError((error, { env }) => {
    const failure = asHttpError(error);
    if (failure !== null) return respond(env.outgoing, failure);
    logger.error({ error }, 'HTTP request failed');
    return respond(
      env.outgoing,
      new HttpError(500, 'internal', 'internal error; see the server log'),
    );
  });
}

function rejectOtherMethods(app: App): App {
  const routes = [...app.routes];
  for (const path of new Set(routes.map((route) => route.path))) {
    const allow = routes.flatMap((route) => (route.path === path ? [route.method] : [])).join(', ');
    app.all(path, ({ env }) => {
      env.outgoing.setHeader('allow', allow);
      return respond(env.outgoing, new HttpError(405, 'badMethod', `use ${allow}`));
    });
  }
  return app;
}

function respond(outgoing: ServerResponse, error: HttpError): Response {
  (outgoing.req.socket as unknown as HttpSocket).noteError(error);
  return sendJson(outgoing, error, error.status);
}

/** One file of the built console. */
async function consoleFile(
  outgoing: ServerResponse,
  pathOf: (name: string) => string,
  name: string,
): Promise<Response> {
  const isPlain = /^\w[\w.-]*$/.test(name);
  const bytes = isPlain ? await readFile(pathOf(name)).catch(() => null) : null;
  if (bytes === null) throw new HttpError(404, 'notFound', 'no such console file');
  const type = getMimeType(name) ?? 'application/octet-stream';
  outgoing.setHeader('content-security-policy', POLICY);
  return send(outgoing, type, bytes);
}
