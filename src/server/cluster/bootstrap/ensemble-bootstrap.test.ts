import { afterEach, describe, expect, it } from 'vitest';
import { type LogFields, silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeClock } from '../../../common/io/node/clock.ts';
import { NodeNetwork } from '../../../common/io/node/network.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { PeerPoll } from '../peer-poll.ts';
import { PeerListener } from '../transport/listener.ts';
import { NamedNetwork, NO_CHECKSUMS } from '../transport/named-network.test-helper.ts';
import { peerTime } from '../transport/peer-timeouts.test-helper.ts';
import { WITHOUT_DATA } from './ensemble-bootstrap.test-helper.ts';
import { EnsembleBootstrap, ReplacedError } from './ensemble-bootstrap.ts';
import { type ReportedEnsemble, serveBootstrap } from './summary.ts';

const stops: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

function identityOf(id: number): Uint8Array {
  return new Uint8Array(16).fill(id);
}

/** An empty replica, and its address. */
class Blank {
  readonly listener: PeerListener;
  readonly said: { message: string; fields: LogFields }[] = [];
  readonly id: number;
  readonly clock: NodeClock = new NodeClock();
  /** A further address in its server line, at which nothing listens. */
  readonly deadAddresses: Peer[] = [];
  private readonly io;

  constructor(id: number) {
    this.id = id;
    const { clock } = this;
    const record = (fields: LogFields, message: string) => this.said.push({ message, fields });
    const logger = { ...silentLogger, info: record, warn: record };
    this.io = {
      network: new NodeNetwork(),
      checksums: new NodeChecksums(),
      turn: new EventLoopTurn(clock),
      logger,
      ...peerTime(() => clock.monotonicMs(), logger),
    };
    this.listener = new PeerListener(this.io, id, null);
    stops.push(() => this.listener.close());
  }

  async listen(): Promise<this> {
    await this.listener.open('127.0.0.1', 0);
    return this;
  }

  /** Nothing gets through to `far` before `isOpen` says so. */
  reaches(far: Blank, isOpen: () => boolean): void {
    const { network } = this.io;
    const connect = network.connect.bind(network);
    network.connect = (peer, open, failed) => {
      if (peer.port !== far.listener.port || isOpen()) return connect(peer, open, failed);
      this.clock.afterTurn(() => failed(new Error('not yet')));
      return () => {};
    };
  }

  bootstrap(
    others: readonly Blank[],
    text = 'the same',
    observers: readonly Blank[] = [],
  ): EnsembleBootstrap {
    const self = { peerIo: this.io, serverId: this.id, identity: identityOf(this.id) };
    const peerPoll = new PeerPoll(self, this.clock);
    const bootstrap = new EnsembleBootstrap({
      ...WITHOUT_DATA,
      peerPoll,
      voterSpec: { ...SIZES, voters: [this, ...others].map(({ id }) => ({ id, ...ONE_VOTE })) },
      io: this.io,
      clock: this.clock,
      listener: this.listener,
      serverId: this.id,
      identity: identityOf(this.id),
      line: '',
      text,
      others: [...others, ...observers].map(({ id, listener, deadAddresses }) => ({
        serverId: id,
        addresses: [{ host: '127.0.0.1', port: listener.port }, ...deadAddresses],
        identity: null,
      })),
    });
    stops.push(
      () => bootstrap.stop(),
      () => peerPoll.stop(),
    );
    return bootstrap;
  }
}

const ONE_VOTE = { weight: 1, group: 0 };
const SIZES = { electionSize: 0, writeSize: 0, hierarchical: false };

function ensembleOf(
  ...members: [id: number, identity: number, isVoter: boolean][]
): ReportedEnsemble {
  const voters = members.filter(([, , isVoter]) => isVoter).map(([id]) => ({ id, ...ONE_VOTE }));
  return {
    clusterId: identityOf(99),
    creatorId: 1,
    genesis: null,
    configuration: { id: 1, quorums: { ...SIZES, voters }, observers: [] },
    members: members.map(([serverId, identity, isVoter]) => ({
      serverId,
      identity: identityOf(identity),
      isVoter,
    })),
  };
}

async function twoBlanks(): Promise<[Blank, Blank]> {
  return [await new Blank(1).listen(), await new Blank(2).listen()];
}

