// Writes testdata/COMMIT.zip with the build of that commit: data directories, the trees and sessions
// in them, a backup, archives, subtree dumps, tenant policies, an undo's source, an export and the
// public surface. Needs Debian's ZooKeeper.
//   node test/release/record.mjs [COMMIT]
import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { buildRelease, previousRelease, releasedLevel } from '../lib/builds.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { TcpProxy } from '../lib/tcp-proxy.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';
import { Deployment, layouts, layoutsOf } from './deployment.mjs';
import { packRelease } from './packs.mjs';
import { connectWith, leaveRecipes } from './recipes.mjs';
import { recordUndo } from './saved-undo.mjs';
import { serviceOf } from './service.mjs';
import { quoll, surfaceOf } from './surface.mjs';
import { leaveSlowedTenants, leaveTenants } from './tenants.mjs';
import { owner, populate, syncedTree } from './tree.mjs';

const commit = process.argv[2] ?? previousRelease;
assert.match(commit, /^[0-9a-f]{7,40}$/, 'the argument must be a commit hash');
const build = buildRelease(commit);
const recording = mkdtempSync(join(tmpdir(), 'quoll-recording-'));
const backup = join(recording, 'backup.qsnap');

/** One entry per line, so that the files can be searched. */
function writeTable(name, table) {
  const lines = Object.entries(table).map((row) =>
    row.map((cell) => JSON.stringify(cell)).join(': '),
  );
  writeFileSync(join(recording, `${name}.json`), `{\n${lines.join(',\n')}\n}\n`);
}

async function run(...args) {
  const { code, stderr } = await quoll(build, ...args);
  assert.equal(code, 0, stderr);
}

function withDeployment(names, body) {
  // A data directory stores its own path, which must not be that of a checkout.
  const deployment = new Deployment(build.binary, names, mkdtempSync(join(tmpdir(), 'quoll-')));
  return body(deployment).finally(() => deployment.dispose());
}

function withRecorded(layout, body) {
  return withDeployment(layouts[layout], (deployment) => {
    deployment.restore(recording);
    return body(deployment);
  });
}

/** Waits until every server has every write, so that each directory holds the whole tree. */
async function kill(deployment, ports, signal = 'SIGKILL') {
  const tree = await syncedTree(ports[0]);
  for (const port of ports) assert.deepEqual(await syncedTree(port), tree);
  await deployment.stop(signal);
}

/** From feature level 6 on, a large write has its own entry kind and segment format. */
async function writeLargeValue(port, root) {
  const level = `feature_level\t${releasedLevel}`;
  await eventually(level, async () => (await fourLetterWord(port, 'mntr')).includes(level), 60_000);
  const client = await Connection.open(port);
  assert.equal((await client.create(`${root}/large`, { data: root.padEnd(9_000, root) })).err, 0);
  await client.closeSession();
}

/** SIGTERM writes a snapshot. After SIGKILL the second subtree exists in the log only. */
async function serveTwice(deployment, settings = {}) {
  const sessions = {};
  for (const [root, signal] of Object.entries({ '/snapshot': 'SIGTERM', '/log': 'SIGKILL' })) {
    const ports = await deployment.start({ settings });
    sessions[root] = await populate(ports[0], root);
    await writeLargeValue(ports[0], root);
    await kill(deployment, ports, signal);
  }
  return sessions;
}

/** Two processes upload. A third loses the store, and stops with writes that are not archived. */
async function serveArchived(deployment) {
  const sessions = {};
  for (const root of ['/snapshot', '/log']) {
    const [port] = await deployment.start();
    sessions[root] = await populate(port, root);
    await writeLargeValue(port, root);
    await eventually('the archive is current', async () => {
      const text = await fourLetterWord(port, 'mntr');
      return /archive_lag_seconds\t0(\.0*)?$/m.test(text) && /archive_uploads\t[1-9]/.test(text);
    });
    await deployment.stop('SIGTERM');
  }
  const [name] = deployment.names;
  const archive = deployment.archiveDirectory(name);
  const [port] = await deployment.start();
  renameSync(archive, `${archive}.away`);
  sessions['/outage'] = await populate(port, '/outage');
  const note = join(deployment.dataDirectory(name), 'quoll/archive-position');
  await eventually('the position is saved', () => existsSync(note), 60_000);
  await deployment.stop('SIGKILL');
  renameSync(`${archive}.away`, archive);
  return sessions;
}

function logged(servers, text) {
  const hasLogged = ({ logPath }) => readFileSync(logPath, 'utf8').includes(text);
  return eventually(text, () => servers.every(hasLogged), 30_000).catch((cause) => {
    throw new Error(readFileSync(servers[0].logPath, 'utf8'), { cause });
  });
}

/** The trees of layouts whose servers refuse clients once they are recorded. */
const lastServedTrees = {};

/** While `body` runs, connections to one address reach another, as after a stale DNS record. */
async function withRedirection(listen, target, body) {
  const proxy = await TcpProxy.start({ listen, target });
  await body().finally(() => proxy.close());
}

