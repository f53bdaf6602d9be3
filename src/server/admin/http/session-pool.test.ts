import { expect, it, onTestFinished } from 'vitest';
import { TestServer } from '../../port/test-server.test-helper.ts';
import type { HttpHost } from './host.ts';
import type { Principal } from './session.ts';
import { SessionPool } from './session-pool.ts';

const ADMIN: Principal = {
  address: '192.0.2.1',
  subject: 'CN=admin',
  uris: ['spiffe://example.org/admin'],
  auth: { scheme: 'digest', readings: ['super:admin'] },
};

function newPool() {
  const server = new TestServer();
  const turns = setInterval(() => server.clock.settle());
  onTestFinished(() => {
    clearInterval(turns);
    for (const { stream } of server.context.connections) stream.destroy();
  });
  const status = {
    phase: 'running',
    clients: server.port,
    refusalLog: server.context.refusalLog,
    serving: () => true,
    measure() {},
  };
  const config = { maxClientCnxns: 0, http: { admin: null } };
  const pool = new SessionPool({ status, config } as unknown as HttpHost);
  return (principal: Principal) => pool.use(principal, async (session) => session);
}

it.each<[string, Partial<Principal>]>([
  ['another address', { address: '192.0.2.2' }],
  ['another subject', { subject: 'CN=app' }],
  ['no subject', { subject: undefined }],
  ['another URI name', { uris: ['spiffe://example.org/app'] }],
  ['another user', { auth: { scheme: 'digest', readings: ['app:admin'] } }],
  ['another password', { auth: { scheme: 'digest', readings: ['super:wrong'] } }],
  ['another scheme', { auth: { scheme: 'ip', readings: ['super:admin'] } }],
  ['no credentials', { auth: null }],
])('gives a caller with %s its own session', async (_, difference) => {
  const sessionOf = newPool();
  const [admin, other] = await Promise.all([ADMIN, { ...ADMIN, ...difference }].map(sessionOf));
  expect(other?.connection.identities.list).not.toEqual(admin?.connection.identities.list);
  expect((await sessionOf({ ...ADMIN })) === admin).toBe(true);
  expect((await sessionOf({ ...ADMIN, ...difference })) === other).toBe(true);
});
