import { createHash, randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import {
  type ConnectionOptions,
  connect as connectTls,
  createServer as createTlsServer,
} from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ensembleOf, type TestEnsemble } from '../../../test/kit/ensemble.test-helper.ts';
import { freePorts, type TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { Writer } from '../../common/base/writer.ts';
import { NodeChecksums } from '../../common/io/node/checksums.ts';
import { Op } from '../../common/protocol/constants.ts';
import { FrameType } from '../cluster/transport/frames.ts';
import { encodeHello, Purpose } from '../cluster/transport/hello.ts';
import { AuthMessageChannel } from '../cluster/transport/message-channel.ts';
import { encodeOperatorRequest } from '../port/accept/operator-request.ts';
import { pathBody, setBody } from '../port/server.test-helper.ts';
import { EXPIRED, TestCa } from '../security/tls/certificates.test-helper.ts';
import { TlsNetwork } from '../security/tls/tls-network.ts';
import { Lifetime } from './startup/lifetime.ts';

const JAAS = `QuorumServer { a.DigestLoginModule required user_peer="secret"; };
Learner { a.DigestLoginModule required username="peer" password="secret"; };`;
const SASL = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(
  (key) => `quorum.auth.${key}=true`,
);
const STAGES = {
  TLS: [['portUnification=true'], ['portUnification=true', 'sslQuorum=true'], ['sslQuorum=true']],
  SASL: [SASL.slice(0, 1), SASL.slice(0, 2), SASL],
};

async function credentials(hosts = ['127.0.0.1']) {
  const ca = await TestCa.create();
  const own = await ca.issue('member', { hosts });
  writeFileSync(`${ca.directory}/jaas.conf`, JAAS);
  const lines = [
    `ssl.quorum.keyStore.location=${escapePath(own.path)}`,
    `ssl.quorum.trustStore.location=${escapePath(ca.path)}`,
    `java.security.auth.login.config=${escapePath(ca.directory)}/jaas.conf`,
    'quorum.auth.learner.saslLoginContext=Learner',
  ];
  return { ca, own, lines };
}

function frameOf(type: number, encode: (writer: Writer) => void) {
  const writer = new Writer();
  writer.at = 8;
  writer.u8(type);
  encode(writer);
  writer.patchI32(0, writer.at - 8);
  writer.patchI32(4, new NodeChecksums().crc32(writer.bytes, 8, writer.at, 0) | 0);
  return writer.written();
}

function sendHello(
  ensemble: TestEnsemble,
  purpose: number,
  tls?: ConnectionOptions,
  clusterId: Uint8Array | null = null,
) {
  const hello = {
    purpose,
    clusterId,
    serverId: 7,
    identity: new Uint8Array(16),
    toServerId: 1,
    process: new Uint8Array(16).fill(7),
    line: '-',
  };
  const to = { host: '127.0.0.1', port: Number(ensemble.joinAddress(1).split(':')[1]) };
  const socket = tls ? connectTls({ ...to, ...tls, rejectUnauthorized: false }) : connect(to);
  socket.write(frameOf(FrameType.hello, (writer) => encodeHello(writer, hello)));
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => {});
}

/** The type of the frame with which server 1 answers a hello; null if it only disconnects. */
function greet(ensemble: TestEnsemble, purpose: number, tls?: ConnectionOptions) {
  const socket = sendHello(ensemble, purpose, tls);
  return new Promise((resolve) => {
    socket.on('close', () => resolve(null));
    socket.on('data', (bytes) => resolve(bytes[8]));
  }).finally(() => socket.destroy());
}

async function alive(run: TestRun): Promise<number> {
  return (await run.word('mbrs')).match(/^alive/gm)?.length ?? 0;
}

const warns = (run: TestRun, text: string) => run.said.messages.some((one) => one.includes(text));

