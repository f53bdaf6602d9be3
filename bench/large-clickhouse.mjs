// The CPU time that three servers need for the largest published load. A small machine cannot run
// it at its rate, so the requests are sent as fast as they are answered, and the CPU time is divided
// by the seconds of the load that were sent.
// Usage: node bench/large-clickhouse.mjs [--systems quoll,threads,zookeeper] [--seconds N]
//                                        [--rounds N] [--warm-up N] [--scale N]
//                                        [--directory PARENT_OF_THE_DATA] [--root BUILT_CHECKOUT]
// `threads` is Quoll with one I/O thread. --seconds and --warm-up are seconds of the load.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { Fields, OpCode } from '../test/lib/wire.mjs';
import {
  LargeClickHouse,
  REQUESTS_PER_SECOND,
  SESSIONS,
} from './applications/large-clickhouse.mjs';
import { times } from './applications/requests.mjs';
import { flushFileSystem } from './lib/device.mjs';
import { withEnsembles } from './lib/ensemble.mjs';
import { record } from './lib/figures.mjs';
import { Fleet, requestFrame, writeFrame } from './lib/fleet.mjs';
import { secondsByThread } from './lib/jvm-threads.mjs';
import { listOption, positiveOption } from './lib/options.mjs';
import { formatNumber, markdownRow } from './lib/stats.mjs';
import { inTurns } from './lib/turns.mjs';

const SYSTEMS = {
  quoll: { name: 'quoll' },
  threads: { name: 'quoll', settingsOf: () => ({ 'quoll.ioThreads': 1 }) },
  zookeeper: { name: 'zookeeper' },
};
const COLUMNS = { busiest: 'Busiest thread, % of a core', total: 'All threads, % of a core' };
const REQUESTS_IN_FLIGHT = 4;
const SYNC = requestFrame(OpCode.sync, new Fields().text('/').done());

const { values: options } = parseArgs({
  options: {
    systems: { type: 'string', default: Object.keys(SYSTEMS).join() },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '6' },
    scale: { type: 'string', default: '1' },
    directory: { type: 'string', default: join(projectRoot, '.tmp') },
    root: { type: 'string', default: projectRoot },
  },
});
const systems = listOption(options, 'systems', Object.keys(SYSTEMS));
const [seconds, rounds, warmUp, scale] = ['seconds', 'rounds', 'warm-up', 'scale'].map((name) =>
  positiveOption(options, name),
);

const frameOf = (request) =>
  'kind' in request ? writeFrame(request) : requestFrame(request.type, request.body);

/** An ensemble, with the sessions and the state of its load. */
class Subject {
  #load = new LargeClickHouse(scale);
  #clients = [];

  constructor(ensemble) {
    this.pids = ensemble.pids;
    this.fleets = ensemble.ordered.map(({ port }) => new Fleet(port));
  }

  async prepare() {
    for (const i of times(SESSIONS))
      this.#clients.push(...(await this.#wait(this.fleets[i % this.fleets.length].open(1))));
    await this.#send(Array.from(this.#load.tree(), frameOf), this.#clients.slice(0, 1));
    await this.#sync();
    await this.#send(this.#frames(warmUp));
  }

  async sample() {
    const frames = this.#frames(seconds);
    // What another system has left in the page cache would delay this one's syncs.
    await flushFileSystem(options.directory);
    const before = secondsByThread(this.pids);
    await this.#send(frames);
    const shares = [...secondsByThread(this.pids)].map(
      ([thread, after]) => (100 * (after - (before.get(thread) ?? 0))) / seconds,
    );
    await this.#sync();
    await this.#send(this.#load.checks().map(frameOf));
    return { busiest: Math.max(...shares), total: shares.reduce((sum, one) => sum + one) };
  }

  /** They are encoded first, so that the clients take little CPU time from the servers. */
  #frames(loadSeconds) {
    return times(Math.ceil(loadSeconds * REQUESTS_PER_SECOND), () => frameOf(this.#load.next()));
  }

  #send(frames, clients = this.#clients) {
    const shared = frames.values();
    return this.#wait(Promise.all(clients.map((one) => one.stream(shared, REQUESTS_IN_FLIGHT))));
  }

  #sync() {
    return this.#wait(Promise.all(this.#clients.map((client) => client.call(SYNC))));
  }

  #wait(work) {
    return Promise.race([work, ...this.fleets.map(({ failure }) => failure)]);
  }
}

function report(samples) {
  const header = ['Server', ...Object.values(COLUMNS)];
  console.log(`${markdownRow(header)}\n${markdownRow(header.map(() => '---'))}`);
  const valuesOf = (i, figure) => samples[i].map((one) => one[figure]);
  for (const [i, system] of systems.entries()) {
    const cells = Object.keys(COLUMNS).map((figure) => valuesOf(i, figure).map(formatNumber));
    console.log(markdownRow([system, ...cells.map((values) => values.join('; '))]));
  }
  for (const figure of Object.keys(COLUMNS))
    record(figure, '%', Object.fromEntries(systems.map((name, i) => [name, valuesOf(i, figure)])));
}

const setup = { root: options.root, parent: options.directory, size: 3 };
const variants = systems.map((system) => SYSTEMS[system]);
await withEnsembles(variants, setup, async (ensembles) => {
  const subjects = ensembles.map((ensemble) => new Subject(ensemble));
  try {
    for (const subject of subjects) await subject.prepare();
    report(await inTurns(subjects, rounds, (subject) => subject.sample()));
  } finally {
    for (const fleet of subjects.flatMap(({ fleets }) => fleets)) fleet.destroy();
  }
});
