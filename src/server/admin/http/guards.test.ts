import { expect, it } from 'vitest';
import type { Stream } from '../../../common/io/network.ts';
import { configOf } from '../../config/load.test-helper.ts';
import { HttpCall } from './call.ts';
import { checkHost, checkOrigin, principalOf } from './guards.ts';
import type { HttpHost } from './host.ts';

const CONFINED = ['clientPort=2181', 'clientPortAddress=127.0.0.1'];
const TLS_PORT = 'secureClientPort=2281';
const STORES = ['ssl.keyStore.location=k', 'ssl.trustStore.location=t'];
const REMOTE = '192.0.2.1';

function call(lines: readonly string[], remoteAddress: string, credentials?: object) {
  const config = configOf('admin.enableServer=true', ...lines);
  const host = { config, status: { isPlaintextClosed: () => false } } as HttpHost;
  const stream = { remoteAddress, credentials } as Stream;
  return principalOf(new Request('http://localhost/'), stream, host);
}

it('refuses a caller that only the TLS port would admit, even if that port is closed', () => {
  expect(() => call([...CONFINED, TLS_PORT, ...STORES], REMOTE)).toThrow('requires TLS');
  expect(() => call([...CONFINED, TLS_PORT], REMOTE)).toThrow('ssl.keyStore.location');
  expect(() => call([...CONFINED, TLS_PORT], REMOTE, {})).toThrow('ssl.keyStore.location');
});

it.each([
  [[...CONFINED, TLS_PORT], '127.0.0.1'],
  [['clientPort=2181', TLS_PORT], REMOTE],
  [CONFINED, REMOTE],
])('with %j, admits plaintext from %s', (lines, address) => {
  expect(call(lines, address).address).toBe(address);
});

it.each([
  [['clientPort=2181', 'clientPortAddress=0.0.0.0', 'admin.serverAddress=192.0.2.9'], true],
  [['clientPort=2181', 'clientPortAddress=192.0.2.9', 'admin.serverAddress=192.0.2.9'], true],
  [['clientPort=2181', 'clientPortAddress=192.0.2.9'], false],
  [[], false],
])('with a TLS port and %j, admits plaintext: %s', (lines, isAdmitted) => {
  expect(passes(() => call([...lines, TLS_PORT, ...STORES], REMOTE))).toBe(isAdmitted);
});

it('refuses plaintext once the server has closed its plaintext port', () => {
  const host = { config: configOf(), status: { isPlaintextClosed: () => true } } as HttpHost;
  const stream = { remoteAddress: REMOTE } as Stream;
  expect(() => principalOf(new Request('http://localhost/'), stream, host)).toThrow('requires TLS');
});

it('takes names only from a certificate that the client port would trust', () => {
  const lines = [...CONFINED, TLS_PORT, ...STORES, 'admin.forceHttps=true'];
  const names = { subject: 'CN=app', uris: ['spiffe://example.org/app'] };
  expect(call(lines, REMOTE, names)).toMatchObject(names);
  const withoutTlsPort = lines.filter((line) => line !== TLS_PORT);
  expect(call(withoutTlsPort, REMOTE, names).subject).toBeUndefined();
  lines.push('ssl.quorum.keyStore.location=qk', 'ssl.quorum.trustStore.location=qt');
  expect(() => call(lines, REMOTE, names)).toThrow('requires a certificate');
  lines.push('ssl.clientAuth=want');
  expect(call(lines, REMOTE, names)).toMatchObject({ subject: undefined, uris: [] });
});

function authOf(authorization: string) {
  const host = { config: configOf(), status: { isPlaintextClosed: () => false } } as HttpHost;
  const request = new Request('http://localhost/', { headers: { authorization } });
  return principalOf(request, {} as Stream, host).auth;
}

it.each(['utf8', 'latin1'])('reads a password that is sent as %s', (encoding) => {
  const bytes = Buffer.from('a:é', encoding);
  for (const header of [`digest ${bytes.toString('latin1')}`, `Basic ${bytes.toString('base64')}`])
    expect(authOf(header).readings).toContain('a:é');
});

it('accepts only Basic and the schemes of the AdminServer', () => {
  for (const header of ['digest a:b', `Basic ${btoa('a:b')}`]) {
    expect(authOf(header)).toEqual({ scheme: 'digest', readings: ['a:b'] });
  }
  for (const header of ['local token', `Bearer ${btoa('a:b')}`, `Basic ${btoa('a')}`]) {
    expect(() => authOf(header)).toThrow('must be Basic');
  }
});

it('accepts a Host only if no other site can own that name', () => {
  const config = configOf(
    'admin.serverAddress=own.test',
    'quoll.http.allowedHosts=zk.test,*.pods.test',
  );
  const accepted = ['localhost', '192.0.2.1', '[::1]', 'own.test', 'zk.test', 'a.pods.test'];
  const names = [...accepted, 'other.test', 'notzk.test', 'notpods.test'];
  const isAccepted = (name: string) =>
    passes(() => checkHost(new Request(`http://${name}/`), config));
  expect(names.filter(isAccepted)).toEqual(accepted);
});

it('accepts only requests of its own origin', () => {
  const check = (headers: Record<string, string>) => () =>
    checkOrigin({ headers: new Headers({ host: 'zk.test', ...headers }) } as Request);
  expect(check({})).not.toThrow();
  expect(check({ origin: 'https://zk.test', 'sec-fetch-site': 'same-origin' })).not.toThrow();
  expect(check({ origin: 'https://other.test' })).toThrow('Origin differs from Host');
  expect(check({ 'sec-fetch-site': 'same-site' })).toThrow(/not allowed$/);
});

it('denies a route that has no row in the access table', async () => {
  const outgoing = { req: { socket: { stream: { remoteAddress: REMOTE } } } };
  const request = new HttpCall({} as never, new Request('http://localhost/'), outgoing as never);
  await expect(request.authorize('denied', () => {})).rejects.toMatchObject({ code: 'denied' });
});

function passes(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch (error) {
    expect(error).toMatchObject({ status: 403 });
    return false;
  }
}
