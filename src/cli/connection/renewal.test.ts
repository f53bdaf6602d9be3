import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { expect, it, onTestFinished } from 'vitest';
import { freePort, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect, open } from '../../entry/client.ts';
import { EXPIRED, TestCa } from '../../server/security/tls/certificates.test-helper.ts';
import { askWord } from './ask-word.ts';
import { connectOnce } from './connect-once.ts';
import { loadConnection } from './load.ts';

const PATIENT = { timeout: 20_000 };
const users = (name: string, password: string) =>
  `Server { M required user_${name}="${password}"; };`;

async function start(moreLines: (keyStore: string) => string[] = () => []) {
  const ca = await TestCa.create();
  const file = (name: string, text: string) => {
    writeFileSync(`${ca.directory}/${name}`, text);
    return `${ca.directory}/${name}`;
  };
  const keyStore = (await ca.issue('server')).path;
  const port = await freePort();
  const lines = [
    `clientPort=${port}`,
    'client.portUnification=true',
    `ssl.keyStore.location=${escapePath(keyStore)}`,
    `ssl.trustStore.location=${escapePath(ca.path)}`,
    `java.security.auth.login.config=${escapePath(file('jaas', users('bob', 'old')))}`,
    ...moreLines(escapePath(keyStore)),
  ];
  let run = await TestRun.start(lines);
  onTestFinished(() => run.end());
  const address = `127.0.0.1:${port}`;
  const printed: string[] = [];
  const terminal = { err: (text: string) => printed.push(text) };
  return {
    ca,
    file,
    port,
    address,
    printed,
    run: () => run,
    async command(args: object) {
      const zk = await connectOnce(address, await loadConnection(args, {}), { terminal });
      onTestFinished(() => zk.close());
      return zk;
    },
    async restart() {
      await run.end(true);
      run = await TestRun.start(lines, { directory: run.directory });
    },
    /** Ends the validity of every certificate so far. */
    async changeCa() {
      const next = await TestCa.create();
      copyFileSync((await next.issue('server')).path, keyStore);
      copyFileSync(next.path, ca.path);
      return next;
    },
  };
}

const expectIdentities = (zk, ids: string[]) =>
  expect
    .poll(
      async () =>
        (await zk.whoAmI())
          .slice(1)
          .map(({ id }) => id)
          .sort(),
      PATIENT,
    )
    .toEqual(ids);

it('calls a tls function for each connection, and keeps the session through its errors', async () => {
  const site = await start();
  let { tls } = await site.ca.issue('first');
  const zk = await connect(site.address, { tls: async () => tls, sessionTimeoutMs: 40_000 });
  onTestFinished(() => zk.close());
  const { sessionId } = zk;
  tls = undefined;
  const next = await site.changeCa();
  await site.restart();
  await expect.poll(() => zk.connectionError?.message, PATIENT).toContain('must return an object');
  expect(zk.connectionError?.kind).toBe('tls');
  ({ tls } = await next.issue('second'));
  await expectIdentities(zk, ['CN=second']);
  expect(zk.sessionId).toBe(sessionId);
});

it('reports a key from a tls function that does not fit its certificate', async () => {
  const { ca, address } = await start();
  const tls = { ...(await ca.issue('a')).tls, key: (await ca.issue('b')).tls.key };
  const zk = open(address, { tls: () => tls });
  onTestFinished(() => zk.close());
  await expect.poll(() => zk.connectionError?.message, PATIENT).toContain('mismatch');
});

it('reconnects a command with its renewed files, and with the last ones if they are gone', async () => {
  const { ca, file, command, changeCa, restart } = await start();
  const write = (tls, user: string, password: string) => ({
    tlsCert: file('crt', tls.cert),
    tlsKey: file('key', tls.key),
    tlsCa: file('trusted', tls.ca),
    saslPasswordFile: file('password', password),
    authFile: file('auth', `digest:${user}:${password}`),
  });
  const paths = write((await ca.issue('first')).tls, 'ann', 'old');
  const zk = await command({ ...paths, saslUser: 'bob' });
  const login = (password: string) =>
    file('login', `Client { M required username=bob password=${password}; };`);
  const withJaas = await command({ jaas: login('old') });
  write((await (await changeCa()).issue('second')).tls, 'cleo', 'new');
  login('new');
  file('jaas', users('bob', 'new'));
  await restart();
  await expectIdentities(zk, ['CN=second', 'ann', 'bob', 'cleo']);
  await expectIdentities(withJaas, ['bob']);
  for (const path of Object.values(paths)) rmSync(path);
  await restart();
  await expectIdentities(zk, ['CN=second', 'ann', 'bob', 'cleo']);
});

