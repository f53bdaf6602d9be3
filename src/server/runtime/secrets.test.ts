import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { digestOf } from '../../../test/kit/running-server.test-helper.ts';
import { askWord } from '../../cli/connection/ask-word.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { Dialer } from '../../common/io/node/sockets/dialer.ts';
import { connect, digestMd5 } from '../../entry/client.ts';
import { startServer } from '../../entry/server.ts';
import { effectiveSettings } from '../config/describe.ts';
import { CONFIG_KEYS } from '../config/keys.ts';
import { load, messages } from '../config/load.test-helper.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { ACCESS } from '../security/access.ts';
import { TestCa } from '../security/tls/certificates.test-helper.ts';

/** Every planted secret contains it. */
const MARKER = 'PlantedMarker';
const textOf = (value: unknown) =>
  inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null });

it('shows no password key, wherever it is set, overridden or misspelt', () => {
  const keys = CONFIG_KEYS.filter(
    ({ name, type }) => type.kind === 'secret' || /(password|secret|token)$/i.test(name),
  );
  expect(keys.length).toBeGreaterThan(5);
  for (const { name, property } of keys) {
    const loaded = load({
      file: `dataDir=/d\n${name}=${MARKER}1\n${name}=${MARKER}2\n${name}x=${MARKER}`,
      environment: {
        JVMFLAGS: `-D${property}=${MARKER}3 ${MARKER}4 -javaagent:a.jar=password=${MARKER}`,
        KAFKA_OPTS: `-Djavax.net.ssl.keyStorePassword=${MARKER} -D${property}="${MARKER}`,
      },
      definitions: [`${name}=${MARKER}5`],
    });
    expect(textOf([messages(loaded), effectiveSettings(loaded)]), name).not.toContain(MARKER);
  }
});

it('keeps secrets out of logs, audit records, four-letter words, errors and data files', async () => {
  const ca = await TestCa.create();
  const { path, entry, tls } = await ca.issue('server');
  const key = entry.key.export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: MARKER,
  });
  writeFileSync(path, `${key}${tls.cert}`);
  const dataDir = `${ca.directory}/data`;
  const superDigest = digestOf('super', MARKER);
  const output: unknown[] = [];
  const keep = (...values: unknown[]) => void output.push(values);
  const start = (password: string) => {
    const file = `dataDir=${escapePath(dataDir)}
      clientPort=0
      clientPortAddress=127.0.0.1
      admin.enableServer=false
      client.portUnification=true
      4lw.commands.whitelist=*,csnp,rqld,ydld
      audit.enable=true
      ssl.keyStore.location=${escapePath(path)}
      ssl.keyStore.password=${password}
      ssl.trustStore.location=${escapePath(ca.path)}
      DigestAuthenticationProvider.superDigest=${superDigest}
      SASLAuthenticationProvider.superPassword=${MARKER}
      java.security.auth.login.config=jaas`;
    const files = { jaas: `Server { M required user_super="" user_bob="${MARKER}"; };` };
    const logger = { debug: keep, info: keep, warn: keep, error: keep };
    return startServer(load({ file, files }).config as ServerConfig, { logger });
  };
  await start(`${MARKER}wrong`).catch(keep);
  const server = await start(MARKER);
  const peer = { host: '127.0.0.1', port: server.port };
  const address = `${peer.host}:${peer.port}`;
  const auth = [{ scheme: 'digest', auth: `super:${MARKER}` }];
  const zk = await connect(address, {
    tls,
    auth,
    sasl: digestMd5({ user: 'bob', password: MARKER }),
  });
  await zk.create('/a', 'stored in clear');
  await zk.setACL('/a', [{ perms: 31, scheme: 'digest', id: superDigest }]);
  for (const options of [
    { sasl: digestMd5({ user: 'bob', password: `${MARKER}wrong` }) },
    { sasl: digestMd5({ user: MARKER, password: 'bob' }) },
    { auth: [{ scheme: 'local', auth: MARKER }] },
  ]) {
    await connect(address, options)
      .then((other) => other.exists('/'))
      .catch(keep);
  }
  await askWord(new Dialer({ ca: ca.pem }), peer, 'srvr').catch(keep);
  for (const word of Object.keys(ACCESS.word)) {
    keep(await askWord(new Dialer(null), peer, word === 'stmk' ? word.padEnd(12, '\0') : word));
  }
  keep(await zk.whoAmI());
  const [, token] = readFileSync(`${dataDir}/quoll/local-access`, 'utf8').split('\n');
  await zk.close();
  await server.close();

  const text = textOf(output);
  for (const sign of ['CredentialsError', 'unknown user', "scheme: 'x509'", 'setAcl', 'os.name']) {
    expect(text).toContain(sign);
  }
  for (const secret of [MARKER, superDigest.slice(6), token, 'PRIVATE KEY-', 'stored in clear']) {
    expect(text).not.toContain(secret);
  }
  const stored = readdirSync(dataDir, { recursive: true })
    .map((name) => `${dataDir}/${name}`)
    .filter((file) => statSync(file).isFile())
    .map((file) => readFileSync(file));
  expect(stored.some((bytes) => bytes.includes('stored in clear'))).toBe(true);
  expect(stored.some((bytes) => bytes.includes(MARKER))).toBe(false);
});
