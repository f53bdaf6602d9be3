// An ensemble with HTTP ports, and example data and traffic for it.
import { appendFileSync } from 'node:fs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort } from '../lib/servers.mjs';
import { pauseMs } from '../lib/waiting.mjs';

export async function createEnsemble(joined) {
  const settings = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' };
  const ensemble = await Ensemble.create('console', { size: 3, joined, sealed: true, settings });
  const urls = new Map();
  for (const { id, configPath } of ensemble.members.values()) {
    const port = await freePort();
    appendFileSync(configPath, `\nadmin.serverPort=${port}\n`);
    urls.set(id, `http://127.0.0.1:${port}/`);
  }
  return { ensemble, urls };
}

export async function populate(zk, jobCount) {
  const checkout = {
    region: 'eu-west',
    replicas: 6,
    canary: true,
    brokers: ['kafka-1:9092', 'kafka-2:9092'],
  };
  await zk.createRecursive('/config/checkout', JSON.stringify(checkout));
  await zk.create('/config/banner', 'first');
  await zk.create('/config/model', Buffer.alloc(200_000, 0xfe));
  await zk.createRecursive('/services/api/api-1', 'api-1:8443', { mode: 'ephemeral' });
  await zk.create('/heartbeat');
  await zk.create('/jobs');
  for (let start = 0; start < jobCount; start += 1000) {
    const length = Math.min(1000, jobCount - start);
    await Promise.all(
      Array.from({ length }, (_, index) => zk.create(`/jobs/job-${start + index}`)),
    );
  }
}

/** Returns a function that stops the traffic. */
export function startTraffic(zk) {
  let isStopped = false;
  const run = async () => {
    while (!isStopped) {
      const length = 20 + 10 * Math.sin(performance.now() / 2500);
      await Promise.all(
        Array.from({ length }, (_, index) =>
          index % 4 === 3 ? zk.setData('/heartbeat', 'up') : zk.getData('/config/checkout'),
        ),
      );
      await pauseMs(100);
    }
  };
  const running = run();
  return () => {
    isStopped = true;
    return running;
  };
}
