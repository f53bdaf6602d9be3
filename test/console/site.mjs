// An ensemble with HTTP ports, and example data and traffic for it.
import { appendFileSync, mkdirSync } from 'node:fs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort } from '../lib/servers.mjs';
import { pauseMs } from '../lib/waiting.mjs';
import { OTHER_HOST } from './browser.mjs';

export async function createEnsemble(joined) {
  const settings = {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'quoll.http.allowedHosts': OTHER_HOST,
    'readonlymode.enabled': true,
  };
  const ensemble = await Ensemble.create('console', { size: 3, joined, sealed: true, settings });
  const archive = `${ensemble.directory}/archive`;
  mkdirSync(archive);
  const urls = new Map();
  for (const { id, configPath } of ensemble.members.values()) {
    const port = await freePort();
    appendFileSync(configPath, `\nadmin.serverPort=${port}\nquoll.archive.url=${archive}\n`);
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

const TOPICS = ['audit', 'billing', 'clicks', 'orders', 'users'];

/** 250 topics, created out of order, as Kafka stores them. */
export async function populateKafka(zk) {
  await zk.createRecursive('/kafka/brokers/topics');
  const state = '{"controller_epoch":3,"leader":1,"version":1,"leader_epoch":7,"isr":[1,2,3]}';
  const topic =
    '{"version":3,"partitions":{"0":[1,2,3],"1":[2,3,1]},"topic_id":"q1Sh-9_ISia_zwGINzRvyQ"}';
  await Promise.all(
    Array.from({ length: 250 }, (_, index) => {
      const path = `/kafka/brokers/topics/${TOPICS[index % 5]}-${(index * 7) % 250}`;
      return zk.create(path, topic).then(async () => {
        await zk.createRecursive(`${path}/partitions/0/state`, state);
        await zk.createRecursive(`${path}/partitions/1/state`, state);
      });
    }),
  );
  await zk.createRecursive('/kafka/brokers/ids/1', '{"host":"kafka-1"}', { mode: 'ephemeral' });
}

export async function populateDubbo(zk) {
  const service = 'org.example.shop.OrderService';
  for (const host of [2, 10, 9]) {
    const url = `dubbo://10.0.3.${host}:20880/${service}?anyhost=true&application=orders&interface=${service}&methods=create,cancel&side=provider&version=1.${host}.0`;
    const path = `/dubbo/${service}/providers/${encodeURIComponent(url)}`;
    await zk.createRecursive(path, `10.0.3.${host}`, { mode: 'ephemeral' });
  }
}
