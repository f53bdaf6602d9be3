// The working tree opens what each release stored, and accepts what the last release accepted.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ExitCode } from '../../src/cli/exit-code.ts';
import {
  buildWorkingTree,
  previousRelease,
  projectRoot,
  scratchDirectory,
  storedReleases,
} from '../lib/builds.mjs';
import { freePort, writeConfig } from '../lib/servers.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection, Flag, OpCode, Reader } from '../lib/wire.mjs';
import { acceptedBreaks } from './accepted-breaks.mjs';
import { canOverlap, Deployment, layouts, layoutsOf } from './deployment.mjs';
import { testdata, unpackRelease } from './packs.mjs';
import { connectWith, continueRecipes } from './recipes.mjs';
import { undoneContents, undoneRoot } from './saved-undo.mjs';
import { serviceOf } from './service.mjs';
import { breakingChanges, quoll, surfaceOf } from './surface.mjs';
import { expectPolicyEnforced } from './tenants.mjs';
import { owner, readTree, resume, syncedTree } from './tree.mjs';

const SUPER_USER = 'digest:super:admin';
const NO_AUTH = -102;
const QUOTA_EXCEEDED = -125;

let build;
let surface;
beforeAll(async () => {
  build = buildWorkingTree();
  await fillCodeCache();
  surface = await surfaceOf(build);
}, 600_000);
afterAll(() => rmSync(build.root, { recursive: true, force: true }));

/** A server saves its compiled code after a few seconds, which halves the cost of each command. */
async function fillCodeCache() {
  const deployment = new Deployment(build.binary, layouts.standalone);
  const isFilled = () => readdirSync(dirname(build.binary)).some((name) => name.endsWith('.cache'));
  try {
    await deployment.start();
    await eventually('the code cache is saved', isFilled, 120_000, 250);
  } finally {
    await deployment.dispose();
  }
}

/** Checks the state that no stat shows: session password, ACL, quota and sequence counter. */
async function expectUsable(port, root, session) {
  const client = await resume(port, session);
  expect(String(client.sessionId)).toBe(session.id);
  expect((await client.read(OpCode.getData, `${root}/private`)).err).toBe(NO_AUTH);
  await client.authenticate('digest', owner);
  expect((await client.getData(`${root}/private`)).data).toBe('classified');
  expect((await client.create(`${root}/limited/extra`)).err).toBe(QUOTA_EXCEEDED);
  const { body } = await client.create(`${root}/queue/item-`, { flags: Flag.sequential });
  expect(new Reader(body).text()).toBe(`${root}/queue/item-0000000002`);
  await client.closeSession();
  expect(Object.keys(await syncedTree(port, root))).not.toContain(`${root}/ephemeral`);
}

test('a new process accepts the code cache of a server that has changed its V8 flags', () => {
  const cwd = dirname(build.binary);
  const cache = readdirSync(cwd).find((name) => name.includes(process.version));
  const program = `
    const cachedData = fs.readFileSync(process.argv[1]).subarray(0, -4);
    new vm.Script(fs.readFileSync('program.cjs', 'latin1'), { cachedData }).cachedDataRejected`;
  const isRejected = execFileSync(process.execPath, ['-p', program, cache], { cwd });
  expect(String(isRejected)).toContain('false');
});

test('every release is pinned', () => {
  expect(readdirSync(testdata).sort()).toEqual(
    storedReleases.map((commit) => `${commit}.zip`).sort(),
  );
});

test('every accepted break has its upgrade step in the changelog', () => {
  const changelog = readFileSync(join(projectRoot, 'CHANGELOG.md'), 'utf8');
  const [, steps] = /^### Before you upgrade$(.*?)^#{2,3} /ms.exec(changelog);
  expect(acceptedBreaks.filter(({ step }) => !steps.includes(step))).toEqual([]);
});

