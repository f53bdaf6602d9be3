// An HTTP service that writes prices to Quoll and reads them from Redis.
//   node service.mjs QUOLL_SERVERS REDIS_URL PORT
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { createClient } from '@redis/client';
import { connect, SharedMap } from 'quoll';
import { RedisCopy } from './redis-copy.mjs';

const [servers, url, port] = process.argv.slice(2);
if (port === undefined) {
  console.error('usage: node service.mjs QUOLL_SERVERS REDIS_URL PORT');
  process.exit(2);
}

/** @param {unknown} error */
const report = (error) => console.error(String(error));
const zk = await connect(servers);
const redis = await createClient({ url, disableOfflineQueue: true }).on('error', report).connect();
// The map only writes. It is not started, so this process keeps no copy of its own.
const prices = new SharedMap(zk, '/prices', { as: 'string' });
const copy = new RedisCopy(zk, redis, '/prices');
void copy.run(report);

/**
 * @param {import('node:http').IncomingMessage} request
 * @returns {Promise<[status: number, body?: string]>}
 */
async function answer(request) {
  const [, key] = /^\/([\w-]+)$/.exec(request.url ?? '') ?? [];
  if (key === undefined) return [400, 'a key has only letters, digits, _ and -'];
  if (request.method === 'GET') {
    const value = await copy.get(`/prices/${key}`);
    return value === null ? [404] : [200, value];
  }
  if (request.method === 'PUT') await prices.set(key, await text(request));
  else if (request.method === 'DELETE') await prices.delete(key);
  else return [405];
  return [204];
}

createServer(async (request, response) => {
  const [status, body] = await answer(request).catch((error) => [503, String(error)]);
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(body);
}).listen(Number(port), '127.0.0.1', () => console.log(`listening on 127.0.0.1:${port}`));
