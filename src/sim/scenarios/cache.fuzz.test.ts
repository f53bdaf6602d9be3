import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { Prng } from '../../base/prng.ts';
import { fuzzCount } from '../../base/testing/runs.test-helper.ts';
import { CuttingProxy } from '../../client/client.test-helper.ts';
import type { Client } from '../../client/client.ts';
import { connect } from '../../entry/client.ts';
import { sleep } from '../../io/clock.ts';
import { Cache } from '../../recipes/caches/cache.ts';
import {
  burst,
  summaryOf,
  truth,
  Witness,
  type Written,
} from '../../recipes/caches/witness.test-helper.ts';
import { entering, MECHANISMS, QUICK, Scene } from '../../recipes/recipes.test-helper.ts';
import { SimulatedEnsemble } from '../real-clients.test-helper.ts';

const RUNS = fuzzCount(2);
const SEEDS = Array.from({ length: RUNS }, (_, i) => SEED + i);
const REACHES = ['node', 'children', 'tree'] as const;

describe.each(MECHANISMS)('a cache with %s, through lost connections and sessions', (_, lines) => {
  let scene: Scene;
  let proxy: CuttingProxy;
  let writers: readonly Client[];

  beforeAll(async () => {
    scene = await Scene.start([...QUICK, 'maxSessionTimeout=30000', ...lines]);
    proxy = await CuttingProxy.start(() => scene.run.server.port);
    writers = await Promise.all([scene.client(), scene.client(), scene.client()]);
  });
  afterAll(async () => {
    await proxy.close();
    await scene.end();
  });

  /** Closes the connection, or blocks it during changes. Sometimes the session expires. */
  async function harm(prng: Prng, zk: Client, change: () => Promise<void>): Promise<void> {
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
    const prng = new Prng(seed);
    const root = `/r${seed}`;
    const written: Written = new Set();
    const change = (): Promise<void> => burst(prng, writers, root, written);
    await using zk = await connect(proxy.address, { sessionTimeoutMs: 300 });
    await change();
    const opened = REACHES.map(async (reach) => {
      const cache = await new Cache(zk, root, { as: 'string', reach }).start();
      return { reach, witness: new Witness(cache, reach, written, nextTurn) };
    });
    // Some caches start while changes are in flight.
    await change();
    const followers = await Promise.all(opened);
    for (let i = 0; i < 12; i++) await Promise.all([change(), harm(prng, zk, change)]);
    for (const { reach, witness } of followers) {
      const wanted = summaryOf(await truth(writers[0] as Client, root, reach));
      await witness.cache.sync();
      expect(summaryOf(witness.cache)).toEqual(wanted);
      // The test's timeout bounds this loop.
      while (`${summaryOf(witness.taken)}` !== `${wanted}`) await nextTurn();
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
