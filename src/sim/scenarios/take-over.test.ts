import { describe, expect, it } from 'vitest';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { requestCutover } from '../../server/runtime/seed/preload.ts';
import { fencePath, readFence } from '../../server/storage/directory/zookeeper-fence.ts';
import { CLIENT_PORT } from '../config.ts';
import type { SimServer } from '../server.ts';
import { crashPoints, HTTP_OPENED, Migration } from './migration.test-helper.ts';
import { runTakeOver } from './take-over.test-helper.ts';

const EPOCH = 2 ** 32;
const ALL = ['early', 'late', 'lock'];

function begin() {
  const history = new TransactionLogBuilder();
  const session = history.openSession(40_000);
  history.create('/app');
  history.create('/app/lock', '', { owner: session });
  history.create('/app/early');
  return { history, session };
}

const { history, session } = begin();
const lagging = history.files();
history.newEpoch();
history.create('/app/late');
const newest = history.files();
// A deposed leader has the longest log, with proposals that the ensemble dropped.
const fork = begin().history;
for (const name of ['a', 'b', 'c']) fork.create(`/app/dropped-${name}`);
const deposed = fork.files();

async function expectTakenOver(migration: Migration, children = ALL) {
  expect(await migration.children('/app')).toEqual(migration.servers.map(() => children));
  expect(await migration.resume(1, session, history.zxid)).toBe('resumed');
  expect([...migration.errors]).toEqual([]);
}

const fenceOf = (migration: Migration, server: SimServer) =>
  migration.settle(readFence(migration.io(server).disk, '/data'));

function loseQuollData(server: SimServer) {
  server.kill();
  for (const path of server.disk.paths()) if (path.includes('/quoll/')) server.disk.loseEntry(path);
}