/** Restores an ensemble beside the running one that it replaces, and lets them meet briefly. */
function contest(deployment) {
  const voters = ['ancestor-1', 'ancestor-2', 'ancestor-3'];
  return withDeployment(voters, async (ancestor) => {
    const [source] = await ancestor.start();
    await populate(source, '/snapshot');
    const file = `${ancestor.dataDirectory(voters[0])}.qsnap`;
    const local = ['--data-dir', ancestor.dataDirectory(voters[0])];
    await run('backup', file, '--server', `127.0.0.1:${source}`, ...local);
    await populate(source, '/ancestor-only');
    await run('restore', file, '--into', deployment.dataDirectory(deployment.names[0]));
    const machines = await deployment.configure();
    const servers = await deployment.launch('quoll', machines);
    const ports = machines.map(({ port }) => port);
    const sessions = { '/log': await populate(ports[0], '/log') };
    const tree = await syncedTree(ports[0]);
    for (const port of ports) assert.deepEqual(await syncedTree(port), tree);
    const stored = (name) => readFileSync(join(deployment.dataDirectory(name), 'quoll/ancestors'));
    const before = deployment.names.map(stored);
    const storesConflict = async (index) => {
      const hasChanged = () => !stored(deployment.names[index]).equals(before[index]);
      await eventually('the conflict is stored', hasChanged, 120_000);
    };
    await servers[2].stop();
    await withRedirection(deployment.quorumAddress(3), ancestor.quorumAddress(3), async () => {
      for (const index of [0, 1]) await storesConflict(index);
    });
    await deployment.launch('quoll', [machines[2]], { wait: false });
    await storesConflict(2);
    return { ports, sessions, tree };
  });
}

