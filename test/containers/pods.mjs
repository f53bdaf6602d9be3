// Runs the rows of pod-table.mjs as containers with a pod's names, user and volumes.
import assert from 'node:assert/strict';
import { chmodSync, chownSync, statSync } from 'node:fs';
import { test } from '../lib/testing.mjs';
import { PODS } from './pod-table.mjs';
import { podman, until, write } from './podman.mjs';
import { Service } from './service.mjs';
import { withClient } from './writer.mjs';

const DOMAIN = 'zk-headless.test.svc.cluster.local';
const addressOf = (index) => `10.89.8.${index + 10}`;
let network;

async function createPods(row) {
  network ??= podman('network', 'create', '--disable-dns', '--subnet=10.89.8.0/24', 'pods');
  await network;
  const names = Array.from({ length: row.replicas }, (_, index) => `zk-${index}`);
  const hosts = names.map((name) => `${name}.${DOMAIN}`);
  const lines = names.map((name, index) => `${addressOf(index)} ${hosts[index]} ${name}\n`);
  const hostsFile = write('pods.hosts', `127.0.0.1 localhost\n${lines.join('')}`);
  const pods = names.map((name, index) => {
    const flags = [
      ...[`--hostname=${name}`, `--ip=${addressOf(index)}`],
      ...['--no-hosts', `--volume=${hostsFile}:/etc/hosts:ro`],
      `--entrypoint=${JSON.stringify(['bash', '-ec', row.script])}`,
      ...(row.user ? [`--user=${row.user}`, `--group-add=${row.fsGroup}`] : []),
      ...(row.isReadOnly ? ['--read-only', '--read-only-tmpfs=false'] : []),
      ...(row.emptyDirs ?? []).map((point) => `--tmpfs=${point}:mode=777`),
    ];
    const volumes = Object.fromEntries(row.volumes.map((point) => [point, 'bind']));
    const env = row.env(hosts, name);
    return new Service({
      image: row.image,
      env,
      volumes,
      flags,
      network: 'pods',
      host: addressOf(index),
    });
  });
  if (row.fsGroup !== undefined) for (const pod of pods) await applyFsGroup(pod, row);
  return pods;
}

async function applyFsGroup(pod, { volumes, fsGroup }) {
  for (const point of volumes) {
    const source = await pod.sourceOf(point);
    chownSync(source, 0, fsGroup);
    chmodSync(source, 0o2775);
  }
}

export function testPods() {
  for (const [name, row] of Object.entries(PODS)) {
    const passesProbe = (pod) => pod.exec('bash', '-c', row.probe).catch(() => false);
    const ready = (pod) => until(`${pod.name} is ready`, () => passesProbe(pod));

    test(`a start and a rollout: ${name}`, async () => {
      const pods = await createPods(row);
      for (const pod of pods) assert.doesNotMatch(await pod.up(), /^warning/m);
      for (const pod of pods) await ready(pod);
      await withClient(pods[0].address, (zk) => zk.create('/kept'));
      for (const pod of pods.toReversed()) {
        await pod.down();
        await pod.up();
        await ready(pod);
        assert(await withClient(pod.address, (zk) => zk.exists('/kept')));
      }
      const volume = await pods[0].sourceOf(row.volumes[0]);
      const data = row.volumes[0].endsWith('/data') ? volume : `${volume}/data`;
      assert.equal(statSync(`${data}/quoll`).uid, row.uid);
    });
  }
}