describe('a take-over', () => {
  it('serves the newest directory everywhere, above every accepted epoch', async () => {
    const files = [deposed, { ...lagging, acceptedEpoch: Buffer.from('9') }, newest, lagging];
    const migration = await new Migration({ observers: 1 }).install(...files);
    migration.start();
    await expectTakenOver(migration);
    expect(migration.count("backups of ZooKeeper's files")).toBe(migration.servers.length);
    expect(await migration.resume(2, session, 9 * EPOCH)).toBe('resumed');
    for (const [i, server] of migration.servers.entries()) {
      expect(await fenceOf(migration, server)).toBe('complete');
      for (const [name, bytes] of Object.entries(files[i] ?? {}))
        expect([...server.disk.contentOf(`/data/version-2/${name}`)]).toEqual([...bytes]);
    }
  });

  it('is not repeated after a restart or the loss of Quoll data', async () => {
    const migration = await new Migration().install(newest, newest, null);
    migration.start();
    await expectTakenOver(migration);
    await migration.settle(migration.client(1).create('/app/new'));
    for (const server of migration.servers) server.powerOff();
    loseQuollData(migration.servers[0]);
    migration.start();
    await expectTakenOver(migration, [...ALL, 'new']);
    migration.servers.forEach(loseQuollData);
    migration.start();
    await migration.logged('no voter has it now');
  });

  it('waits for every voter, even with majority bootstrap', async () => {
    const lines = ['quoll.takeOver=true', 'quoll.bootstrap=majority'];
    const migration = await new Migration({ lines }).install(lagging, lagging, newest);
    for (const server of migration.servers.slice(0, 2)) server.start();
    await migration.world.run(6_000_000);
    migration.start();
    await expectTakenOver(migration);
  });

  it.each([
    ['fewer than a quorum', [null, null, newest]],
    [
      'the highest epoch lacks the highest zxid',
      [{ ...lagging, currentEpoch: Buffer.from('3') }, newest, newest],
    ],
  ])('is blocked if %s', async (reason, files) => {
    const migration = await new Migration().install(...files);
    migration.start();
    await migration.logged(reason);
    await migration.world.run(4_000_000);
    expect(migration.servers.some((server) => server.isServing)).toBe(false);
  });

  it('needs the flag, and leaves corrupt files unfenced', async () => {
    const corrupt = { ...newest, 'log.100000001': history.log().fill(7, 40, 44) };
    for (const [options, files, error] of [
      [{ lines: [] }, newest, '--take-over'],
      [{}, corrupt, 'log.100000001, byte 16'],
      [{}, { ...lagging, 'snapshot.100000002': history.snapshot() }, 'but the log ends at'],
      [
        { lines: ['quoll.takeOver=true', 'dataLogDir=/unmounted'] },
        { 'snapshot.0': history.snapshot(0) },
        'transaction log is missing',
      ],
    ] as const) {
      const migration = await new Migration(options).install(files);
      const before = migration.servers[0].disk.paths();
      migration.start();
      expect(await migration.errorOf(1)).toContain(error);
      expect(migration.servers[0].disk.paths()).toEqual(before);
    }
  });

  it("warns about ZooKeeper's files only while they are not fenced", async () => {
    const migration = await new Migration({ voters: 1 }).install(newest);
    const [server] = migration.servers;
    migration.start();
    await expectTakenOver(migration);
    expect(migration.count('ignoring stray data')).toBe(0);
    server.kill();
    await migration.settle(writeFiles(migration.io(server).disk, '/data', newest));
    server.disk.loseEntry(fencePath('/data'));
    for (const name of Object.keys(newest)) server.disk.loseEntry(`/data/version-2/${name}`);
    migration.start();
    await migration.logged('ignoring stray data');
    await expectTakenOver(migration);
  });

  it("opens the HTTP ports once, before it loads ZooKeeper's files", async () => {
    const migration = await new Migration({ voters: 1 }).install(newest);
    migration.start();
    await migration.logged(HTTP_OPENED);
    expect(migration.count('loaded and fenced')).toBe(0);
    await expectTakenOver(migration);
    expect(migration.count(HTTP_OPENED)).toBe(1);
  });

  it('does not serve again once ZooKeeper may have run, or without its data', async () => {
    for (const [change, error] of [
      [(server: SimServer) => server.disk.loseEntry(fencePath('/data')), 'either may be newer'],
      [loseQuollData, 'now missing'],
    ] as const) {
      const migration = await new Migration({ voters: 1 }).install(newest);
      migration.start();
      await expectTakenOver(migration);
      migration.servers[0].kill();
      change(migration.servers[0]);
      migration.start();
      expect(await migration.errorOf(1)).toContain(error);
    }
  });

  it.each([
    ['a standalone server', [newest]],
    ['the voter with the newest data', [newest, lagging, deposed]],
    ['another voter', [deposed, newest, lagging]],
  ])('survives a power failure at any disk operation of %s', async (_, files) => {
    for (const operation of crashPoints()) {
      const migration = await new Migration({ seed: operation, voters: files.length }).install(
        ...files,
      );
      const hasCrashed = await migration.crashAt(migration.servers[0], operation);
      await expectTakenOver(migration);
      if (!hasCrashed) break;
    }
  });

  it('loses nothing while servers fail at random', async () => {
    for (let seed = 1; seed <= fuzzCount(40); seed++) {
      const migration = new Migration({ seed, voters: seed % 2 === 0 ? 5 : 3 });
      const { world, servers } = migration;
      const best = world.prng.pick(servers);
      await migration.install(
        ...servers.map((one) =>
          one === best ? newest : world.prng.pick([lagging, deposed, newest]),
        ),
      );
      for (let fault = 0; fault < 12; fault++) {
        migration.start();
        await world.run(world.prng.below(150_000));
        const victim = world.prng.pick(servers);
        const kind = world.prng.pick(['kill', 'powerOff', 'pause'] as const);
        victim[kind]();
        await world.run(world.prng.below(kind === 'pause' ? 2_500_000 : 100_000));
        victim.resume();
        expect([...migration.errors]).toEqual([]);
      }
      migration.start();
      await expectTakenOver(migration);
    }
  });
});