describe.each(storedReleases)('release %s', (commit) => {
  // The first release had no HTTP port, backup, import or take-over.
  const isFirst = commit === storedReleases[0];
  const layoutNames = layoutsOf(commit);
  let recording;
  beforeAll(() => {
    recording = scratchDirectory('recording');
    unpackRelease(commit, recording);
    return () => rmSync(recording, { recursive: true, force: true });
  }, 120_000);

  const pinned = (name) => JSON.parse(readFileSync(join(recording, `${name}.json`), 'utf8'));

  function restored(names, onFinished = onTestFinished) {
    const deployment = new Deployment(build.binary, names);
    onFinished(() => deployment.dispose());
    deployment.restore(recording);
    return deployment;
  }

  // Programs are kept from the last release only, and data from every release.
  if (commit === previousRelease) {
    test('only the accepted breaks change the exports, commands, keys, routes and metrics', async () => {
      const service = pinned('service');
      const served = await serviceOf(build, restored(layouts.ensemble), Object.keys(service));
      const changes = [
        ...breakingChanges(pinned('surface'), surface),
        ...breakingChanges(service, served),
      ];
      const isAccepted = (change) => acceptedBreaks.some(({ rows }) => rows.test(change));
      expect(changes.filter((change) => !isAccepted(change))).toEqual([]);
      const isUsed = ({ rows }) => changes.some((change) => rows.test(change));
      expect(acceptedBreaks.filter((accepted) => !isUsed(accepted))).toEqual([]);
    });
  }

  if (!isFirst) {
    test('a backup file restores every znode and stat', async () => {
      const deployment = new Deployment(build.binary, layouts.restored);
      onTestFinished(() => deployment.dispose());
      const file = join(recording, 'backup.qsnap');
      const into = deployment.dataDirectory('restored');
      expect(await quoll(build, 'restore', file, '--into', into)).toMatchObject({ code: 0 });
      const [port] = await deployment.start();
      expect(await syncedTree(port)).toEqual(pinned('restored-tree'));
    });
  }

  if (layoutNames.includes('recipes')) {
    test('the recipes continue on their znodes, and a change stream resumes', async () => {
      const [port] = await restored(layouts.recipes).start();
      const [library, zk] = await connectWith(build, port);
      onTestFinished(() => zk.close());
      const stream = zk.changes('/streamed', { from: pinned('stream').position, as: 'string' });
      const { value } = await stream[Symbol.asyncIterator]().next();
      expect(value).toMatchObject({ type: 'dataChanged', data: 'after' });
      await continueRecipes(library, zk);
    });

    test('a subtree dump loads with its data and ACLs', async () => {
      const deployment = new Deployment(build.binary, layouts.standalone);
      onTestFinished(() => deployment.dispose());
      const [port] = await deployment.start();
      const load = ['load', join(recording, 'dump.json'), '--persist-ephemerals'];
      const connection = ['--server', `127.0.0.1:${port}`, '--auth', `digest:${owner}`];
      expect(await quoll(build, ...load, ...connection)).toMatchObject({ code: 0 });
      const contents = (tree) =>
        Object.entries(tree)
          .filter(([path]) => path.startsWith('/log'))
          .map(([path, { data, acl }]) => ({ path, data, acl }));
      expect(contents(await syncedTree(port))).toEqual(contents(pinned('recipes-tree')));
    });

    test.each(['archived', 'encrypted'])(
      '%s: the archive restores and continues',
      async (name) => {
        const source = restored([name]);
        const keyFile = source.archiveKeyFile(name);
        const archive = [
          source.archiveDirectory(name),
          ...(keyFile ? ['--key-file', keyFile] : []),
        ];
        async function restoredTree() {
          expect(await quoll(build, 'archive', 'verify', ...archive)).toMatchObject({ code: 0 });
          const copy = new Deployment(build.binary, layouts.restored);
          onTestFinished(() => copy.dispose());
          const into = ['--into', copy.dataDirectory('restored')];
          expect(await quoll(build, 'restore', ...archive, ...into)).toMatchObject({ code: 0 });
          const [port] = await copy.start();
          return syncedTree(port);
        }
        // A restore ends the sessions, which deletes /log/ephemeral and changes its parent's stat.
        const own = (tree) =>
          Object.entries(tree).filter(([path]) => /^\/log\/(?!ephemeral)/.test(path));
        expect(own(await restoredTree())).toEqual(own(pinned(`${name}-tree`)));

        const [port] = await source.start();
        await (await Connection.open(port)).create('/log/upgraded');
        await eventually(
          'the write is archived',
          async () => {
            const { stdout } = await quoll(build, 'log', ...archive, '--path', '/log/upgraded');
            return stdout.includes('/log/upgraded');
          },
          60_000,
          500,
        );
        await source.stop('SIGTERM');
        const paths = Object.keys(await restoredTree());
        expect(paths).toEqual(expect.arrayContaining(['/outage/private', '/log/upgraded']));
      },
      180_000,
    );
  }

  if (layoutNames.includes('tenants')) {
    test('a stored tenant policy is enforced, and its file applies with the same meaning', async () => {
      const [port] = await restored(layouts.tenants).start();
      await expectPolicyEnforced(port);
      const run = (...args) =>
        quoll(build, 'tenants', ...args, '--server', `127.0.0.1:${port}`, '--auth', SUPER_USER);
      const stored = JSON.parse((await run('show', '--json')).stdout);
      expect(await run('off')).toMatchObject({ code: 0 });
      const file = join(recording, 'policy.yaml');
      expect(await run('apply', file, '--yes')).toMatchObject({ code: 0 });
      expect(JSON.parse((await run('show', '--json')).stdout)).toEqual(stored);
      await expectPolicyEnforced(port);
    });

    test('an exact dump loads with its versions, times and sequence counters', async () => {
      const deployment = new Deployment(build.binary, layouts.standalone);
      onTestFinished(() => deployment.dispose());
      const [port] = await deployment.start();
      const load = ['load', join(recording, 'exact-dump.json'), '--persist-ephemerals', '--exact'];
      const connection = ['--server', `127.0.0.1:${port}`, '--auth', SUPER_USER];
      expect(await quoll(build, ...load, ...connection)).toMatchObject({ code: 0 });
      // Zxids and ephemeral owners belong to the ensemble, so a dump does not carry them.
      const contents = (tree) =>
        Object.entries(tree)
          .filter(([path]) => path.startsWith('/log'))
          .map(([path, { czxid, mzxid, pzxid, owner, ...rest }]) => ({ path, ...rest }))
          // A load starts the lifetime of a TTL znode again.
          .map((znode) => (znode.path.includes('/ttl-') ? { ...znode, mtime: 0 } : znode));
      expect(contents(await syncedTree(port))).toEqual(contents(pinned('tenants-tree')));
    });
  }

  if (layoutNames.includes('slowed')) {
    test('a stored slowFrom is kept, and the previous policy can be restored', async () => {
      const [port] = await restored(layouts.slowed).start();
      const run = (...args) =>
        quoll(build, 'tenants', ...args, '--server', `127.0.0.1:${port}`, '--auth', SUPER_USER);
      const shown = async (...args) => JSON.parse((await run('show', '--json', ...args)).stdout);
      const stored = await shown();
      const previous = await shown('--previous');
      const { slowFrom, ...limits } = stored.paths['/teams/shop'];
      expect(slowFrom).toBe(0.8);
      expect(previous).toEqual({ ...stored, paths: { ...stored.paths, '/teams/shop': limits } });
      expect(await run('rollback', '--yes')).toMatchObject({ code: 0 });
      expect(await shown()).toEqual(previous);
      const file = join(recording, 'slow-policy.yaml');
      expect(await run('apply', file, '--yes')).toMatchObject({ code: 0 });
      expect(await shown()).toEqual(stored);
      await expectPolicyEnforced(port);
    });
  }

  if (layoutNames.includes('shrunken')) {
    // The log alone would rebuild this tree, so it could hide a snapshot that no longer loads.
    test('the snapshot of a shrunken tree loads without the log that precedes it', async () => {
      const deployment = restored(layouts.shrunken);
      rmSync(join(deployment.dataDirectory('shrunken'), 'quoll/log/0000000000000000.qlog'));
      const [port] = await deployment.start();
      expect(await syncedTree(port)).toEqual(pinned('shrunken-tree'));
    });
  }

  if (storedReleases.indexOf(commit) >= storedReleases.indexOf('5398134a')) {
    test('the saved source of an undo restores its subtree', async () => {
      const [port] = await restored(layouts.standalone).start();
      const file = join(build.root, `${commit}.undo`);
      const packed = readFileSync(join(recording, 'saved.undo.br'));
      writeFileSync(file, brotliDecompressSync(packed));
      const undo = ['undo', undoneRoot, '--from', file, '--yes'];
      const connection = ['--server', `127.0.0.1:${port}`, '--auth', SUPER_USER];
      expect(await quoll(build, ...undo, ...connection)).toMatchObject({ code: 0 });
      expect(await undoneContents(port)).toEqual(pinned('undone').contents);
    });
  }

  if (storedReleases.indexOf(commit) >= storedReleases.indexOf('775882bf')) {
    test.each(['standalone', 'member-1', 'archived'])('%s has a segment of format 2', (name) => {
      const log = join(restored([name]).dataDirectory(name), 'quoll/log');
      const segments = readdirSync(log).filter((one) => one.endsWith('.qlog'));
      expect(segments.map((one) => readFileSync(join(log, one)).readUInt32BE(8))).toContain(2);
    });
  }

  if (storedReleases.indexOf(commit) >= storedReleases.indexOf('619147e6')) {
    test("an export's record is accepted by its own ensemble, and by no other", async () => {
      const from = ['--from', join(recording, 'export'), '--json'];
      const install = (name, ...args) =>
        quoll(build, 'install-export', restored([name]).dataDirectory(name), ...from, ...args);
      const zooKeeper = restored(['take-over-3']).dataDirectory('take-over-3');
      const other = await install('member-1', '--zookeeper-config', zooKeeper);
      expect(other).toMatchObject({ code: ExitCode.dataDirectory });
      expect(other.stderr + other.stdout).toContain('another ensemble');
      const own = await install('take-over-2');
      expect(own).toMatchObject({ code: 0 });
      const { ensemble, zxid, position } = JSON.parse(own.stdout);
      const record = readFileSync(join(recording, 'export/version-2/quoll-export'), 'utf8');
      const fields = `ensemble=${ensemble}\nposition=${position.join(' ')}\nzxid=${zxid}\n`;
      expect(record).toContain(fields);
    });
  }

  test.each(layoutNames)('%s: every znode, stat and session is kept', async (layout) => {
    const ports = await restored(layouts[layout]).start();
    const tree = { ...pinned(`${layout}-tree`) };
    // A survivor that was recorded before its peers became voters adds them at any moment. The test
    // without peers compares its stored configuration.
    if (layout === 'recovered') tree['/zookeeper/config'] = expect.anything();
    for (const port of ports) expect(await syncedTree(port)).toEqual(tree);
    for (const [root, session] of Object.entries(pinned(`${layout}-sessions`))) {
      await expectUsable(ports.at(-1), root, session);
    }
  });

  // In a running ensemble, catch-up from a peer would hide a directory that opened incomplete.
  const overlap = { concurrent: canOverlap };
  const members = layoutNames
    .filter((layout) => layouts[layout].length > 1)
    .flatMap((layout) => layouts[layout].map((name) => [name, layout]));
  test.for(members)('%s recovers without peers', overlap, async ([name, layout], context) => {
    const settings = { 'readonlymode.enabled': true };
    const [port] = await restored([name], context.onTestFinished).start({ settings, wait: false });
    const open = () => Connection.openReadOnly(port).catch(() => null);
    const client = await eventually('read-only mode', open, 120_000, 250);
    expect(await readTree(client)).toEqual(pinned(`${layout}-tree`));
  });

  test('expired TTL znodes and emptied containers are reaped', async () => {
    const settings = { 'znode.container.checkIntervalMs': 50 };
    const [port] = await restored(layouts.standalone).start({ settings });
    const client = await Connection.open(port);
    for (const root of Object.keys(pinned('standalone-sessions'))) {
      await client.delete(`${root}/container/child`);
      for (const path of [`${root}/ttl-short`, `${root}/container`]) {
        await eventually(`${path} is reaped`, async () => (await client.getData(path)) === null);
      }
      expect(await client.getData(`${root}/ttl-long`)).not.toBeNull();
    }
  });

  test('quoll check finds no corruption', async () => {
    const directory = restored(layouts.standalone).dataDirectory('standalone');
    expect(await quoll(build, 'check', directory)).toMatchObject({ code: 0 });
  });
});

