import type { Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { TcpProxy } from '../../../../test/kit/tcp-proxy.test-helper.ts';
import { VERSION } from '../../../common/base/build.ts';
import type { Clock } from '../../../common/io/clock.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import type { Network } from '../../../common/io/network.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeClock } from '../../../common/io/node/clock.ts';
import { NodeCiphers } from '../../../common/io/node/crypto/ciphers.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { NodeNetwork } from '../../../common/io/node/network.ts';
import { Scope } from '../../../common/io/scope.ts';
import type { SessionReport } from '../../../core/liveness/messages.ts';
import type { Ballot } from '../../../core/paxos/ballot.ts';
import type { StateDigest } from '../../replica/digests/digest-votes.ts';
import type { Replica } from '../../replica/replica.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { peerHandshake } from '../../security/peers/handshake.ts';
import { passwordMechanism } from '../../security/peers/mechanisms.ts';
import { TestCa } from '../../security/tls/certificates.test-helper.ts';
import { TlsContext } from '../../security/tls/tls-context.ts';
import { TlsService } from '../../security/tls/tls-service.ts';
import { authenticatedNetwork } from '../security/authenticated-network.ts';
import { dial } from './dial.ts';
import { encryptedWith } from './encrypted-network.test-helper.ts';
import { FrameType } from './frames.ts';
import type { AdmissionGate } from './gate.ts';
import { Purpose, releaseOf } from './hello.ts';
import { PeerListener } from './listener.ts';
import { peerTime } from './peer-timeouts.test-helper.ts';
import { PeerConnections } from './peers.ts';

const CONFIRMATION = {
  number: 5,
  decidedSlot: 4,
  endedSlot: 3,
  withheld: [{ high: -1, low: 2, untilSlot: Infinity }],
};
const BALLOT: Ballot = { round: 2 ** 40, replica: 2 };
const LAST_REPORT = 77;
const ACCEPTED = [FrameType.welcome];
const OPEN_GATE: AdmissionGate = {
  checkCaller: () => null,
  checkWelcome: () => null,
  beforeSending: () => null,
  isExcluded: () => false,
  changed: () => {},
  welcome: () => {},
  report: () => {},
  onReport: () => {},
  onAccepted: () => {},
};

/** A replica that remembers what came to it. */
class Ears {
  readonly reports: [number: number, touches: readonly Touch[]][] = [];
  readonly heard: unknown[] = [];
  readonly connected: number[] = [];
  readonly returnPaths: number[] = [];

  onConnected(peer: number): void {
    this.connected.push(peer);
  }

  onDisconnected(): void {}

  onReturnPathChanged(peer: number): void {
    this.returnPaths.push(peer);
  }

  onConfirmation(confirmation: unknown): void {
    this.heard.push(['confirmed', confirmation]);
  }

  onEndorsement(...all: unknown[]): void {
    this.heard.push(['endorsed', ...all]);
  }

  onBytes(from: number): void {
    this.heard.push(['bytes', from]);
  }

  onReport(_from: number, _ballot: Ballot, { number, touches }: SessionReport): void {
    this.reports.push([number, touches]);
  }

  onDigests(from: number, ballot: Ballot, digests: readonly StateDigest[]): void {
    this.heard.push([from, ballot, digests]);
  }

  onDigestMismatch(from: number, ballot: Ballot, digest: StateDigest): void {
    this.heard.push([from, ballot, digest]);
  }

  onReadIndexRequest(...all: unknown[]): void {
    this.heard.push(all);
  }

  onReadIndex(...all: unknown[]): void {
    this.heard.push(all);
  }
}

