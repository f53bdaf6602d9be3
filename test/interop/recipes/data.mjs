// Quoll's recipes together with those of other libraries: data.mjs HOST:PORT CLASSPATH. From
// dist, as a user would have them.
import { join } from 'node:path';
import { Peer } from '../../lib/peer.mjs';
import { projectRoot } from '../../lib/servers.mjs';
import { check, eventually, runAll } from '../lib/checks.mjs';

const quoll = await import(`${projectRoot}/dist/client.js`);
const { Cache, connect, Group, LiveConfig, Service, SharedCount, SharedMap } = quoll;
const [server, classPath] = process.argv.slice(2);
const kazooPeer = join(projectRoot, 'test/interop/kazoo/peer.py');
const JAVA = ['java', '-Xmx256m', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'];
const COMMANDS = {
  curator: [...JAVA, '-cp', classPath, 'interop.CuratorPeer', server],
  kazoo: ['/usr/bin/python3', '-u', kazooPeer, server],
};

function equal(actual, expected, what) {
  const [a, b] = [actual, expected].map((value) => JSON.stringify(value));
  if (a !== b) throw new Error(`${what}: ${a}, should be ${b}`);
}

/** Until it is so; what it was last is in the message. */
async function becomes(what, read, expected) {
  let last;
  await eventually(what, async () => {
    last = JSON.stringify(await read());
    return last === JSON.stringify(expected);
  }).catch((error) => {
    throw new Error(`${error.message}; last it was ${last}`);
  });
}

/** Runs with a client of Quoll's and one of another library, which end whatever happens. */
function together(library, body) {
  return async (root) => {
    const peer = Peer.start(COMMANDS[library]);
    const zk = await connect(server);
    try {
      await body(zk, peer, root);
    } finally {
      await zk.close();
      await peer.end();
    }
  };
}

check(
  'a group with members by Curator',
  together('curator', async (zk, curator, root) => {
    const group = await new Group(zk, root).start();
    await group.join('quoll', 'ours');
    await curator.do('joinGroup', root, 'curator', 'theirs');
    const both = { curator: 'theirs', quoll: 'ours' };
    await becomes('we see both', () => Object.fromEntries([...group].sort()), both);
    await becomes('Curator sees both', () => curator.do('groupMembers', root), both);
    await curator.do('leaveGroup', root);
    await becomes('theirs has gone', () => [...group.keys()], ['quoll']);
  }),
);

check(
  'a party of kazoo',
  together('kazoo', async (zk, kazoo, root) => {
    const group = await new Group(zk, root).start();
    const me = await group.join(`${zk.newId()}__party__`, 'ours');
    await kazoo.do('joinParty', root, 'theirs');
    await becomes('we see both', () => [...group.values()].sort(), ['ours', 'theirs']);
    equal(await kazoo.do('partyMembers', root), ['ours', 'theirs'], 'what kazoo sees');
    await me.leave();
    equal(await kazoo.do('partyMembers', root), ['theirs'], 'what kazoo sees then');
    await kazoo.do('leaveParty', root);
    await becomes('nobody is left', () => group.size, 0);
  }),
);

check(
  'services that Curator discovers, and services of Curator',
  together('curator', async (zk, curator, root) => {
    // As a container, it could be reaped between the two registrations.
    await zk.createRecursive(`${root}/api`);
    const api = await new Service(zk, `${root}/api`).start();
    const payload = { weight: 3 };
    const ours = await api.register({ id: 'quoll', address: '127.0.0.1', port: 81, payload });
    const seen = { enabled: true, id: 'quoll', payload, port: 81 };
    equal(await curator.do('instances', root, 'api'), [seen], 'what Curator finds');
    await ours.update({ isEnabled: false });
    equal((await curator.do('instances', root, 'api'))[0].enabled, false, 'enabled');
    await ours.close();
    await curator.do('register', root, 'api', 'curator', 82, 'theirs');
    await becomes('we find theirs', () => [...api.keys()], ['curator']);
    const { name, address, port, payload: text, isEnabled, url } = api.get('curator');
    equal(
      [name, address, port, text, isEnabled, url],
      ['api', '127.0.0.1', 82, 'theirs', true, 'http://127.0.0.1:82'],
      'their instance',
    );
    await curator.do('unregister', root, 'api', 'curator', 82, 'theirs');
    await becomes('it has gone', () => api.size, 0);
  }),
);

check('a cache and a shared map follow what others write', async (root) => {
  const [zk, other] = await Promise.all([connect(server), connect(server)]);
  const map = await new SharedMap(zk, `${root}/map`).start();
  const cache = await new Cache(other, root, { as: 'string' }).start();
  const keys = Array.from({ length: 200 }, (_, i) => `key ${i}`);
  await Promise.all(keys.map((key) => map.set(key, 0)));
  await Promise.all(keys.map((key) => map.update(key, (n) => n + 1)));
  await Promise.all(keys.slice(100).map((key) => map.delete(key)));
  equal([...map.values()], Array(100).fill(1), 'the map');
  await becomes('the cache has the same', () => cache.size, 102);
  await becomes('and its values', () => cache.get(`${root}/map/key 7`)?.data, '1');
  await other.deleteRecursive(root);
  await becomes('both are empty', () => [map.size, cache.size], [0, 0]);
  await Promise.all([zk.close(), other.close()]);
});

check('sync shows the writes of others, and a configuration rolls back', async (root) => {
  const [zk, other] = await Promise.all([connect(server), connect(server)]);
  const theirs = new SharedMap(other, `${root}/map`);
  await Promise.all(Array.from({ length: 100 }, (_, i) => theirs.set(`${i}`, 0)));
  const map = await new SharedMap(zk, theirs.path).start();
  for (let i = 1; i <= 50; i++) {
    await theirs.set('0', i);
    await map.sync();
    equal([map.size, map.get('0'), map.isCurrent], [100, i, true], 'the map after sync');
  }
  const count = await new SharedCount(zk, `${root}/count`).start();
  for (let i = 1; i <= 20; i++) {
    await new SharedCount(other, count.path).set(i);
    await count.sync();
    equal([count.value, count.isCurrent], [i, true], 'the count after sync');
  }
  const schema = { '~standard': { validate: (seconds) => ({ value: seconds * 1000 }) } };
  const open = (client) => new LiveConfig(client, `${root}/config`, schema, { history: 2 });
  for (const seconds of [4, 5, 60]) await open(other).set(seconds);
  const config = await open(zk).start();
  await config.rollback();
  const versions = (await config.history()).map(({ document }) => document);
  equal([config.value, config.version, versions], [5000, 3, [5, 60]], 'the configuration');
  await Promise.all([zk.close(), other.close()]);
});

await runAll();
