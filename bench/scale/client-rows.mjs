// The rows whose work grows with connections, sessions and watches. See `run-row.mjs` for a plan.
import { Fields, Flag, OpCode } from '../../test/lib/wire.mjs';
import { Fleet, requestFrame, writeFrame } from '../lib/fleet.mjs';
import { create } from '../lib/shapes.mjs';
import { SET_WATCHES, watchRequests } from './client.mjs';
import { count, scaled } from './sizes.mjs';
import { expectZnodes, writeInMultis } from './znodes.mjs';

const RECURSIVE = 1;
const CREATES = 2000;
/** Those of the bystander and of the four-letter word that counts them. */
const OWN_CONNECTIONS = 2;

const oneStep = (title, prepare, settings) => ({ settings, steps: { main: { title, prepare } } });

/** Connects clients that each watch paths of their own. `portsOf` lists a client's servers. */
async function watchOn(site, member, clients, watches, portsOf = () => [member.port]) {
  const make = (i) => [portsOf(i), watchRequests(`/application/${i}`, watches)];
  const connected = await site.connect(clients, make);
  await site.expectWatches([member], clients * watches);
  return connected;
}

async function prepareClose(site, connections, watches) {
  const { leader } = site;
  const clients = await watchOn(site, leader, connections, watches);
  async function work() {
    site.disconnect(clients);
    // `srvr` is asked first, because ZooKeeper's `mntr` visits every watched path.
    await site.until(async () => {
      if (!((await site.figure(leader, 'srvr', 'Connections:')) <= OWN_CONNECTIONS)) return false;
      return (await site.figure(leader, 'mntr', 'zk_watch_count')) === 0;
    });
  }
  return { work };
}

function closeMany(scale) {
  const [connections, watches] = [scaled(15_000, scale), 100];
  const title = `${count(connections)} connections with ${count(connections * watches)} watches close`;
  return oneStep(title, (site) => prepareClose(site, connections, watches));
}

function closeOne(scale) {
  const watches = scaled(500_000, scale);
  const title = `One connection with ${count(watches)} watches closes`;
  return oneStep(title, (site) => prepareClose(site, 1, watches));
}

/** Returns a fleet on the leader, and a function that fails a wait if any of its clients fails. */
function openFleet(site) {
  const fleet = new Fleet(site.leader.port);
  fleet.failure.catch(() => {});
  site.onClose(() => fleet.destroy());
  return { fleet, checked: (promise) => Promise.race([promise, fleet.failure]) };
}

function fanOut(scale) {
  const size = scaled(1000, scale);
  const title = `One multi of ${count(CREATES)} creates, with ${count(size)} recursive watchers`;
  return oneStep(title, async (site) => {
    const { fleet, checked } = openFleet(site);
    const [writer, ...watchers] = await checked(fleet.open(1 + size));
    await checked(writer.call(writeFrame(create('/mesh'))));
    const watch = requestFrame(OpCode.addWatch, new Fields().text('/mesh').int(RECURSIVE).done());
    await checked(Promise.all(watchers.map((watcher) => watcher.call(watch))));
    const parts = Array.from({ length: CREATES }, (_, i) => create(`/mesh/service-${i}`));
    const multi = writeFrame({ kind: 'multi', parts });
    function work() {
      const notified = watchers.map((watcher) => watcher.nextEvent(CREATES));
      return checked(Promise.all([writer.call(multi), ...notified]));
    }
    return { work, verify: () => checked(fleet.close()) };
  });
}

function fireMany(scale) {
  const [size, paths] = [scaled(15_000, scale), 134];
  const title = `One multi fires ${count(size * paths)} watches of ${count(size)} connections`;
  return oneStep(title, async (site) => {
    const { fleet, checked } = openFleet(site);
    const [writer, ...watchers] = await checked(fleet.open(1 + size));
    await checked(writer.call(writeFrame(create('/config'))));
    const watch = requestFrame(SET_WATCHES, watchRequests('/config', paths)[0]);
    await checked(Promise.all(watchers.map((watcher) => watcher.call(watch))));
    await site.expectWatches([site.leader], size * paths);
    const parts = Array.from({ length: paths }, (_, i) => create(`/config/item-${i}`));
    const multi = writeFrame({ kind: 'multi', parts });
    function work() {
      const notified = watchers.map((watcher) => watcher.nextEvent(paths));
      return checked(Promise.all([writer.call(multi), ...notified]));
    }
    return { work, verify: () => checked(fleet.close()) };
  });
}

function words(scale) {
  const [connections, watches] = [scaled(15_000, scale), 134];
  const size = `${count(connections)} connections and ${count(connections * watches)} watches`;
  /** `answers` has the pattern of each word's answer, which a refusal does not match. */
  const stepOf = (answers) => ({
    title: `\`${Object.keys(answers).join('`, `')}\` with ${size}`,
    prepare: (site) => ({
      async work() {
        for (const [word, pattern] of Object.entries(answers)) {
          const text = await site.word(site.leader, word);
          if (!pattern.test(text)) throw new Error(`${word} answered "${text.slice(0, 80)}"`);
        }
      },
    }),
  });
  const summaries = { srvr: /Mode/, stat: /Mode/, mntr: /zk_watch/, cons: /sid=/, wchs: /Total/ };
  const listings = { dump: /Ephemerals/, wchc: /item-/, wchp: /item-/ };
  return {
    setUp: (site) => watchOn(site, site.leader, connections, watches),
    steps: { summaries: stepOf(summaries), listings: stepOf(listings) },
  };
}

function ephemerals(scale) {
  const size = scaled(500_000, scale);
  async function prepare(site) {
    const { leader } = site;
    const before = await site.figure(leader, 'srvr', 'Node count:');
    const writeOf = (i) =>
      i === 0 ? create('/owned') : { ...create(`/owned/item-${i}`), flags: Flag.ephemeral };
    const owner = await writeInMultis(site, leader, 1 + size, writeOf);
    await expectZnodes(site, before + 1 + size);
    return { work: () => owner.closeSession(), verify: () => expectZnodes(site, before + 1) };
  }
  // Otherwise ZooKeeper lists all paths in one transaction, which exceeds `jute.maxbuffer`.
  const settings = { 'closeSessionTxn.enabled': false };
  return oneStep(`A session with ${count(size)} ephemerals ends`, prepare, settings);
}

const death = (role) => (scale) => {
  const [sessions, watches] = [scaled(10_000, scale), 150];
  const size = `${count(sessions)} sessions and ${count(sessions * watches)} watches`;
  return oneStep(`A ${role} with ${size} dies`, async (site) => {
    const absent = site[role];
    const survivors = site.others(absent);
    const ports = survivors.map(({ port }) => port);
    const portsOf = (i) => [absent.port, ...(i % 2 === 0 ? ports : ports.toReversed())];
    const clients = await watchOn(site, absent, sessions, watches, portsOf);
    async function work() {
      await site.stopServer(absent, 'SIGKILL');
      await Promise.all(clients.map((client) => client.sync()));
    }
    return { work, absent, verify: () => site.expectWatches(survivors, sessions * watches) };
  });
};

/** What the bystanders cost and notice by themselves, which every other row includes. */
const idle = () => oneStep('Only the bystanders', () => ({ work() {} }));

export const CLIENT_ROWS = {
  idle,
  'close-many': closeMany,
  'fan-out': fanOut,
  'fire-many': fireMany,
  'close-one': closeOne,
  words,
  ephemerals,
  'dead-follower': death('follower'),
  'dead-leader': death('leader'),
};
