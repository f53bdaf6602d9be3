// What the steps of a scenario can do to a `Site`. An action throws if it had no effect, so that a
// fault which was not injected cannot pass for a good result.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { CLIENTS } from '../../lib/faults/network.mjs';
import { eventually, pauseMs, waitFor } from '../../lib/waiting.mjs';
import { fill, importZnodes, openWatchers } from './bulk.mjs';
import { keepLagging } from './lag.mjs';

const PAUSE_MS_MAX = 20_000;

const pairs = (senders, receivers) =>
  senders.flatMap((from) => receivers.filter((to) => to !== from).map((to) => [from, to]));
const bothWays = (some, others) => [...pairs(some, others), ...pairs(others, some)];

export const ROUTES = {
  servers: ({ ids }) => pairs(ids, ids),
  clients: ({ ids }) => bothWays([CLIENTS], ids),
  link: ({ ids, faulty }) => bothWays([faulty], [...ids, CLIENTS]),
  peers: ({ ids, faulty }) => bothWays([faulty], ids),
  fromPeers: ({ ids, faulty }) => pairs(ids, [faulty]),
  toPeers: ({ ids, faulty }) => pairs([faulty], ids),
};

async function dropping({ ensemble: { network } }, ms, begin) {
  const before = await network.droppedPackets();
  await begin(network);
  await pauseMs(ms);
  assert.ok((await network.droppedPackets()) > before, 'no packet was dropped');
}

const isStopped = ({ pid }) => readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') T ');

/** `machines` includes those of the clients. */
async function pause({ ensemble, clients, ids, faulty }, which, ms) {
  const childOf = (id) => ensemble.member(id).process.child;
  const children =
    which === 'machines' ? [...ids.map(childOf), ...clients.processes] : [childOf(faulty)];
  for (const child of children) child.kill('SIGSTOP');
  await pauseMs(ms);
  await eventually('the processes are stopped', () => children.every(isStopped));
  for (const child of children) child.kill('SIGCONT');
}

/** Each pause is less than twice the last, so that a timeout that follows them never expires. */
async function pauseUntilReplaced(site) {
  const { ensemble, ids, faulty } = site;
  const others = ids.filter((id) => id !== faulty);
  for (let ms = 500; ms < PAUSE_MS_MAX; ms *= 1.3) {
    await pause(site, 'faulty', ms);
    await pauseMs(500);
    if ((await Promise.all(others.map((id) => ensemble.roleOf(id)))).includes('leader')) return;
  }
  assert.fail('the sick server still leads');
}

/** A client of the faulty server can complete new work only on another one. */
async function cutUntilClientsMove(site) {
  const { network } = site.ensemble;
  await network.cut(ROUTES.peers(site));
  assert.ok(await site.clients.probe(site.limitMs), 'some clients did not move');
  assert.ok((await network.droppedPackets()) > 0, 'no packet was dropped');
  await network.endCuts();
}

/** The leader is last, as the manuals of both systems advise. */
async function restartInTurn({ ensemble, ids }) {
  for (const id of ids.toReversed()) {
    await ensemble.kill(id, 'SIGTERM');
    await ensemble.start(id);
    await pauseMs(3_000);
  }
}

async function catchUp({ ensemble, faulty, ids, limitMs }) {
  const sentSnapshots = async () => {
    const peers = ids.filter((id) => id !== faulty);
    const answers = await Promise.all(peers.map((id) => ensemble.ask(id, 'mntr')));
    const counts = answers.map((text) => Number(/^zk_snap_count\t(\d+)/m.exec(text)?.[1] ?? 0));
    return counts.reduce((sum, count) => sum + count);
  };
  const before = await sentSnapshots();
  await ensemble.start(faulty, { wait: false });
  const isSent = async () => (await sentSnapshots()) > before;
  assert.ok(await waitFor(isSent, limitMs, 500), 'no snapshot was sent');
}

export const ACTIONS = {
  wait: (_, ms) => pauseMs(ms),
  kill: ({ ensemble, faulty }) => ensemble.kill(faulty),
  pause,
  pauseUntilReplaced,
  cutUntilClientsMove,
  restartInTurn,
  catchUp,
  cut: (site, routes, ms) => dropping(site, ms, (network) => network.cut(ROUTES[routes](site), ms)),
  async lose(site, routes, percent, ms) {
    await dropping(site, ms, (network) => network.lose(ROUTES[routes](site), percent));
    await site.ensemble.network.lose([], 0);
  },
  async dropLarge(site, routes, ms) {
    await dropping(site, ms, (network) => network.dropLarge(ROUTES[routes](site)));
    await site.ensemble.network.lose([], 0);
  },
  lag: keepLagging,
  /** Slows the disk of the faulty server, or all disks if the scenario has no such server. */
  async slowDisk({ ensemble: { disks }, ids, faulty }, syncMs, ms) {
    const slowed = faulty === undefined ? ids : [faulty];
    for (const id of slowed) disks.delay(id, syncMs);
    await pauseMs(ms);
    for (const id of slowed) {
      assert.ok(disks.delayedSyncs(id) > 0, 'no sync was delayed');
      disks.delay(id, 0);
    }
  },
  values: ({ clients }, sessionSeconds, bytes) => clients.setValueBytes(sessionSeconds, bytes),
  fill: ({ ensemble, ids }, znodes, logBytes) => fill(ensemble.member(ids[0]), znodes, logBytes),
  async watch(site, count) {
    site.watchers = await openWatchers(site.ensemble.member(site.ids[1]), count);
  },
  import: ({ ensemble, ids, watchers }, multis, size) =>
    importZnodes(ensemble.member(ids[1]), watchers, multis, size),
};
