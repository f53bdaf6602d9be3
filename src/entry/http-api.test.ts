import { createInterface } from 'node:readline';
import { expect, it } from 'vitest';
import { startHttp, superClient } from './http.test-helper.ts';

const SLOW = { timeout: 30_000 };

it('creates, reads, updates and deletes with version checks', async () => {
  const { http } = await startHttp('extendedTypesEnabled=true');
  const node = `node?path=${encodeURIComponent('/ü +%&<b>')}`;
  expect(await http.send('POST', node, { data: 'AP8=' })).toMatchObject({
    status: 201,
    json: { path: '/ü +%&<b>' },
  });
  expect((await http.get(node)).json).toMatchObject({ data: 'AP8=', stat: { dataLength: 2 } });
  expect((await http.send('POST', node, {})).json.code).toBe('nodeExists');
  const racing = await Promise.all(
    ['a', 'b', 'c'].map((text) => http.send('PUT', node, { text, version: 0 })),
  );
  expect(racing.map(({ status }) => status).sort()).toEqual([200, 409, 409]);
  for (const data of [null, Buffer.alloc(1_000_000, 'xyz').toString('base64')]) {
    await http.send('PUT', node, { data, version: -1 });
    expect((await http.get(node)).json.data === data).toBe(true);
  }
  expect((await http.send('DELETE', `${node}&version=0`)).json.code).toBe('badVersion');
  expect((await http.send('DELETE', `${node}&version=3`)).status).toBe(204);
  expect((await http.get(node)).status).toBe(404);
  await http.send('POST', 'node?path=/c', { mode: 'container' });
  const ttl = { mode: 'persistentSequentialWithTTL', ttlMs: 60_000 };
  expect((await http.send('POST', 'node?path=/c/', ttl)).json.path).toBe('/c/0000000000');
  const acl = [{ scheme: 'ip', id: '127.0.0.1', perms: 'ra' }];
  await http.send('PUT', 'acl?path=/c', { acl, version: 0 });
  expect((await http.get('acl?path=/c')).json).toMatchObject({ acl, stat: { aversion: 1 } });
  expect((await http.get('sessions')).json.items).toHaveLength(1);
});

it.each([50, 12_000])('pages through %i children while some are deleted', async (count) => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  await zk.create('/p');
  const paths = await Promise.all(Array.from({ length: count }, (_, i) => zk.create(`/p/N${i}.`)));
  const seen: string[] = [];
  for (let cursor = ''; cursor !== null; ) {
    const { json } = await http.get(`children?path=/p&limit=${Math.ceil(count / 12)}${cursor}`);
    seen.push(...json.items.map(({ path }: { path: string }) => path));
    cursor = json.next && `&cursor=${json.next}`;
    // The znode that the cursor points at.
    if (cursor) await zk.delete(paths.splice(seen.length, 1)[0] as string);
  }
  expect(seen).toEqual(paths);
  expect((await http.get('search?q=n2.')).json).toMatchObject({
    items: [{ path: '/p/N2.' }],
    next: null,
  });
  expect((await http.get('search?q=n2.&path=/zookeeper')).json.items).toEqual([]);
  expect((await http.get('largest')).json.byChildren[0]).toMatchObject({
    path: '/p',
    children: paths.length,
  });
});

it('streams events, and removes the watch when the caller disconnects', async () => {
  const { run, http } = await startHttp();
  const stream = await http.open('GET', 'watch?path=/w&recursive=true');
  for (const path of ['/w', '/other', '/w/a']) await http.send('POST', `node?path=${path}`, {});
  const lines = [];
  for await (const line of createInterface(stream))
    if (/^\w/.test(line) && lines.push(line) === 4) break;
  expect(lines).toEqual([
    'event: ready',
    'data: {}',
    'data: {"type":"created","path":"/w"}',
    'data: {"type":"created","path":"/w/a"}',
  ]);
  expect((await http.get('stats')).json.watches).toBe(1);
  stream.removeAllListeners('error').destroy();
  await expect.poll(async () => (await http.get('stats')).json.watches, SLOW).toBe(0);
  expect(run.said.count('HTTP request failed')).toBe(0);
});

it('disconnects a watcher that does not read', async () => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  const path = await zk.create(`/${'x'.repeat(500_000)}`);
  const stream = await http.open('GET', 'watch?path=/&recursive=true');
  let writes = 0;
  for (; writes < 100 && (await http.get('stats')).json.watches > 0; writes++)
    await zk.setData(path, '');
  expect(writes).toBeLessThan(100);
  stream.destroy();
});

it('shows the holders and waiters of a lock, and pages through sessions', async () => {
  const { run, http } = await startHttp();
  const zk = await superClient(run);
  await zk.create('/lock');
  for (const name of ['z-__READ__', 'y-__READ__', 'x-__WRIT__', 'w-__READ__']) {
    await zk.create(`/lock/${name}`, name[0], { ephemeral: true, sequential: true });
  }
  const session = `0x${zk.sessionId.toString(16)}`;
  expect((await http.get('locks')).json.items).toMatchObject([
    {
      path: '/lock',
      holders: [{ label: 'z', session }, { label: 'y' }],
      waiters: [{ label: 'x' }, { label: 'w' }],
    },
  ]);
  expect((await http.get('sessions?limit=1')).json).toMatchObject({
    items: [{ id: session, ephemeralCount: 4 }],
    next: session,
  });
  expect((await http.get(`sessions?cursor=${session}`)).json).toMatchObject({
    items: [{ ephemeralCount: 0 }],
    next: null,
  });
});

it('describes its routes in OpenAPI', async () => {
  const { http } = await startHttp();
  const { paths } = (await http.get('openapi.json')).json;
  expect(paths['/node'].delete.parameters).toMatchObject([
    { name: 'path', required: true },
    { name: 'version', required: true },
  ]);
  expect(paths['/acl'].put.requestBody.content['application/json'].schema).toMatchObject({
    required: ['acl', 'version'],
    properties: { acl: { type: 'array' } },
  });
});
