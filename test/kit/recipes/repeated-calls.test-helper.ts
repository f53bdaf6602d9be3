/** Every asynchronous method of the client and the recipes, in a form that can be repeated. */
import * as q from '../../../src/entry/client.ts';
import { anything, lead } from './contract.test-helper.ts';

type Invoke<S> = (subject: S, limits: q.CallOptions, path: string) => Promise<unknown>;
type Open<S> = (zk: q.Client, path: string) => S | Promise<S>;
type AsyncMethod<S> = {
  [K in keyof S & string]: S[K] extends (...args: never[]) => Promise<unknown> ? K : never;
}[keyof S & string];

export interface RepeatedCall {
  readonly name: string;
  /** Creates the object that all repeats use. */
  readonly open: Open<unknown>;
  readonly invoke: Invoke<never>;
}

export function callOn<S>(name: string, open: Open<S>, invoke: Invoke<S>): RepeatedCall {
  return { name, open, invoke };
}

/** This does not compile if a method is missing. Other keys name further uses. */
function methodsOf<S>(
  name: string,
  open: Open<S>,
  methods: NoInfer<Record<AsyncMethod<S>, Invoke<S>> & Record<string, Invoke<S>>>,
): RepeatedCall[] {
  return Object.entries<Invoke<S>>(methods).map(([key, call]) =>
    callOn(`${name}.${key}`, open, call),
  );
}

/** The calls of methods that take nothing but their limits. */
function plain<const K extends string>(
  ...keys: K[]
): Record<K, Invoke<Record<K, (limits: q.CallOptions) => Promise<unknown>>>> {
  const callOf =
    (key: K): Invoke<Record<K, (limits: q.CallOptions) => Promise<unknown>>> =>
    (subject, limits) =>
      subject[key](limits);
  return Object.fromEntries(keys.map((key) => [key, callOf(key)])) as never;
}

let serial = 0;
/** All have one length, because a registration keeps a few updates of growing size. */
const newName = (): string => `n${String(++serial).padStart(6, '0')}`;
const ignore = (): void => {};
const INSTANCE = { address: '127.0.0.1', port: 1 };

const CLIENT = methodsOf(
  'Client',
  (zk, path) => zk.createRecursive(`${path}/child`).then(() => zk),
  {
    ...plain('whoAmI', 'getConfig', 'connected', 'supportsChanges', 'close'),
    create: (zk, limits, path) => zk.create(`${path}/${newName()}`, '', limits),
    createWithStat: (zk, limits, path) => zk.createWithStat(`${path}/${newName()}`, '', limits),
    createIfAbsent: (zk, limits, path) => zk.createIfAbsent(path, '', limits),
    createRecursive: (zk, limits, path) => zk.createRecursive(`${path}/${newName()}/a`, '', limits),
    delete: (zk, limits, path) => {
      const child = `${path}/${newName()}`;
      return Promise.all([zk.create(child, '', limits), zk.delete(child, limits)]);
    },
    deleteRecursive: (zk, limits, path) => zk.deleteRecursive(path, limits),
    exists: (zk, limits, path) => zk.exists(path, { ...limits, watch: ignore }),
    getData: (zk, limits, path) => zk.getData(path, limits),
    setData: (zk, limits, path) => zk.setData(path, 'data', limits),
    put: (zk, limits, path) => zk.put(`${path}/${newName()}/a`, 'data', limits),
    getChildren: (zk, limits, path) => zk.getChildren(path, limits),
    getChildrenWithStat: (zk, limits, path) => zk.getChildrenWithStat(path, limits),
    getChildrenWithData: (zk, limits, path) => zk.getChildrenWithData(path, limits),
    getAllChildrenNumber: (zk, limits, path) => zk.getAllChildrenNumber(path, limits),
    getEphemerals: (zk, limits, path) => zk.getEphemerals(path, limits),
    getACL: (zk, limits, path) => zk.getACL(path, limits),
    setACL: (zk, limits, path) => zk.setACL(path, q.OPEN_ACL, limits),
    sync: (zk, limits, path) => zk.sync(path, limits),
    addAuth: (zk, limits) => zk.addAuth('digest', 'user:password', limits),
    multi: (zk, limits, path) => zk.multi().setData(path, '').commit(limits),
    multiRead: (zk, limits, path) => zk.multiRead().getData(path).run(limits),
    watch: async (zk, limits) => (await zk.watch(`/${newName()}`, limits)).close(),
    unwatch: (zk, limits) => {
      const path = `/${newName()}`;
      return zk.exists(path, { ...limits, watch: ignore }).finally(() => zk.unwatch(path, ignore));
    },
    removeWatches: async (zk, limits, path) => {
      await zk.exists(path, { ...limits, watch: () => {} });
      await zk.removeWatches(path, 'any', limits);
    },
    checkWatches: (zk, limits, path) => zk.checkWatches(path, 'any', limits),
    // A standalone server refuses it.
    reconfig: (zk, limits) => zk.reconfig({ leaving: [9], ...limits }).catch(ignore),
    followMembers: async (zk, limits) => (await zk.followMembers(limits))(),
    readTree: (zk, limits, path) => zk.readTree(path, limits),
    walk: async (zk, limits, path) => {
      for await (const _ of zk.walk(path, limits));
    },
    getQuota: (zk, limits, path) => zk.getQuota(path, limits),
    setQuota: (zk, limits, path) => zk.setQuota(path, { count: 9 }, limits),
    removeQuota: (zk, limits, path) => zk.removeQuota(path, limits),
    changes: async (zk, limits, path) => {
      await using stream = zk.changes(path, { signal: limits.signal });
      await stream.ready(limits);
    },
    stateChanges: (zk) => zk.stateChanges().return(),
    onState: async (zk) => zk.onState(() => {})(),
    onClosing: async (zk) => zk.onClosing(() => {})(),
  },
);