it.each(['TLS', 'SASL'] as const)('enables %s by three rolling restarts', async (kind) => {
  // Only servers that other machines can reach warn of unauthenticated peers.
  const { warnIfUnencrypted } = Lifetime.prototype;
  const exposed = vi.spyOn(Lifetime.prototype, 'warnIfUnencrypted');
  exposed.mockImplementation(function (this: Lifetime) {
    warnIfUnencrypted.call(this, true);
  });
  onTestFinished(() => exposed.mockRestore());
  let stage: string[] = [];
  // With two voters, every write needs a server of each stage.
  const ensemble = await ensembleOf((await credentials()).lines, { size: 2, linesOf: () => stage });
  for (stage of STAGES[kind]) {
    expect(await greet(ensemble, Purpose.joining)).toBe(FrameType.joining);
    expect(await greet(ensemble, Purpose.gossipKeys)).toBe(FrameType.refused);
    expect(warns(ensemble.run(1), 'any host that reaches')).toBe(true);
    for (const id of ensemble.ids) {
      await ensemble.stopServer(id);
      await ensemble.startServer(id);
      const run = ensemble.run(id);
      await run.server.serving();
      await until(async () => (await (await run.client()).create('/n', '', 2)) === 0);
      await until(async () => (await alive(run)) === 2);
    }
  }
  for (const purpose of Object.values(Purpose)) expect(await greet(ensemble, purpose)).toBeNull();
  expect(warns(ensemble.run(1), 'any host that reaches')).toBe(false);
});

it.each(['TLS', 'SASL', 'TLS, SASL and a key file'])(
  '%s: bootstrap, observers, gossip',
  async (kind) => {
    const { ca, lines } = await credentials();
    writeFileSync(`${ca.directory}/keys`, randomBytes(32).toString('base64'));
    if (kind.includes('TLS')) lines.push('sslQuorum=true');
    if (kind.includes('SASL')) lines.push(...SASL);
    if (kind.includes('key')) lines.push(`gossip.keyFile=${escapePath(ca.directory)}/keys`);
    const ensemble = await ensembleOf(lines);
    const first = ensemble.run(1);
    expect(await (await first.client()).create('/large', 'x'.repeat(900_000))).toBe(0);
    const observer = await ensemble.join(lines);
    await observer.server.serving();
    expect(await (await observer.client()).call(Op.getData, pathBody('/large', false))).toBe(0);
    await until(async () => (await alive(observer)) === 4 && (await alive(first)) === 4);
    const socket = createSocket('udp4').bind(0, '127.0.0.1');
    onTestFinished(() => void socket.close());
    const gossipPort = Number(/electionPort=(\d+)/.exec(await first.word('conf'))?.[1]);
    socket.send(Uint8Array.of(0x10, 0, 0, 0, 0), gossipPort, '127.0.0.1');
    await until(async () => /no_?key\S*\t1\n/i.test(await first.word('mntr')));
  },
);

it.each([
  ['another key', 'cluster-key-mismatch'],
  ['no key', 'cluster-key-mismatch'],
  ['another CA', 'peer-certificate-rejected'],
  ['another password', 'peer-login-rejected'],
])('a server with %s reports %s until its peer stops', async (slip, code) => {
  const [{ ca, lines }, other] = [await credentials(), await credentials()];
  const keyOf = ({ directory }: TestCa, byte: number) => {
    writeFileSync(`${directory}/keys`, Buffer.alloc(32, byte).toString('base64'));
    return [`gossip.keyFile=${escapePath(directory)}/keys`];
  };
  writeFileSync(`${other.ca.directory}/jaas.conf`, JAAS.replaceAll('secret', 'other'));
  const [right, wrong] = {
    'another key': [keyOf(ca, 1), keyOf(other.ca, 2)],
    'no key': [keyOf(ca, 1), []],
    'another CA': [lines, lines.with(0, other.lines[0])].map((all) => [...all, 'sslQuorum=true']),
    'another password': [lines, other.lines].map((all) => [...all, ...SASL]),
  }[slip];
  let current = right;
  const ensemble = await ensembleOf([], { size: 2, linesOf: () => current });
  await ensemble.stopServer(2);
  current = wrong;
  await ensemble.startServer(2);
  const reasonAt = async (id: number) =>
    JSON.parse(await ensemble.run(id).word('hlth')).service.reasons.find(
      (one) => one.code === code,
    );
  await until(async () => (await reasonAt(2))?.servers.join() === '1');
  // A server without a key closes the connection without giving a reason.
  if (slip !== 'no key') await until(async () => (await reasonAt(1))?.servers.join() === '2');
  await ensemble.stopServer(1);
  await until(async () => (await reasonAt(2)) === undefined);
});

const SUPER = `DigestAuthenticationProvider.superDigest=super:${createHash('sha1').update('super:pw').digest('base64')}`;

async function recoveryPlan(run: TestRun) {
  const client = await run.connect();
  const credentials = [{ scheme: 'digest', auth: 'super:pw' }];
  const request = encodeOperatorRequest(JSON.stringify({ command: 'plan-recovery', credentials }));
  return JSON.parse(await client.ask(request)).result;
}

async function failedHandshakes(run: TestRun) {
  const { reasons } = JSON.parse(await run.word('hlth')).service;
  return reasons.find(({ code }) => code === 'peer-handshake-unanswered')?.servers.join();
}