async function side(
  id: number,
  clock: Clock = new NodeClock(),
  network: Network = new NodeNetwork(),
  nowMs = () => clock.monotonicMs(),
) {
  const room = { isThere: true };
  const turn = new EventLoopTurn(clock);
  const io = {
    network,
    checksums: new NodeChecksums(),
    turn,
    logger: silentLogger,
    ...peerTime(nowMs),
  };
  const listener = new PeerListener(io, id, null);
  await listener.open('127.0.0.1', 0);
  const identity = new Uint8Array(16).fill(id);
  const [ears, scope] = [new Ears(), new Scope()];
  const peers = new PeerConnections({
    replica: { inbox: ears } as unknown as Replica,
    scope,
    io,
    clock,
    listener,
    serverId: id,
    identity,
    clusterId: new Uint8Array(16).fill(9),
    line: '',
    process: identity,
    gate: OPEN_GATE,
    onCaller: () => {},
    fetch: () => {},
    serverLines: undefined,
    extraMs: () => 0,
    seenAt: () => [],
    onArchived: () => {},
    hasDiskSpace: () => room.isThere,
  });
  return { peers, scope, ears, listener, identity, room, io };
}

it('messages arrive unchanged, and a long report is split into bounded frames', async () => {
  const [one, two] = [await side(1), await side(2)];
  const addresses = [{ host: '127.0.0.1', port: two.listener.port }];
  one.peers.setMembers([{ serverId: 2, addresses, identity: two.identity }]);
  await expect.poll(() => one.ears.connected).toEqual([2]);
  const touches = Array.from({ length: 250_000 }, (_, i) => ({ high: ~i, low: i }));
  one.peers.report(2, BALLOT, { number: LAST_REPORT, touches, acceptsWithheld: true });
  const digest = { slot: 2 ** 33, high: -5, low: 7 };
  one.peers.sendDigests(2, BALLOT, [digest, { ...digest, low: -1 }]);
  one.peers.sendDigestMismatch(2, BALLOT, digest);
  // Server 2 has not reached this process at its listed address, and ignores the endorsement.
  one.peers.requestReadIndex(2, BALLOT, 5, true);
  one.peers.sendReadIndex(2, 5, 2 ** 34);
  await expect.poll(() => two.ears.heard.length).toBe(4);
  expect(two.ears.heard).toEqual([
    [1, BALLOT, [digest, { ...digest, low: -1 }]],
    [1, BALLOT, digest],
    [1, BALLOT, 5, false],
    [5, 2 ** 34],
  ]);
  const { reports } = two.ears;
  expect(reports.map(([number, { length }]) => [number, length])).toEqual([
    [-1, 100_000],
    [-1, 100_000],
    [LAST_REPORT, 50_000],
  ]);
  const all = reports.flatMap(([, some]) => some);
  expect(all.findIndex(({ high, low }, i) => high !== ~i || low !== i)).toBe(-1);
  for (const { scope, listener } of [one, two]) {
    void scope.end();
    await listener.close();
  }
});

it('members report whether they have disk space for the log', async () => {
  const [one, two] = [await side(1), await side(2)];
  const addresses = [{ host: '127.0.0.1', port: two.listener.port }];
  expect(two.peers.hasDiskSpace(1)).toBe(false);
  expect(two.peers.isFull(1)).toBe(false);
  one.peers.setMembers([{ serverId: 2, addresses, identity: two.identity }]);
  await expect.poll(() => two.peers.hasDiskSpace(1), { timeout: 60_000 }).toBe(true);
  one.room.isThere = false;
  await expect.poll(() => two.peers.hasDiskSpace(1), { timeout: 60_000 }).toBe(false);
  expect(two.peers.isFull(1)).toBe(true);
  for (const { scope, listener } of [one, two]) {
    void scope.end();
    await listener.close();
  }
});

