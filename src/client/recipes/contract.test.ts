import { getEventListeners } from 'node:events';
import { hostname } from 'node:os';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import {
  anything,
  type Finish,
  type Limits,
  lead,
  RECIPES,
} from '../../../test/kit/recipes/contract.test-helper.ts';
import { RecipeTestbed, soon, traces } from '../../../test/kit/recipes/recipes.test-helper.ts';
import * as q from '../../entry/client.ts';

const TAKE_DATA = /Mutex|Lock|Semaphore|Leader|PersistentNode|Barrier/;
/** The recipes whose state is the znode at their path. The others work below it. */
const OWN_THEIR_PATH =
  /^(PersistentNode|Barrier|Counter|AtomicValue|SharedValue|SharedCount|LiveConfig)$/;

const auth = [{ scheme: 'digest', auth: 'owner:secret' }];
const acl = [{ scheme: 'auth', id: '', perms: q.Perm.all }];
let scene: RecipeTestbed;
let owner: q.Client;
let stranger: q.Client;
let flaky: Awaited<ReturnType<RecipeTestbed['cuttable']>>;
let paths = 0;
const newPath = () => `/contract-${++paths}`;

beforeAll(async () => {
  scene = await RecipeTestbed.start();
  owner = await scene.client({ auth });
  stranger = await scene.client();
  flaky = await scene.cuttable();
});
afterAll(() => scene.end());

async function duringOutage(test: () => Promise<void>): Promise<void> {
  flaky.proxy.refuse();
  await soon(() => flaky.zk.state).toBe('suspended');
  try {
    await test();
  } finally {
    flaky.proxy.accept();
    await flaky.zk.connected();
  }
}

/** Also checks that calls which share a signal share one listener on it. */
async function expectLimitsHonoured(call: Finish): Promise<void> {
  await expect(call({ timeoutMs: '5' as never })).rejects.toThrow(q.OperationTimeoutError);
  // Node adds frames of its own if other timers are due in the same turn.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 20;
  const timeout = (await (async function theCaller() {
    return await call({ timeoutMs: 1, signal: undefined });
  })().catch((error: Error) => error)) as Error;
  Error.stackTraceLimit = stackTraceLimit;
  expect(timeout.message).toContain(`last attempt: ${flaky.proxy.address}`);
  const frames = timeout.stack?.match(/^ +at (?!.*node:internal).*/gm) ?? [];
  expect(frames.slice(0, 7).join('\n')).toContain('theCaller');
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Promise.all(Array.from({ length: 12 }, () => call({ signal }).catch(String)));
  await new Promise(setImmediate);
  expect(getEventListeners(signal, 'abort').length).toBe(1);
  controller.abort('cancelled');
  expect(new Set(await calls)).toEqual(new Set(['cancelled']));
  await expect(call({ signal })).rejects.toBe('cancelled');
}