describe('a preloaded take-over', () => {
  const lines = ['quoll.takeOver=preload'];
  const early = history.files({ snapshotAt: EPOCH + 2, upTo: EPOCH + 3 });
  const FETCH = 'receiving snapshot';

  it.each([
    ['sends no snapshot to lagging voters and observers', [early, newest, lagging, early], 0],
    ['sends a snapshot only to a deposed leader', [deposed, newest, lagging, lagging], 1],
  ])('%s', async (_, files, fetches) => {
    const migration = new Migration({ observers: 1, lines });
    await migration.install(early, early, early, early);
    await migration.preload();
    await migration.install(...files);
    await migration.cutOver();
    await expectTakenOver(migration);
    expect(migration.count(FETCH)).toBe(fetches);
    for (const server of migration.servers) server.powerOff();
    migration.start();
    await expectTakenOver(migration);
    expect(migration.count(FETCH)).toBe(fetches);
  });

  it.each([
    ['a standalone server', [newest]],
    ['the voter with the newest data', [newest, lagging, deposed]],
    ['a lagging voter', [lagging, newest, lagging]],
  ])('survives a power failure at any disk operation of %s', async (_, files) => {
    for (const operation of crashPoints()) {
      const migration = new Migration({ seed: operation, voters: files.length, lines });
      const [server] = migration.servers;
      await migration.install(...files.map(() => early));
      await migration.preload();
      await migration.install(...files);
      await migration.cutOver();
      const hasCrashed = await migration.crashAt(server, operation);
      await migration.cutOver();
      await expectTakenOver(migration);
      expect(server.disk.paths()).not.toContain('/data/quoll/preloaded-snapshot');
      if (!hasCrashed) break;
    }
  });

  it('survives a power failure at any disk operation before the cutover', async () => {
    for (const operation of crashPoints(1)) {
      const migration = new Migration({ seed: operation, voters: 1, lines });
      const [server] = migration.servers;
      await migration.install(early);
      const isReady = () => migration.count('preloaded: run') > 0;
      const hasCrashed = await migration.crashAt(server, operation, isReady);
      await migration.preload();
      expect(await fenceOf(migration, server)).toBeNull();
      await migration.install(newest);
      await migration.cutOver();
      await expectTakenOver(migration);
      if (!hasCrashed) break;
    }
  });

  it('leaves scarce disk space to ZooKeeper', async () => {
    const migration = await new Migration({ lines }).install(newest, lagging, lagging);
    const { disk } = migration.servers[0];
    disk.capacityBytes = 100 * 2 ** 20;
    await migration.preload();
    expect(disk.paths()).not.toContain('/data/quoll/preloaded-snapshot');
    await migration.cutOver();
    await expectTakenOver(migration);
    expect([migration.count('low disk space'), migration.count(FETCH)]).toEqual([1, 2]);
  });

  it('gives all servers the same tree from different files, while servers fail', async () => {
    for (let seed = 1; seed <= fuzzCount(40); seed++)
      await expect(runTakeOver(seed), `seed ${seed}`).resolves.toBeUndefined();
  });
});

