import { expect, it } from 'vitest';
import { ALL, EnsembleWithSpares } from './ensemble-with-spares.test-helper.ts';

const WARNING = 'a peer sent corrupt log entries';

const paxosOf = (site: EnsembleWithSpares, id: number) =>
  site.statuses.get(id)!.clients!.context.replica.paxos;

const withWrongPath = (body: Uint8Array) =>
  Buffer.from(Buffer.from(body).toString('latin1').replace('/right', '/wrong'), 'latin1');

it.each(['restarts', 'reconnects'])(
  "a follower that %s catches up although an entry is corrupt in the leader's memory",
  async (how) => {
    const site = await EnsembleWithSpares.formed(1);
    const leader = paxosOf(site, 1).leaderId!;
    const [absent = 0, other] = ALL.filter((id) => id !== leader);
    if (how === 'restarts') site.kill(absent);
    else site.network.links.split([`s${absent}`], [`s${leader}`, `s${other}`]);
    await site.wait(20);
    await site.create(leader, '/missed');
    await site.wait(1);
    const { log } = Reflect.get(paxosOf(site, leader), 'core');
    log.last.body = log.last.body.map((byte: number) => byte ^ 1);
    if (how === 'restarts') site.run([absent], ALL);
    else site.network.links.heal();
    await site.wait(20);
    expect(paxosOf(site, absent).decidedSlot).toBe(paxosOf(site, leader).decidedSlot);
    await site.logged(WARNING);
    site.kill(other!);
    await site.create(absent, '/later');
  },
);

it('followers report a corrupt undecided entry, and replace it once the leader stops', async () => {
  const site = await EnsembleWithSpares.formed(1);
  const leader = paxosOf(site, 1).leaderId!;
  const followers = ALL.filter((id) => id !== leader);
  const client = site.client(leader);
  await site.settle(client.exists('/data'));
  const { log, decided } = Reflect.get(paxosOf(site, leader), 'core');
  const append = log.append.bind(log);
  log.append = (entry: { body: Uint8Array }) =>
    append(Object.assign(entry, { body: withWrongPath(entry.body) }));
  client.create('/right').catch(() => {});
  await site.wait(5);
  expect(site.said.filter((line) => line.includes(WARNING))).toHaveLength(followers.length);
  for (const id of ALL) expect(paxosOf(site, id).decidedSlot).toBe(decided);
  site.kill(leader);
  await site.create(followers[0]!, '/later');
  site.run([leader], ALL);
  await site.wait(20);
  expect(await site.names(...ALL)).toEqual(ALL.map(() => 'data later'));
});