async function tlsNetwork(clock: Clock): Promise<Network> {
  const ca = await TestCa.create();
  const store = (path: string) => ({ path, password: '', passwordPath: null, origin: '' });
  const io = { clock, logger: silentLogger };
  const context = await TlsContext.open(
    {
      prefix: 'ssl',
      protocols: ['TLSv1.3'],
      cipherSuites: [],
      clientAuth: 'none',
      keyStore: store((await ca.issue('a')).path),
      trustStore: store(ca.path),
      verifiesCallerHost: false,
    },
    io,
  );
  const policy = { acceptsPlaintext: false, verifiesServerHost: false };
  return new TlsService(context, io, 10).network({ ...policy, verifyCaller: async () => true });
}

function keyedNetwork(network: Network): Network {
  return encryptedWith([new Uint8Array(32).fill(1)], network);
}

function saslNetwork(network: Network): Network {
  const learner = { username: 'peer', password: 'secret' };
  const mechanism = passwordMechanism({ learner, users: new Map([['peer', 'secret']]) });
  return authenticatedNetwork(network, {
    isDialled: true,
    isRequired: true,
    onFailure: () => {},
    ciphers: new NodeCiphers(),
    secrets: new NodeSecrets(),
    handshake: peerHandshake(mechanism),
  });
}

/** A proxy that passes only `bytesLeft` more bytes to the port. */
async function limitedLink(port: number) {
  const link = { port: 0, bytesLeft: Number.POSITIVE_INFINITY };
  const forward = (caller: Socket, callee: Socket): void => {
    callee.pipe(caller);
    caller.on('data', (bytes: Buffer) => {
      const passed = bytes.subarray(0, link.bytesLeft);
      link.bytesLeft -= passed.length;
      callee.write(passed);
    });
  };
  const proxy = await TcpProxy.start(() => port, { forward });
  onTestFinished(() => proxy.close());
  link.port = proxy.port;
  return link;
}

const NETWORKS: Record<string, (clock: Clock) => Network | Promise<Network>> = {
  'no encryption': () => new NodeNetwork(),
  TLS: tlsNetwork,
  'a key file': () => keyedNetwork(new NodeNetwork()),
  SASL: () => saslNetwork(new NodeNetwork()),
  'SASL over TLS': async (clock) => saslNetwork(await tlsNetwork(clock)),
};

it.each(Object.entries(NETWORKS))(
  'one packet shows that a peer is alive, with %s',
  async (_, create) => {
    // The timers stand still, so there are no keepalives and no timeouts.
    const clock = new SimClock(Date.now());
    const network = await create(clock);
    let nowMs = 0;
    const [one, two] = [await side(1, clock, network), await side(2, clock, network, () => nowMs)];
    onTestFinished(async () => {
      for (const { scope } of [one, two]) void scope.end();
      for (const { listener } of [one, two]) await listener.close();
    });
    const link = await limitedLink(two.listener.port);
    const addresses = [{ host: '127.0.0.1', port: link.port }];
    one.peers.setMembers([{ serverId: 2, addresses, identity: two.identity }]);
    const observe = () => {
      clock.settle();
      two.peers.noteArrivals(() => {});
      const isAlive = two.peers.isCallerAlive(1);
      return { isConnected: one.peers.isConnected(2), isAlive, heard: two.ears.heard.splice(0) };
    };
    await expect.poll(observe).toMatchObject({ isConnected: true });
    nowMs += 60_000;
    expect(observe()).toMatchObject({ isAlive: false, heard: [] });

    link.bytesLeft = 1_448;
    const touches = Array.from({ length: 10_000 }, (_, low) => ({ high: 1, low }));
    one.peers.report(2, BALLOT, { number: LAST_REPORT, touches, acceptsWithheld: true });
    await expect.poll(observe).toMatchObject({ isAlive: true, heard: [['bytes', 1]] });
    nowMs += 60_000;
    expect(observe()).toMatchObject({ isAlive: false, heard: [] });
    expect(two.ears.reports).toEqual([]);
  },
);

