// Gives a pod's volumes as directories, and its variables as values.
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectory, writeFile } from '../../deploy/programs.mjs';
import { api } from './control-plane.mjs';

const fieldOf = (pod, { fieldPath }) => fieldPath.split('.').reduce((at, key) => at[key], pod);

async function read({ metadata }, path, ...request) {
  const object = await api(`/api/v1/namespaces/${metadata.namespace}/${path}`, ...request);
  if (object === null) throw new Error(`${path} not found`);
  return object;
}

async function secretData(pod, name) {
  const { data = {} } = await read(pod, `secrets/${name}`);
  return Object.fromEntries(Object.entries(data).map(([key, text]) => [key, atob(text)]));
}

async function filesOf(pod, { secret, projected, configMap, downwardAPI, serviceAccountToken }) {
  if (secret) return secretData(pod, secret.secretName);
  if (configMap) return (await read(pod, `configmaps/${configMap.name}`)).data;
  if (projected) {
    const parts = await Promise.all(projected.sources.map((source) => filesOf(pod, source)));
    return Object.assign({}, ...parts);
  }
  if (serviceAccountToken) {
    const { name, uid } = pod.metadata;
    const spec = { boundObjectRef: { kind: 'Pod', apiVersion: 'v1', name, uid } };
    const path = `serviceaccounts/${pod.spec.serviceAccountName}/token`;
    return { token: (await read(pod, path, 'POST', { spec })).status.token };
  }
  const items = downwardAPI?.items ?? [];
  return Object.fromEntries(items.map(({ path, fieldRef }) => [path, fieldOf(pod, fieldRef)]));
}

/** Creates or refreshes the volume, and resolves with its directory. */
export async function mountVolume(pod, volume) {
  if (volume.persistentVolumeClaim) {
    const claim = await read(
      pod,
      `persistentvolumeclaims/${volume.persistentVolumeClaim.claimName}`,
    );
    makeDirectory('claims', claim.metadata.uid, 'lost+found');
    return makeDirectory('claims', claim.metadata.uid);
  }
  const directory = makeDirectory('pods', pod.metadata.uid, volume.name);
  const options = { encoding: 'latin1', mode: volume.secret?.defaultMode };
  for (const [name, text] of Object.entries(await filesOf(pod, volume))) {
    writeFile(join(directory, '.next'), text, options);
    renameSync(join(directory, '.next'), join(directory, name));
  }
  return directory;
}

export async function variablesOf(pod) {
  const [{ env = [], envFrom = [] }] = pod.spec.containers;
  const variables = {};
  for (const { secretRef } of envFrom) {
    Object.assign(variables, await secretData(pod, secretRef.name));
  }
  for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef } = {} } of env) {
    if (fieldRef) variables[name] = fieldOf(pod, fieldRef);
    else if (secretKeyRef) {
      variables[name] = (await secretData(pod, secretKeyRef.name))[secretKeyRef.key];
    } else variables[name] = value.replace(/\$\((\w+)\)/g, (all, key) => variables[key] ?? all);
  }
  return variables;
}
