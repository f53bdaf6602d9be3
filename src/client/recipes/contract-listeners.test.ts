import { inspect } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { anything, RECIPES } from '../../../test/kit/recipes/contract.test-helper.ts';
import {
  captureWarnings,
  RecipeTestbed,
  soon,
} from '../../../test/kit/recipes/recipes.test-helper.ts';
import * as q from '../../entry/client.ts';

let scene: RecipeTestbed;
let zk: q.Client;
beforeAll(async () => {
  scene = await RecipeTestbed.start();
  zk = await scene.client({ sessionTimeoutMs: 40_000 });
});
afterAll(() => scene.end());

interface Source {
  listen(heard: unknown[], options?: q.ListenOptions): unknown;
  change(): Promise<unknown>;
  /** The current state, and the one after `change`. */
  readonly states: readonly unknown[];
}

async function drain<T>(changes: AsyncIterable<T>, use: (change: T) => void): Promise<void> {
  for await (const change of changes) use(change);
}

async function mapAt(path: string) {
  const map = await new q.SharedMap<number>(zk, path).start();
  await map.set('key', 1);
  return { map, change: () => map.set('key', 2), states: ['added 1', 'changed 2'] };
}

async function configAt(path: string) {
  const config = await new q.LiveConfig(zk, path, anything, { fallback: 1 }).start();
  return { config, change: () => config.set(2), states: ['added 1', 'changed 2'] };
}

const into =
  (heard: unknown[]) =>
  ({ type, value }: q.Change<unknown>) =>
    heard.push(`${type} ${value}`);

const SOURCES: Record<string, (path: string) => Promise<Source>> = {
  'zk.onState': async () => {
    const own = await scene.client({ sessionTimeoutMs: 40_000 });
    return {
      listen: (heard, options) => own.onState(({ state }) => heard.push(state), options),
      change: () => own.close(),
      states: ['connected', 'closed'],
    };
  },
  'zk.stateChanges': async () => {
    const own = await scene.client({ sessionTimeoutMs: 40_000 });
    return {
      listen: (heard, options) =>
        drain(own.stateChanges(options), ({ state }) => heard.push(state)),
      change: () => own.close(),
      states: ['connected', 'closed'],
    };
  },
  "the first member's election.onChange": async (path) => {
    const me = await new q.Cluster(zk, path).join('me', '');
    await me.election.leading();
    return {
      listen: (heard, options) => me.election.onChange((is) => heard.push(is), options),
      change: () => me.leave(),
      states: [true, false],
    };
  },
  'cluster.onLeader': async (path) => {
    const cluster = await new q.Cluster(zk, path).start();
    const me = await cluster.join('me', '');
    return {
      listen: (heard, options) => cluster.onLeader((id) => heard.push(id), options),
      change: () => me.leave(),
      states: ['me', null],
    };
  },
  'map.onChange': async (path) => {
    const { map, ...rest } = await mapAt(path);
    return { listen: (heard, options) => map.onChange(into(heard), options), ...rest };
  },
  'map.changes': async (path) => {
    const { map, ...rest } = await mapAt(path);
    return { listen: (heard, options) => drain(map.changes(options), into(heard)), ...rest };
  },
  'config.onChange': async (path) => {
    const { config, ...rest } = await configAt(path);
    return { listen: (heard, options) => config.onChange(into(heard), options), ...rest };
  },
  'config.changes': async (path) => {
    const { config, ...rest } = await configAt(path);
    return { listen: (heard, options) => drain(config.changes(options), into(heard)), ...rest };
  },
  'count.onChange': async (path) => {
    const count = await new q.SharedCount(zk, path, 1).start();
    return {
      listen: (heard, options) => count.onChange((value) => heard.push(value), options),
      change: () => count.set(2),
      states: [1, 2],
    };
  },
};

