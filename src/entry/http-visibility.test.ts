// What HTTP shows of other clients, and the checks that come before a route's permissions.

import { rmSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { assert, expect, it, onTestFinished, vi } from 'vitest';
import { ensembleOf } from '../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient, startHttp } from '../../test/kit/http.test-helper.ts';
import { newDirectory } from '../../test/kit/running-server.test-helper.ts';
import { httpAs, memberOf, RawSession } from '../../test/kit/tenants.test-helper.ts';
import { escapePath } from '../common/base/platform.test-helper.ts';
import { silentLogger } from '../common/io/logger.ts';
import { CreateMode, Op } from '../common/protocol/constants.ts';
import { AuthorizedTreeView } from '../server/admin/http/tree-view.ts';
import { load } from '../server/config/load.test-helper.ts';
import { pathBody } from '../server/port/server.test-helper.ts';
import { startServer } from './server.ts';

/** The raw sessions send no pings. */
const LINES = ['forceSync=no', 'maxSessionTimeout=600000'];
const UNREADABLE = [{ perms: 30, scheme: 'world', id: 'anyone' }];
const LOCK = { opcode: Op.create, flags: CreateMode.ephemeralSequential };

/** `ann` holds a lock in /teams/vault, which `ops` may read and `bob` may not. */
async function withTenants() {
  const { run, http } = await startHttp(...LINES);
  const root = await RawSession.open(run, 'super');
  for (const path of ['/teams', '/teams/vault', '/teams/own']) await root.create(path, 'x');
  const tenants = ['ann', 'bob', 'ops'].map((name) => ({ name, members: [memberOf(name)] }));
  await root.setPolicy({
    tenants,
    paths: { '/teams/vault': { access: { ann: 'cdrwa', ops: 'r' } } },
  });
  const ann = await RawSession.open(run, 'ann');
  await ann.write({ ...LOCK, path: '/teams/vault/lock-' });
  const get = (user: string | null, path: string) => httpAs(http, user).get(path);
  const session: string = (await get('ann', 'locks')).json.items[0].holders[0].session;
  return { run, root, ann, get, session };
}

/** A server that opens the HTTP port by default, as `quoll serve` does. */
async function startWith(...more: string[]) {
  const directory = newDirectory();
  const lines = ['clientPort=0', 'clientPortAddress=127.0.0.1', ...more];
  const loaded = load({ file: [`dataDir=${escapePath(directory)}`, ...lines].join('\n') }).config;
  assert(loaded?.http.admin);
  const admin = { ...loaded.http.admin };
  const config = { ...loaded, http: { ...loaded.http, admin } };
  const server = await startServer(config, { logger: silentLogger, opensHttpByDefault: true });
  onTestFinished(async () => {
    await server.close();
    rmSync(directory, { recursive: true });
  });
  return { server, admin };
}

it("hides another tenant's paths and sessions", async () => {
  const { get, session, root } = await withTenants();
  const lists = [
    'children?path=/teams',
    'children?path=/teams&order=name',
    'search',
    'largest',
    'locks',
  ];
  for (const user of ['ann', 'ops', 'bob']) {
    for (const path of [...lists, `session?id=${session}`]) {
      expect((await get(user, path)).text.includes('vault'), `${user} ${path}`).toBe(
        user !== 'bob',
      );
    }
    expect((await get(user, 'sessions')).text.includes(session), user).toBe(user !== 'bob');
  }
  for (const id of [session, '0x1'])
    expect((await get('bob', `session?id=${id}`)).status).toBe(404);
  const page = (await get('bob', 'children?path=/teams&order=name')).json;
  expect(page).toMatchObject({ matches: 1, total: 1 });
  expect((await get('ops', 'session?id=0x1')).status).toBe(404);
  expect((await get(null, '/commands/connections')).status).toBe(403);
  await root.setPolicy({ tenants: [], paths: {} });
  expect((await get(null, '/commands/connections')).status).toBe(200);
});

it("shows a tenant its own sessions on other servers, and no other tenant's", async () => {
  const ensemble = await ensembleOf([...HTTP_LINES, 'maxSessionTimeout=600000']);
  const root = await RawSession.open(ensemble.run(1), 'super');
  const tenants = ['ann', 'anna'].map((name) => ({ name, members: [memberOf(name)] }));
  expect(await root.setPolicy({ tenants, paths: { '/closed': { access: {} } } })).toBe(0);
  const on = (id: number, user: string) =>
    httpAs(new HttpClient(ensemble.run(id).server.httpUrl), user);
  const idOf = async (user: string) => {
    await RawSession.open(ensemble.run(1), user);
    const { items } = (await on(2, 'super').get('sessions?sync=true&identify=true')).json;
    return items.find(({ client }) => client?.tenant === user).id;
  };
  const [own, foreign] = [await idOf('ann'), await idOf('anna')];
  for (const route of ['sessions', 'sessions?match=%20ANN', 'sessions?match=127.0.0.1:']) {
    const { text, json } = await on(2, 'ann').get(route);
    expect([text.includes(own), text.includes(foreign), json.onlyTenant]).toEqual([
      true,
      false,
      'ann',
    ]);
  }
  expect((await on(2, 'ann').get(`session?id=${own}`)).status).toBe(200);
  expect((await on(2, 'ann').get(`session?id=${foreign}`)).status).toBe(404);
});

it("hides another tenant's load", async () => {
  const { get, ann } = await withTenants();
  let isSampling = true;
  const requests = ['ann', 'ops', 'bob'].flatMap((user) => [
    get(user, 'top'),
    get(user, 'busiest'),
  ]);
  const answers = Promise.all(requests).finally(() => {
    isSampling = false;
  });
  while (isSampling) {
    await ann.call(Op.exists, pathBody('/teams/vault', false));
    await ann.call(Op.exists, pathBody('/only-ann', false));
    await setTimeout(10);
  }
  const texts = (await answers).map(({ text }) => text);
  expect(texts.map((text) => text.includes('vault'))).toEqual([
    true,
    true,
    true,
    true,
    false,
    false,
  ]);
  expect(texts[4]).not.toContain('ann');
  const filtered = texts.map((text) => JSON.parse(text).filtered);
  expect(filtered).toEqual([false, false, false, false, true, true]);
});

it("marks a tenant's view of the load as filtered even if no subtree is hidden", async () => {
  const { get } = await withTenants();
  const answers = await Promise.all(['ops', 'bob'].map((user) => get(user, 'top')));
  expect(answers.map(({ json }) => json)).toMatchObject([
    { subtree: [], filtered: false },
    { subtree: [], filtered: true },
  ]);
});

it('lists the 20 busiest paths that the caller may see', async () => {
  const { get, ann } = await withTenants();
  let isSampling = true;
  const answer = get('bob', 'busiest').finally(() => {
    isSampling = false;
  });
  const paths = Array.from({ length: 30 }, (_, i) => [`/teams/vault/${i}`, `/${i}`]).flat();
  while (isSampling) {
    for (const path of paths) await ann.call(Op.exists, pathBody(path, false));
    await setTimeout(10);
  }
  const { json, text } = await answer;
  expect([json.items.length, text.includes('vault')]).toEqual([20, false]);
});

it("shows other clients' names only to named tenants and the super user", async () => {
  const { get, root } = await withTenants();
  const seesAnn = async (user: string) =>
    (await get(user, 'sessions?identify=true')).text.includes('digest:ann');
  expect(await seesAnn('ops')).toBe(true);
  await root.setPolicy(null);
  expect(await Promise.all(['ann', 'super', 'ops'].map(seesAnn))).toEqual([true, true, false]);
});

it('shows a contender of a lock only as far as it may be read', async () => {
  const { get, root } = await withTenants();
  for (const name of ['leases', 'locks']) await root.create(`/teams/own/${name}`);
  await root.write({ ...LOCK, path: '/teams/own/leases/lease-', data: 'public' });
  await root.write({ ...LOCK, path: '/teams/own/leases/lease-', data: 'covert', acl: UNREADABLE });
  await root.write({ ...LOCK, path: '/teams/own/locks/covert-lock-' });
  await root.write({ opcode: Op.setACL, path: '/teams/own/locks', acl: UNREADABLE });
  const { text } = await get('bob', 'locks');
  expect(text).toContain('public');
  expect(text).not.toContain('covert');
  expect((await get('super', 'locks')).text).toContain('"label":"covert"');
  const [semaphore] = (await get('super', 'locks')).json.items;
  expect(semaphore).toMatchObject({ path: '/teams/own/leases', waiterCount: 1 });
});

it('names only unreadable znodes as such', async () => {
  const { get, root } = await withTenants();
  await root.write({ opcode: Op.setACL, path: '/teams/own', acl: UNREADABLE });
  await root.write({ opcode: Op.create, path: '/teams/own/covert', acl: UNREADABLE });
  expect((await get('bob', 'largest')).json.unreadable.paths).toEqual(['/teams/own']);
});

it('obeys entries of the policy for single contenders of a lock', async () => {
  const { get, root } = await withTenants();
  await root.write({ ...LOCK, path: '/teams/own/lock-' });
  await root.write({ ...LOCK, path: '/teams/own/covert-' });
  const paths = {
    '/teams/own/covert-0000000001': { access: {} },
    '/teams/vault': { access: {} },
    '/teams/vault/lock-0000000000': { access: { default: 'r' } },
  };
  await root.setPolicy({ tenants: [], paths });
  expect((await get(null, 'locks')).json.items).toMatchObject([
    { path: '/teams/own', waiterCount: 0 },
  ]);
});

it('omits a lock whose ancestor becomes unreadable during the request', async () => {
  const { get, root } = await withTenants();
  const { pause } = AuthorizedTreeView.prototype;
  const spies = [
    // Without the pauses that depend on time, the first one follows the search for contenders.
    vi.spyOn(AuthorizedTreeView.prototype, 'shouldPause').mockReturnValue(false),
    vi.spyOn(AuthorizedTreeView.prototype, 'pause').mockImplementation(async function (
      this: AuthorizedTreeView,
    ) {
      await root.write({ opcode: Op.setACL, path: '/teams', acl: UNREADABLE });
      await pause.call(this);
    }),
  ];
  for (const spy of spies) onTestFinished(() => spy.mockRestore());
  expect((await get('ann', 'locks')).json.items).toEqual([]);
});

it('checks Host and Origin on the routes that open no session', async () => {
  const { http } = await startHttp(...LINES);
  for (const path of ['stats', '/commands/srst']) {
    for (const headers of [{ host: 'other.test' }, { origin: 'http://other.test' }]) {
      expect((await http.with({ headers }).get(path)).status, path).toBe(403);
    }
  }
  expect((await http.get('/commands/snapshot')).status).toBe(401);
});

it('serves the commands under any host name on a port that is not bound to loopback', async () => {
  const { server, admin } = await startWith('admin.serverAddress=127.0.0.1', 'admin.serverPort=0');
  // The port is already open, so the test's server stays out of reach of other machines.
  admin.host = '0.0.0.0';
  const service = new HttpClient(server.httpUrl, { headers: { host: 'zk.default.svc:8080' } });
  for (const name of ['configuration', 'connections', 'stat_reset'])
    expect(await service.get(`/commands/${name}`)).toMatchObject({
      status: 200,
      json: { command: name, error: null },
    });
});

it('serves neither the API nor the console if they are disabled', async () => {
  const { http } = await startHttp(...LINES, 'quoll.http.api=false');
  for (const path of ['/', 'node?path=/'])
    expect((await http.get(path)).json.code).toBe('apiDisabled');
});

it('applies the whitelist and the checks of the caller on a port that opened by default', async () => {
  const { server } = await startWith('4lw.commands.whitelist=conf');
  const statusOf = async (name: string, headers = {}) =>
    (await new HttpClient(server.httpUrl, { headers }).get(`/commands/${name}`)).status;
  expect([await statusOf('conf'), await statusOf('envi')]).toEqual([200, 403]);
  expect(await statusOf('conf', { authorization: 'Bearer token' })).toBe(401);
});
