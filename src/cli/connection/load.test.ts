import { writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { TestCa } from '../../server/security/tls/certificates.test-helper.ts';
import { ExitCode, explain } from '../exit-code.ts';
import { askWord } from './ask-word.ts';
import { connectOnce } from './connect-once.ts';
import { loadConnection, loadEnsembleConnection } from './load.ts';

const JAAS =
  'Server { M required user_bob="pw"; }; Client { M required username=bob password=pw; };';

it('connects with TLS, SASL and digest credentials from files and variables', async () => {
  const ca = await TestCa.create();
  const [server, client] = [await ca.issue('server'), await ca.issue('alice')];
  const file = (name: string, text: string) => {
    writeFileSync(`${ca.directory}/${name}`, `\uFEFF${text}\r\n`);
    return `${ca.directory}/${name}`;
  };
  const jaas = file('jaas', JAAS);
  const run = await TestRun.start([
    'client.portUnification=true',
    `ssl.keyStore.location=${escapePath(server.path)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
    `java.security.auth.login.config=${escapePath(jaas)}`,
  ]);
  onTestFinished(() => run.end());
  const peer = { host: '127.0.0.1', port: run.server.port };
  const users = async (...args: Parameters<typeof loadConnection>) => {
    const zk = await connectOnce(`${peer.host}:${peer.port}`, await loadConnection(...args));
    return (await zk.whoAmI().finally(() => zk.close())).slice(1).map(({ id }) => id);
  };
  const tls = { tlsCa: ca.path, tlsCert: client.path };
  const split = { tlsCert: file('crt', client.tls.cert), tlsKey: file('key', client.tls.key) };
  expect(await users({ ...tls, jaas })).toEqual(['CN=alice', 'bob']);
  expect(await users({ ...tls, ...split })).toEqual(['CN=alice']);
  expect(await users({ saslUser: 'bob', saslPasswordFile: file('pw', 'pw') })).toEqual(['bob']);
  const padded = { saslUser: 'bob', saslPasswordFile: file('padded', 'pw ') };
  await expect(users(padded)).rejects.toThrow('padded has leading or trailing blanks');
  expect(await users({ saslUser: 'bob' }, { QUOLL_SASL_PASSWORD: 'pw' })).toEqual(['bob']);
  expect(await users({ authFile: file('auth', '# c\ndigest:a:1\ndigest:b:2') })).toEqual([
    'a',
    'b',
  ]);
  await expect(users({}, { QUOLL_TLS: 'true' })).rejects.toThrow('certificate');
  await expect(users({ ...tls, tlsServerName: 'other' })).rejects.toThrow('other');
  expect(await askWord((await loadConnection(tls)).network, peer, 'srvr')).toContain('Mode:');

  // Only a member that the command has found by itself may lack the given name.
  const askAfter = async (host: string) => {
    const args = { ...tls, tlsServerName: 'other' };
    return askWord((await loadEnsembleConnection(args, [{ ...peer, host }])).network, peer, 'srvr');
  };
  expect(await askAfter('localhost')).toContain('Mode:');
  await expect(askAfter(peer.host)).rejects.toThrow('other');
});

it.each([
  [{ tlsKey: 'key' }, 'need --tls-cert'],
  [{ tlsCa: 'missing.pem' }, '--tls-ca: missing.pem'],
  [{ saslUser: 'bob' }, 'QUOLL_SASL_PASSWORD'],
  [{ saslPasswordFile: 'pw' }, 'needs --sasl-user'],
  [{ saslUser: 'bob', kerberos: true }, 'either --sasl-user or the --kerberos'],
  [{ jaas: 'jaas', kerberosKeytab: 'keytab' }, 'either --jaas'],
  [{ authFile: 'missing' }, 'cannot read missing'],
  [{ authFile: 'package.json' }, 'package.json:1 must be'],
  [{ jaas: 'package.json' }, 'package.json:1: expected'],
])('rejects %j', async (args, message) => {
  const failure = await loadConnection(args, {}).catch(explain);
  expect(failure).toEqual({ code: ExitCode.invocation, message: expect.stringContaining(message) });
});
