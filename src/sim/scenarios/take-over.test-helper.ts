import type { Prng } from '../../common/base/prng.ts';
import { TransactionLogBuilder } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { Migration } from './migration.test-helper.ts';

const STEPS = 12;

/** Each step is one multi that creates siblings out of name order. */
function historyOf(steps: number): TransactionLogBuilder {
  const history = new TransactionLogBuilder();
  history.create('/app');
  for (let step = 0; step < steps; step++)
    history.createAll(namesOf(step).map((name) => `/app/${name}`));
  return history;
}

function namesOf(step: number): string[] {
  return [`b${step}`, `c${step}`, `a${step}`];
}

/** A server's files while it is preloaded, and after ZooKeeper has stopped. */
function drawFiles(prng: Prng, history: TransactionLogBuilder, isComplete: boolean) {
  const zxids = history.entries.map(({ zxid }) => zxid);
  const upTo = isComplete ? history.zxid : prng.pick(zxids.slice(-4));
  const snapshotAt = prng.pick(zxids.slice(0, 8));
  return [prng.pick(zxids.slice(7, -3)), upTo].map((end) =>
    history.files({ snapshotAt, upTo: end }),
  );
}

/**
 * Takes over preloaded servers whose snapshots and logs all differ, with faults on even seeds.
 * Throws unless all list the newest log's znodes in one order, also after a power failure.
 */
export async function runTakeOver(seed: number): Promise<void> {
  const voters = seed % 5 === 0 ? 5 : 3;
  const migration = new Migration({ seed, voters, lines: ['quoll.takeOver=preload'] });
  const { world, servers } = migration;
  const { prng } = world;
  const [newest, deposed] = [historyOf(STEPS), historyOf(STEPS)];
  deposed.create('/dropped');
  newest.newEpoch();
  newest.create('/app/last');
  const best = prng.pick(servers);
  const files = servers.map((one) =>
    one !== best && prng.below(4) === 0
      ? drawFiles(prng, deposed, true)
      : drawFiles(prng, newest, one === best),
  );
  await migration.install(...files.map(([early = null]) => early));
  await migration.preload();
  await migration.install(...files.map(([, late = null]) => late));
  await migration.cutOver();
  for (let fault = 0; seed % 2 === 0 && fault < 4; fault++) {
    await world.run(prng.below(150_000));
    prng.pick(servers)[prng.pick(['kill', 'powerOff'] as const)]();
    await migration.cutOver();
  }
  const names = [...Array.from({ length: STEPS }, (_, step) => namesOf(step)).flat(), 'last'];
  await check(migration, names);
  await migration.settle(migration.client(1).create('/app/new'));
  for (const server of servers) server.powerOff();
  migration.start();
  await check(migration, [...names, 'new']);
}

async function check(migration: Migration, names: string[]): Promise<void> {
  const [first = [], ...others] = await migration.listings('/app');
  if (first.toSorted().join() !== names.toSorted().join()) throw new Error(`lost writes: ${first}`);
  if (others.some((one) => one.join() !== first.join()))
    throw new Error('order of children: the servers differ');
  for (const [id, error] of migration.errors) throw new Error(`server ${id} ended: ${error}`);
}
