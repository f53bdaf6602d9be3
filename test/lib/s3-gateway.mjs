// Loopback servers that stand between Quoll and SeaweedFS, and enforce other providers' rules.
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { connect } from 'node:net';

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.unref();
  return server.address().port;
}

/**
 * Counts requests by kind: LIST, GET, PUT, DELETE or POST. `rule` may return `[status, code,
 * message]` to refuse one, or `[status, body]` to answer it. `tls` has a key and a certificate.
 * The store's clock is ahead by the gateway's `aheadMs`.
 */
export async function startGateway(seaweed, { rule = () => null, tls } = {}) {
  const gateway = { counts: {}, aheadMs: 0 };
  const handle = async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const url = new URL(request.url, seaweed.endpoint);
    const kind = url.searchParams.has('list-type') ? 'LIST' : request.method;
    gateway.counts[kind] = (gateway.counts[kind] ?? 0) + 1;
    const answer = await rule({ kind, path: url.pathname, headers: request.headers, body });
    if (answer) {
      const [status, code, message] = answer;
      const error = `<Error><Code>${code}</Code><Message>${message}</Message></Error>`;
      response.writeHead(status, { 'content-type': 'application/xml' });
      response.end(message === undefined ? code : error);
      return;
    }
    // SeaweedFS has no KMS here, so the request is signed again without the encryption headers.
    const md5 = request.headers['content-md5'];
    const { headers } = await (await seaweed.client.config.signer()).sign({
      ...{ method: request.method, protocol: 'http:', hostname: url.hostname, body },
      path: url.pathname,
      query: Object.fromEntries(url.searchParams),
      headers: { host: url.host, ...(md5 === undefined ? {} : { 'content-md5': md5 }) },
    });
    const [reply] = await once(
      http.request(url, { method: request.method, headers }).end(body),
      'response',
    );
    const date = new Date(Date.now() + gateway.aheadMs).toUTCString();
    reply.pipe(response.writeHead(reply.statusCode, { ...reply.headers, date }));
  };
  const server = (tls ? https : http).createServer(tls ?? {}, (request, response) =>
    handle(request, response).catch(() => response.destroy()),
  );
  gateway.port = await listen(server);
  gateway.endpoint = `${tls ? 'https' : 'http'}://127.0.0.1:${gateway.port}`;
  return gateway;
}

/** An HTTP proxy that demands `login`, and connects every tunnel to `port` on loopback. */
export async function startProxy(port, login, tls = undefined) {
  const proxy = { targets: [] };
  const server = (tls ? https : http).createServer(tls ?? {}).on('connect', (request, socket) => {
    socket.on('error', () => {});
    if (request.headers['proxy-authorization'] !== `Basic ${btoa(login)}`) {
      socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      return;
    }
    proxy.targets.push(request.url);
    const upstream = connect(port, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(upstream).pipe(socket);
    });
    upstream.on('error', () => socket.destroy());
    socket.on('close', () => upstream.destroy());
  });
  proxy.address = `127.0.0.1:${await listen(server)}`;
  return proxy;
}
