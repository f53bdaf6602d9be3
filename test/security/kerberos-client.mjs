// The Node.js client and the commands log in by Kerberos, on Quoll and on ZooKeeper.
import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { AuthFailedError, connect } from '../../dist/client.js';
import { kerberos } from '../../dist/kerberos.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll, runQuoll } from '../lib/commands.mjs';
import { Kdc, kerberosSection, realm } from '../lib/kdc.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { TcpProxy } from '../lib/tcp-proxy.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const TICKET_SECONDS = 8;
const directory = scratchDirectory('kerberos-client');
removeOnSuccess(directory);
const kdc = await Kdc.start(`${directory}/kdc`);
process.env.KRB5_CONFIG = kdc.configPath;
process.env.KRB5CCNAME = `FILE:${directory}/no-cache`;
const serverKeytab = kdc.keytab('server', 'zookeeper/localhost');
const keytab = kdc.keytab('alice', 'alice');
const briefKeytab = kdc.keytab('brief', 'brief');
kdc.keytab('other', 'HTTP/localhost');
kdc.limitTickets('brief', TICKET_SECONDS);

function write(name, text) {
  writeFileSync(`${directory}/${name}`, text);
  return `${directory}/${name}`;
}

async function startKerberized(kind) {
  const port = await freePort();
  const jaas = write(
    `${kind}.jaas`,
    kerberosSection('Server', 'zookeeper/localhost', serverKeytab),
  );
  const flags = [
    `-Djava.security.auth.login.config=${jaas}`,
    `-Djava.security.krb5.conf=${kdc.configPath}`,
    '-Dzookeeper.sessionRequireClientSASLAuth=true',
  ];
  const config = writeConfig(`${directory}/${kind}`, port, {
    'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  });
  const env = { ...process.env, SERVER_JVMFLAGS: flags.join(' ') };
  return startServer(kind, config, port, { env, jvmFlags: flags, startTimeoutMs: 120_000 });
}

/** A client whose connection `cut` closes. */
async function connectThroughProxy(t, port, sasl) {
  const proxy = await TcpProxy.start({ target: port });
  let zk;
  t.after(() => Promise.resolve(zk?.close()).finally(() => proxy.close()));
  zk = await connect(`localhost:${proxy.port}`, { sasl, sessionTimeoutMs: 40_000 });
  const cut = () => {
    proxy.cut();
    proxy.acceptedCount = 0;
  };
  return { zk, cut, isDialling: () => proxy.acceptedCount > 0 };
}

const userOf = async (zk) => (await zk.whoAmI()).find(({ scheme }) => scheme === 'sasl')?.id;

for (const kind of ['quoll', 'zookeeper-3.10.0']) {
  describe(`Kerberos on ${kind}`, () => {
    const cache = `FILE:${directory}/${kind}.cache`;
    let server;
    let address;
    before(async () => {
      server = await startKerberized(kind);
      address = `localhost:${server.port}`;
      kdc.kinit(cache, 'alice', keytab);
    });
    after(() => server?.stop());

    for (const [title, options] of Object.entries({
      'a keytab': { keytab },
      'a ticket cache': { ticketCache: cache },
      'named principals': {
        keytab,
        principal: 'alice',
        servicePrincipal: `zookeeper/_HOST@${realm}`,
      },
    })) {
      it(`the client logs in with ${title}`, async (t) => {
        const zk = await connect(address, { sasl: kerberos(options) });
        t.after(() => zk.close());
        assert.equal(await userOf(zk), `alice@${realm}`);
      });
    }

    for (const [title, options, reason] of [
      ['no ticket', {}, /no Kerberos ticket.*kinit/],
      ['a missing keytab', { keytab: `${directory}/missing` }, /missing.*klist -k/],
      ['an unknown service', { keytab, servicePrincipal: 'zk/_HOST' }, /zk\/localhost.* not found/],
      ["another service's ticket", { keytab, servicePrincipal: 'HTTP/_HOST' }, /failed/],
    ]) {
      it(`connect fails with ${title}`, async () => {
        const error = await connect(address, { sasl: kerberos(options) }).catch((caught) => caught);
        assert.ok(error instanceof AuthFailedError, error);
        assert.match(error.message, reason);
      });
    }

    it('the client resumes its session after its ticket and key have ended', async (t) => {
      const ticketCache = `FILE:${directory}/${kind}.brief`;
      const renewing = await connectThroughProxy(t, server.port, kerberos({ keytab: briefKeytab }));
      kdc.kinit(ticketCache, 'brief', briefKeytab);
      const cached = await connectThroughProxy(t, server.port, kerberos({ ticketCache }));
      const clients = [renewing.zk, cached.zk];
      const sessions = clients.map((zk) => zk.sessionId);
      const hasExpired = async () => {
        const exchange = kerberos({ ticketCache }).exchangeWith('localhost');
        const outcome = await exchange.start().catch((error) => error);
        exchange.dispose();
        return outcome instanceof Error;
      };
      renameSync(kdc.keytab('renewed', 'brief'), briefKeytab);
      await eventually('the tickets expire', hasExpired, 60_000, 250);
      renewing.cut();
      cached.cut();
      await eventually('a login fails', async () => {
        const error = await cached.zk.connected({ timeoutMs: 50 }).catch((caught) => caught);
        return /expired.*kinit/i.test(error?.message);
      });
      assert.equal(cached.isDialling(), false, 'a client without a ticket renews no session');
      kdc.kinit(ticketCache, 'brief', briefKeytab);
      for (const zk of clients) assert.equal(await userOf(zk), `brief@${realm}`);
      assert.deepEqual(
        clients.map((zk) => zk.sessionId),
        sessions,
      );
    });

    it('the shell and cp log in with a ticket cache, a keytab or a JAAS file', async () => {
      const env = { ...process.env, KRB5CCNAME: cache };
      const input = `whoami\ncreate /a secret sasl:alice@${realm}:cdrwa\n`;
      const shell = await quoll(['shell', '--server', address, '--kerberos'], { env, input });
      assert.match(shell, /sasl: alice@/);
      const jaas = write(
        'client.jaas',
        `\uFEFF${kerberosSection('Client', 'alice', keytab)}`.replaceAll('\n', '\r\n'),
      );
      const logins = ['--kerberos-keytab', keytab, '--to-jaas', jaas];
      await quoll(['cp', '/a', `${address}/b`, '--server', address, ...logins]);
      const read = await quoll(['get', '/b', '--server', address], {
        env: { ...env, QUOLL_KERBEROS: 'true' },
      });
      assert.equal(read.trim(), 'secret');
    });

    it('a command without a ticket says so', async () => {
      const { code, stderr } = await runQuoll(['ls', '/', '--server', address, '--kerberos']);
      assert.equal(code, 1);
      assert.match(stderr, /authentication failed; no Kerberos ticket.*kinit/);
    });

    it('a command whose ticket is refused says so', async () => {
      const login = ['--kerberos-keytab', keytab, '--kerberos-service', 'HTTP/_HOST'];
      const { code, stderr } = await runQuoll(['ls', '/', '--server', address, ...login]);
      assert.equal(code, 1);
      assert.match(stderr, /authentication failed/);
    });

    it("old and new clients log in after the server's key is replaced", async (t) => {
      const old = await connectThroughProxy(t, server.port, kerberos({ keytab }));
      const { sessionId } = old.zk;
      const replaceKey = () => renameSync(kdc.keytab('next', 'zookeeper/localhost'), serverKeytab);
      replaceKey();
      const fresh = await connect(address, { sasl: kerberos({ keytab }) });
      t.after(() => fresh.close());
      assert.equal(await userOf(fresh), `alice@${realm}`);
      replaceKey();
      old.cut();
      assert.equal(await userOf(old.zk), `alice@${realm}`);
      assert.equal(old.zk.sessionId, sessionId);
    });
  });
}