/** Each fills the directories of a layout, and returns the sessions that it leaves open. */
const recipes = {
  standalone: serveTwice,
  ensemble: serveTwice,
  'derived-passwords': (deployment) =>
    serveTwice(deployment, { 'quoll.zookeeperSessionPasswords': true }),

  async grown(deployment) {
    const before = await withDeployment(layouts.standalone, async (alone) => {
      const [port] = await alone.start();
      const session = await populate(port, '/standalone');
      await alone.stop('SIGTERM');
      mkdirSync(deployment.dataDirectory('grown-1'), { recursive: true });
      renameSync(alone.dataDirectory('standalone'), deployment.dataDirectory('grown-1'));
      return session;
    });
    const ports = await deployment.start();
    const participants = async (port) =>
      (await fourLetterWord(port, 'conf')).match(/:participant/g);
    for (const port of ports) {
      await eventually(
        'three voters',
        async () => (await participants(port))?.length === 3,
        60_000,
      );
    }
    const sessions = { '/standalone': before, '/log': await populate(ports[0], '/log') };
    await kill(deployment, ports);
    return sessions;
  },

  /** The only snapshot is the preloaded one, with the second subtree in its trailer. */
  async 'take-over'(deployment) {
    const machines = await deployment.configure();
    const ports = machines.map(({ port }) => port);
    const zooKeepers = await deployment.launch('zookeeper', machines);
    const sessions = { '/snapshot': await populate(ports[0], '/snapshot') };
    const servers = await deployment.launch('quoll', machines, {
      args: ['--preload'],
      wait: false,
    });
    await logged(servers, 'preloaded');
    sessions['/trailer'] = await populate(ports[0], '/trailer');
    for (const { configPath } of machines) await run('cutover', configPath);
    await Promise.all(zooKeepers.map((server) => server.stop()));
    await logged(servers, ' serves ');
    sessions['/log'] = await populate(ports[0], '/log');
    await kill(deployment, ports);
    return sessions;
  },

  imported: (deployment) =>
    withDeployment(['zookeeper'], async (source) => {
      const [{ port }] = await source.launch('zookeeper', await source.configure());
      const sessions = { '/log': await populate(port, '/log') };
      await source.stop('SIGTERM');
      const into = deployment.dataDirectory('imported');
      await run('import', source.dataDirectory('zookeeper'), '--into', into);
      return sessions;
    }),

  rescued: (deployment) =>
    withRecorded('ensemble', async (source) => {
      const into = deployment.dataDirectory('rescued');
      await run('recover', source.dataDirectory('member-1'), '--into', into);
      return {};
    }),

  restored: (deployment) =>
    withRecorded('ensemble', async (source) => {
      const [port] = await source.start();
      const server = ['--server', `127.0.0.1:${port}`];
      await run('backup', backup, '--data-dir', source.dataDirectory('member-1'), ...server);
      await run('restore', backup, '--into', deployment.dataDirectory('restored'));
      return {};
    }),

  async recipes(deployment) {
    const [port] = await deployment.start();
    const [library, zk] = await connectWith(build, port);
    await leaveRecipes(library, zk);
    const sessions = { '/log': await populate(port, '/log') };
    const dump = ['dump', '/log', join(recording, 'dump.json')];
    await run(...dump, '--server', `127.0.0.1:${port}`, '--auth', `digest:${owner}`);
    const stream = zk.changes('/streamed');
    await zk.create('/streamed', 'before');
    const { value } = await stream[Symbol.asyncIterator]().next();
    writeTable('stream', { position: value.position });
    await zk.setData('/streamed', 'after');
    await deployment.stop('SIGTERM');
    return sessions;
  },

  archived: serveArchived,
  encrypted: serveArchived,

  async recovered(deployment) {
    const machines = await deployment.configure();
    const [, ...lost] = await deployment.launch('quoll', machines);
    const { port } = machines[0];
    await populate(port, '/snapshot');
    await syncedTree(port);
    await Promise.all(lost.map((server) => server.stop(0)));
    for (const name of deployment.names.slice(1)) {
      rmSync(deployment.dataDirectory(name), { recursive: true });
    }
    await deployment.launch('quoll', (await deployment.configure()).slice(1), { wait: false });
    const local = ['--data-dir', deployment.dataDirectory(deployment.names[0])];
    const recover = ['recover', '--yes', '--server', `127.0.0.1:${port}`, ...local];
    await eventually('recover', async () => (await quoll(build, ...recover)).code === 0, 60_000);
    await run('wait', '--server', `127.0.0.1:${port}`);
    await deployment.stop('SIGTERM');
    const ports = await deployment.start();
    const sessions = { '/log': await populate(ports[0], '/log') };
    await kill(deployment, ports);
    return sessions;
  },

  async tenants(deployment) {
    const [port] = await deployment.start();
    const sessions = { '/log': await populate(port, '/log') };
    const server = ['--server', `127.0.0.1:${port}`];
    const dump = ['dump', '/log', join(recording, 'exact-dump.json'), '--exact'];
    await run(...dump, ...server, '--auth', 'digest:super:admin');
    await leaveTenants(run, join(recording, 'policy.yaml'), server);
    await deployment.stop('SIGTERM');
    return sessions;
  },

  async slowed(deployment) {
    const [port] = await deployment.start();
    const sessions = { '/log': await populate(port, '/log') };
    const server = ['--server', `127.0.0.1:${port}`];
    await leaveTenants(run, join(recording, 'policy.yaml'), server);
    await leaveSlowedTenants(run, join(recording, 'slow-policy.yaml'), server);
    await deployment.stop('SIGTERM');
    return sessions;
  },

  /** The remaining znodes are spread over all rows and slabs, so the shrinker has to move them. */
  async shrunken(deployment) {
    const servers = await deployment.launch('quoll', await deployment.configure());
    const client = await Connection.open(servers[0].port);
    const paths = Array.from({ length: 30_000 }, (_, index) => `/mass/${index}`);
    await client.create('/mass');
    await Promise.all(paths.map((path) => client.create(path, { data: path.padEnd(100) })));
    const sessions = { '/snapshot': await populate(servers[0].port, '/snapshot') };
    const deleted = paths.filter((_, index) => index % 500 !== 499);
    await Promise.all(deleted.map((path) => client.delete(path)));
    await client.closeSession();
    await logged(servers, 'released the memory of deleted znodes');
    await deployment.stop('SIGTERM');
    const ports = await deployment.start();
    sessions['/log'] = await populate(ports[0], '/log');
    await kill(deployment, ports);
    return sessions;
  },

  async resolved(deployment) {
    const { ports, sessions } = await contest(deployment);
    const server = ['--server', `127.0.0.1:${ports[0]}`];
    const local = ['--data-dir', deployment.dataDirectory(deployment.names[0])];
    await run('resolve', '--keep', 'new', '--yes', ...server, ...local);
    for (const port of ports) await run('wait', '--server', `127.0.0.1:${port}`);
    await kill(deployment, ports);
    return sessions;
  },

  async contested(deployment) {
    const { sessions, tree } = await contest(deployment);
    lastServedTrees.contested = tree;
    await deployment.stop('SIGTERM');
    return sessions;
  },
};

writeTable('surface', await surfaceOf(build));
for (const layout of layoutsOf(commit)) {
  await withDeployment(layouts[layout], async (deployment) => {
    writeTable(`${layout}-sessions`, await recipes[layout](deployment));
    deployment.save(recording);
    const tree = lastServedTrees[layout] ?? (await syncedTree((await deployment.start())[0]));
    writeTable(`${layout}-tree`, tree);
  });
}
await withDeployment(layouts.standalone, async (deployment) => {
  const [port] = await deployment.start();
  const { file, contents } = await recordUndo(build, port, deployment.dataDirectory('standalone'));
  writeFileSync(join(recording, 'saved.undo.br'), brotliCompressSync(file));
  writeTable('undone', { contents });
});
await withRecorded('take-over', async (source) => {
  const into = join(recording, 'export');
  await run('export', source.dataDirectory('take-over-1'), '--into', into, '--no-fence');
});
writeTable('service', await withRecorded('ensemble', (all) => serviceOf(build, all)));
packRelease(commit, recording);
rmSync(recording, { recursive: true });
// The client that left the recipes' znodes still looks for its server.
process.exit(0);
