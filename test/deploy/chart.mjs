import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { withClient } from './container.mjs';
import { makeDirectory, quoll, run, stop, until, writeJson } from './programs.mjs';
import { chart, ofKind, Release, render } from './release.mjs';

export async function templates() {
  await run(['helm', 'lint', '--strict', chart, '--set', 'image.repository=quoll']);
  const objects = await render({
    image: { repository: 'quoll', tag: 20250101 },
    observers: { replicaCount: 2 },
    monitoring: { podMonitor: true, prometheusRule: true, dashboard: true, labels: { a: 'b' } },
    config: { jute: { maxbuffer: 4194304 }, 'gossip.enabled': false, subject: 'O=A\\, Inc.' },
  });
  const workloads = ['StatefulSet', 'Deployment'].map((kind) => ofKind(objects, kind));
  const selectedBy = ({ spec: { selector } }) => {
    const wanted = Object.entries(selector.matchLabels ?? selector);
    const matches = ({ spec }) => wanted.every(([k, v]) => spec.template.metadata.labels[k] === v);
    return workloads.filter(matches).map(({ kind }) => kind);
  };
  for (const object of objects.filter(({ spec }) => spec?.selector)) {
    const own = object.metadata.name.endsWith('-observers') ? 'Deployment' : 'StatefulSet';
    const expected = object.kind === 'PodMonitor' ? ['StatefulSet', 'Deployment'] : [own];
    assert.deepEqual(selectedBy(object), expected, object.kind);
  }
  const [{ env, image }] = workloads[0].spec.template.spec.containers;
  assert.equal(image, 'quoll:20250101');
  assert.match(env.at(-1).value, /^gossip.keyFile=/m);
  assert.match(env.at(-1).value, /enabled=false\njute.maxbuffer=4194304\nsubject=O=A\\\\, Inc/);
  assert.equal(ofKind(objects, 'PodDisruptionBudget').spec.maxUnavailable, 1);
  assert.equal(ofKind(objects, 'PodMonitor').metadata.labels.a, 'b');
  assert.equal(ofKind(objects, 'PrometheusRule').spec.groups[0].name, 'quoll');
  assert.equal(JSON.parse(ofKind(objects, 'ConfigMap').data['quoll.json']).title, 'Quoll');

  for (const [values, message] of [
    [{ image: {} }, /set image.repository/],
    [{ replicaCount: 0 }, /replicaCount/],
    [{ replicas: 5 }, /replicas/],
    [{ config: { reconfigEnabled: true } }, /managed by the chart/],
    [{ observers: { replicaCount: 1 }, peerEncryption: { enabled: false } }, /observers need/],
  ]) {
    await assert.rejects(render(values), message);
  }
}

/** Helm's lookup function, against a mock API server that has five voters and a key. */
export async function lookups() {
  const routes = { '/version': { major: '1', minor: '30', gitVersion: 'v1.30.0' } };
  const data = { 'gossip.keys': btoa('installed key') };
  const groups = [];
  for (const [apiVersion, kind, name, body] of [
    ['v1', 'Secret', 'zk-quoll-peers', { data }],
    ['v1', 'Service'],
    ['apps/v1', 'StatefulSet', 'zk-quoll', { spec: { replicas: 5 } }],
    ['policy/v1', 'PodDisruptionBudget'],
  ]) {
    const base = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
    const plural = `${kind.toLowerCase()}s`;
    routes[base] ??= { groupVersion: apiVersion, resources: [] };
    routes[base].resources.push({ name: plural, kind, namespaced: true });
    const versions = [{ groupVersion: apiVersion, version: 'v1' }];
    if (apiVersion !== 'v1') groups.push({ name: apiVersion.split('/')[0], versions });
    if (!name) continue;
    routes[`${base}/namespaces/test/${plural}/${name}`] = {
      apiVersion,
      kind,
      metadata: { name },
      ...body,
    };
  }
  Object.assign(routes, { '/api': { versions: ['v1'] }, '/apis': { groups } });
  const api = createServer((request, response) => {
    const body = routes[request.url.split('?')[0]];
    response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  });
  await once(api.listen(0, '127.0.0.1').unref(), 'listening');
  const kubeconfig = writeJson('kubeconfig', {
    clusters: [{ name: 'mock', cluster: { server: `http://127.0.0.1:${api.address().port}` } }],
    contexts: [{ name: 'mock', context: { cluster: 'mock' } }],
    'current-context': 'mock',
  });
  const flags = [
    '--kubeconfig',
    kubeconfig,
    '--dry-run=server',
    '--is-upgrade',
    '--disable-openapi-validation',
  ];
  assert.deepEqual(ofKind(await render({ replicaCount: 3 }, ...flags), 'Secret').data, data);
  await assert.rejects(render({ replicaCount: 2 }, ...flags), /lose quorum; keep at least 3/);
  api.close();
}

export async function scaling() {
  const release = await Release.create('scaling');
  const written = [];
  const verify = async () => {
    const hasVoters = async (zk) => {
      const { data } = await zk.getData('/zookeeper/config');
      return (
        Buffer.from(data)
          .toString()
          .match(/:participant/g)?.length === release.voters.length
      );
    };
    const what = `${release.voters.length} voters`;
    await until(what, () => withClient(release.voters[0].address, hasVoters).catch(() => false));
    for (const pod of release.pods) {
      await withClient(pod.address, async (zk) => {
        written.push(`n${written.length}`);
        await zk.create(`/${written.at(-1)}`, '');
        assert.deepEqual(new Set(await zk.getChildren('/')), new Set(['zookeeper', ...written]));
      });
    }
  };
  // The second step to five reuses the volumes of the removed pods.
  for (const replicaCount of [1, 3, 5, 3, 5]) {
    await release.apply({ replicaCount, observers: { replicaCount: 1 } });
    await verify();
  }
  const [first] = release.voters;
  await stop(first.process, 'SIGKILL');
  rmSync(join(first.root, 'data'), { recursive: true });
  release.start(first);
  await release.ready(first);
  await verify();
}

export async function tls() {
  const directory = makeDirectory('certs');
  await run([quoll, 'certs', '--dir', directory, '--host', '127.0.1.1', '--client', 'alice']);
  const read = (name) => readFileSync(join(directory, name), 'base64');
  const release = await Release.create('tls');
  release.secrets.certs = { 'tls-combined.pem': read('server-1.pem'), 'ca.crt': read('ca.pem') };
  await release.apply({ replicaCount: 1, clientTls: { existingSecret: 'certs' } });
  const { env } = release.voters[0].process;
  const CLIENT_JVMFLAGS = `-Dzookeeper.ssl.trustStore.location=${directory}/ca.pem
    -Dzookeeper.ssl.keyStore.location=${directory}/client-alice.pem`;
  const status = await run(['zkServer.sh', 'status'], { ...env, CLIENT_JVMFLAGS });
  assert.match(status, /Client SSL: true.\nMode: leader/);
  await assert.rejects(run(['zkServer.sh', 'status'], env), { code: 1 });
  const metrics = await fetch(`http://127.0.1.1:${release.ports.http}/metrics`);
  assert.match(await metrics.text(), /^quoll_client_tls_expiry_timestamp_seconds \d/m);
}