export async function openStream(zk: q.Client, path: string): Promise<q.ChangeStream> {
  const stream = zk.changes(path);
  const consume = async (): Promise<void> => {
    for await (const _ of stream);
  };
  void consume();
  await stream.ready();
  return stream;
}

const STREAM = methodsOf('ChangeStream', openStream, {
  ...plain('ready', 'sync', 'close'),
  reached: (stream, limits) => stream.reached(1, limits),
});

const LOCK = {
  acquire: async (lock: Pick<q.Lock, 'acquire'>, limits: q.CallOptions) =>
    (await lock.acquire(limits)).release(),
  run: (lock: Pick<q.Lock, 'run'>, limits: q.CallOptions) => lock.run(ignore, limits),
  tryAcquire: async (lock: Pick<q.Lock, 'tryAcquire'>, limits: q.CallOptions) =>
    (await lock.tryAcquire(limits))?.release(),
};

const LOCKS = [
  methodsOf('Mutex', (zk, path) => new q.Mutex(zk, path), { ...LOCK, ...plain('participants') }),
  methodsOf('Semaphore', (zk, path) => new q.Semaphore(zk, path, 1), {
    ...LOCK,
    ...plain('holders'),
  }),
  methodsOf('ReadWriteLock', (zk, path) => new q.ReadWriteLock(zk, path), plain('participants')),
  methodsOf('read lock', (zk, path) => new q.ReadWriteLock(zk, path).read, LOCK),
  methodsOf('write lock', (zk, path) => new q.ReadWriteLock(zk, path).write, {
    ...LOCK,
    downgrade: (lock, limits) =>
      lock.run(async (grant) => (await grant.downgrade(limits)).release(), limits),
  }),
  methodsOf('Grant', (zk, path) => new q.Mutex(zk, path).acquire(), plain('release')),
  methodsOf('Barrier', (zk, path) => new q.Barrier(zk, path), plain('set', 'remove', 'wait')),
  methodsOf('DoubleBarrier', (zk, path) => new q.DoubleBarrier(zk, path, 1), {
    enter: (barrier, limits) => barrier.enter(limits).then(() => barrier.leave()),
    leave: (barrier, limits) => barrier.enter(limits).then(() => barrier.leave(limits)),
  }),
];

const takeJob = async (queue: Pick<q.Queue<number>, 'take'>, limits: q.CallOptions) =>
  (await queue.take(limits)).release();

async function openQueue(zk: q.Client, path: string): Promise<q.Queue<number>> {
  const queue = new q.Queue(zk, path, q.json<number>());
  await queue.put(1);
  return queue;
}

const QUEUES = [
  methodsOf('Queue', openQueue, {
    ...plain('size'),
    put: (queue, limits) => queue.put(1, limits),
    take: takeJob,
    // It has no timeout, and its signal only ends it.
    run: async (queue, limits) => {
      const stop = new AbortController();
      await queue.put(1, limits);
      await queue.run(() => stop.abort(), { signal: stop.signal });
    },
  }),
  methodsOf(
    'Job',
    async (zk, path) => (await openQueue(zk, path)).take(),
    plain('done', 'release'),
  ),
  [q.PriorityQueue, q.DelayQueue].map((Kind) =>
    callOn(
      `${Kind.name}.put, take and done`,
      (zk, path) => new Kind(zk, path, q.json<number>()),
      async (queue, limits) => {
        await queue.put(1, 1, limits);
        await (await queue.take(limits)).done(limits);
      },
    ),
  ),
];

const VALUE: Record<AsyncMethod<q.AtomicValue<number>>, Invoke<q.AtomicValue<number>>> = {
  ...plain('get'),
  set: (value, limits) => value.set(1, limits),
  compareAndSet: (value, limits) => value.compareAndSet(-1, 1, limits),
  update: (value, limits) => value.update((now) => now + 1, limits),
};
const FOLLOW = plain('start', 'sync', 'close');

