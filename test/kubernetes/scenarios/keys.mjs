import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { chart } from '../../deploy/programs.mjs';
import { until } from '../lib/control-plane.mjs';

const readKey = async (site) => atob((await site.get('secrets/quoll-peers')).data['gossip.keys']);

export async function expectKey(site, key) {
  assert.equal(await readKey(site), key);
}

/** Follows the manual's three steps, and resolves with the new key. */
export async function rotateKey(site) {
  const [old, next] = [await readKey(site), randomBytes(32).toString('base64')];
  for (const keys of [[old, next], [next, old], [next]]) {
    const data = { 'gossip.keys': btoa(keys.join('\n')) };
    await site.get('secrets/quoll-peers', 'PATCH', { data });
    const steps = (site.kubelet?.pods ?? []).map(async (pod) => {
      const from = pod.log.length;
      await pod.mountVolumes();
      await until(`${pod.name} reloads its keys`, () => pod.log.includes('keys reloaded', from));
    });
    await Promise.all(steps);
  }
  return next;
}

/** With Helm 4's server-side apply, and with the three-way merge of Helm 3. */
export async function keys(site) {
  for (const isServerSide of [true, false]) {
    await site.install({}, chart, `--server-side=${isServerSide}`);
    const first = await readKey(site);
    assert.equal(Buffer.from(first, 'base64').length, 32);
    await site.upgrade({ image: { tag: '2' } });
    await expectKey(site, first);
    const key = await rotateKey(site);
    await site.upgrade({ peerEncryption: { existingSecret: 'quoll-peers' } });
    for (const command of [['rollback', '1'], ['uninstall']]) {
      await site.helm(...command);
      await expectKey(site, key);
    }
  }
}
