import { expect, it } from 'vitest';
import { pairOperands } from './two-ensembles.ts';

const server = 'home:1,home:2/chroot';
const TO = { toAuth: 'to' };

it.each([
  [[undefined, 'far:1'], {}, true, ['own', undefined]],
  [['far:1', undefined], {}, true, [undefined, 'own']],
  [['far:1', 'other:1'], {}, false, ['own', undefined]],
  [[undefined, 'far:1'], TO, false, ['own', 'to']],
  [['far:1', 'other:1'], TO, false, ['own', 'to']],
  [['far:1', undefined], TO, true, ['own', 'to']],
  [['far:1', undefined], TO, false, [undefined, 'to']],
  [['home:2', undefined], {}, false, ['own', 'own']],
  [['home:2', undefined], TO, false, ['own', 'to']],
  [['far:1', 'far:1'], {}, false, ['own', 'own']],
  [[null, 'far:1'], {}, false, ['own', 'own']],
])('gives %j with %j (typed: %s) the logins %j', (servers, to, isTyped, expected) => {
  const pair = pairOperands(servers, { server, auth: 'own', ...to }, {}, () => isTyped);
  expect([pair.source.args.auth, pair.destination.args.auth]).toEqual(expected);
});

it('withholds every kind of credential, and keeps TLS', async () => {
  const logins = { authFile: 'f', saslUser: 'u', jaas: 'j', kerberos: true, kerberosKeytab: 'k' };
  const tlsDefaults = () => ({ ca: 'ca', cert: 'cert', key: 'key' });
  const args = { server, ...logins, tlsCert: 'c', tlsKey: 'k', tlsCa: 'ca', tlsDefaults };
  const env = { QUOLL_KERBEROS: 'true', QUOLL_SASL_PASSWORD: 'p', QUOLL_TLS_CA_PASSWORD: 'ca' };
  const { destination } = pairOperands([undefined, 'far:1'], args, env, () => true);
  expect({ ...destination.args, tlsDefaults: await destination.args.tlsDefaults?.() }).toEqual({
    server,
    tls: true,
    tlsCa: 'ca',
    tlsDefaults: { ca: 'ca' },
  });
  expect(destination.env).toEqual({ QUOLL_TLS_CA_PASSWORD: 'ca' });
});

it('does not complete a typed SASL user with the password of a variable', () => {
  const args = { server, saslUser: 'u', ...TO };
  const env = { QUOLL_SASL_PASSWORD: 'p' };
  expect(() => pairOperands(['far:1', undefined], args, env, () => true)).toThrow(
    'needs --sasl-password-file',
  );
});
