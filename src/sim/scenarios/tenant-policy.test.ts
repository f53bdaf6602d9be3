import { describe, expect, it } from 'vitest';
import type { Client } from '../../client/client.ts';
import { openClient } from '../../client/open.ts';
import { RawSession } from '../../client/raw.ts';
import { SimNetwork } from '../../common/io/memory/network.ts';
import { SimProcess } from '../../common/io/memory/process.ts';
import { ProcessClock } from '../../common/io/memory/process-clock.ts';
import { finish } from '../../common/io/slices.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { encodePolicy, type PolicyDocument } from '../../common/protocol/policy.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { countGuessable } from '../../server/port/policy/impact.ts';
import { ArchiveTestbed, Ensemble } from '../archive/archive-testbed.test-helper.ts';
import { CLIENT_PORT, SUPER_AUTH } from '../config.ts';
import { Generations } from './lineage.test-helper.ts';
import { Migration } from './migration.test-helper.ts';

const POLICY: PolicyDocument = { tenants: [], paths: { '/data': { access: {} } } };

async function setPolicy(client: Client): Promise<void> {
  await client.addAuth('digest', SUPER_AUTH);
  const raw = new RawSession(client);
  await raw.send(raw.newCall(Op.setPolicy, { policy: encodePolicy(POLICY), version: -1 }));
  await client.close();
}

function entriesOf(status: ProcessStatus | undefined): readonly string[] | undefined {
  return status?.clients?.context.state.policy?.entries;
}

describe('a tenant policy', () => {
  it('survives quoll recover, and reaches the empty servers', async () => {
    const all = await Generations.serving(1, 3);
    await all.wait(3);
    await all.settle(setPolicy(all.client(1)));
    for (const id of [2, 3]) all.server(id).wipe();
    all.run([2, 3]);
    await all.wait(6);
    await all.recover(1);
    expect(await all.names(1, 2, 3)).toEqual(['', '', '']);
    for (const id of [1, 2, 3]) {
      const read = all.settle(all.client(id).getData('/data'));
      await expect(read).rejects.toMatchObject({ code: Err.noAuth });
    }
  });

  it('comes back from the archive', async () => {
    const site = new ArchiveTestbed();
    const old = await new Ensemble(site, 's', 3).start();
    await site.wait(3);
    const process = new SimProcess(site.world, 'operator');
    const network = new SimNetwork(process, site.network.addHost('operator'));
    const clock = new ProcessClock(process, { wallAheadMs: 0, rate: 1 });
    const io = { network, clock, diagnostics: null, seed: 1 };
    const written = setPolicy(openClient(`s1:${CLIENT_PORT}`, {}, io));
    await site.wait(10);
    await written;
    old.kill();
    const next = new Ensemble(site, 'a', 3, ['quoll.archive.restoreAtBootstrap=true']);
    await next.start();
    expect([...next.statuses.values()].map(entriesOf)).toEqual(Array(3).fill(['/data']));
  });

  it('is checked with a count of the sessions that come from ZooKeeper', async () => {
    const history = new TransactionLogBuilder();
    for (const _ of [1, 2]) history.openSession(40_000);
    const migration = await new Migration({ voters: 1 }).install(history.files());
    migration.start();
    await migration.children('/');
    const context = migration.statuses.get(1)?.clients?.context;
    expect([...(context?.state.sessions.values() ?? [])]).toHaveLength(3);
    expect(context && finish(countGuessable(context))).toBe(2);
  });
});
