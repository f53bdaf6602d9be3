// What the chart renders. test/kubernetes installs it.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { chart, run, writeJson } from './programs.mjs';

const ofKind = (objects, wanted) => objects.find(({ kind }) => kind === wanted);

async function render(values) {
  const file = writeJson(`${randomUUID()}.json`, { image: { repository: 'quoll' }, ...values });
  const text = await run(['helm', 'template', 'zk', chart, '-n', 'test', '-f', file]);
  return parseAllDocuments(text).map((document) => {
    assert.deepEqual(document.errors, []);
    return document.toJS();
  });
}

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