it.each([
  ['a key', 'nothing'],
  ['TLS', 'a key'],
  ['nothing', 'TLS'],
  ['nothing', 'SASL'],
  ['SASL and a key', 'SASL'],
])('a server with %s is not recovered beside a quorum with %s', async (own, others) => {
  const { ca, lines } = await credentials();
  writeFileSync(`${ca.directory}/keys`, Buffer.alloc(32, 1).toString('base64'));
  let kind = others;
  const linesOf = () => [
    ...(kind.includes('TLS') ? [...lines, 'sslQuorum=true'] : []),
    ...(kind.includes('SASL') ? [...lines, ...SASL] : []),
    ...(kind.includes('key') ? [`gossip.keyFile=${escapePath(ca.directory)}/keys`] : []),
  ];
  const ensemble = await ensembleOf([SUPER], { linesOf });
  await ensemble.stopServer(3);
  kind = own;
  await ensemble.startServer(3);
  const odd = ensemble.run(3);
  let plan: unknown;
  await until(async () => {
    plan = await recoveryPlan(odd);
    return plan !== undefined;
  });
  expect(plan).toMatchObject({ refusal: expect.stringMatching(/is running/) });
  await until(async () => (await failedHandshakes(odd)) === '1,2');
});

it('is not recovered while its handshakes time out, but beside a proxy and a hung peer', async () => {
  const ensemble = await ensembleOf([SUPER, ...(await credentials()).lines, ...SASL]);
  await ensemble.stopServer(3);
  // New logins stall after the key exchange, as they do if the KDC hangs.
  const { send } = AuthMessageChannel.prototype;
  const begun = new WeakSet();
  const stall = vi
    .spyOn(AuthMessageChannel.prototype, 'send')
    .mockImplementation(function (message) {
      if (!begun.has(this)) send.call(this, message);
      begun.add(this);
    });
  onTestFinished(() => stall.mockRestore());
  await ensemble.startServer(3);
  const odd = ensemble.run(3);
  await until(async () => (await failedHandshakes(odd)) === '1,2');
  expect((await recoveryPlan(odd)).refusal).toMatch(/is running/);
  const standIns = [(socket: Socket) => socket.destroy(), (socket: Socket) => socket.resume()];
  for (const [i, accept] of standIns.entries()) {
    await ensemble.stopServer(i + 1);
    const server = createServer((socket) => accept(socket.on('error', () => {})));
    onTestFinished(() => void server.close());
    server.listen(Number(ensemble.joinAddress(i + 1).split(':')[1]), '127.0.0.1');
    await once(server, 'listening');
  }
  await until(async () => (await recoveryPlan(odd)).refusal === null);
});

it('installs a snapshot over TLS', async () => {
  const lines = [...(await credentials()).lines, 'sslQuorum=true'];
  const ensemble = await ensembleOf([...lines, 'snapSizeLimitInKb=64', 'quoll.undoBytes=0'], {
    size: 2,
  });
  const client = await ensemble.run(1).client();
  const data = 'x'.repeat(900_000);
  expect(await client.create('/c', data)).toBe(0);
  const oldestSegment = (id: number) =>
    readdirSync(`${ensemble.directory(id)}/data/quoll/log`)
      .filter((name) => name.endsWith('.qlog'))
      .sort()[0];
  const first = new Map(ensemble.ids.map((id) => [id, oldestSegment(id)]));
  await until(async () => {
    await client.call(Op.setData, setBody('/c', data));
    return ensemble.ids.every((id) => oldestSegment(id) !== first.get(id));
  });
  const observer = await ensemble.join(lines);
  await observer.said.times(1, 'receiving snapshot from peer');
  // The install closes client connections.
  await until(async () => (await (await observer.client()).create('/c/n', '', 2)) === 0);
});

it('keeps its gossip keys while it installs a snapshot', async () => {
  const ensemble = await ensembleOf([...(await credentials()).lines, ...SASL], { size: 2 });
  const run = ensemble.run(1);
  await until(async () => (await alive(run)) === 2);
  const keys = () => run.server.current?.life.io.peerSecurity.keys;
  await until(() => keys().length === 2);
  const before = keys();
  // No peer could send them again.
  await ensemble.stopServer(2);
  await run.server.startOver({ install: async () => {} });
  await until(() => run.server.status.phase === 'running');
  expect(keys()).toEqual(before);
});

