import { describe, expect, it } from 'vitest';
import { entering, MECHANISMS } from '../../../test/kit/recipes/recipes.test-helper.ts';
import {
  type CuttableClient,
  inSimulatedTime,
  pass,
  SimulatedRecipeTestbed,
  soon,
} from '../../../test/kit/recipes/simulated.test-helper.ts';
import { SEED } from '../../../test/lib/seed.mjs';
import type { Client } from '../../client/client.ts';
import { Cache } from '../../client/recipes/caches/cache.ts';
import {
  burst,
  summaryOf,
  truth,
  Witness,
  type Written,
} from '../../client/recipes/caches/witness.test-helper.ts';
import { Prng } from '../../common/base/prng.ts';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { sleep } from '../../common/io/clock.ts';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

const RUNS = fuzzCount(2);
const SEEDS = Array.from({ length: RUNS }, (_, i) => SEED + i);
const REACHES = ['node', 'children', 'tree'] as const;
const SHORT_SESSIONS = ['tickTime=100', 'minSessionTimeout=300', 'maxSessionTimeout=30000'];

describe.each(MECHANISMS)('a cache with %s, through lost connections and sessions', (_, lines) => {
  const it = inSimulatedTime();

  /** Closes the connection, or blocks it during changes. Sometimes the session expires. */
  async function harm(
    prng: Prng,
    { zk, proxy }: CuttableClient,
    change: () => Promise<void>,
  ): Promise<void> {
    if (prng.chance(0.4)) return;
    if (prng.chance(0.4)) {
      proxy.cut();
      return;
    }
    await zk.connected();
    const lost = entering(zk, 'lost');
    proxy.refuse();
    await change();
    if (prng.chance(0.4)) await lost;
    proxy.accept();
  }

  it.each(SEEDS)('converges, and reports only states that existed (seed %i)', async (seed) => {
    const scene = await SimulatedRecipeTestbed.standalone([...SHORT_SESSIONS, ...lines]);
    const writers = await Promise.all([scene.client(), scene.client(), scene.client()]);
    const prng = new Prng(seed);
    const root = `/r${seed}`;
    const written: Written = new Set();
    const change = (): Promise<void> => burst(prng, writers, root, written);
    const client = await scene.cuttable({ sessionTimeoutMs: 300 });
    await change();
    const opened = REACHES.map(async (reach) => {
      const cache = await new Cache(client.zk, root, { as: 'string', reach }).start();
      return { reach, witness: new Witness(cache, reach, written, () => pass(1)) };
    });
    // Some caches start while changes are in flight.
    await change();
    const followers = await Promise.all(opened);
    for (let i = 0; i < 12; i++) await Promise.all([change(), harm(prng, client, change)]);
    for (const { reach, witness } of followers) {
      const wanted = summaryOf(await truth(writers[0] as Client, root, reach));
      await witness.cache.sync();
      expect(summaryOf(witness.cache)).toEqual(wanted);
      await soon(() => summaryOf(witness.taken)).toEqual(wanted);
      expect(summaryOf(witness.cache)).toEqual(wanted);
      expect(summaryOf(witness.heard)).toEqual(wanted);
      expect(witness.faults).toEqual([]);
      await witness.cache.close();
      await witness.reading;
    }
  });
});

describe('a cache on a simulated ensemble', () => {
  /** Begins a random fault. The result ends it. */
  function harm({ cluster, network, processes }: SimulatedEnsemble, prng: Prng): () => void {
    const server = prng.pick(cluster.servers);
    const kind = prng.below(5);
    if (kind === 0) {
      network.links.split(['follower'], [server.name]);
      return () => network.links.heal();
    }
    if (kind === 1) {
      network.links.split(
        ['follower'],
        cluster.servers.map(({ name }) => name),
      );
      return () => network.links.heal();
    }
    if (kind === 2) {
      // This server lags, so clients that move to it see stale data.
      network.links.split(
        [server.name],
        cluster.servers.map(({ name }) => name),
      );
      return () => network.links.heal();
    }
    if (kind === 3) {
      server.crashAndRestart();
      return () => {};
    }
    const process = processes.at(-1);
    process?.pause();
    return () => process?.resume();
  }

  it.each(SEEDS.flatMap((seed) => [seed * 2, seed * 2 + 1]))(
    'converges, and reports only states that existed (seed %i)',
    async (seed) => {
      const ensemble = new SimulatedEnsemble(seed);
      const prng = ensemble.world.prng.fork();
      const written: Written = new Set();
      const writers = ['w1', 'w2'].map((name) => ensemble.client(name));
      const zk = ensemble.client('follower', { sessionTimeoutMs: 4_000 });
      const pause = (): Promise<void> => sleep(zk.clock, 5);
      const opened = REACHES.map(async (reach) => {
        const cache = await new Cache(zk, '/r', { as: 'string', reach }).start();
        return { reach, witness: new Witness(cache, reach, written, pause) };
      });
      const followers = await ensemble.until(Promise.all(opened));
      for (let i = 0; i < 15; i++) {
        const change = burst(prng, writers, '/r', written);
        const heal = harm(ensemble, prng);
        await ensemble.pass(prng.magnitude(5, 8_000));
        heal();
        await ensemble.until(change);
      }
      await ensemble.pass(20_000);
      const [writer] = writers as [Client];
      await ensemble.until(writer.sync());
      for (const { reach, witness } of followers) {
        const wanted = summaryOf(await ensemble.until(truth(writer, '/r', reach)));
        expect(summaryOf(witness.taken)).toEqual(wanted);
        expect(summaryOf(witness.cache)).toEqual(wanted);
        expect(summaryOf(witness.heard)).toEqual(wanted);
        expect(witness.faults).toEqual([]);
      }
      expect(ensemble.cluster.failures).toEqual([]);
    },
  );
});
