// Chart values that depend on what is installed, or that the server must understand.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectory, quoll, run } from '../../deploy/programs.mjs';
import { KUBECONFIG, until } from '../lib/control-plane.mjs';

export async function refusals(site) {
  await site.install({ replicaCount: 5, persistence: { size: '1.5Gi' } });
  for (const [values, message] of [
    [{ replicaCount: 2 }, /lose quorum; keep at least 3/],
    [{ fullnameOverride: 'other' }, /replace the ensemble with an empty one/],
    [{ persistence: { size: '1Gi' } }, /neither shrink nor change its class/],
    [{ persistence: { storageClass: 'fast' } }, /neither shrink nor change its class/],
  ]) {
    await assert.rejects(site.upgrade(values), message);
  }
  await site.upgrade({ replicaCount: 3 });
}

/** Runs the commands that the refusal prints. Only a bound claim of a suitable class can grow. */
export async function resize(site) {
  const expandable = { provisioner: 'example.com/test', allowVolumeExpansion: true };
  await site.apply({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', ...expandable }, 'big');
  await site.install({ persistence: { storageClass: 'big' } });
  const claims = [0, 1, 2].map((ordinal) => `persistentvolumeclaims/data-quoll-${ordinal}`);
  const bind = (path) => site.get(`${path}/status`, 'PATCH', { status: { phase: 'Bound' } });
  for (const path of claims) await until(`${path} exists`, () => bind(path));
  const { metadata } = await until('the pod exists', () => site.get('pods/quoll-0'));
  const grow = () => site.upgrade({ persistence: { size: '20Gi' } });
  const { stderr } = await grow().then(assert.fail, (error) => error);
  await run(['sh', '-ec', stderr.match(/^ +kubectl .*/gm).join('\n')], { KUBECONFIG });
  await grow();
  for (const path of claims) {
    assert.equal((await site.get(path)).spec.resources.requests.storage, '20Gi');
  }
  assert.equal((await site.get('pods/quoll-0')).metadata.uid, metadata.uid);
}

export async function settings(site) {
  const directory = makeDirectory('certs');
  await run([quoll, 'certs', '--dir', directory, '--host', 'localhost', '--client', 'alice']);
  const read = (name) => readFileSync(join(directory, name), 'utf8');
  const stringData = {
    'tls-combined.pem': read('server-1.pem'),
    'ca.crt': read('ca.pem'),
    'alice.pem': read('client-alice.pem'),
  };
  await site.apply({ apiVersion: 'v1', kind: 'Secret', stringData }, 'certs');
  site.startNodes();
  await site.install({
    replicaCount: 1,
    clientTls: { existingSecret: 'certs' },
    extraEnv: [{ name: 'ZOO_DATA_LOG_DIR', value: '/data/log' }],
    config: { forceSync: false },
  });
  await site.rollout();
  const pod = site.voter(0);
  const CLIENT_JVMFLAGS = `-Dzookeeper.ssl.trustStore.location=/secrets/tls/ca.crt
    -Dzookeeper.ssl.keyStore.location=/secrets/tls/alice.pem`;
  const status = await pod.exec(['zkServer.sh', 'status'], { CLIENT_JVMFLAGS });
  assert.match(status, /Client SSL: true.\nMode: leader/);
  await assert.rejects(pod.exec(['zkServer.sh', 'status']), { code: 1 });
  const metrics = await fetch(`http://${pod.ip}:8080/metrics`);
  assert.match(await metrics.text(), /^quoll_client_tls_expiry_timestamp_seconds \d/m);
  const json = JSON.parse(await pod.exec(['quoll', 'config', '/conf/zoo.cfg', '--json']));
  const actual = new Map(json.settings.map(({ key, value }) => [key, value]));
  assert.equal(actual.get('dataLogDir'), '/data/log');
  assert.equal(actual.get('forceSync'), 'no');
}