/** Two members that have dialled each other. `link` carries what the first sends on its own. */
async function pair(name: string) {
  const clock = new SimClock(Date.now());
  const network = await (NETWORKS[name] as (typeof NETWORKS)[string])(clock);
  const one = await side(1, clock, network);
  const two = await side(2, clock, network);
  onTestFinished(async () => {
    for (const { scope } of [one, two]) void scope.end();
    for (const { listener } of [one, two]) await listener.close();
  });
  const link = await limitedLink(two.listener.port);
  const at = (port: number) => [{ host: '127.0.0.1', port }];
  one.peers.setMembers([{ serverId: 2, addresses: at(link.port), identity: two.identity }]);
  two.peers.setMembers([{ serverId: 1, addresses: at(one.listener.port), identity: one.identity }]);
  const poll = <T>(observe: () => T) =>
    expect.poll(() => {
      clock.settle();
      return observe();
    });
  await poll(() => [one.ears.connected, two.ears.connected]).toEqual([[2], [1]]);
  return { one, two, link, poll };
}

it.each(['no encryption', 'SASL over TLS'])(
  'session frames pass a blocked connection on the return path, with %s',
  async (name) => {
    const { one, two, link, poll } = await pair(name);
    link.bytesLeft = 0;
    const touches = Array.from({ length: 10_000 }, (_, low) => ({ high: 1, low }));
    one.peers.report(2, BALLOT, { number: LAST_REPORT, touches, acceptsWithheld: true }, true);
    one.peers.confirmReport(2, CONFIRMATION);
    one.peers.endorse(2, BALLOT, 6);
    await poll(() => two.ears.heard).toEqual([
      ['confirmed', { ...CONFIRMATION, heardMs: expect.any(Number) }],
      ['endorsed', 1, BALLOT, 6],
    ]);
    expect(two.ears.reports).toEqual([[LAST_REPORT, touches]]);
    // Reports on it may be lost now, so the replica must be notified again.
    one.peers.letGo(2);
    expect(one.ears.returnPaths).toEqual([2, 2]);
  },
);

it('a request for a read index is endorsed only if it has the flag', async () => {
  const { one, two, poll } = await pair('no encryption');
  one.peers.requestReadIndex(2, BALLOT, 5);
  one.peers.requestReadIndex(2, BALLOT, 6, true);
  await poll(() => two.ears.heard).toEqual([
    [1, BALLOT, 5, false],
    [1, BALLOT, 6, true],
  ]);
});

it('both ends pack their reports', async () => {
  const { one, two, poll } = await pair('no encryption');
  // Only the packed encoding sorts the touches.
  const touches = [3, 2, 1].map((low) => ({ high: 1, low }));
  const arriving = [[LAST_REPORT, touches.toReversed()]];
  one.peers.report(2, BALLOT, { number: LAST_REPORT, touches, acceptsWithheld: true });
  two.peers.report(1, BALLOT, { number: LAST_REPORT, touches, acceptsWithheld: true });
  await poll(() => [one.ears.reports, two.ears.reports]).toEqual([arriving, arriving]);
});

it('a member knows the release of its caller', async () => {
  const { two } = await pair('no encryption');
  expect(two.peers.callerOf(1)?.release).toBe(releaseOf(VERSION));
});

it.each([
  ['with a process is welcomed', new Uint8Array(16), ACCEPTED],
  ['without a process is refused', undefined, [FrameType.refused]],
])('a hello %s', async (_, process, expected) => {
  const { scope, listener, io, identity } = await side(2);
  onTestFinished(async () => {
    void scope.end();
    await listener.close();
  });
  const about = { purpose: Purpose.messages, clusterId: null, serverId: 1, toServerId: 2 };
  const hello = { ...about, identity, line: '', process };
  const types: number[] = [];
  const handler = { onFrame: (type: number) => types.push(type), onClose: () => {} };
  const address = { host: '127.0.0.1', port: listener.port };
  onTestFinished(dial(io, new NodeClock(), address, hello, () => handler, handler.onClose));
  await expect.poll(() => types).toEqual(expected);
});