it('covers every exported recipe', () => {
  const names = Object.entries(q)
    .filter(([, exported]) => typeof exported === 'function')
    .filter(([, exported]) => /constructor\(zk, path\b/.test(String(exported)))
    .map(([name]) => name);
  expect(names).toContain('Mutex');
  expect(Object.keys(RECIPES)).toEqual(expect.arrayContaining(names));
});

describe.each(Object.entries(RECIPES))('%s', (name, make) => {
  // Constructors do not use the client.
  const shape = make(null as never, '/shape', {});

  it('rejects an invalid or unknown option by name', () => {
    expect(() => make(owner, '/a', { acl: 'private' })).toThrow(/acl must be/);
    expect(() => make(owner, '/a', { acls: acl })).toThrow(/unknown option "acls"; .*\bacl\b/);
    make(owner, '/a', { acl: null });
  });

  if (shape.use !== undefined) {
    it.each(['recipe', 'client'])('creates every znode with the ACL of the %s', async (source) => {
      const warn = vi.spyOn(process, 'emitWarning');
      const zk = await scene.client(source === 'client' ? { auth, acl } : { auth });
      const root = newPath();
      const finish = await make(zk, `${root}/a/b`, source === 'recipe' ? { acl } : {}).use?.();
      const schemes = new Set<string>();
      for await (const path of zk.walk(root)) {
        for (const { scheme } of (await zk.getACL(path)).acl) schemes.add(scheme);
      }
      expect([...schemes]).toEqual(['digest']);
      await finish?.();
      await zk.close();
      expect(warn).not.toHaveBeenCalled();
      warn.mockRestore();
    });

    it('copies its options', async () => {
      const root = newPath();
      const data = Buffer.from('one');
      const options = { acl: structuredClone(acl), ...(TAKE_DATA.test(name) && { data }) };
      const subject = make(owner, `${root}/a`, options);
      Object.assign(options.acl[0] ?? {}, q.OPEN_ACL[0]);
      data.write('two');
      const finish = await subject.use?.();
      expect((await owner.getACL(root)).acl).toMatchObject([{ scheme: 'digest' }]);
      const tree = await owner.readTree(root, { as: 'string' });
      expect([...tree.values()].map(({ data }) => data)).not.toContain('two');
      await finish?.();
    });

    it('keeps the data of znodes that are not its own', async () => {
      const root = await owner.create(newPath(), 'user data');
      const finish = await make(owner, OWN_THEIR_PATH.test(name) ? `${root}/a` : root, {}).use?.();
      await finish?.();
      expect((await owner.getData(root, { as: 'string' })).data).toBe('user data');
    });

    it('honours signal and timeoutMs during an outage, and works after it', async () => {
      const subject = make(flaky.zk, newPath(), {});
      await duringOutage(() => expectLimitsHonoured(async (limits) => subject.use?.(limits)));
      const finish = await subject.use?.();
      if (!finish) return;
      await duringOutage(async () => {
        const outcome = await finish({ timeoutMs: 5 }).catch((error: Error) => error.name);
        expect([undefined, 'OperationTimeoutError']).toContain(outcome);
      });
    });
  }

  if (shape.live !== undefined) {
    it('can repeat a start that timed out, and leaves nothing after close', async () => {
      await soon(() => flaky.zk.pendingCalls).toBe(0);
      const { live } = make(flaky.zk, newPath(), {});
      await duringOutage(() => expectLimitsHonoured(async (limits) => live?.start(limits)));
      expect(await live?.start()).toBe(live);
      expect(await live?.start()).toBe(live);
      await live?.close();
      await expect(live?.start()).rejects.toThrow(q.ClosedError);
      await soon(() => traces(flaky.zk)).toEqual({ watches: 0, listeners: 0, calls: 0 });
    });

    if (shape.live.state !== undefined) {
      it('reports its state, also when its client closes', async () => {
        const zk = await scene.client();
        const { live } = make(zk, newPath(), {});
        const states = [live?.state];
        const starting = live?.start();
        states.push(live?.state);
        await starting;
        states.push(live?.state);
        await zk.close();
        expect([...states, live?.state]).toEqual(['unstarted', 'starting', 'started', 'closed']);
      });
    }

    it('keeps starting for one caller when another gives up', async () => {
      const { live } = make(flaky.zk, newPath(), {});
      let patient: Promise<unknown> | undefined;
      await duringOutage(async () => {
        patient = live?.start();
        await expect(live?.start({ timeoutMs: 1 })).rejects.toThrow(q.OperationTimeoutError);
      });
      expect(await patient).toBe(live);
      await live?.close();
    });

    it('fails to start on NoAuth, and starts once it has access', async () => {
      const path = newPath();
      await owner.createRecursive(`${path}/members`, '', { acl });
      await owner.create(`${path}/providers`, '', { acl });
      const isConfig = name === 'LiveConfig';
      const { live } = make(stranger, path, {});
      await expect(live?.start()).rejects.toThrow(q.NoAuthError);
      await owner.deleteRecursive(path);
      if (isConfig) await owner.create(path, '1');
      expect(await live?.start()).toBe(live);
      await live?.close();
    });
  }
});

type Change = (value?: number) => number | Promise<number>;

const UPDATES: Record<string, (path: string, change: Change, limits?: Limits) => Promise<unknown>> =
  {
    AtomicValue: (path, ...args) =>
      new q.AtomicValue<number>(owner, `${path}/k`, q.json(), 0).update(...args),
    Counter: (path, ...args) =>
      new q.Counter(owner, `${path}/k`, { format: 'text' }).update(...args),
    LiveConfig: (path, ...args) => new q.LiveConfig(owner, `${path}/k`, anything).update(...args),
    SharedMap: (path, ...args) => new q.SharedMap<number>(owner, path).update('k', ...args),
  };

describe.each(Object.entries(UPDATES))('%s.update', (_, update) => {
  const stored = async (path: string) => (await owner.getData(`${path}/k`, { as: 'json' })).data;

  it('awaits async callbacks, and does not contend with itself', async () => {
    const path = newPath();
    await update(path, () => 0);
    const before = owner.lastZxid;
    await Promise.all(Array.from({ length: 200 }, () => update(path, async (n = 0) => n + 1)));
    expect(await stored(path)).toBe(200);
    expect(owner.lastZxid - before).toBeLessThanOrEqual(400);
  });

  it('continues after a callback that hangs or throws', async () => {
    const path = newPath();
    const outcomes = await Promise.allSettled([
      update(path, () => new Promise(() => {}), { timeoutMs: 50 }),
      update(path, () => Promise.reject('failed')),
      update(path, (n = 0) => n + 1),
    ]);
    expect(outcomes).toMatchObject([
      { reason: { name: 'OperationTimeoutError', isOutcomeUnknown: false } },
      { reason: 'failed' },
      { status: 'fulfilled' },
    ]);
    expect(await stored(path)).toBe(1);
  });
});

it('deletes many keys of a SharedMap by update in a linear number of writes', async () => {
  const map = await new q.SharedMap<number>(owner, newPath()).start();
  const keys = Array.from({ length: 50 }, (_, i) => `key-${i}`);
  await Promise.all(keys.map((key) => map.set(key, 1)));
  const before = owner.lastZxid;
  await Promise.all(keys.map((key) => map.update(key, () => undefined)));
  expect(map.size).toBe(0);
  expect(owner.lastZxid - before).toBeLessThan(150);
});

it('reports a SharedValue that can no longer be decoded, and recovers', async () => {
  const onError = vi.fn();
  const count = await new q.SharedCount(owner, newPath(), 7, { onError }).start();
  await owner.create(count.path, 'not four bytes');
  await soon(() => onError.mock.calls).toEqual([[expect.any(RangeError), count.path]]);
  expect(count.value).toBe(7);
  await count.set(8);
  await soon(() => count.value).toBe(8);
  await count.close();
});

it("gives stats that JSON accepts and that equal plain objects, also in a cache's copy", async () => {
  const path = await owner.create(newPath(), 'a', { mode: 'ephemeral' });
  const node = await owner.getData(path, { as: 'string' });
  const cache = await new q.Cache(owner, path, { as: 'string' }).start();
  const stat = { ...node.stat, ephemeralOwner: String(owner.sessionId) };
  for (const read of [node, cache.get(path)]) {
    expect(JSON.parse(JSON.stringify(read))).toMatchObject({ data: 'a', stat });
  }
  const replacer = (_: string, value: unknown) => (typeof value === 'bigint' ? `${value}` : value);
  expect(JSON.stringify(node.stat, replacer)).toBe(JSON.stringify({ ...node.stat }, replacer));
  expect(structuredClone(node)).toStrictEqual(node);
  await cache.close();
});

describe('a live map does not start empty', () => {
  it('if the list of children is too large', async () => {
    const path = newPath();
    await owner.createRecursive(`${path}/${'n'.repeat(9_000)}`);
    const zk = await scene.client({ maxFrameBytes: 8_192 });
    await expect(new q.Group(zk, path).start()).rejects.toThrow(q.MarshallingError);
  });

  it('if no entry is readable, unless onError handles that', async () => {
    const path = await owner.create(newPath());
    await owner.create(`${path}/member`, '', { acl });
    await expect(new q.Group(stranger, path).start()).rejects.toThrow(q.NoAuthError);
    const onError = vi.fn();
    await new q.Group(stranger, path, { onError }).start();
    expect(onError).toHaveBeenCalledWith(expect.any(q.NoAuthError), `${path}/member`);
  });
});

describe("a leader's signal fires", () => {
  it('as soon as a cluster member starts to leave', async () => {
    const member = await new q.Cluster(owner, newPath()).join('a', '');
    const { signal } = await member.election.leading();
    const left = member.leave();
    expect(signal.reason).toBeInstanceOf(q.LockLostError);
    await left;
  });

  it("when a selector's task returns", async () => {
    const terms: q.Holding[] = [];
    const selector = await new q.LeaderSelector(owner, newPath(), async (term) => {
      if (terms.push(term) > 1) await lead(term);
    }).start();
    await soon(() => terms.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    await selector.close();
  });
});

it("fires a lock's signal soon after a suspend, during which timers did not advance", async () => {
  const zk = await scene.client({ sessionTimeoutMs: 40_000 });
  const { signal } = await new q.Mutex(zk, newPath()).acquire();
  vi.spyOn(zk, 'sessionSafeMs', 'get').mockReturnValue(-1);
  await soon(() => signal.aborted).toBe(true);
});

it("names the host and the process in a lock's znode", async () => {
  const mutex = new q.Mutex(owner, newPath());
  const [holder] = await mutex.run(() => mutex.participants());
  expect(holder?.data).toBe(`${hostname()} pid ${process.pid}`);
});

describe('arguments from plain JavaScript', () => {
  it('are converted where the meaning is clear', async () => {
    const semaphore = new q.Semaphore(owner, newPath(), '1' as never);
    await semaphore.acquire();
    expect(await semaphore.tryAcquire()).toBeNull();
    expect(await new q.Counter(owner, newPath()).add('5' as never)).toBe(5);
    const map = await new q.SharedMap(owner, newPath(), { as: 'json' }).start();
    await map.set('k', [1]);
    expect(map.get('k')).toEqual([1]);
    const users = await new q.Service(owner, newPath()).start();
    const { id } = await users.register({
      address: '::1',
      port: '80',
      isEnabled: 'false',
    } as never);
    expect(users.get(id)).toMatchObject({ port: 80, isEnabled: false });
  });

  it.each<[string, () => unknown]>([
    ['leases', () => new q.Semaphore(owner, '/a', undefined as never)],
    ['members', () => new q.DoubleBarrier(owner, '/a', Number.NaN)],
    ['reach', () => new q.Cache(owner, '/a', { reach: 'all' as never })],
    ['data', () => new q.Mutex(owner, '/a', { data: new ReadableStream() as never })],
    ['delayMs', () => new q.DelayQueue(owner, '/a', q.json()).put(1, undefined as never)],
    ['version', () => new q.Counter(owner, '/a').compareAndSet(undefined as never, 1)],
    ['address', () => new q.Service(owner, '/a').register({ host: '127.0.0.1' } as never)],
    ['undefined', () => new q.SharedMap(owner, '/a').set('k', undefined)],
  ])('are otherwise rejected by name: %s', async (word, call) => {
    await expect(async () => call()).rejects.toThrow(word);
  });
});
