import { expect, it } from 'vitest';
import type { Anchor } from '../../../common/base/anchor.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { Scope } from '../../../common/io/scope.ts';
import type { Membership } from '../../../core/state/membership.ts';
import { MemoryNetwork } from '../../cluster/transport/memory-network.test-helper.ts';
import { peerTime } from '../../cluster/transport/peer-timeouts.test-helper.ts';
import { DEFAULT_TIMEOUTS as timeouts } from '../../config/timeouts.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { ObserverPeering } from './observer-peering.ts';

/** An observer that is connected only by gossip, and the entries that its replica receives. */
function observer(
  found: Promise<unknown> = new Promise(() => {}),
  membership: Membership | null = null,
) {
  const clock = new SimClock();
  const network = new MemoryNetwork(clock);
  const id = new Uint8Array(16);
  const nowMs = () => clock.monotonicMs();
  const endpoint = {
    serverId: 300,
    identity: id,
    listener: { serve: () => {}, sweep: () => {} },
    peerIo: { network, turn: new EventLoopTurn(clock), logger: silentLogger, ...peerTime(nowMs) },
  };
  const joined = { trustsLog: true, servers: [], find: () => found };
  const errors: string[] = [];
  const logger = {
    ...silentLogger,
    error: (_: object, message: string) => {
      errors.push(message);
    },
  };
  const replica = {
    clock,
    state: { membership },
    start: () => {},
    hasDiskBacklog: false,
    timer: { start: () => () => {} },
    reportTouches: () => {},
    paxos: { status: { learnFrom: { slot: 0 } } },
    learn: ({ slot }: Anchor, entries: readonly unknown[]) => {
      if (slot === replica.paxos.status.learnFrom.slot)
        replica.paxos.status.learnFrom.slot += entries.length;
    },
  };
  const core = { size: 2, anchor: { slot: 0 } };
  const peering = new ObserverPeering({
    core: {
      replica,
      links: new Scope(),
      onApplied: () => {},
      onMembership: () => {},
      snapshotter: { precedence: { makeRoom: () => true, setTransferring: () => {} } },
      options: {
        config: { timeouts, enforceAuthSchemes: [], gossip: null },
        io: { clock, secrets: new NodeSecrets(), checksums: new NodeChecksums(), logger },
        storage: { identity: { clusterId: id } },
      },
    },
    endpoint,
    joined,
  } as never);
  Object.assign(peering, { gossip: { driver: { gossip: core }, membersChanged: () => {} } });
  const deliver = (): void => {
    const after = { slot: core.anchor.slot++, hash: id };
    const entry = { slot: core.anchor.slot, round: 1, replica: 1, kind: 0, body: id, hash: id };
    peering.deliver([entry], after);
  };
  return { peering, replica, deliver, clock, network, errors };
}

it('an observer with a disk backlog ignores gossip entries until its voter has filled the gap', () => {
  const { peering, replica, deliver } = observer();
  deliver();
  expect([replica.paxos.status.learnFrom.slot, peering.hasTree]).toEqual([1, true]);
  replica.hasDiskBacklog = true;
  deliver();
  replica.hasDiskBacklog = false;
  deliver();
  expect([replica.paxos.status.learnFrom.slot, peering.hasTree]).toEqual([1, false]);
  replica.paxos.status.learnFrom.slot = 3;
  expect(peering.hasTree).toBe(true);
});

it('an observer logs once that its join addresses lead to another ensemble', async () => {
  const clusterId = new Uint8Array(16).fill(1);
  const { clock, errors } = observer(Promise.resolve({ servers: [], clusterId }));
  for (let seconds = 0; seconds < 60; seconds++) {
    clock.advance(1_000);
    await Promise.resolve();
  }
  expect(errors).toEqual([expect.stringContaining('belong to another ensemble')]);
});

it('an observer keeps dialling the voters in its log, whichever server is at its join addresses', async () => {
  const serverAt = (id: number, host: string) => ({
    id,
    role: 'participant',
    weight: 1,
    group: 0,
    client: null,
    addresses: [{ host, quorumPort: 2888, electionPort: 3888 }],
  });
  // A server that was removed long ago, and reaches no member.
  const found = { servers: [serverAt(1, 'old')], clusterId: new Uint8Array(16) };
  const membership = { members: [serverAt(1, 'new'), serverAt(2, 'newer')] };
  const { clock, network } = observer(Promise.resolve(found), membership as never);
  const dialled: string[] = [];
  const connect = network.connect.bind(network);
  network.connect = (peer, open, failed) => {
    dialled.push(peer.host);
    return connect(peer, open, failed);
  };
  for (let seconds = 0; seconds < 60; seconds++) {
    clock.advance(1_000);
    await Promise.resolve();
  }
  expect(new Set(dialled.slice(-10))).toEqual(new Set(['old', 'new', 'newer']));
});