describe('the option immediate', () => {
  it.each(Object.entries(SOURCES))(
    'is all that makes %s report the current state',
    async (_, open) => {
      const { listen, change, states } = await open(`/${zk.newId()}`);
      const [all, later]: [unknown[], unknown[]] = [[], []];
      listen(all, { immediate: true });
      listen(later);
      await change();
      await soon(() => ({ all, later })).toEqual({ all: states, later: states.slice(1) });
    },
  );

  it('reports the value that a SharedValue loads after the listener was added', async () => {
    const count = new q.SharedCount(zk, '/loaded-later');
    await count.set(7);
    const heard: number[] = [];
    count.onChange((value) => heard.push(value), { immediate: true });
    await count.start();
    expect(heard).toEqual([7]);
  });

  it('reports a change once to a listener that is added while it is delivered', async () => {
    const { map, change } = await mapAt('/nested');
    const heard: unknown[] = [];
    map.onChange(() => map.onChange(into(heard), { immediate: true }));
    await change();
    expect(heard).toEqual(['added 2']);
  });
});

describe('console.log', () => {
  it('shows a client by its state, session and server', () => {
    expect(inspect(zk, { breakLength: Number.POSITIVE_INFINITY })).toBe(
      `Client { state: 'connected', sessionId: '${zk.sessionId}', server: '${zk.server}' }`,
    );
  });

  it("gives the same fields to chai 4, which does not pass Node.js's third argument", () => {
    expect(Reflect.get(zk, inspect.custom).call(zk, 2, {})).toEqual(zk.toJSON());
  });

  it('shows recipes and grants briefly', async () => {
    const warnings = captureWarnings();
    const values = [
      ...Object.values(RECIPES).map((make) => make(zk, '/shown', {}).live),
      ...[new q.Mutex(zk, '/a'), new q.ReadWriteLock(zk, '/a'), new q.Semaphore(zk, '/a', 1)],
      ...[new q.Queue(zk, '/a', q.json()), new q.Counter(zk, '/a'), zk.multi()],
      await new q.Mutex(zk, '/shown/mutex').acquire(),
    ];
    for (const value of values) expect(inspect(value).split('\n').length).toBeLessThan(40);
    expect(warnings).toEqual([]);
  });
});

describe('JSON.stringify', () => {
  const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

  it.each(Object.keys(RECIPES))('accepts a %s before, during and after its use', async (name) => {
    const warnings = captureWarnings();
    const { live, use } = RECIPES[name]?.(zk, `/${zk.newId()}`, {}) ?? {};
    const shown = [JSON.stringify(live)];
    await live?.start();
    const finish = await use?.();
    shown.push(JSON.stringify(live));
    await finish?.();
    await live?.close();
    shown.push(JSON.stringify(live));
    expect(shown.join().length).toBeLessThan(1_500);
    expect(warnings).toEqual([]);
  });

  it('shows what is held by its path and fencing token', async () => {
    const latch = await new q.LeaderLatch(zk, '/json/latch').start();
    const holdings = [
      await new q.Mutex(zk, '/json/mutex').acquire(),
      await new q.ReadWriteLock(zk, '/json/files').write.acquire(),
      await new q.Semaphore(zk, '/json/pool', 1).acquire(),
      await latch.leading(),
    ];
    for (const holding of holdings) {
      const { path, fencingToken } = holding;
      expect(plain(holding)).toEqual({ path, fencingToken, isHeld: true });
    }
  });

  it('accepts members, registrations, jobs and the recipes without a start', async () => {
    const queue = new q.Queue(zk, '/json/queue', q.json<number>());
    await queue.put(7);
    const job = await queue.take();
    expect(plain(job)).toMatchObject({ data: 7, attempt: 1, isHeld: true });
    await job.done();
    const service = await new q.Service(zk, '/json/service').start();
    const assignment = new q.PartitionAssignment(zk, '/json/partitions', 1);
    const owner = await assignment.join('me', () => {});
    await soon(() => owner.owned.size).toBe(1);
    const barrier = new q.DoubleBarrier(zk, '/json/barrier', 1);
    await barrier.enter();
    const values = [
      ...[queue, assignment, owner, [...owner.owned], barrier],
      await service.register({ address: 'host', port: 1 }),
      await new q.Cluster(zk, '/json/cluster').join('me', ''),
      ...[new q.Balancer(zk, service), new q.Counter(zk, '/a'), new q.Barrier(zk, '/a')],
      ...[new q.Mutex(zk, '/a'), new q.ReadWriteLock(zk, '/a'), new q.Semaphore(zk, '/a', 1)],
    ];
    for (const value of values) expect(() => JSON.stringify(value)).not.toThrow();
  });
});
