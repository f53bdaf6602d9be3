import { expect, it } from 'vitest';
import { ALL, EnsembleWithSpares } from './ensemble-with-spares.test-helper.ts';

it.each(['restarts', 'reconnects'])(
  "a follower that %s catches up although an entry is corrupt in the leader's memory",
  async (how) => {
    const site = await EnsembleWithSpares.formed(1);
    const paxosOf = (id: number) => site.statuses.get(id)!.clients!.context.replica.paxos;
    const leader = paxosOf(1).leaderId!;
    const [absent = 0, other] = ALL.filter((id) => id !== leader);
    if (how === 'restarts') site.kill(absent);
    else site.network.links.split([`s${absent}`], [`s${leader}`, `s${other}`]);
    await site.wait(20);
    await site.create(leader, '/missed');
    await site.wait(1);
    const { log } = Reflect.get(paxosOf(leader), 'core');
    log.last.body = log.last.body.map((byte: number) => byte ^ 1);
    if (how === 'restarts') site.run([absent], ALL);
    else site.network.links.heal();
    await site.wait(20);
    expect(paxosOf(absent).decidedSlot).toBe(paxosOf(leader).decidedSlot);
    site.kill(other!);
    await site.create(absent, '/later');
  },
);