describe('a running ZooKeeper', () => {
  const listen = (migration: Migration) =>
    migration.settle(
      migration
        .machine(migration.servers[0].host)
        .network.listen({ host: undefined, port: CLIENT_PORT, backlog: undefined }, () => null),
    );

  it('is not fenced', async () => {
    const migration = await new Migration().install(newest);
    await listen(migration);
    migration.start();
    expect(await migration.errorOf(1)).toContain('ZooKeeper seems to be running');
    expect(await fenceOf(migration, migration.servers[0])).toBeNull();
  });

  it.each([
    ['a voter, from the start', 1, false],
    ['an observer', 4, false],
    ['a voter, since it was fenced', 1, true],
  ])('is not taken over while it has its newest log open: %s', async (_, id, isLate) => {
    const files = { ...lagging, 'log.200000001': history.log(2 * EPOCH) };
    const migration = await new Migration({ observers: 1 }).install(files, null, null, files);
    const server = migration.servers[id - 1] as SimServer;
    const isFenced = () => server.disk.paths().includes(fencePath('/data'));
    migration.writersOf = (path) =>
      path.endsWith('log.200000001') && isFenced() === isLate ? 'open' : 'closed';
    server.start();
    expect(await migration.errorOf(id)).toMatch(/seems to be running.*log.200000001 open/);
    expect(isFenced()).toBe(false);
  });

  it('may close its log shortly after its port', async () => {
    const migration = await new Migration({ voters: 1 }).install(newest);
    let probes = 0;
    migration.writersOf = () => (++probes < 10 ? 'open' : 'closed');
    migration.start();
    await expectTakenOver(migration);
  });

  it('is assumed to have stopped if the writers of its log are unknown', async () => {
    const migration = await new Migration({ voters: 1 }).install(newest);
    migration.writersOf = () => ({ unknown: 'no leases' });
    migration.start();
    await expectTakenOver(migration);
    expect(migration.count("cannot check whether ZooKeeper's log is open")).toBe(1);
  });

  it('delays a cutover while it has its log open', async () => {
    const migration = new Migration({ voters: 1, lines: ['quoll.takeOver=preload'] });
    await migration.install(lagging);
    migration.writersOf = () => 'open';
    await migration.cutOver();
    await migration.world.run(10_000_000);
    expect(migration.count('waiting for another process')).toBe(1);
    expect(await fenceOf(migration, migration.servers[0])).toBeNull();
    await migration.install(newest);
    migration.writersOf = () => 'closed';
    await expectTakenOver(migration);
  });

  it.each([
    ['the same log', newest],
    ['a new log', { 'log.200000001': history.log(2 * EPOCH) }],
  ])('loses no write that it adds to %s while Quoll waits for its peers', async (_, files) => {
    const migration = await new Migration().install(lagging, lagging, lagging);
    for (const server of migration.servers.slice(1)) server.start();
    // Between two polls: a server that exits would interrupt the installation.
    await migration.world.run(2_100_000);
    await migration.install(null, files, files);
    migration.servers[0].start();
    for (const id of [2, 3]) expect(await migration.errorOf(id)).toContain('still growing');
    await migration.world.run(3_000_000);
    expect(migration.statuses.get(1)?.serving()).toBe(false);
    loseQuollData(migration.servers[0]);
    migration.start();
    await expectTakenOver(migration);
  });

  it('keeps voters whose log grew while they were down out of the ensemble', async () => {
    const migration = await new Migration().install(lagging, lagging, lagging);
    migration.start();
    await migration.logged('creating the ensemble');
    for (const server of migration.servers.slice(1)) server.kill();
    await migration.install(null, newest, newest);
    await migration.world.run(1_000_000);
    migration.start();
    for (const id of [2, 3]) expect(await migration.errorOf(id)).toContain('already belongs');
  });

  it.each([
    ['the same log', 1],
    ['a new log', 5],
  ])('stops the server when a client writes to %s after the take-over', async (_, first) => {
    const later = begin().history;
    const migration = await new Migration({ voters: 1 }).install(lagging);
    const [server] = migration.servers;
    const write = () => migration.install({ [`log.10000000${first}`]: later.log(EPOCH + first) });
    const restart = () => {
      server.kill();
      migration.start();
    };
    const expectServing = async (isDetected: boolean) => {
      expect(await migration.children('/app')).toEqual([['early', 'lock']]);
      expect(migration.statuses.get(1)?.lateWrites?.isDetected).toBe(isDetected);
      const reasons = migration.statuses
        .get(1)
        ?.service()
        .reasons.map(({ code }) => code);
      expect(reasons?.includes('zookeeper-has-run')).toBe(isDetected);
    };
    migration.start();
    await migration.world.run(5_000_000);
    await expectServing(false);
    later.closeSession(session);
    await write();
    await migration.logged('ZooKeeper has run since');
    restart();
    await expectServing(true);
    later.create('/app/lost');
    await write();
    const refusal = /split brain.*--since 0x100000005.*zookeeper-end/s;
    expect(await migration.errorOf(1)).toMatch(refusal);
    restart();
    expect(await migration.errorOf(1)).toMatch(refusal);
    server.disk.loseEntry('/data/quoll/zookeeper-end');
    migration.start();
    await expectServing(false);
  });

  it('is followed through a restart, and taken over only after a cutover', async () => {
    const migration = await new Migration({ voters: 1, lines: ['quoll.takeOver=preload'] }).install(
      deposed,
    );
    const [server] = migration.servers;
    await expect(requestCutover(server.disk, '/data')).rejects.toThrow('no server is preloading');
    migration.start();
    await migration.logged('preloaded');
    await migration.world.run(2_000_000);
    const zooKeeper = await listen(migration);
    await migration.settle(requestCutover(server.disk, '/data'));
    await migration.install(newest);
    await migration.world.run(2_000_000);
    expect(await fenceOf(migration, server)).toBeNull();
    expect(migration.count(HTTP_OPENED)).toBe(0);
    await migration.settle(zooKeeper.close());
    await expectTakenOver(migration);
  });
});
