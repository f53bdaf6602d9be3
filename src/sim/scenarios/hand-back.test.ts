import { describe, expect, it } from 'vitest';
import { fuzzCount, sampleOf } from '../../common/base/runs.test-helper.ts';
import { exportZooKeeper } from '../../server/datadir/zookeeper/export.ts';
import { installExport } from '../../server/runtime/seed/install-export.ts';
import { isFenced } from '../checkers/hand-back.ts';
import { KEY_FILE, SUPER_AUTH, serverLine } from '../config.ts';
import { FAULTS, HandBackSite, runWithFault, STEPS } from './hand-back.test-helper.ts';
import { crashPoints } from './migration.test-helper.ts';

const EXPORT = '/data/quoll/hand-back';
const MARKER = '/data/quoll/exported';

async function obstaclesOf(site: HandBackSite) {
  const { machines, obstacles, isReady } = await site.check();
  const all = [
    ...machines.flatMap(({ serverId, obstacles }) => obstacles.map((one) => `${serverId} ${one}`)),
    ...obstacles,
  ];
  expect(isReady).toBe(all.length === 0);
  return all;
}

function superClient(site: HandBackSite) {
  const client = site.client(1);
  void client.addAuth('digest', SUPER_AUTH);
  return client;
}

describe('the dry run', () => {
  it('asks every member, and changes nothing', async () => {
    const site = await HandBackSite.create({ observers: 1, lines: ['extendedTypesEnabled=true'] });
    await site.settle(site.client(1).create('/ttl', '', { ttlMs: 60_000 }));
    await site.wait(1);
    const before = site.servers.map(({ disk }) => disk.paths());
    expect(await site.check(4)).toMatchObject({
      isReady: true,
      machines: [true, true, true, false].map((isVoter) => ({ isVoter, installs: true })),
      survey: {
        sessions: 1,
        resumableSessions: 0,
        requiredFlags: ['-Dzookeeper.extendedTypesEnabled=true'],
        oldestZooKeeper: '3.5.5',
      },
    });
    expect(site.servers.map(({ disk }) => disk.paths())).toEqual(before);
    expect(site.count('hand-back')).toBe(0);
  });

  it('says what would refuse on which machine, and so does the real run', async () => {
    const site = await HandBackSite.create({ observers: 1 });
    site.server(4).kill();
    const { disk } = site.server(2);
    disk.capacityBytes = disk.usedBytes() + 100;
    expect(await obstaclesOf(site)).toEqual([
      expect.stringMatching(/^2 \/data has .* free, and needs about/),
      '4 does not answer; start it, or pass --down 4',
    ]);
    await expect(site.settle(site.begin())).rejects.toThrow('has changed since the check');
    expect(site.count('hand-back')).toBe(0);
  });

  it('lets the server do other work while it looks at the tree', async () => {
    const site = await HandBackSite.create({ voters: 1, znodes: 8_000 });
    const { state, clock } = site.server(1).status.instance.replica;
    const { dataLength } = state.tree;
    const visits = { inTurn: 0, most: 0 };
    state.tree.dataLength = (row: number) => {
      if (visits.inTurn++ === 0) clock.afterTurn(() => (visits.inTurn = 0));
      visits.most = Math.max(visits.most, visits.inTurn);
      return dataLength.call(state.tree, row);
    };
    expect((await site.check()).survey.znodes).toBeGreaterThan(8_000);
    expect(visits.most).toBeGreaterThan(0);
    expect(visits.most).toBeLessThan(8_000);
  });

  it('is not ready while the servers have different data', async () => {
    const site = await HandBackSite.create();
    site.leader.status.instance.replica.digests.setDisputed(1);
    expect(await obstaclesOf(site)).toEqual([expect.stringContaining('have different data')]);
  });

  it('refuses a member that is named as down but runs, or is no member', async () => {
    const site = await HandBackSite.create();
    site.down = [3, 7];
    // Only server 2 can see it.
    site.network.links.split(['s1'], ['s3']);
    await site.wait(5);
    expect(await obstaclesOf(site)).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^3 is named as down, but is running/),
        '--down names server 7, which is not a member',
      ]),
    );
  });

  it('needs the super user or the local user, like every request about a hand-back', async () => {
    const site = await HandBackSite.create();
    for (const command of [
      'check-hand-back',
      'hand-back',
      'hand-back-progress',
      'cancel-hand-back',
    ]) {
      const request = { command, down: [], dropPolicy: false, confirmed: 1 } as never;
      await expect(site.settle(site.send(1, request, []))).rejects.toThrow('only the super user');
    }
    const malformed = { command: 'hand-back', down: ['../x'] } as never;
    await expect(site.settle(site.send(1, malformed))).rejects.toThrow('whole numbers');
  });
});