it('admits only trusted server certificates, and a member only with its own', async () => {
  const { ca, own, lines } = await credentials();
  const absent = `server.7=127.0.0.7:${(await freePorts(2)).join(':')}:observer`;
  const ensemble = await ensembleOf([...lines, 'sslQuorum=true', absent], { size: 2 });
  const rejected = [
    { tls: {} },
    await (await TestCa.create()).issue('untrusted'),
    await ca.issue('expired', EXPIRED),
    await ca.issue('client', { usage: 'client' }),
    await ca.issue('elsewhere', { hosts: ['127.0.0.9'] }),
  ];
  for (const { tls } of rejected) expect(await greet(ensemble, Purpose.joining, tls)).toBeNull();
  expect(await greet(ensemble, Purpose.joining, own.tls)).toBe(FrameType.joining);
  expect(await greet(ensemble, Purpose.bootstrap, own.tls)).toBe(FrameType.refused);
  const seventh = await ca.issue('seventh', { hosts: ['127.0.0.7'] });
  expect(await greet(ensemble, Purpose.bootstrap, seventh.tls)).toBe(FrameType.bootstrap);
});

it('sends no frame to a peer whose certificate it does not trust', async () => {
  const { ca, own, lines } = await credentials();
  const ensemble = await ensembleOf([...lines, 'sslQuorum=true'], { size: 2 });
  await ensemble.stopServer(2);
  /** Stands in for server 2. Returns the type of the first frame; null if the caller hangs up. */
  const firstFrameTo = async ({ key, cert }: typeof own.tls) => {
    const server = createTlsServer({ key, cert });
    server.listen(Number(ensemble.joinAddress(2).split(':')[1]), '127.0.0.1');
    server.on('connection', (socket) => onTestFinished(() => void socket.destroy()));
    return new Promise((resolve) => {
      server.on('tlsClientError', () => resolve(null));
      server.on('secureConnection', (socket) => {
        socket.on('error', () => {}).on('close', () => resolve(null));
        socket.on('data', (bytes) => resolve(bytes[8]));
      });
    }).finally(() => server.close());
  };
  const untrusted = await (await TestCa.create()).issue('untrusted');
  for (const { tls } of [untrusted, await ca.issue('expired', EXPIRED)])
    expect(await firstFrameTo(tls)).toBeNull();
  expect(await firstFrameTo(own.tls)).toBe(FrameType.hello);
});

it('forms no quorum with a peer until it trusts the certificate that it sees when dialling', async () => {
  const [{ ca, own, lines }, other] = [await credentials(), await credentials()];
  let second: string[] = [];
  const linesOf = (id: number) => (id === 2 ? second : []);
  const ensemble = await ensembleOf([...lines, 'sslQuorum=true'], { size: 2, linesOf });
  for (const id of ensemble.ids) await ensemble.stopServer(id);
  const both = `${other.ca.directory}/both.pem`;
  writeFileSync(both, ca.pem + other.ca.pem);
  // Server 2 trusts server 1, and dials with a trusted certificate. Only one check can refuse it.
  second = [
    `ssl.quorum.keyStore.location=${escapePath(other.own.path)}`,
    `ssl.quorum.client.keyStore.location=${escapePath(own.path)}`,
    `ssl.quorum.trustStore.location=${escapePath(both)}`,
  ];
  await ensemble.startServer(2);
  const dials = vi.spyOn(TlsNetwork.prototype, 'connect');
  onTestFinished(() => dials.mockRestore());
  await ensemble.startServer(1);
  const port = Number(ensemble.joinAddress(2).split(':')[1]);
  const isServing = async () =>
    /^Mode: (leader|follower)/m.test(await ensemble.run(1).word('srvr'));
  const attempts = () => dials.mock.calls.filter(([peer]) => peer.port === port).length;
  await until(async () => (await isServing()) || attempts() >= 8);
  expect(await isServing()).toBe(false);
  writeFileSync(ca.path, ca.pem + other.ca.pem);
  await ensemble.run(1).server.reload();
  await until(isServing);
});

it('warns about certificates without host names, and rejects them if told to verify', async () => {
  const { lines } = await credentials(['127.0.0.9']);
  let strict: string[] = [];
  const ensemble = await ensembleOf([...lines, 'sslQuorum=true'], {
    size: 2,
    linesOf: () => strict,
  });
  expect(warns(ensemble.run(1), 'host names are not verified')).toBe(true);
  await ensemble.stopServer(2);
  for (const line of ['ssl.quorum.hostnameVerification=true', 'fips-mode=false']) {
    strict = [line, 'ssl.quorum.clientHostnameVerification=false'];
    await ensemble.startServer(2);
    await ensemble.run(2).said.times(1, 'TLS handshake failed');
    await ensemble.stopServer(2);
  }
});