it('prints why a command cannot connect with TLS', async () => {
  const { ca, port, command, restart, printed } = await start();
  const args = { tlsCa: ca.path, tlsCert: (await ca.issue('app')).path };
  const zk = await command(args);
  await ca.issue('app', EXPIRED);
  await restart();
  const expired = "the client's certificate expired on";
  await expect.poll(() => printed.join(), PATIENT).toContain(expired);
  await expect(command(args)).rejects.toThrow(expired);
  const { network } = await loadConnection(args, {});
  await expect(askWord(network, { host: '127.0.0.1', port }, 'srvr')).rejects.toThrow(expired);
  await ca.issue('app');
  await expectIdentities(zk, ['CN=app']);
  expect(printed.filter((line) => line.includes(expired))).toHaveLength(1);
});

it("reloads the clients' SASL passwords, and keeps them if the file is half written", async () => {
  const { file, command, run } = await start();
  const login = (password: string) =>
    command({ saslUser: 'bob', saslPasswordFile: file(password, password) });
  const connected = await login('old');
  for (const text of [`\uFEFF${users('bob', 'new')}\r\n`, '', 'Server { M required user_bob="ne']) {
    file('jaas', text);
    await run().server.reload();
    await expectIdentities(await login('new'), ['bob']);
    await expect(login('old')).rejects.toMatchObject({ name: 'AuthFailedError' });
  }
  await run().server.reload();
  expect(run().said.count('SASL passwords reloaded')).toBe(1);
  expect(run().said.count('cannot reload the JAAS file; keeping the previous passwords')).toBe(2);
  await expectIdentities(connected, ['bob']);
});

it("reads a key store's renewed password file, in the server and in a command", async () => {
  const passwordPath = `${(await TestCa.create()).directory}/password`;
  writeFileSync(passwordPath, 'old\n');
  const { ca, file, command, run, restart } = await start(() => [
    `ssl.keyStore.passwordPath=${escapePath(passwordPath)}`,
  ]);
  const encrypted = async (issuer: TestCa, passphrase: string) => {
    const { entry, tls } = await issuer.issue(passphrase);
    const format = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase } as const;
    return entry.key.export(format) + tls.cert;
  };
  const tlsCert = file('app.pem', await encrypted(ca, 'old'));
  const args = { tlsCa: file('trusted', ca.pem), tlsCert, tlsPasswordFile: passwordPath };
  const next = await TestCa.create();
  file('server.pem', await encrypted(next, 'new'));
  file('ca.pem', next.pem);
  await run().server.reload();
  // Until the password follows, the server keeps both previous stores.
  const zk = await command(args);
  await expectIdentities(zk, ['CN=old']);
  writeFileSync(passwordPath, 'new\r\n');
  file('app.pem', await encrypted(next, 'new'));
  file('trusted', next.pem);
  await run().server.reload();
  await expectIdentities(await command(args), ['CN=new']);
  await restart();
  await expectIdentities(zk, ['CN=new']);
});

const HTTPS_LINES = {
  admin: (port: number) => [
    'admin.enableServer=true',
    'admin.serverAddress=127.0.0.1',
    `admin.serverPort=${port}`,
    'admin.forceHttps=true',
  ],
  metrics: (port: number, keyStore: string) => [
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpHost=127.0.0.1',
    `metricsProvider.httpsPort=${port}`,
    `metricsProvider.ssl.keyStore.location=${keyStore}`,
    'metricsProvider.ssl.need.client.auth=false',
    'metricsProvider.ssl.want.client.auth=false',
  ],
};

it.each(Object.entries(HTTPS_LINES))('reloads the certificate of the %s port', async (_, lines) => {
  const port = await freePort();
  const { ca, changeCa, run } = await start((keyStore) => lines(port, keyStore));
  const scrape = ({ pem }: TestCa) =>
    new Promise((resolve, reject) => {
      const url = `https://127.0.0.1:${port}/metrics`;
      get(url, { ca: pem, agent: false }, (reply) => resolve(reply.resume().statusCode)).on(
        'error',
        reject,
      );
    });
  await expect.poll(() => scrape(ca), PATIENT).toBe(200);
  const next = await changeCa();
  await run().server.reload();
  expect(await scrape(next)).toBe(200);
  await expect(scrape(ca)).rejects.toThrow('certificate');
});