const VALUES = [
  methodsOf('Counter', (zk, path) => new q.Counter(zk, path), {
    ...VALUE,
    ...plain('increment', 'decrement'),
    add: (counter, limits) => counter.add(2, limits),
  }),
  methodsOf('SharedCount', (zk, path) => new q.SharedCount(zk, path).start(), {
    ...VALUE,
    ...FOLLOW,
  }),
];

const openAssignment = (zk: q.Client, path: string) => new q.PartitionAssignment(zk, path, 1);

const ROLES = [
  methodsOf(
    'LeaderLatch',
    (zk, path) => new q.LeaderLatch(zk, path).start(),
    plain('start', 'leading', 'participants', 'close'),
  ),
  methodsOf(
    'LeaderSelector',
    (zk, path) => new q.LeaderSelector(zk, path, lead).start(),
    plain('start', 'participants', 'close'),
  ),
  methodsOf('PersistentNode', (zk, path) => new q.PersistentNode(zk, path).start(), {
    ...plain('start', 'close'),
    set: (node, limits) => node.set(newName(), limits),
  }),
  methodsOf('PartitionAssignment', openAssignment, {
    ...plain('owners'),
    followOwners: async (assignment, limits) => (await assignment.followOwners(limits)).close(),
    join: async (assignment, limits) => (await assignment.join(newName(), ignore, limits)).leave(),
    setPartitions: (assignment, limits) => assignment.setPartitions([newName()], limits),
  }),
  methodsOf(
    'PartitionMember',
    (zk, path) => openAssignment(zk, path).join('me', ignore),
    plain('leave'),
  ),
];

async function openConfig(zk: q.Client, path: string): Promise<q.LiveConfig<number>> {
  const config = new q.LiveConfig(zk, path, anything, { history: 2 });
  for (const value of [1, 2]) await config.set(value);
  return config.start();
}

function groupCalls(Kind: typeof q.Group): RepeatedCall[] {
  const open = (zk: q.Client, path: string) => new Kind(zk, path).start();
  return [
    ...methodsOf(Kind.name, open, {
      ...FOLLOW,
      join: async (group, limits) => (await group.join(newName(), '', limits)).leave(),
    }),
    ...methodsOf(`${Kind.name} member`, async (zk, path) => (await open(zk, path)).join('me', ''), {
      ...plain('leave'),
      set: (member, limits) => member.set(newName(), limits),
    }),
  ];
}

function serviceCalls(layout: 'curator' | 'dubbo'): RepeatedCall[] {
  const open = (zk: q.Client, path: string) => new q.Service(zk, path, { layout }).start();
  return [
    ...methodsOf(`${layout} Service`, open, {
      ...FOLLOW,
      register: async (service, limits) =>
        (await service.register(INSTANCE, { ...limits, check: ignore })).close(),
    }),
    ...methodsOf(
      `${layout} Registration`,
      async (zk, path) => (await open(zk, path)).register(INSTANCE),
      {
        ...plain('close'),
        update: (registration, limits) =>
          registration.update({ payload: { id: newName() } }, limits),
      },
    ),
  ];
}

async function openBalancer(zk: q.Client, path: string): Promise<q.Balancer> {
  const service = await new q.Service(zk, path).start();
  await service.register(INSTANCE);
  return new q.Balancer(zk, service, { strategy: q.sticky() });
}

/** The calls of recipes that follow znodes with a change stream or with a watch. */
export const MIRROR_CALLS: readonly RepeatedCall[] = [
  methodsOf('Cache', (zk, path) => new q.Cache(zk, path).start(), {
    ...FOLLOW,
    changes: async (cache) => cache.changes().return?.(),
    onChange: async (cache) => cache.onChange(() => {})(),
  }),
  methodsOf('SharedMap', (zk, path) => new q.SharedMap<number>(zk, path).start(), {
    ...FOLLOW,
    set: (map, limits) => map.set('key', 1, limits),
    delete: (map, limits) => map.delete(newName(), limits),
    compareAndSet: (map, limits) => map.compareAndSet('key', map.get('key'), 1, limits),
    update: (map, limits) => map.update('key', (now = 0) => now + 1, limits),
  }),
  methodsOf('LiveConfig', openConfig, {
    ...FOLLOW,
    ...plain('history'),
    set: (config, limits) => config.set(1, limits),
    update: (config, limits) => config.update(() => 1, limits),
    rollback: (config, limits) => config.rollback(undefined, limits),
  }),
  groupCalls(q.Group),
  groupCalls(q.Cluster),
  serviceCalls('curator'),
  serviceCalls('dubbo'),
  methodsOf('Balancer', openBalancer, {
    run: (balancer, { signal }) => balancer.run(async () => {}, { signal, key: newName() }),
  }),
].flat();

export const OTHER_CALLS: readonly RepeatedCall[] = [
  CLIENT,
  STREAM,
  LOCKS,
  QUEUES,
  VALUES,
  ROLES,
].flat(2);
