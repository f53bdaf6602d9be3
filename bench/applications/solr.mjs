// SolrCloud. In a step, a node reports a replica's state through the overseer's queue. The overseer
// rewrites the collection's state.json of 40 to 200 kB, which ten nodes then read again.
import { Flag } from '../../test/lib/wire.mjs';
import { create, get, list, numbered, remove, set, times } from './requests.mjs';

const NODES = 30;
const COLLECTIONS = 30;
/** A collection has replicas on every third node. */
const NODE_GROUPS = 3;
const QUEUE = '/solr/overseer-queue';
const MESSAGE = `${QUEUE}/qn-`;

const collectionOf = (c) => `/solr/collections/collection-${c}`;
const stateOf = (c) => `${collectionOf(c)}/state.json`;
const stateBytes = (c) => Math.round(40_000 + (160_000 * c) / (COLLECTIONS - 1));
const enqueue = () => create(MESSAGE, 300, Flag.sequential);

function* tree(backlog) {
  for (const path of ['/solr', '/solr/collections', QUEUE]) yield create(path);
  yield* times(backlog, enqueue);
  for (const c of times(COLLECTIONS))
    yield* [create(collectionOf(c)), create(stateOf(c), stateBytes(c))];
}

async function prepare(sessions, scaled) {
  const [overseer, ...nodes] = await sessions.open(1 + NODES);
  await sessions.fill(tree(scaled(2_000)));
  for (const [n, node] of nodes.entries()) {
    const hosted = times(COLLECTIONS).filter((c) => (c - n) % NODE_GROUPS === 0);
    await node.mirror(hosted.map(stateOf));
  }
  return async (i) => {
    const c = (i * 11) % COLLECTIONS;
    const oldest = numbered(MESSAGE, i);
    await nodes[i % NODES].ask(enqueue());
    await overseer.ask(list(QUEUE, { watch: true }));
    await overseer.ask(get(oldest));
    await overseer.ask(set(stateOf(c), stateBytes(c) + (i % 32)));
    await overseer.ask(remove(oldest));
  };
}

export const solr = { stepsPerSecond: 20, prepare };
