// Every exported call refuses every option that its type does not declare. The calls and their
// options are read from the source, so a new method of a known class needs no change here.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PUBLIC_CALLS } from '../../test/kit/public-calls.mjs';
import { anything, lead } from '../../test/kit/recipes/contract.test-helper.ts';
import * as q from './client.ts';
import * as embedded from './embedded.ts';
import * as kerberos from './kerberos.ts';
import * as testing from './testing.ts';

const ENTRIES = {
  quoll: q,
  'quoll/server': embedded,
  'quoll/kerberos': kerberos,
  'quoll/testing': testing,
};
/** A program implements `Network`, and cannot call the two constructors. */
const NOT_FOR_USERS = /^Network\.|^(ChangeStream|WorkQueue)\.constructor$/;
const CALLS = PUBLIC_CALLS.filter(({ name, options }) => options && !NOT_FOR_USERS.test(name));
const NAMES = [...new Set(CALLS.flatMap(({ options }) => options)), 'ca', 'timeout', 'toString'];
const INSTANCE = { address: '127.0.0.1', port: 1 };

let server: testing.TestServer;
let zk: q.Client;
let paths = 0;

beforeAll(async () => {
  server = await testing.startServer();
  zk = await q.connect(server.connectString, { sessionTimeoutMs: 600_000 });
});
afterAll(async () => {
  await zk.close();
  await server.close();
});

/** A valid value for each parameter, by its name. */
function argumentsAt(path: string): Record<string, unknown> {
  const service = new q.Service(zk, path);
  const one = 'delayMs delta expected initial leases members partitions priority size version zxid';
  return {
    ...Object.fromEntries(one.split(' ').map((name) => [name, 1])),
    ...{ zk, path, prefix: path, servers: server.connectString, world: {}, config: {} },
    ...{ data: '', value: '', id: 'id', key: 'key', selection: 'any', limits: { count: 1 } },
    ...{ acl: q.OPEN_ACL, scheme: 'digest', auth: 'user:password' },
    ...{ codec: q.json(), schema: anything, service, instance: INSTANCE },
    ...{ task: lead, change: () => 1, listener: () => {}, request: async () => {} },
    balancer: new q.Balancer(zk, service),
  };
}

async function takeJob(path: string) {
  const queue = new q.Queue(zk, path, q.json());
  await queue.put(1);
  return queue.take();
}

/** The objects that no constructor of the package gives. */
const OBTAINED: Record<string, (path: string) => unknown> = {
  Client: () => zk,
  ChangeStream: (path) => zk.changes(path),
  Multi: () => zk.multi(),
  MultiRead: () => zk.multiRead(),
  Watch: (path) => zk.watch(path),
  WatchQueue: () => new q.WatchQueue(),
  LiveMap: (path) => new q.Cache(zk, path),
  FollowedMap: (path) => new q.PartitionAssignment(zk, path, 1).followOwners(),
  Lock: (path) => new q.ReadWriteLock(zk, path).read,
  Grant: (path) => new q.Mutex(zk, path).acquire(),
  WriteGrant: (path) => new q.ReadWriteLock(zk, path).write.acquire(),
  Member: (path) => new q.Group(zk, path).join('me', ''),
  ClusterMember: (path) => new q.Cluster(zk, path).join('me', ''),
  PartitionMember: (path) => new q.PartitionAssignment(zk, path, 1).join('me', lead),
  Registration: (path) => new q.Service(zk, path).register(INSTANCE),
  WorkQueue: (path) => new q.Queue(zk, path, q.json()),
  Job: takeJob,
};

/** Returns a function that makes the call with some options and otherwise valid arguments. */
async function prepare({
  entry,
  owner,
  method,
  parameters,
}): Promise<(options: object) => unknown> {
  const path = `/call-${++paths}`;
  const values = argumentsAt(path);
  const listOf = (names: string[], options?: object) =>
    names.map((name) => {
      if (name !== 'options') expect(Object.keys(values)).toContain(name);
      return name === 'options' ? options : values[name];
    });
  const exported = ENTRIES[entry][owner];
  if (method === null) return (options) => exported(...listOf(parameters, options));
  if (method === 'constructor') return (options) => new exported(...listOf(parameters, options));
  const made = PUBLIC_CALLS.find(({ name }) => name === `${owner}.constructor`);
  const subject = await (OBTAINED[owner]?.(path) ?? new exported(...listOf(made.parameters)));
  return async (options) => {
    if (owner === 'DoubleBarrier' && method === 'leave') await subject.enter();
    const result = subject[method](...listOf(parameters, options));
    // A generator runs when it is first read.
    return method === 'walk' ? result.next() : result;
  };
}

async function outcomeOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return 'accepted';
  } catch (error) {
    return String(error);
  }
}

it('finds the calls of every entry point', () => {
  expect(new Set(CALLS.map(({ entry }) => entry))).toEqual(new Set(Object.keys(ENTRIES)));
  expect(NAMES).toEqual(expect.arrayContaining(['tls', 'version', 'keytab', 'immediate']));
});

it.each(CALLS.map((call) => [`${call.entry} ${call.name}`, call]))('%s', async (_, call) => {
  const invoke = await prepare(call);
  const refusal = await outcomeOf(() => invoke({ misspelt: 1 }));
  expect(refusal).toMatch(/^TypeError: .*unknown option "misspelt"; the options are /);
  const listed = refusal.replace(/^.*the options are /, '').split(', ');
  expect(listed.sort()).toEqual([...call.options].sort());
  for (const name of NAMES.filter((one) => !call.options.includes(one))) {
    const refused = new RegExp(`^TypeError: .*(unknown option "${name}"|${name} is not supported)`);
    expect(await outcomeOf(() => invoke({ [name]: 1 }))).toMatch(refused);
  }
});

it('refuses foreign fields in the arguments that are not the options', async () => {
  const service = new q.Service(zk, '/fields');
  const registration = await service.register(INSTANCE);
  const outcomes = await Promise.all([
    outcomeOf(() => service.register({ ...INSTANCE, check: lead })),
    outcomeOf(() => registration.update({ port: 2 })),
    outcomeOf(() => zk.setQuota('/fields', { count: 1, timeoutMs: 1 })),
    outcomeOf(() => q.connect(server.connectString, { tls: { auth: [] } })),
    outcomeOf(() => q.connect(server.connectString, { backOff: { timeoutMs: 1 } })),
  ]);
  expect(outcomes.filter((one) => !/^TypeError: .*unknown option/.test(one))).toEqual([]);
});