it('disconnects a caller when its server id is given to another host', async () => {
  const { own, lines } = await credentials();
  const ensemble = await ensembleOf(
    [...lines, 'sslQuorum=true', 'reconfigEnabled=true', 'skipACL=yes'],
    { size: 2 },
  );
  const [note] = await once(sendHello(ensemble, Purpose.joining, own.tls), 'data');
  const client = await ensemble.run(1).client();
  const [quorum, election, port] = await freePorts(3);
  const line = `server.7=127.0.0.7:${quorum}:${election}:observer;127.0.0.7:${port}`;
  const socket = sendHello(ensemble, Purpose.messages, own.tls, note.subarray(9, 25));
  expect((await once(socket, 'data'))[0][8]).toBe(FrameType.welcome);
  // Otherwise the idle timeout would close the connection.
  const keepalive = frameOf(FrameType.alive, (writer) => writer.bool(true));
  const timer = setInterval(() => socket.write(keepalive), 50);
  onTestFinished(() => clearInterval(timer));
  const code = await client.call(Op.reconfig, (writer) => {
    for (const text of [line, null, null]) writer.ustring(text);
    writer.i64(-1);
  });
  expect(code).toBe(0);
  await until(() => socket.destroyed);
});

it("audits a write on the client's server only", async () => {
  const ensemble = await ensembleOf(['audit.enable=true', 'quoll.auditLogFile=$DIR/audit'], {
    size: 2,
  });
  const [follower = 0] = await ensemble.followers();
  expect(await (await ensemble.run(follower).client()).create('/audited')).toBe(0);
  for (const id of ensemble.ids) {
    await ensemble.stopServer(id);
    const audit = readFileSync(`${ensemble.directory(id)}/audit`, 'utf8');
    expect(audit.match(/"\/audited"/g) ?? []).toHaveLength(id === follower ? 1 : 0);
  }
});

it('dials with its client key store, and verifies callers with its server trust store', async () => {
  const { ca, own, lines } = await credentials();
  const callers = await TestCa.create();
  const caller = await callers.issue('caller', { usage: 'client' });
  const ensemble = await ensembleOf(
    [
      ...lines,
      'sslQuorum=true',
      `ssl.quorum.client.keyStore.location=${escapePath(caller.path)}`,
      `ssl.quorum.server.trustStore.location=${escapePath(callers.path)}`,
    ],
    { size: 2 },
  );
  expect(await (await ensemble.run(1).client()).create('/a', '')).toBe(0);
  expect(await greet(ensemble, Purpose.joining, caller.tls)).toBe(FrameType.joining);
  const application = await ca.issue('application', { usage: 'client' });
  for (const { tls } of [own, application]) {
    expect(await greet(ensemble, Purpose.joining, tls)).toBeNull();
  }
  expect(warns(ensemble.run(1), 'may act as a peer')).toBe(false);
});

it('keeps out the clients of a CA that both trust stores list', async () => {
  const { ca, own, lines } = await credentials();
  const callers = await TestCa.create();
  const both = `${callers.directory}/both.pem`;
  writeFileSync(both, ca.pem + callers.pem);
  const ensemble = await ensembleOf(
    [...lines, 'sslQuorum=true', `ssl.quorum.server.trustStore.location=${escapePath(both)}`],
    { size: 2 },
  );
  for (const { tls } of [own, await callers.issue('caller', { usage: 'client' })]) {
    expect(await greet(ensemble, Purpose.joining, tls)).toBe(FrameType.joining);
  }
  const application = await ca.issue('application', { usage: 'client' });
  expect(await greet(ensemble, Purpose.joining, application.tls)).toBeNull();
});

it('CVE-2026-59969: rejects a peer with the wrong host name, whatever fips-mode says', async () => {
  const { ca, lines } = await credentials();
  const checks = ['hostnameVerification', 'clientHostnameVerification'];
  const ensemble = await ensembleOf(
    [
      ...lines,
      'sslQuorum=true',
      'fips-mode=true',
      ...checks.map((key) => `ssl.quorum.${key}=true`),
    ],
    { size: 2 },
  );
  const other = await ca.issue('other', { hosts: ['192.0.2.1'] });
  expect(await greet(ensemble, Purpose.joining, other.tls)).toBeNull();
  expect(await greet(ensemble, Purpose.joining, (await ca.issue('ok')).tls)).toBe(
    FrameType.joining,
  );
});
