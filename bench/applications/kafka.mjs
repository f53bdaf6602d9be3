// Kafka. In a step, a new controller takes over a topic. It reads the state of all 50 partitions,
// and elects leaders for a third of them, each in a multi that checks the controller's epoch.
import { check, create, get, multi, set, times } from './requests.mjs';

const PARTITIONS = 50;
/** The default of `zookeeper.max.in.flight.requests`. */
const IN_FLIGHT = 10;
const EPOCH = '/kafka/controller_epoch';

const topicOf = (t) => `/kafka/topics/topic-${t}`;
const partitionOf = (t, p) => `${topicOf(t)}/partitions/${p}`;
const stateOf = (t, p) => `${partitionOf(t, p)}/state`;

function* tree(topics) {
  yield* [create('/kafka'), create(EPOCH, 2), create('/kafka/topics')];
  for (const t of times(topics)) {
    yield* [create(topicOf(t), 900), create(`${topicOf(t)}/partitions`)];
    for (const p of times(PARTITIONS))
      yield* [create(partitionOf(t, p)), create(stateOf(t, p), 80)];
  }
}

function pipeline(session, requests) {
  const remaining = requests.values();
  return Promise.all(
    times(IN_FLIGHT, async () => {
      for (const request of remaining) await session.ask(request);
    }),
  );
}

async function prepare(sessions, scaled) {
  const [controller] = await sessions.open(1);
  const topics = scaled(1_000);
  await sessions.fill(tree(topics));
  return async (i) => {
    const t = i % topics;
    const states = times(PARTITIONS, (p) => stateOf(t, p));
    const reads = states.map((path) => get(path));
    const elections = states
      .filter((_, p) => p % 3 === 0)
      .map((path) => multi([check(EPOCH), set(path, 76 + (i % 8))]));
    await controller.ask(get(topicOf(t), { watch: true }));
    await pipeline(controller, reads);
    await pipeline(controller, elections);
  };
}

export const kafka = { stepsPerSecond: 30, prepare };
