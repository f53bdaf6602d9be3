// One standalone server at the sizes that the largest users report. See `run-row.mjs` for a plan.
import { Connection, Flag } from '../../test/lib/wire.mjs';
import { watchRequests } from './client.mjs';
import { CONNECTS_AT_ONCE } from './site.mjs';
import { count, scaled } from './sizes.mjs';
import { SNAPSHOT_SETTINGS, Tree, takeSnapshot, untilIdle } from './tree-rows.mjs';
import { expectZnodes } from './znodes.mjs';

const VALUE_BYTES = 32;
const WATCHERS_PER_PATH = 10;
/** They fit a limit of 20,000 open files. */
const CONNECTED_SESSIONS = 19_000;
/** A session without a connection must outlast the row. */
const DETACHED_TIMEOUT_MS = 3_600_000;
/** One address has about 28,000 ports, and a closed connection keeps its port for a minute. */
const SOURCE_ADDRESSES = 16;

const targetOf = ({ leader }, i) => ({
  host: leader.host,
  port: leader.port,
  localAddress: `127.0.1.${1 + (i % SOURCE_ADDRESSES)}`,
});

async function restart(site) {
  await site.stopServer(site.leader, 'SIGTERM');
  await site.startServer(site.leader);
  await Promise.all([...site.clients].map((client) => client.sync()));
}

/** `verify` checks after each step that the server has all that `fill` has added. */
function standaloneRow(title, fill, verify, settings = {}) {
  const step = (work) => ({
    async prepare(site) {
      await untilIdle(site);
      return { work: () => work(site), verify: () => verify(site) };
    },
  });
  const steps = { fill: step(fill), snapshot: step(takeSnapshot), restart: step(restart) };
  return { title, servers: 1, settings: { ...SNAPSHOT_SETTINGS, ...settings }, steps };
}

function znodes(scale) {
  const size = scaled(50_000_000, scale);
  const tree = new Tree(size, 0, VALUE_BYTES);
  const title = `${count(size)} znodes of ${VALUE_BYTES} bytes`;
  const verify = (site) => expectZnodes(site, tree.nodeCount);
  return standaloneRow(title, (site) => tree.fill(site), verify);
}

function watches(scale) {
  const [connections, each] = [scaled(1000, scale), 50_000];
  const requests = [];
  function requestsOf(i) {
    const group = Math.floor(i / WATCHERS_PER_PATH);
    requests[group] ??= watchRequests(`/application/${group}`, each);
    return requests[group];
  }
  return standaloneRow(
    `${count(connections * each)} watches of ${count(connections)} connections`,
    (site) => site.connect(connections, (i) => [[site.leader.port], requestsOf(i)]),
    (site) => site.expectWatches(site.members, connections * each),
  );
}

async function openDetached(site, i) {
  const connection = await Connection.open(targetOf(site, i), null, 0, DETACHED_TIMEOUT_MS);
  await connection.create(`/detached-${i}`, { flags: Flag.ephemeral });
  connection.drop();
}

function sessions(scale) {
  const [size, connected] = [100_000, CONNECTED_SESSIONS].map((full) => scaled(full, scale));
  let nodeCount;
  async function fill(site) {
    nodeCount = size + (await site.figure(site.leader, 'srvr', 'Node count:'));
    let next = connected;
    async function openInTurn() {
      while (next < size) await openDetached(site, next++);
    }
    await Promise.all(Array.from({ length: CONNECTS_AT_ONCE }, openInTurn));
    const clients = await site.connect(connected, (i) => [[targetOf(site, i)]]);
    await Promise.all(clients.map((client, i) => client.createEphemeral(`/connected-${i}`)));
  }
  const title = `${count(size)} sessions with an ephemeral each, ${count(connected)} of them connected`;
  const settings = { maxSessionTimeout: DETACHED_TIMEOUT_MS };
  return standaloneRow(title, fill, (site) => expectZnodes(site, nodeCount), settings);
}

export const STANDALONE_ROWS = { znodes, watches, sessions };
