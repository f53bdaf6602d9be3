// What the chart renders. test/kubernetes installs it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { chart, ofKind, quoll, render, run, template, writeJson } from './programs.mjs';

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
  const { spec: ruleFile } = ofKind(objects, 'PrometheusRule');
  assert.equal(ruleFile.groups[1].rules[0].expr, 'absent(quoll_serving{job="test/zk-quoll"})');
  await run(['promtool', 'check', 'rules', writeJson('rules.json', ruleFile)]);
  assert.equal(JSON.parse(ofKind(objects, 'ConfigMap').data['quoll.json']).title, 'Quoll');

  const repeated = { name: 'ZOO_STANDALONE_ENABLED', value: 'false' };
  for (const extraEnv of [[], [repeated], [{ ...repeated, value: 'true' }]]) {
    const { containers } = ofKind(await render({ extraEnv }), 'StatefulSet').spec.template.spec;
    const found = containers[0].env.filter(({ name }) => name === repeated.name);
    assert.deepEqual(found, [repeated]);
  }

  const logIn = (value) => ({ extraEnv: [{ name: 'ZOO_DATA_LOG_DIR', value }] });
  for (const [values, directory] of [
    [logIn('/data/log'), '/data/log'],
    [{ ...logIn('/log'), extraVolumeMounts: [{ name: 'log', mountPath: '/log/' }] }, '/log'],
    [logIn('/datalog'), '/data'],
    [logIn(''), '/data'],
  ]) {
    const { env } = containerOf(await render(values), 'StatefulSet');
    const found = env.filter(({ name }) => name === 'ZOO_DATA_LOG_DIR');
    assert.deepEqual(found, logIn(directory).extraEnv);
    const warns = /# WARNING: ZOO_DATA_LOG_DIR .*"\/datalog"/.test(await template(values));
    assert.equal(warns, directory === '/data');
  }

  for (const [values, modes] of [
    [{}, ['always']],
    [{ config: { quoll: { applyServerLines: 'edited' } } }, ['edited']],
    [{ extraEnv: [{ name: 'ZOO_CFG_EXTRA', value: 'quoll.applyServerLines=never' }] }, null],
  ]) {
    const { env } = containerOf(await render(values), 'StatefulSet');
    assert.deepEqual(env.at(-1).value.match(/(?<=^quoll\.applyServerLines=).*/gm), modes);
  }

  const keyless = { observers: { replicaCount: 1 }, peerEncryption: { enabled: false } };
  for (const [values, settings] of [
    [{ observers: keyless.observers }, null],
    [keyless, ['true']],
    [{ ...keyless, config: { 'gossip.insecure': true } }, ['true']],
    [{ ...keyless, config: { sslQuorum: true, gossip: { insecure: false } } }, ['false']],
  ]) {
    const objects = await render(values);
    for (const kind of ['StatefulSet', 'Deployment']) {
      const lines = containerOf(objects, kind).env.at(-1);
      assert.deepEqual(lines.value.match(/(?<=^gossip\.insecure=).*/gm), settings);
    }
  }

  for (const [values, message] of [
    [{ image: {} }, /set image.repository/],
    [{ replicaCount: 0 }, /replicaCount/],
    [{ replicas: 5 }, /replicas/],
    [{ config: { reconfigEnabled: true } }, /managed by the chart/],
    [{ ...keyless, config: { gossip: { insecure: false } } }, /observers need/],
  ]) {
    await assert.rejects(render(values), message);
  }
}

const containerOf = (objects, kind) => ofKind(objects, kind).spec.template.spec.containers[0];

/** Helm reads an unquoted yes or no as a boolean. */
export async function yesAndNo() {
  const sections = JSON.parse(await run([quoll, 'config', '--keys', '--json']));
  const keys = sections
    .flatMap((one) => one.keys)
    .filter(({ type }) => type.words?.includes('yes'));
  assert.notDeepEqual(keys, []);
  for (const word of ['yes', 'no']) {
    const config = Object.fromEntries(keys.map(({ name }) => [name, word === 'yes']));
    const lines = containerOf(await render({ config }), 'StatefulSet')
      .env.at(-1)
      .value.split('\n');
    for (const { name } of keys) assert(lines.includes(`${name}=${word}`), name);
  }
}

export async function absentValues() {
  // With --reuse-values, the values that the first installed chart lacked are absent.
  await assert.rejects(render({ stopGuard: null }), /stopGuard/);
  const peerEncryption = { existingSecret: 'key' };
  assert.deepEqual(
    await render({ peerEncryption, archive: null, serviceAccount: { annotations: null } }),
    await render({ peerEncryption }),
  );
  const unguarded = await render({ stopGuard: { enabled: false }, serviceAccount: { name: 'a' } });
  assert.equal(containerOf(unguarded, 'StatefulSet').lifecycle, undefined);
  assert.equal(ofKind(unguarded, 'Role') ?? ofKind(unguarded, 'ServiceAccount'), undefined);
}

export async function archiveValues() {
  const annotations = { 'eks.amazonaws.com/role-arn': 'role' };
  const objects = await render({
    archive: { url: 's3://b/p', region: 'r', credentialsSecret: 'aws', keySecret: 'key' },
    serviceAccount: { annotations },
    observers: { replicaCount: 1 },
  });
  const { env, envFrom } = containerOf(objects, 'StatefulSet');
  assert.deepEqual(env.at(-1).value.match(/^quoll\.archive\..*/gm), [
    'quoll.archive.region=r',
    'quoll.archive.url=s3://b/p',
    'quoll.archive.keyFile=/secrets/archive/archive.keys',
  ]);
  assert.deepEqual(envFrom, [{ secretRef: { name: 'aws' } }]);
  const { metadata } = ofKind(objects, 'ServiceAccount');
  assert.equal(metadata.annotations['eks.amazonaws.com/role-arn'], 'role');
  assert.equal(ofKind(objects, 'StatefulSet').spec.template.spec.serviceAccountName, metadata.name);
  assert.doesNotMatch(JSON.stringify(ofKind(objects, 'Deployment')), /archive|aws/);
}

export async function openShift() {
  const api = ['--api-versions', 'security.openshift.io/v1'];
  const { podSecurityContext: defaults } = parse(readFileSync(`${chart}/values.yaml`, 'utf8'));
  const { runAsUser, runAsGroup, fsGroup, ...withoutIds } = defaults;
  const own = { runAsUser: 1_000_650_000, runAsGroup: 0 };
  for (const [values, flags, expected] of [
    [{}, [], defaults],
    [{}, api, withoutIds],
    [{ keepIdsOnOpenShift: true }, api, defaults],
    [{ podSecurityContext: own }, api, { ...withoutIds, ...own }],
    [{ podSecurityContext: { fsGroup: null } }, api, withoutIds],
    [{ podSecurityContext: null }, api, null],
  ]) {
    const objects = await render({ observers: { replicaCount: 1 }, ...values }, ...flags);
    for (const kind of ['StatefulSet', 'Deployment']) {
      assert.deepEqual(ofKind(objects, kind).spec.template.spec.securityContext, expected);
    }
  }
}
