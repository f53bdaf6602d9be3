import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CYCLES, MECHANISMS, traces } from '../../../../test/kit/recipes/recipes.test-helper.ts';
import { digestOf, TestRun } from '../../../../test/kit/running-server.test-helper.ts';
import { collectGarbage } from '../../../common/base/garbage.test-helper.ts';
import { connect, open, Perm } from '../../../entry/client.ts';
import type { Client } from '../../client.ts';
import { ClosedError, OperationTimeoutError } from '../../errors.ts';
import type { NodeData } from '../../reply.ts';
import { Cache } from './cache.ts';
import type { Change } from './change-queue.ts';

let run: TestRun;
let zk: Client;
let other: Client;
let number = 0;

/** A path that no other test uses. */
function fresh(): string {
  number += 1;
  return `/t${number}`;
}

function shown(cache: Cache<'string'>): Record<string, string> {
  return Object.fromEntries([...cache].map(([path, { data }]) => [path, data]));
}

function told({ type, key, value, before }: Change<NodeData<string>>): string {
  return `${type} ${key} ${before?.data} → ${value?.data}`;
}

/** Waits until the cache has applied and reported all earlier writes. */
async function caughtUp(cache: Cache<'string'>): Promise<void> {
  const path = `${cache.path}/caught-up`;
  await new Promise<void>((resolve) => {
    const stop = cache.onChange(({ key, type }) => {
      if (key !== path || type !== 'removed') return;
      stop();
      resolve();
    });
    void other.create(path).then(() => other.delete(path));
  });
}

