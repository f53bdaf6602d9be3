import { expect, it } from 'vitest';
import { CONFLICTING } from '../../server/cluster/start-over.ts';
import { rescue } from '../../server/datadir/rescue.ts';
import { setAside } from '../../server/datadir/set-aside.ts';
import { Commands } from '../verdicts/commands.test-helper.ts';
import { Deployment } from '../verdicts/deployment.test-helper.ts';

const ALL = [1, 2, 3];

/**
 * Only server 3 has `/acknowledged`. It is cut off until the rolled-back server 1 and the lagging
 * server 2 have a leader. It then objects, and goes down before server 1 can compare their logs.
 */
async function lateObjection(...lines: string[]): Promise<Deployment> {
  const site = new Deployment(
    1,
    { voters: 3, observers: 0, lines: ['gossip.enabled=false', ...lines] },
    null,
  );
  const { links } = site.network;
  for (const id of ALL) site.restart(id);
  await site.create(1, '/data');
  await site.wait(1);
  links.setDistance(['s1', 's2'], ['s3'], 300);
  site.retire(2, 'kill');
  await site.wait(3);
  const old = site.server(1).disk.copy();
  // The objection needs a ballot above the one with which the near servers elect their leader.
  for (let elections = 0; elections < 2; elections++) {
    for (const id of [1, 3]) site.restart(id);
    await site.wait(4);
  }
  await site.create(1, '/acknowledged');
  await site.wait(2);
  site.retire(1, 'kill');
  site.server(1).mount(old);
  await site.wait(1);
  links.split(['s1', 's2'], ['s3']);
  for (const id of [1, 2]) site.restart(id);
  await site.create(1, '/later');
  links.heal();
  await site.until(() => site.statuses.get(1)?.ensemble?.isConnected(3) === true);
  site.retire(3, 'kill');
  return site;
}

async function findingsAfterRestart(site: Deployment) {
  await site.wait(1);
  site.restart(3);
  await site.wait(12);
  const { findings } = await new Commands(site).status();
  expect(site.serving()).toEqual([]);
  expect(findings[0]?.message).toContain('a rollback was noticed only after an election');
  expect(findings.map(({ advice }) => advice).join()).not.toContain('on a running survivor');
  return findings;
}

async function moveDirectory(site: Deployment, id: number, from: string, to: string) {
  const server = site.server(id);
  const disk = server.disk.copy();
  disk.schedule = queueMicrotask;
  for (const path of disk.paths().filter((one) => one.startsWith(`${from}/`))) {
    const target = path.replace(from, to);
    await disk.makeDirectory(target.slice(0, target.lastIndexOf('/')));
    await disk.rename(path, target);
  }
  server.mount(disk);
}

it.each([true, false])('the advice keeps set-aside writes (autoReplace=%s)', async (isOn) => {
  const site = await lateObjection(`quoll.autoReplace=${isOn}`);
  const far = site.server(3);
  await site.settle(setAside(site.io(far), far.config, { reason: CONFLICTING }));
  if (!isOn) {
    // The rolled-back leader has not withdrawn yet, so the emptied voter exits.
    site.restart(3);
    expect(await site.errorOf(3)).toContain('Keep DATADIR/quoll/set-aside/1');
    await site.wait(12);
    const [outage] = (await new Commands(site).status()).findings;
    expect(outage?.advice).toMatch(/^Start all voters.*has just set its data aside/);
  }
  const findings = await findingsAfterRestart(site);
  expect(findings[0]?.advice).toContain(
    '"quoll recover DATADIR/quoll/set-aside/1 --into NEW" on server 3',
  );
  expect(findings.find(({ reason }) => reason === 'set-aside-without-leader')).toMatchObject({
    machine: 3,
    message: expect.stringContaining('set-aside/1'),
  });

  for (const id of ALL) site.retire(id, 'kill');
  const from = { dataDir: '/data/quoll/set-aside/1' };
  await site.settle(rescue({ ...site.io(far), from, into: '/new' }));
  for (const id of ALL) {
    for (const parent of ['/data', '/log'])
      await moveDirectory(site, id, `${parent}/quoll`, `/kept${parent}`);
  }
  await moveDirectory(site, 3, '/new/quoll', '/data/quoll');
  for (const id of ALL) site.restart(id);
  await site.untilVoters(3, 3);
  expect(await site.names(...ALL)).toEqual(Array(3).fill('acknowledged data'));
});

it('without autoReplace, the emptied voter exits once there is a leader, and names its data', async () => {
  const lines = ['gossip.enabled=false', 'quoll.autoReplace=false'];
  const site = new Deployment(1, { voters: 3, observers: 0, lines }, null);
  for (const id of ALL) site.restart(id);
  await site.create(1, '/data');
  await site.wait(1);
  for (const id of [2, 3]) site.retire(id, 'kill');
  await site.wait(12);
  const emptied = site.server(3);
  await site.settle(setAside(site.io(emptied), emptied.config, { reason: CONFLICTING }));
  site.restart(3);
  await site.wait(12);
  expect(JSON.stringify(await new Commands(site).status())).toContain('set-aside-without-leader');
  site.restart(2);
  expect(await site.errorOf(3)).toMatch(/set-aside\/1.*"quoll status".*"quoll replace 3"/);
});

it('the advice keeps the acknowledged writes of a voter that still has its log', async () => {
  const site = await lateObjection();
  const findings = await findingsAfterRestart(site);
  expect(findings[0]?.advice).toContain('"quoll recover --keep this" on server 3');
  expect(site.statuses.get(1)?.diagnosis()?.servers).toEqual([3]);

  await site.recover(3, 'this');
  await site.wait(8);
  const next = await new Commands(site).status();
  expect(next.findings.map(({ advice }) => advice).join()).toContain('"quoll resolve --keep new"');
  await site.ask(3, { command: 'resolve', keep: 'new' });
  await site.untilVoters(3, 3);
  expect(await site.names(...ALL)).toEqual(Array(3).fill('acknowledged data'));
});
