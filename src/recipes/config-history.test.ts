import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Client } from '../client/client.ts';
import { NoAuthError, NoNodeError } from '../client/errors.ts';
import { Perm } from '../entry/client.ts';
import { digestOf } from '../runtime/running-server.test-helper.ts';
import { InvalidConfigError, LiveConfig } from './live-config.ts';
import { Scene } from './recipes.test-helper.ts';

/** Seconds in the document, milliseconds in the value. */
const schema = z.number().transform((seconds) => seconds * 1_000);

let scene: Scene;
let zk: Client;
let other: Client;
beforeAll(async () => {
  scene = await Scene.start();
  [zk, other] = await Promise.all([scene.client(), scene.client()]);
});
afterAll(() => scene.end());

const open = (path: string, history = 10, client = zk) =>
  new LiveConfig(client, path, schema, { history, fallback: 0 }).start();

async function versionsOf(path: string): Promise<string[]> {
  const versions = await new LiveConfig(other, path, schema).history();
  return versions.map(({ version, document }) => `${version}: ${document}`);
}

describe("a configuration's history", () => {
  it('rolls back the stored document in a new process, so a transform applies once', async () => {
    const first = await open('/deep/timeout');
    expect(first.version).toBe(-1);
    await first.set(5);
    await first.set(7);
    const config = await open('/deep/timeout', 10, other);
    expect([config.value, config.version]).toEqual([7_000, 1]);
    await config.rollback();
    expect([config.value, config.version]).toEqual([5_000, 2]);
    await config.rollback(1);
    await first.sync();
    expect([first.value, first.version, first.isCurrent]).toEqual([7_000, 3, true]);
    expect(await versionsOf(config.path)).toEqual(['3: 7', '2: 5', '1: 7', '0: 5']);
  });

  it('records what another program wrote, and rolls back its invalid document', async () => {
    await zk.create('/foreign', ' 1.0 ');
    const { stat } = await zk.getData('/foreign');
    const config = await open('/foreign');
    await config.set(2);
    await other.setData('/foreign', '{');
    await config.sync();
    expect([config.version, config.error?.name]).toEqual([1, 'InvalidConfigError']);
    await config.rollback();
    expect(await versionsOf('/foreign')).toEqual(['3: 2', '2: undefined', '1: 2', '0: 1']);
    expect((await config.history()).at(-1)?.timeMs).toBe(stat.mtime);
    await expect(config.rollback(2)).rejects.toBeInstanceOf(InvalidConfigError);
    await config.rollback(0);
    expect((await zk.getData('/foreign', { as: 'string' })).data).toBe(' 1.0 ');
  });

  it('keeps the newest versions of writers that race', async () => {
    const configs = await Promise.all([open('/race', 3), open('/race', 3, other)]);
    const increase = (config: (typeof configs)[0]) => config.update((now = -1) => now + 1);
    await Promise.all([...configs, ...configs, ...configs].map(increase));
    expect(await versionsOf('/race')).toEqual(['5: 5', '4: 4', '3: 3']);
    await expect(configs[0].rollback(2)).rejects.toThrow('version 2 is not recorded');
  });

  it('creates no children without the option, and says so on rollback', async () => {
    const config = await open('/plain', 0);
    await config.set(1);
    await config.set(2);
    expect([await zk.getChildren('/plain'), await versionsOf('/plain')]).toEqual([[], ['1: 2']]);
    await expect(config.rollback()).rejects.toThrow(NoNodeError);
    await expect(config.rollback()).rejects.toThrow('`history` option');
  });

  it('continues on a copy of the znode, whose version has restarted', async () => {
    const multi = zk.multi().create('/copy', '12');
    for (const version of [0, 1, 2]) multi.create(`/copy/version-${version}`, `1${version}`);
    await multi.commit();
    const config = await open('/copy');
    await config.set(20);
    expect(await versionsOf('/copy')).toEqual(['1: 20', '0: 12', '2: 12']);
  });

  it("protects its entries with the document's ACL", async () => {
    const bob = await scene.client();
    await bob.addAuth('digest', 'bob:x');
    const acl = [{ scheme: 'digest', id: digestOf('bob', 'x'), perms: Perm.all }];
    await bob.create('/secret', '1', { acl });
    const config = await open('/secret', 10, bob);
    await config.set(2);
    await expect(zk.getData('/secret/version-1')).rejects.toBeInstanceOf(NoAuthError);
    await bob.setACL(
      '/secret',
      acl.map((one) => ({ ...one, perms: Perm.all & ~Perm.admin })),
    );
    await expect(config.set(3)).rejects.toThrow('needs ADMIN');
  });
});