describe.each(MECHANISMS)('a cache with %s', (_, lines) => {
  beforeAll(async () => {
    run = await TestRun.start(lines);
    const servers = `127.0.0.1:${run.server.port}`;
    [zk, other] = await Promise.all([connect(servers), connect(servers)]);
  });
  afterAll(async () => {
    await Promise.all([zk.close(), other.close()]);
    await run.end();
  });

  it('does not keep the bytes that it has decoded', async () => {
    const path = fresh();
    await Promise.all([...'abc'].map((name) => zk.createRecursive(`${path}/${name}`, name)));
    const decoded: WeakRef<Uint8Array>[] = [];
    const as = { encode: String, decode: (bytes: Uint8Array) => decoded.push(new WeakRef(bytes)) };
    await using cache = await new Cache(zk, path, { as, reach: 'children' }).start();
    await setImmediate().then(collectGarbage);
    expect(cache.size).toBe(3);
    // The client may still have its last reply.
    expect(decoded.slice(0, -1).map((bytes) => bytes.deref())).toEqual([undefined, undefined]);
  });

  it('loads the whole tree, then reports each change with the previous value', async () => {
    const path = fresh();
    await zk.createRecursive(`${path}/a/b`, 'one');
    const cache = await new Cache(zk, path, { as: 'string' }).start();
    expect(shown(cache)).toEqual({ [path]: '', [`${path}/a`]: '', [`${path}/a/b`]: 'one' });
    const heard: string[] = [];
    cache.onChange((change) => heard.push(told(change)));
    await other.setData(`${path}/a/b`, 'two');
    await caughtUp(cache);
    await other.create(`${path}/c`, 'new');
    await caughtUp(cache);
    await other.deleteRecursive(`${path}/a`);
    await caughtUp(cache);
    expect(heard.filter((line) => !line.includes('caught-up'))).toEqual([
      `changed ${path}/a/b one → two`,
      `added ${path}/c undefined → new`,
      `removed ${path}/a/b two → undefined`,
      `removed ${path}/a  → undefined`,
    ]);
    expect(shown(cache)).toEqual({ [path]: '', [`${path}/c`]: 'new' });
    await cache.close();
  });

  it('starts before its znode exists, and follows creations and deletions', async () => {
    const path = fresh();
    await using cache = await new Cache(zk, path, { as: 'string', reach: 'node' }).start();
    expect(cache.size).toBe(0);
    const changes = cache.changes();
    for (const data of ['a', 'b']) {
      await other.create(path, data);
      expect((await changes.next()).value).toMatchObject({ type: 'added', value: { data } });
      await other.delete(path);
      expect((await changes.next()).value).toMatchObject({ type: 'removed', before: { data } });
    }
  });

  it('has only the children with reach: children', async () => {
    const path = fresh();
    await zk.createRecursive(`${path}/a/deep`, 'x');
    await using cache = await new Cache(zk, path, { as: 'string', reach: 'children' }).start();
    await other.create(`${path}/a/later`, 'y');
    await caughtUp(cache);
    expect(shown(cache)).toEqual({ [`${path}/a`]: '' });
  });

  it('merges the changes of a znode for a slow reader', async () => {
    const path = fresh();
    await zk.createRecursive(`${path}/a`, '0');
    await using cache = await new Cache(zk, path, { as: 'string' }).start();
    const changes = cache.changes();
    for (let i = 1; i <= 20; i++) await other.setData(`${path}/a`, `${i}`);
    await other.create(`${path}/gone`);
    await caughtUp(cache);
    await other.delete(`${path}/gone`);
    await other.create(`${path}/b`);
    await caughtUp(cache);
    const heard: string[] = [];
    for await (const change of changes) {
      heard.push(told(change));
      if (change.key.endsWith('/b')) break;
    }
    expect(heard).toEqual([`changed ${path}/a 0 → 20`, `added ${path}/b undefined → `]);
  });

  it('follows a burst of changes with a bounded number of requests', async () => {
    const path = fresh();
    const paths = Array.from({ length: 1_000 }, (_, i) => `${path}/${i}`);
    await zk.create(path);
    await using cache = await new Cache(zk, path, { as: 'string' }).start();
    let pendingMax = 0;
    cache.onChange(() => {
      pendingMax = Math.max(pendingMax, zk.pendingCalls);
    });
    await Promise.all(paths.map((one) => other.create(one, 'first')));
    const writes = Array.from({ length: 10_000 }, (_, i) => paths[i % 500] as string);
    await Promise.all(writes.map((one, i) => other.setData(one, `${i}`)));
    await Promise.all(paths.slice(500).map((one) => other.delete(one)));
    await caughtUp(cache);
    expect(cache.size).toBe(501);
    expect(paths.slice(0, 500).map((one) => cache.get(one)?.data)).toEqual(
      Array.from({ length: 500 }, (_, i) => `${9_500 + i}`),
    );
    expect(pendingMax).toBeLessThanOrEqual(256);
  });

  it('leaves out and reports znodes that it cannot read or decode', async () => {
    const path = fresh();
    const acl = [{ scheme: 'digest', id: digestOf('bob', 'x'), perms: Perm.all }];
    await zk.create(path);
    await Promise.all([
      zk.create(`${path}/good`, '{"a": 1}'),
      zk.create(`${path}/bad`, '{"a": '),
      zk.create(`${path}/secret`, '1', { acl }),
    ]);
    const errors: string[] = [];
    const onError = (error: unknown, where: string): void => {
      errors.push(`${where} ${(error as Error).name}`);
    };
    await using cache = await new Cache(zk, path, { as: 'json', onError }).start();
    expect([...cache.keys()]).toEqual([`${path}/good`]);
    expect(errors.sort()).toEqual([`${path}/bad SyntaxError`, `${path}/secret NoAuthError`]);
  });

  it('closes with its client, and ends its iterators', async () => {
    const client = await connect(`127.0.0.1:${run.server.port}`);
    const path = fresh();
    await client.create(path, 'x');
    const cache = await new Cache(client, path, { as: 'string' }).start();
    const changes = cache.changes();
    await client.close();
    expect(await changes.next()).toEqual({ value: undefined, done: true });
    expect(await cache.changes().next()).toEqual({ value: undefined, done: true });
    expect(cache.get(path)?.data).toBe('x');
    await cache.close();
    await expect(new Cache(client, path).start()).rejects.toBeInstanceOf(ClosedError);
    const next = await connect(`127.0.0.1:${run.server.port}`);
    const starting = new Cache(next, path).start();
    await Promise.all([next.close(), expect(starting).rejects.toBeInstanceOf(ClosedError)]);
  });

  it('abandons its start on a timeout or an abort', async () => {
    const client = open('127.0.0.1:1');
    const late = new Cache(client, '/').start({ timeoutMs: 20 });
    await expect(late).rejects.toBeInstanceOf(OperationTimeoutError);
    const stopped = new Cache(client, '/').start({ signal: AbortSignal.timeout(20) });
    await expect(stopped).rejects.toMatchObject({ name: 'TimeoutError' });
    await client.close();
  });

  it('leaves nothing behind', async () => {
    const path = fresh();
    await zk.createRecursive(`${path}/a`);
    const before = traces(zk);
    for (let i = 0; i < CYCLES; i++) {
      const cache = await new Cache(zk, path).start();
      const reader = cache.changes();
      cache.onChange(() => {});
      await Promise.all([cache.close(), reader.next()]);
    }
    expect(traces(zk)).toEqual(before);
    expect(await zk.checkWatches(path, 'any')).toBe(false);
  });
});