describe('a hand-back', () => {
  it('of 1,000 znodes ends within three seconds of the last write', async () => {
    const site = await HandBackSite.create({ znodes: 1_000, observers: 1 });
    site.startWriting();
    await site.wait(0.1);
    await site.settle(site.begin());
    await site.complete();
    const pauseMs = (site.lastExitAtUs - site.lastWriteAtUs) / 1_000;
    console.log(`from the last write to the last exit: ${pauseMs} ms of simulated time`);
    expect(pauseMs).toBeLessThan(3_000);
    expect([...site.errors.values()]).toEqual(['null', 'null', 'null', 'null']);
    expect(site.progress?.reports.map(({ result }) => result?.isInstalled)).toEqual(
      Array(4).fill(true),
    );
    site.start();
    expect(await site.errorOf(1)).toMatch('the data was exported to ZooKeeper');
  });

  it('works on a standalone server', async () => {
    const site = await HandBackSite.create({ voters: 1 });
    site.acknowledged.push(await site.settle(site.client(1).create('/app/last')));
    await site.settle(site.begin());
    await site.complete();
  });

  it('works with encrypted peers that are 300 ms away, and a slow disk', async () => {
    const site = await HandBackSite.create({
      lines: [`gossip.keyFile=${KEY_FILE}`, 'syncLimit=20'],
    });
    site.network.links.setDistance(['s1'], ['s2', 's3'], 300);
    site.server(2).speed.slowness = 100;
    await site.untilReady();
    site.startWriting();
    await site.settle(site.begin());
    await site.until(() => site.count('exporting') > 0, 10);
    site.stopWriting();
    await site.complete(30);
  });

  it('leaves the export on a server without a fence, for install-export', async () => {
    const site = await HandBackSite.create();
    const moved = site.server(3);
    site.withoutFence.push(moved);
    for (const path of moved.disk.paths().filter((one) => one.startsWith('/data/version-2/')))
      moved.disk.loseEntry(path);
    expect((await site.check()).machines.map(({ installs }) => installs)).toEqual([
      true,
      true,
      false,
    ]);
    await site.settle(site.begin());
    await site.complete();
    expect(moved.disk.paths().filter((one) => one.startsWith('/data/version-2/'))).toEqual([]);
    const places = { from: EXPORT, quoll: { dataDir: '/data' }, zooKeeper: { dataDir: '/zk' } };
    await installExport({ ...site.io(moved), ...places, force: false, beforeWrite() {} });
  });

  it('is abandoned if a server cannot export, and leaves no export', async () => {
    const site = await HandBackSite.create();
    const { disk } = site.server(2);
    site.when('s2 logs info: hand-back: exporting', () => {
      disk.capacityBytes = disk.usedBytes();
    });
    site.when('s2 logs warn: hand-back: abandoned', () => {
      disk.capacityBytes = Infinity;
    });
    await site.settle(site.begin());
    await site.until(() => site.count('abandoned') === 3 && site.isServing, 2);
    await site.wait(0.1);
    expect(site.progress?.reports[0]?.failure).toMatch(/^server 2 could not export: .*ENOSPC/);
    for (const { disk } of site.servers)
      expect(disk.paths().filter((path) => path.startsWith(`${EXPORT}/version-2`))).toEqual([]);
  });

  it('is abandoned if a server has another tree at the same position', async () => {
    const site = await HandBackSite.create();
    await site.settle(site.client(2).create('/app/last', 'acknowledged'));
    // As faulty memory would, between two comparisons of the digests. The shutdown stores it.
    site.compare = () => {};
    const diverged = site.server(2);
    const { tree } = diverged.status.instance.replica.state;
    tree.setData(tree.find(Buffer.from('/app/last'), 0, 9), Buffer.from('lost'), 0, 4);
    diverged.shutDown();
    await site.until(() => diverged.process === null);
    diverged.start();
    await site.untilReady();
    await site.settle(site.begin());
    await site.until(() => site.isHandedBack || (site.count('abandoned') >= 3 && site.isServing));
    expect(site.servers.every(isFenced)).toBe(true);
    expect(site.count('the exports differ')).toBe(3);
  });

  it('stops no server if the logs do not become level', async () => {
    const site = await HandBackSite.create({ observers: 1 });
    const { name } = site.leader;
    site.startWriting();
    site.network.links.change([name], ['s4'], { isCut: true });
    await site.wait(0.05);
    await site.settle(site.begin(name === 's1' ? 2 : 1));
    await site.until(() => site.count('abandoned') > 0, 5);
    const count = site.acknowledged.length;
    await site.until(() => site.acknowledged.length > count, 0.1);
    expect(site.count('stopping the replica')).toBe(0);
  });

  it.each([1, 2, 3])('lets at most one of two runs through (seed %i)', async (seed) => {
    const site = await HandBackSite.create({ seed });
    site.begin(1).catch(() => {});
    await site.wait((seed - 1) * 0.004);
    site.begin(2).catch(() => {});
    await site.wait(0.1);
    await site.until(() => site.isHandedBack || site.isServing, 1);
    if (!site.isHandedBack) await site.settle(site.begin(3));
    await site.complete();
  });

  it.each([
    ['before', 'abandoned'],
    ['after', 'complete'],
  ])('with a reconfig %s the hold is %s', async (order, outcome) => {
    const site = await HandBackSite.create({ observers: 1 });
    const client = superClient(site);
    await site.settle(client.sync('/'));
    let isAcknowledged = false;
    const reconfig = () =>
      void client.reconfig({ joining: [`server.4=${serverLine(4, 'participant')}`] }).then(
        () => (isAcknowledged = true),
        () => {},
      );
    await site.settle(site.begin());
    if (order === 'before') reconfig();
    else site.when(`${site.leader.name} logs info: hand-back: holding`, reconfig);
    await site.wait(2);
    expect(site.count(`hand-back: ${outcome}`)).toBeGreaterThan(0);
    expect([site.isHandedBack, site.isServing]).toEqual([!isAcknowledged, isAcknowledged]);
  });

  it('survives a power failure at each operation of a disk', async () => {
    for (const operation of crashPoints(23)) {
      const site = await HandBackSite.create({ seed: operation });
      site.acknowledged.push(await site.settle(site.client(1).create('/app/last')));
      const victim = site.server(2);
      const { disk } = victim;
      disk.crashAt = disk.operations + operation;
      site.begin().catch(() => {});
      await site.until(() => victim.process === null || disk.crashed);
      if (site.errors.get(2) === 'null') return;
      victim.powerOff();
      victim.start();
      await site.wait(3);
      await site.until(() => site.isHandedBack || site.isServing);
      await site.checkCopies();
    }
  });
});

