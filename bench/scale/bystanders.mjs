// One session on each server that writes every 10 ms and notes its longest wait. They run in a
// thread of their own, so that the work of the other clients does not count as waiting.
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { sleep } from '../lib/processes.mjs';
import { Client } from './client.mjs';

export const BYSTANDER_PATH = '/bystander';
const PAUSE_MS = 10;

/** Each election begins an epoch, which is the upper half of a zxid. */
const epochOf = (clients) => Math.floor(Math.max(...clients.map(({ zxid }) => zxid)) / 2 ** 32);

export class Bystanders {
  constructor(ports) {
    this.worker = new Worker(new URL(import.meta.url), { workerData: ports });
    this.failure = new Promise((_, reject) => this.worker.on('error', reject));
    this.ready = once(this.worker, 'message');
  }

  /** Waits for the writes in flight. Returns `{ waitMs, elections, expired }`. */
  async finish() {
    this.worker.postMessage('finish');
    const [figures] = await once(this.worker, 'message');
    return figures;
  }

  stop() {
    this.worker.terminate();
  }
}

async function run(ports) {
  const clients = ports.map((port) => new Client([port]));
  await Promise.all(clients.map((client) => client.set(BYSTANDER_PATH, '')));
  const firstEpoch = epochOf(clients);
  let [waitMs, isFinished] = [0, false];
  parentPort.once('message', () => {
    isFinished = true;
  });
  parentPort.postMessage('ready');
  async function write(client) {
    for (; !isFinished; await sleep(PAUSE_MS)) {
      const sentMs = performance.now();
      await client.set(BYSTANDER_PATH, '');
      waitMs = Math.max(waitMs, performance.now() - sentMs);
    }
  }
  await Promise.all(clients.map(write));
  const expired = clients.reduce((sum, client) => sum + client.expired, 0);
  parentPort.postMessage({ waitMs, elections: epochOf(clients) - firstEpoch, expired });
}

if (!isMainThread) await run(workerData);
