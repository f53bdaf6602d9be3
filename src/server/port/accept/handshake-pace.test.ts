import { expect, it, vi } from 'vitest';
import { TestGroup } from '../../replica/group.test-helper.ts';
import { OPENINGS_PER_BUSY_TURN, OPENINGS_PER_TURN } from '../../replica/sessions/opening-pace.ts';
import { get, set, times } from '../output/large-replies.test-helper.ts';
import { connectRequest, rawFrames, replies } from '../server.test-helper.ts';
import { TestServer } from '../test-server.test-helper.ts';

const CROWD = 500;

/** All clients have sent their handshakes, and a read after them, in one turn. */
function storm() {
  const server = new TestServer({ connectionsPerAddressMax: 0 });
  const bystander = server.client();
  const peers = times(CROWD, () => server.network.dial());
  for (const peer of peers) peer.send(Buffer.concat([connectRequest(), get('/')]));
  return { server, bystander, peers };
}

function turnsUntil({ clock }: TestServer, isDone: () => boolean): number {
  let turns = 0;
  for (; !isDone(); turns++) {
    expect(turns).toBeLessThan(CROWD);
    clock.runTurn();
  }
  return turns;
}

it('reads a bounded number of handshakes in each turn, and answers all', () => {
  const { server, peers } = storm();
  const { counters } = server.context;
  let [before, most] = [1, 0];
  const turns = turnsUntil(server, () => {
    most = Math.max(most, counters.connectRequests - before);
    before = counters.connectRequests;
    return before > CROWD;
  });
  expect(most).toBeLessThanOrEqual(200);
  // A session is kept alive only from then on.
  expect(turns).toBeLessThanOrEqual(5);
  server.clock.settle();
  expect(peers.map((peer) => replies(peer).length)).toEqual(peers.map(() => 1));
});

it("applies a bystander's write after few of the sessions that came before it", () => {
  const { server, bystander } = storm();
  bystander.send(set('/'));
  turnsUntil(server, () => replies(bystander).length > 0);
  expect(server.state.sessions.size).toBeLessThanOrEqual(1 + 2 * OPENINGS_PER_TURN);
  const turns = turnsUntil(server, () => server.state.sessions.size > CROWD);
  expect(turns).toBeLessThanOrEqual(CROWD / OPENINGS_PER_TURN + 4);
});

it('submits fewer sessions while the server is behind with applying, but does not stop', () => {
  const { server } = storm();
  server.clock.runTurn();
  Object.defineProperty(server.replica.applier, 'isBusy', { value: true });
  const turns = turnsUntil(server, () => server.state.sessions.size > CROWD);
  expect(turns).toBeGreaterThan((0.8 * CROWD) / OPENINGS_PER_BUSY_TURN);
});

it('ends the limit for handshakes that have waited long, before they time out', () => {
  const { server } = storm();
  turnsUntil(server, () => server.context.counters.connectRequests > CROWD);
  expect(server.state.sessions.size).toBeLessThan(CROWD / 2);
  const laterMs = server.clock.monotonicMs() + 1_500;
  vi.spyOn(server.clock, 'monotonicMs').mockReturnValue(laterMs);
  expect(turnsUntil(server, () => server.state.sessions.size > CROWD)).toBeLessThanOrEqual(4);
});

it('submits a handshake that comes alone at once', () => {
  const server = new TestServer({ connectionsPerAddressMax: 0 });
  server.clock.settle();
  for (let i = 0; i < 150; i++) {
    server.network.dial().send(connectRequest());
    expect(server.replica.hasOwnCommands).toBe(true);
    server.clock.settle();
  }
});

it('skips a waiting client that has gone, and answers one that has only closed its output', () => {
  const { server, peers } = storm();
  const [gone, ended] = [peers[CROWD - 2], peers[CROWD - 1]];
  gone?.hangUp();
  ended?.handler?.onEnd?.();
  server.clock.settle();
  expect(server.state.sessions.size).toBe(CROWD);
  expect([ended && rawFrames(ended).length, ended?.closed]).toEqual([2, true]);
});

it('does not cost a sync of a slow disk for every few sessions', () => {
  const SYNC_MS = 100;
  const group = new TestGroup();
  const replica = group.replica(group.followers()[0]);
  const model = group.client(replica.serverId, 10_000);
  for (const id of group.members.keys()) group.store(id).tookMs = SYNC_MS;
  let attached = 0;
  for (let i = 0; i < CROWD; i++)
    replica.openSession({ ...model, onAttached: () => attached++ }, 10_000, new Uint8Array(32));
  group.clock.advance(4 * SYNC_MS);
  expect(attached).toBe(CROWD);
});
