// Renders the chart, and runs its pods in the order that the Kubernetes controllers would.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { freePort } from '../lib/servers.mjs';
import { startContainer } from './container.mjs';
import { deployPath, makeDirectory, run, stop, until, writeJson } from './programs.mjs';

export const chart = deployPath('helm/quoll');
export const ofKind = (objects, wanted) => objects.find(({ kind }) => kind === wanted);

export async function render(values, ...flags) {
  const file = writeJson(`${randomUUID()}.json`, { image: { repository: 'quoll' }, ...values });
  const text = await run(['helm', 'template', 'zk', chart, '-n', 'test', '-f', file, ...flags]);
  return parseAllDocuments(text).map((document) => {
    assert.deepEqual(document.errors, []);
    return document.toJS();
  });
}

export class Release {
  voters = [];
  observers = [];
  secrets = {};
  ports = {};

  static async create(name) {
    const release = Object.assign(new Release(), { name });
    for (const port of ['client', 'tls', 'quorum', 'gossip', 'http']) {
      release.ports[port] = await freePort();
    }
    return release;
  }

  get pods() {
    return [...this.voters, ...this.observers];
  }

  async apply(values) {
    const objects = await render({ ...values, ports: this.ports, fullnameOverride: this.name });
    const secret = ofKind(objects, 'Secret');
    this.secrets[secret.metadata.name] ??= secret.data;
    const set = ofKind(objects, 'StatefulSet');
    const service = objects.find(({ metadata }) => metadata.name === set.spec.serviceName);
    assert.equal(set.spec.podManagementPolicy, 'Parallel');
    assert.equal(service.spec.publishNotReadyAddresses, true);
    const domain = `${service.metadata.name}.test.svc.cluster.local`;
    this.hostNames = new RegExp(`${set.metadata.name}-(\\d+)\\.${domain}`, 'g');
    const deployment = ofKind(objects, 'Deployment');
    await Promise.all([
      this.#rollOut(set, this.voters, '127.0.1'),
      deployment && this.#rollOut(deployment, this.observers, '127.0.2'),
    ]);
  }

  async #rollOut({ metadata, spec: { replicas, template } }, pods, subnet) {
    await Promise.all(pods.splice(replicas).map((pod) => stop(pod.process)));
    while (pods.length < replicas) {
      const name = `${metadata.name}-${pods.length}`;
      const ip = `${subnet}.${pods.length + 1}`;
      const address = `${ip}:${this.ports.client}`;
      pods.push({ name, ip, address, root: makeDirectory(name), template });
      this.start(pods.at(-1));
    }
    for (const pod of pods.toReversed()) {
      if (!isDeepStrictEqual(pod.template, template)) {
        assert.equal(await stop(pod.process), 0);
        this.start(Object.assign(pod, { template }));
      }
      await this.ready(pod);
    }
  }

  start(pod) {
    const { containers, volumes } = pod.template.spec;
    for (const { name, mountPath } of containers[0].volumeMounts) {
      const volume = volumes.find((one) => one.name === name);
      if (volume) rmSync(join(pod.root, mountPath), { recursive: true, force: true });
      const directory = makeDirectory(pod.name, mountPath);
      if (!volume) makeDirectory(pod.name, mountPath, 'lost+found');
      if (!volume?.secret) continue;
      const options = { encoding: 'base64', mode: volume.secret.defaultMode };
      for (const [file, data] of Object.entries(this.secrets[volume.secret.secretName])) {
        writeFileSync(join(directory, file), data, options);
      }
    }
    const fields = { 'metadata.name': pod.name };
    const variables = containers[0].env.map(({ name, value, valueFrom }) => {
      const text = value ?? fields[valueFrom.fieldRef.fieldPath];
      const local = text.replace(this.hostNames, (_, ordinal) => `127.0.1.${Number(ordinal) + 1}`);
      assert.doesNotMatch(local, /\.svc\./, 'a host name that Kubernetes would not resolve');
      return [name, local];
    });
    pod.process = startContainer(pod, Object.fromEntries(variables));
  }

  async probe(pod, name) {
    assert.equal(pod.process.exitCode, null, `${pod.name} exited`);
    const [container] = pod.template.spec.containers;
    const { path, port } = container[name].httpGet;
    const { containerPort } = container.ports.find((one) => one.name === port);
    const response = await fetch(`http://${pod.ip}:${containerPort}${path}`).catch(() => null);
    await response?.body?.cancel();
    return response?.ok === true;
  }

  ready(pod) {
    return until(`${pod.name} is ready`, () => this.probe(pod, 'readinessProbe'));
  }
}
