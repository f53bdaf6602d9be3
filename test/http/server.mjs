import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

/** Where the install scripts put their programs. */
export const TOOLS = join(projectRoot, '.tmp/http-tools');

/** A standalone server on loopback. It has no peers and no archive, so it connects to nothing. */
export async function startHttpServer(name) {
  const directory = scratchDirectory(name);
  removeOnSuccess(directory);
  const [port, httpPort] = [await freePort(), await freePort()];
  const config = writeConfig(directory, port, {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': httpPort,
  });
  const { logPath } = await startServer('quoll', config, port);
  const url = `http://127.0.0.1:${httpPort}`;
  await untilReady(url);
  return { directory, httpPort, logPath, url };
}

export function untilReady(url) {
  const isReady = async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok;
  return eventually(`${url} is ready`, isReady, 60_000);
}

/** One request to the JSON API, on a connection of its own. */
export async function callApi(url, method, route, body, headers = {}) {
  const response = await fetch(`${url}/api/v1/${route}`, {
    method,
    headers: { 'content-type': 'application/json', connection: 'close', ...headers },
    body: JSON.stringify(body),
  });
  const isJson = response.headers.get('content-type')?.includes('json');
  return { status: response.status, body: await (isJson ? response.json() : response.text()) };
}
