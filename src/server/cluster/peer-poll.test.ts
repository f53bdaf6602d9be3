import { expect, it } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import { LINEAGE } from './lineage/summary.ts';
import { PeerPoll } from './peer-poll.ts';
import { NamedNetwork } from './transport/named-network.test-helper.ts';
import { peerTime } from './transport/peer-timeouts.test-helper.ts';

const PEER = { serverId: 2, addresses: [{ host: 'b', port: 2888 }], identity: null };

/** Polls once a second. Returns the seconds at which a connection was requested. */
async function pollFor(seconds: number, kind: 'slow' | 'silent') {
  const clock = new SimClock();
  const network = new NamedNetwork(clock);
  network.names.set('b', '10.0.0.2');
  network[kind].add('10.0.0.2');
  const peerIo = { network, ...peerTime(() => clock.monotonicMs()) };
  const peerPoll = new PeerPoll(
    { serverId: 1, identity: new Uint8Array(16), peerIo } as never,
    clock,
  );
  const dialled: number[] = [];
  for (let second = 0; second < seconds; second++) {
    peerPoll.poll(LINEAGE, [PEER], 0, () => {});
    clock.advance(1_000);
    if (network.reached.length > dialled.length) dialled.push(second);
    await new Promise(setImmediate);
  }
  expect(peerPoll.read(LINEAGE, [PEER])[0].state).toBe('silent');
  return dialled;
}

it('adds no handshake to one that is overdue, until that one has ended or has run for 8 s', async () => {
  // The limits on the question and on its handshake double in turn.
  expect(await pollFor(60, 'slow')).toEqual([0, 2, 4, 6, 8, 12, 16, 24, 32, 40, 48, 56]);
});

it('asks an unreachable address every two seconds, even under raised limits', async () => {
  expect(await pollFor(20, 'silent')).toEqual([0, 2, 4, 6, 8, 10, 12, 14, 16, 18]);
});
