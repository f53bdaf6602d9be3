// How long a change takes to reach its watchers: from sending a write until the last has its event.
import { Fields, OpCode } from '../../test/lib/wire.mjs';
import { Fleet, requestFrame, writeFrame } from './fleet.mjs';
import { create } from './shapes.mjs';
import { formatValue, median } from './stats.mjs';
import { untilCompiled } from './warm-up.mjs';

const TIMEOUT_MS = 120_000;

/** Repeats the change for `seconds`, and returns the median of its times. */
async function timeChanges({ writer, watchers, path }, seconds) {
  const read = requestFrame(OpCode.getData, new Fields().text(path).flag(true).done());
  const update = writeFrame({ kind: 'set', path, data: '1', version: -1 });
  const endMs = performance.now() + seconds * 1000;
  const timesMs = [];
  do {
    await Promise.all(watchers.map((watcher) => watcher.call(read)));
    const notified = Promise.all(watchers.map((watcher) => watcher.nextEvent()));
    const startedMs = performance.now();
    const written = writer.call(update);
    await notified;
    timesMs.push(performance.now() - startedMs);
    await written;
  } while (performance.now() < endMs);
  return median(timesMs);
}

/** Spreads the watchers over the servers. The writer uses the first server, which is a follower. */
async function withWatchers(server, size, path, work) {
  await server.resume();
  const fleets = server.address.split(',').map((one) => new Fleet(Number(one.split(':')[1])));
  const timer = setTimeout(() => fleets[0].fail(new Error(`${server.name} timed out`)), TIMEOUT_MS);
  async function run() {
    const [writer] = await fleets[0].open(1);
    await writer.call(writeFrame(create(path)));
    // A server answers a new session only after it has applied the earlier create.
    const shares = fleets.map((fleet, i) => fleet.open(Math.floor((size + i) / fleets.length)));
    const watchers = (await Promise.all(shares)).flat();
    const result = await work((seconds) => timeChanges({ writer, watchers, path }, seconds));
    await Promise.all(fleets.map((fleet) => fleet.close()));
    return result;
  }
  try {
    return await Promise.race([run(), ...fleets.map(({ failure }) => failure)]);
  } finally {
    clearTimeout(timer);
    for (const fleet of fleets) fleet.destroy();
    server.pause();
  }
}

export async function measureNotification({ servers, options, progress }, testCase) {
  const { name, title, goals } = testCase;
  const size = Math.ceil(testCase.size * options.scale);
  for (const server of servers) {
    const warmUp = (change) => untilCompiled(server.pids, change, options.warmUp);
    await withWatchers(server, size, `/${name}`, warmUp);
  }
  const samples = Object.fromEntries(servers.map((server) => [server.name, []]));
  async function sample(change) {
    await change(options.leadIn);
    return change(options.seconds);
  }
  for (let round = 0; round < options.rounds; round++) {
    for (const server of round % 2 ? servers.toReversed() : servers) {
      const ms = await withWatchers(server, size, `/${name}-${round}`, sample);
      samples[server.name].push(ms);
      progress(`${name} ${round + 1}/${options.rounds} ${server.name}: ${formatValue(ms, 'ms')}`);
    }
  }
  const row = { case: name, title: title.replace('{N}', size), unit: 'ms', goals, samples };
  return [{ ...row, floors: {}, details: {} }];
}
