// The queues that bench/queue.mjs compares. `start(site, given)` returns `end()` and `do(name, count)`:
//   open     connects a producer to `given.near`, and `count` consumers to `given.far`
//   put      adds `count` items, one after another
//   consume  starts the consumers, whose jobs take no time
//   await    waits for `count` more deliveries
import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scratchDirectory } from '../../test/lib/builds.mjs';
import { dubboJars, fetchDubbo } from '../../test/lib/jars.mjs';
import { assignments, compilePeer, javaCommand } from '../../test/lib/java-peer.mjs';
import { Peer } from '../../test/lib/peer.mjs';
import { inBatches } from '../growth/site.mjs';

const PYTHON = '/usr/bin/python3';
const here = (name) => fileURLToPath(new URL(name, import.meta.url));

function startQuoll({ quoll: { connect, json, Queue } }, { near, far, path, timeoutMs }) {
  const clients = [];
  const open = async (address) => {
    const zk = await connect(address, { sessionTimeoutMs: timeoutMs });
    clients.push(zk);
    return new Queue(zk, path, json());
  };
  const deliveries = new EventEmitter();
  let [producer, queues, delivered] = [null, [], 0];
  const consume = async (queue) => {
    for (;;) {
      const job = await queue.take();
      deliveries.emit('job', ++delivered);
      await job.done();
    }
  };
  const unlessClosed = (error) => {
    if (!clients[0].isClosing) throw error;
  };
  const commands = {
    async open(count) {
      producer = await open(near);
      queues = await inBatches(count, () => open(far));
    },
    async put(count) {
      for (let i = 0; i < count; i++) await producer.put(0);
    },
    consume: () => void Promise.all(queues.map(consume)).catch(unlessClosed),
    async await(count) {
      while (delivered < count) await once(deliveries, 'job');
      delivered -= count;
    },
  };
  return {
    do: (name, count) => commands[name](count),
    end: () => Promise.all(clients.map((zk) => zk.close())),
  };
}

function startPeer(command, argumentsOf) {
  const peer = Peer.start(command);
  return { do: (name, count) => peer.do(name, ...argumentsOf(count)), end: () => peer.end() };
}

export const LIBRARIES = {
  quoll: async () => ({ name: 'Quoll', start: startQuoll }),
  async curator() {
    const directory = scratchDirectory('bench-queue');
    process.once('exit', () => rmSync(directory, { recursive: true }));
    // Dubbo's libraries include Curator's recipes.
    await fetchDubbo();
    const jars = join(dubboJars, '*');
    await compilePeer([here('QueueConsumers.java')], directory, jars);
    const [, version] = /curator-recipes-([\d.]+)\.jar/.exec(readdirSync(dubboJars).join());
    const java = javaCommand(`${directory}:${jars}`, {});
    const command = [...java, 'QueueConsumers', join(directory, 'curator.log')];
    const start = (_, given) => startPeer(command, (count) => assignments({ ...given, count }));
    return { name: `Curator ${version}`, start };
  },
  async kazoo() {
    const script = 'import kazoo.version; print(kazoo.version.__version__)';
    const version = String(execFileSync(PYTHON, ['-c', script])).trim();
    const command = [PYTHON, here('kazoo_consumers.py')];
    const start = (_, given) => startPeer(command, (count) => [{ ...given, count }]);
    return { name: `kazoo ${version}`, start };
  },
};
