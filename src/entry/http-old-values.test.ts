// Deleted and overwritten values are as private over HTTP as on the client port.
import { expect, it, onTestFinished, vi } from 'vitest';
import { HTTP_LINES, HttpClient, superClient } from '../../test/kit/http.test-helper.ts';
import { COMMANDS, ROUTES } from '../../test/kit/permissions/table.test-helper.ts';
import { findSecrets } from '../../test/kit/permissions/trials.test-helper.ts';
import { TestRun } from '../../test/kit/running-server.test-helper.ts';
import { NodeNetwork } from '../common/io/node/network.ts';
import { endpoints } from '../server/admin/http/app.ts';

const OLD = 'a-value-of-the-past';
const OWNER = [{ scheme: 'auth', id: '', perms: 31 }];
const REPLAYING = ['GET /api/v1/history', 'GET /api/v1/watch'];

async function start(address: string) {
  // The server stays out of reach of other machines, whatever address it is configured with.
  const { listen } = NodeNetwork.prototype;
  const spy = vi.spyOn(NodeNetwork.prototype, 'listen');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: NodeNetwork, options, accept) {
    return listen.call(this, { ...options, host: '127.0.0.1' }, accept);
  });
  const lines = HTTP_LINES.map((line) => line.replace('127.0.0.1', address));
  const run = await TestRun.start([...lines, 'quoll.http.api=true']);
  onTestFinished(() => run.end());
  expect(run.server.httpUrl).toContain('//127.0.0.1:');
  const http = new HttpClient(run.server.httpUrl);
  // Later callers from this address share the session, which is older than their requests.
  await http.get('node?path=/');
  return { http, zk: await superClient(run) };
}

/** Reads a stream until it ends, or until a write after its start shows that nothing is left. */
async function textOf(http: HttpClient, zk, route: string, query: string): Promise<string> {
  const [method = '', path] = route.split(' ');
  const response = await http.open(method, `${path}?${query}`);
  const isStream = response.headers['content-type'] === 'text/event-stream';
  if (isStream) await zk.create('/end-', '', { sequential: true });
  let text = '';
  for await (const chunk of response) {
    text += chunk;
    if (isStream && text.includes('/end-')) break;
  }
  return text;
}

/** The routes that show the old value of `/a`. A new route needs a row in the permission table. */
async function revealingRoutes(http: HttpClient, zk, beforeZxid: number): Promise<string[]> {
  const revealing = new Set<string>();
  const reads = endpoints(String).filter(({ name }) => name.startsWith('GET'));
  const attempts = reads.flatMap(({ name }) => {
    const rule = ROUTES[name];
    if (rule === 'commands')
      return Object.keys(COMMANDS).map((command) => [name.replace(':name', command), '']);
    if (typeof rule === 'string') return [[name.replace(':name', 'index.html'), '']];
    return rule!.map(({ query = 'path=$node' }) => [name, query]);
  });
  await Promise.all(
    // A backup is for the super user alone, and holds the log.
    attempts
      .filter(([route]) => route !== 'GET /commands/snapshot')
      .map(async ([route, query]) => {
        const filled = query!.replace('$zxid', `${beforeZxid}`).replace(/\$\w+/g, '/a');
        const text = await textOf(http, zk, route!, filled);
        if (findSecrets(text, [OLD]).length > 0) revealing.add(route!);
      }),
  );
  return [...revealing].sort();
}

const PASTS = {
  overwritten: (zk) => zk.setData('/a', 'new'),
  deleted: (zk) => zk.delete('/a'),
};

it.each(
  Object.keys(PASTS).flatMap((past) => [
    [past, '127.0.0.1', undefined, REPLAYING],
    [past, '0.0.0.0', undefined, []],
    [past, '192.0.2.1', 'app:pw', []],
    [past, '0.0.0.0', 'super:pw', REPLAYING],
  ]),
)('%s values, with the port on %s and the login %s', async (past, address, auth, expected) => {
  const { http, zk } = await start(address);
  const { czxid } = (await zk.createWithStat('/a', OLD)).stat;
  await PASTS[past](zk);
  expect(await revealingRoutes(http.with({ auth }), zk, czxid - 1)).toEqual(expected);
});

it.each([
  [undefined, []],
  ['super:pw', REPLAYING],
])('a public value that was restored as a protected one, for %s', async (auth, expected) => {
  const { http, zk } = await start('127.0.0.1');
  const { czxid } = (await zk.createWithStat('/a', OLD)).stat;
  await zk.delete('/a');
  await zk.create('/a', OLD, { acl: OWNER });
  const revealing = await revealingRoutes(http.with({ auth }), zk, czxid - 1);
  expect(revealing.filter((route) => auth === undefined || REPLAYING.includes(route))).toEqual(
    expected,
  );
});

it('says why it refuses, and still resumes a stream from an event id', async () => {
  const { http, zk } = await start('0.0.0.0');
  const watch = (query: string) =>
    textOf(http, zk, 'GET /api/v1/watch', `path=/&scope=subtree&${query}`);
  const ready = await watch('data=false');
  const [, id = ''] = /^id: (.*)/m.exec(ready) ?? [];
  await zk.setData('/', OLD);
  await zk.setData('/', '');
  const stream = await http.open('GET', `watch?path=/&data=true&from=${id}`);
  let resumed = '';
  for await (const chunk of stream) {
    resumed += chunk;
    if (/"version":2|failure/.test(resumed)) break;
  }
  expect(resumed).toContain(btoa(OLD));
  const bare = await http.get(`watch?path=/&data=true&from=${id.split('-')[0]}`);
  expect([bare.status, bare.json.code]).toEqual([410, 'positionTooOld']);
  const { mzxid } = await zk.exists('/');
  expect(await watch(`from=${mzxid}`)).toContain('/end-');
  expect(await http.get('history?path=/')).toMatchObject({
    status: 403,
    json: { code: 'noAuth', error: expect.stringContaining('super user') },
  });
});

it.each(['from', 'last-event-id'])('refuses an invented checksum in %s', async (place) => {
  const { http, zk } = await start('0.0.0.0');
  const { czxid } = (await zk.createWithStat('/a', OLD)).stat;
  await zk.delete('/a');
  const ready = await textOf(http, zk, 'GET /api/v1/watch', 'path=/&scope=subtree');
  const [, present] = /^id: \w+(-\w{8})$/m.exec(ready) ?? [];
  expect(present).toBeDefined();
  for (let zxid = 0; zxid < czxid; zxid++) {
    for (const check of ['', '-00000000', '-00000001', '-ffffffff', present]) {
      const position = `0x${zxid.toString(16)}${check}`;
      const query = place === 'from' ? `&from=${position}` : '';
      const caller = place === 'from' ? http : http.with({ headers: { [place]: position } });
      const response = await caller.open('GET', `watch?path=/a&data=true${query}`);
      response.destroy();
      expect(response.statusCode, position).toBe(410);
    }
  }
});
