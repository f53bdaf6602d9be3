// Pulsar. In a step, a broker sends a batch of ten writes and one of ten reads. The writes update
// topics and replace ledgers. Each of six brokers has a recursive watch on the whole tree.
import {
  create,
  exists,
  get,
  multi,
  multiRead,
  remove,
  set,
  times,
  watchSubtree,
} from './requests.mjs';

const BROKERS = 6;
const DIRECTORIES = 100;
const LEDGER_BYTES = 300;
/** A prime, so that a batch has topics from all over the tree. */
const STRIDE = 7_919;

const topicOf = (n) => `/pulsar/managed-ledgers/${n % DIRECTORIES}/persistent-topic-${n}`;
const ledgerOf = (n) => `/pulsar/ledgers/${n % DIRECTORIES}/L${n}`;

function* tree(topics) {
  yield create('/pulsar');
  for (const top of ['/pulsar/managed-ledgers', '/pulsar/ledgers'])
    yield* [create(top), ...times(DIRECTORIES, (d) => create(`${top}/${d}`))];
  for (const n of times(topics))
    yield* [create(topicOf(n), 160), create(ledgerOf(n), LEDGER_BYTES)];
}

async function prepare(sessions, scaled) {
  const brokers = await sessions.open(BROKERS);
  const topics = scaled(50_000);
  await sessions.fill(tree(topics));
  for (const broker of brokers) await broker.ask(watchSubtree('/pulsar'));
  const pick = (first, count) => times(count, (k) => topicOf(((first + k) * STRIDE) % topics));
  const replaceLedger = (n) => [create(ledgerOf(topics + n), LEDGER_BYTES), remove(ledgerOf(n))];
  return (i) => {
    const updates = pick(6 * i, 6).map((path, k) => set(path, 100 + 30 * ((i + k) % 5)));
    const reads = pick(10 * i, 10).map((path) => get(path));
    const requests = [
      multi([...updates, ...replaceLedger(2 * i), ...replaceLedger(2 * i + 1)]),
      multiRead(reads),
      exists(reads[0].path),
    ];
    return Promise.all(requests.map((request) => brokers[i % BROKERS].ask(request)));
  };
}

export const pulsar = { stepsPerSecond: 150, prepare };
