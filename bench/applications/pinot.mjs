// Pinot, through Helix. A step commits a segment, and deletes the oldest of 300,000. It rewrites the
// table's ideal state and external view of 100 to 900 kB each, which ten brokers then read again.
import { create, get, remove, set, times } from './requests.mjs';

const BROKERS = 10;
const TABLES = 9;
const SEGMENT_BYTES = 700;

const pathOf = (kind, t) => `/pinot/${kind}/table-${t}_REALTIME`;
const segmentOf = (n) =>
  `${pathOf('segments', n % TABLES)}/events__${n % 64}__${n}__20250101T0000Z`;
const stateBytes = (t) => 100_000 * (t + 1);
/** A server's own state has a twentieth of the table's segments. */
const currentBytes = (t) => stateBytes(t) / 20;

function* tree(segments) {
  for (const name of ['', '/segments', '/ideal', '/external', '/current', '/messages'])
    yield create(`/pinot${name}`);
  for (const t of times(TABLES)) {
    yield* [create(pathOf('segments', t)), create(pathOf('current', t), currentBytes(t))];
    for (const kind of ['ideal', 'external']) yield create(pathOf(kind, t), stateBytes(t));
  }
  for (const n of times(segments)) yield create(segmentOf(n), SEGMENT_BYTES);
}

async function prepare(sessions, scaled) {
  const [controller, server, ...brokers] = await sessions.open(2 + BROKERS);
  const segments = scaled(300_000);
  await sessions.fill(tree(segments));
  const routing = times(TABLES).flatMap((t) => [pathOf('ideal', t), pathOf('external', t)]);
  for (const broker of brokers) await broker.mirror(routing);
  return async (i) => {
    const t = i % TABLES;
    const bytes = stateBytes(t) + 10 * (i % 1_000);
    const message = `/pinot/messages/${i}`;
    await controller.ask(create(segmentOf(segments + i), 400));
    await controller.ask(get(pathOf('ideal', t)));
    await controller.ask(set(pathOf('ideal', t), bytes));
    await controller.ask(create(message, 900));
    await server.ask(set(pathOf('current', t), currentBytes(t)));
    await server.ask(remove(message));
    await controller.ask(set(segmentOf(segments + i), SEGMENT_BYTES));
    await controller.ask(set(pathOf('external', t), bytes));
    await controller.ask(remove(segmentOf(i)));
  };
}

/** A sample is longer than usual, so that the median includes Quoll's frequent snapshots. */
export const pinot = { stepsPerSecond: 8, sampleFactor: 3, prepare };