describe('empty replicas', () => {
  it('create an ensemble when all answer: the lowest id does, with all identities', async () => {
    const [one, two] = await twoBlanks();
    void two.bootstrap([one]).enter();
    const result = await one.bootstrap([two]).enter();
    expect(result.kind).toBe('create');
    if (result.kind !== 'create') return;
    expect([...result.identities]).toEqual([
      [1, identityOf(1)],
      [2, identityOf(2)],
    ]);
  });

  it('log the unreachable voters and those with other lines, and create nothing', async () => {
    const [one, two] = await twoBlanks();
    const three = await new Blank(3).listen();
    void two.bootstrap([one, three], 'another one').enter();
    void one.bootstrap([two, three]).enter();
    await expect.poll(() => one.said.length, { timeout: 60_000 }).toBe(2);
    expect(one.said.map(({ message, fields }) => [message, fields.servers])).toEqual([
      ['bootstrap is waiting for unreachable servers', [3]],
      [
        'bootstrap blocked: peers have different server lines, groups, weights or quorum sizes',
        [2],
      ],
    ]);
    expect(one.said[0]?.fields.listensOn).toBe('127.0.0.1');
  });

  it('join an ensemble that knows them, or that has no voter with their id', async () => {
    for (const members of [
      ensembleOf([1, 1, true], [2, 2, true]),
      ensembleOf([1, 1, true], [2, 0, false]),
      ensembleOf([1, 1, true]),
    ]) {
      const [one, two] = await twoBlanks();
      serveBootstrap(
        one.listener,
        () => ({
          identity: identityOf(1),
          text: 'whatever',
          ensemble: members,
        }),
        () => {},
      );
      expect(await two.bootstrap([one]).enter()).toMatchObject({ kind: 'enter', from: 1 });
    }
  });

  it('ask a peer at once when it asks them', async () => {
    const [one, two] = await twoBlanks();
    one.clock.every = () => () => {};
    const result = one.bootstrap([two]).enter();
    await expect.poll(() => two.said.length).toBe(1);
    void two.bootstrap([one]).enter();
    expect((await result).kind).toBe('create');
  });

  it('ask again a server that took a question, hung, and lost its power before it answered', async () => {
    const clock = new SimClock();
    const network = new NamedNetwork(clock);
    network.names.set('zk2', '10.0.0.2');
    network.listening.add('10.0.0.2');
    const nowMs = () => clock.monotonicMs();
    const logger = silentLogger;
    const io = {
      network,
      checksums: NO_CHECKSUMS,
      turn: new EventLoopTurn(clock),
      logger,
      ...peerTime(nowMs),
    };
    const bootstrap = new EnsembleBootstrap({
      ...WITHOUT_DATA,
      peerPoll: new PeerPoll({ peerIo: io, serverId: 1, identity: identityOf(1) }, clock),
      voterSpec: { ...SIZES, voters: [1, 2].map((id) => ({ id, ...ONE_VOTE })) },
      io,
      clock,
      listener: new PeerListener(io, 1, null),
      serverId: 1,
      identity: identityOf(1),
      line: '',
      text: '',
      others: [{ serverId: 2, addresses: [{ host: 'zk2', port: 2888 }], identity: null }],
    });
    void bootstrap.enter();
    clock.advance(1_000);
    expect(network.reached).toHaveLength(1);
    clock.advance(10_000);
    await new Promise(setImmediate);
    clock.advance(1_000);
    expect(network.reached.length).toBeGreaterThan(1);
    bootstrap.stop();
  });

  it('refuse to join if another replica has their id, because they lack its votes', async () => {
    const [one, two] = await twoBlanks();
    const ensemble = ensembleOf([1, 1, true], [2, 22, true]);
    serveBootstrap(
      one.listener,
      () => ({ identity: identityOf(1), text: 'whatever', ensemble }),
      () => {},
    );
    await expect(two.bootstrap([one]).enter()).rejects.toThrow(ReplacedError);
  });

  it('create nothing if an observer knows an ensemble with other replicas under their ids', async () => {
    const [one, two] = await twoBlanks();
    const three = await new Blank(3).listen();
    const ensemble = ensembleOf([1, 11, true], [2, 22, true], [3, 3, false]);
    let hasAnswered = false;
    const summary = { identity: identityOf(3), text: 'the same', ensemble };
    serveBootstrap(
      three.listener,
      () => summary,
      () => {
        hasAnswered = true;
      },
    );
    one.reaches(two, () => hasAnswered);
    void two.bootstrap([one]).enter();
    await expect(one.bootstrap([two], 'the same', [three]).enter()).rejects.toThrow(ReplacedError);
  });

  it.each([
    ['that is being started has said what it knows', []],
    ['with a dead address has said what it knows at the other', [{ host: '127.0.0.1', port: 1 }]],
  ])('create nothing before an observer %s', async (_, deadAddresses) => {
    const [one, two] = await twoBlanks();
    const three = await new Blank(3).listen();
    three.deadAddresses.push(...deadAddresses);
    const ensemble = ensembleOf([1, 11, true], [2, 22, true], [3, 3, false]);
    let asked = 0;
    const summary = { identity: identityOf(3), text: 'the same', ensemble };
    serveBootstrap(
      three.listener,
      () => (++asked > 3 ? summary : null),
      () => {},
    );
    void two.bootstrap([one]).enter();
    await expect(one.bootstrap([two], 'the same', [three]).enter()).rejects.toThrow(ReplacedError);
  });

  it('show their identity to a distant leader before they fail', async () => {
    const [one, two] = await twoBlanks();
    const three = await new Blank(3).listen();
    const ensemble = ensembleOf([1, 1, true], [2, 22, true], [3, 3, true]);
    const heardBy: number[] = [];
    for (const { id, listener } of [one, three]) {
      const summary = () => ({ identity: identityOf(id), text: 'whatever', ensemble });
      serveBootstrap(listener, summary, () => heardBy.push(id));
    }
    two.reaches(three, () => heardBy.includes(1));
    await expect(two.bootstrap([one, three]).enter()).rejects.toThrow(ReplacedError);
    expect(heardBy).toContain(3);
  });

  it('join if the latest configuration admits them, whatever a lagging peer reports', async () => {
    const [one, two] = await twoBlanks();
    const three = await new Blank(3).listen();
    const before = ensembleOf([1, 1, true], [2, 22, true], [3, 3, true]);
    const since = ensembleOf([1, 1, true], [2, 2, true], [3, 3, true]);
    const latest = { ...since, configuration: { ...since.configuration, id: 2 } };
    let hasAnswered = false;
    const summary = { identity: identityOf(1), text: 'whatever' };
    serveBootstrap(
      one.listener,
      () => ({ ...summary, ensemble: before }),
      () => {
        hasAnswered = true;
      },
    );
    serveBootstrap(
      three.listener,
      () => ({ ...summary, ensemble: latest }),
      () => {},
    );
    two.reaches(three, () => hasAnswered);
    expect(await two.bootstrap([one, three]).enter()).toMatchObject({ kind: 'enter', from: 3 });
  });
});
