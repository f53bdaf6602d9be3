import { expect, it } from 'vitest';
import { configOf } from '../../config/load.test-helper.ts';
import type { Stream } from '../../io/network.ts';
import { principalOf } from './guards.ts';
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