test('exit codes keep their meaning', async () => {
  const listener = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => listener.close());
  await once(listener, 'listening');
  const taken = `127.0.0.1:${listener.address().port}`;
  const directory = join(build.root, 'exit-codes');
  const config = writeConfig(directory, await freePort(), {
    standaloneEnabled: false,
    electionPortBindRetry: 1,
    'server.1': `${taken}:${await freePort()}`,
  });
  writeFileSync(join(directory, 'data/myid'), '1\n');
  expect(await quoll(build, 'members', '--server', taken)).toMatchObject({ code: 1 });
  expect(await quoll(build, 'config', '--no-such-flag')).toMatchObject({ code: 2 });
  expect(await quoll(build, 'config', '--tick-time', 'soon')).toMatchObject({ code: 2 });
  expect(await quoll(build, 'check', join(directory, 'data'))).toMatchObject({ code: 3 });
  expect(await quoll(build, 'serve', config)).toMatchObject({ code: 14 });
  expect(ExitCode.diverged).toBe(20);
});

test('the surface may grow but not shrink', () => {
  const small = { a: { min: 1, max: 2, words: ['x'] } };
  const large = { a: { min: 0, max: 3, words: ['x', 'y'] }, b: {} };
  expect(breakingChanges(small, large)).toEqual([]);
  expect(breakingChanges(large, small)).toEqual([
    'a: min changed from 0 to 1',
    'a: max changed from 3 to 2',
    'a: words changed from x,y to x',
    'b was removed',
  ]);
});