describe('a participant that has committed', () => {
  /** Server 3 has sent its report, and loses its power before it has committed. */
  async function committedWithoutThird() {
    const site = await HandBackSite.create();
    const third = site.server(3);
    site.when('s3 logs info: hand-back: exported', () => {
      third.speed.slowness = 10_000;
    });
    await site.settle(site.begin());
    await site.until(() => site.count('hand-back: committed') === 2);
    third.powerOff();
    third.speed.slowness = 1;
    return site;
  }

  it('waits through timeouts, restarts and --cancel, until the missing one abandons', async () => {
    const site = await committedWithoutThird();
    site.server(1).powerOff();
    site.server(1).start();
    await site.wait(25);
    await site.settle(site.send(1, { command: 'cancel-hand-back' }));
    await site.wait(1);
    expect(await site.settle(site.send(1, { command: 'hand-back-progress' }))).toMatchObject({
      reports: [{ step: 'committed' }, { step: 'committed' }, { step: 'exported' }],
      unreachable: [3],
    });
    expect(site.server(1).status.service().reasons[0].code).toBe('handing-back');
    await expect(site.check()).rejects.toThrow('a hand-back is in progress');
    // It answers also after a further restart, when only its disk knows the run.
    site.isolate(site.server(3));
    site.server(3).start();
    await site.logged('s3 logs warn: hand-back: abandoned');
    site.server(3).powerOff();
    site.server(3).start();
    site.network.links.heal();
    await site.until(() => site.isServing);
    expect(site.servers.every(isFenced)).toBe(true);
  });

  it('does not take a peer that knows nothing of the run for one that has abandoned it', async () => {
    const site = await committedWithoutThird();
    // As after a rollback to 0.11.0, whose error names this file.
    site.server(3).disk.loseEntry(MARKER);
    site.server(3).start();
    await site.wait(5);
    expect(site.count('abandoned')).toBe(0);
    expect(site.leader).toBeUndefined();
  });

  it('and one that has not both stay stopped once "quoll export" has run on them', async () => {
    const site = await committedWithoutThird();
    for (const server of site.servers) {
      server.kill();
      await exportZooKeeper({ ...site.io(server), from: { dataDir: '/data' }, into: '/export' });
    }
    site.start();
    for (const { id } of site.servers) expect(await site.errorOf(id)).toMatch('was exported');
  });
});

const AT_EVERY_STEP = ['crash', 'partition', 'change of leader'];

describe.each(Object.keys(FAULTS))('with a %s', (fault) => {
  const count = fuzzCount(1);
  // The other faults get a sample, which begins just before the commitment.
  const sample = [...STEPS.slice(3), ...STEPS.slice(0, 3)].slice(0, sampleOf(STEPS.length));
  const steps = AT_EVERY_STEP.includes(fault) ? STEPS : sample;
  it.each(steps)('at "%s", the run ends alike everywhere and keeps every write', async (step) => {
    const first = 1 + STEPS.indexOf(step) + Object.keys(FAULTS).indexOf(fault);
    for (let seed = first; seed < first + count; seed++) {
      const isComplete = await runWithFault(seed, step, fault);
      if (STEPS.indexOf(step) > STEPS.indexOf('committed')) expect(isComplete).toBe(true);
    }
  });
});
