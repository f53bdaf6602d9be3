import { getEventListeners } from 'node:events';
import { describe, expect, vi } from 'vitest';
import {
  inSimulatedTime,
  pass,
  SimulatedRecipeTestbed,
  soon,
} from '../../../../test/kit/recipes/simulated.test-helper.ts';
import type { Client } from '../../client.ts';
import { LiveConfig } from '../configuration/live-config.ts';
import type { StandardSchema } from '../configuration/standard-schema.ts';
import { Counter } from '../values/counter.ts';
import { SharedMap } from '../values/shared-map.ts';
import { retryOnConflict } from './conflicts.ts';

let scene: SimulatedRecipeTestbed;
let zk: Client;
const it = inSimulatedTime(async () => {
  scene = await SimulatedRecipeTestbed.standalone();
  zk = await scene.client();
});

const ANY_NUMBER: StandardSchema<number> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as number }) },
};

type Update = (client: Client, change: (value?: number) => number) => Promise<unknown>;

const UPDATES: Readonly<Record<string, Update>> = {
  'a map': (client, change) => new SharedMap<number>(client, '/map').update('key', change),
  'a configuration': (client, change) =>
    new LiveConfig(client, '/config', ANY_NUMBER, { fallback: 0 }).update(change),
};

describe('among many sessions', () => {
  it('an increment takes at most 8 requests', async () => {
    const clients = await scene.crowd(100);
    const values: number[] = [];
    const count = async (client: Client): Promise<void> => {
      for (let i = 0; i < 4; i++) values.push(await new Counter(client, '/count').increment());
    };
    const requests = await scene.requestsOf(() => Promise.all(clients.map(count)));
    expect([new Set(values).size, Math.max(...values)]).toEqual([400, 400]);
    expect(requests / 400).toBeLessThanOrEqual(8);
  });

  it.each(Object.entries(UPDATES))('an update of %s takes few attempts', async (_, update) => {
    const clients = await scene.crowd(40);
    const change = vi.fn((value = 0) => value + 1);
    await update(zk, () => 0);
    await Promise.all(clients.map((client) => update(client, change)));
    expect(change).toHaveLastReturnedWith(40);
    // Immediate retries would take about 20.
    expect(change.mock.calls.length / 40).toBeLessThanOrEqual(4);
  });

  it('every session gets its turn, although the others never stop', async () => {
    const clients = await scene.crowd(5);
    const served = new Set<Client>();
    let increments = 0;
    const count = async (client: Client): Promise<void> => {
      for (; served.size < clients.length && increments < 5_000; increments++) {
        await new Counter(client, '/count').increment();
        served.add(client);
      }
    };
    await Promise.all(clients.map(count));
    expect(increments).toBeLessThan(5_000);
  });
});

describe('beside one writer that never pauses', () => {
  const increment: Update = (client, change) => new Counter(client, '/count').update(change);

  it.each(Object.entries({ 'a counter': increment, ...UPDATES }))(
    'an update of %s takes a few dozen round trips',
    async (_, update) => {
      const rival = await scene.client();
      const next = (value = 0): number => value + 1;
      let isOver = false;
      let writes = 0;
      const writing = (async () => {
        for (; !isOver; writes++) await update(rival, next);
      })();
      let waitedMs = 0;
      for (let i = 0; i < 20; i++) {
        // The rival may have lost the last conflict, and must be at full speed again.
        await soon(() => writes).toBeGreaterThan(writes + 1);
        const startedAtMs = zk.clock.monotonicMs();
        await update(zk, next);
        waitedMs += zk.clock.monotonicMs() - startedAtMs;
      }
      isOver = true;
      await writing;
      expect(waitedMs / 20).toBeLessThan(25);
    },
  );
});

describe('an update', () => {
  it('takes two requests and no pause if it has no rival', async () => {
    const counter = new Counter(zk, '/count');
    await counter.set(0);
    const timers = vi.spyOn(zk.clock, 'after');
    expect(await scene.requestsOf(() => counter.increment())).toBe(2);
    expect(timers).not.toHaveBeenCalled();
  });

  it('shares one listener on a signal while it pauses, or Node.js warns of a leak', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    // Only the signal ends these pauses.
    vi.spyOn(zk.clock, 'after').mockReturnValue(() => {});
    const attempt = async (): Promise<true | null> => (signal.aborted ? true : null);
    const calls = Array.from({ length: 20 }, () => retryOnConflict(zk, { signal }, attempt));
    await pass(0);
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    controller.abort();
    await Promise.all(calls);
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  });

  it.each([
    ['a crowd', 100, [1], {}, [1, 8, 96, 256, 128, 64, 32, 16, 8, 4, 4]],
    ['one rival', 2, [1], {}, [1, 1, 1, 1]],
    ['an outage in the first attempt', 100, [60_000, 1], {}, [8, 8, 96]],
    ['an outage in a later attempt', 100, [1, 60_000, 1], {}, [1, 8, 96]],
    ['a busy machine', 100, [50], {}, [8, 400, 2_000, 2_000, 2_000, 2_000, 1_600, 800]],
    ['a deadline', 100, [50], { timeoutMs: 100 }, [8, 25, 25]],
  ])('bounds its pauses with %s', async (_, zxidsEach, attemptsMs, limits, mostMs) => {
    let nowMs = 0;
    const pauses: number[] = [];
    const after = (delayMs: number, task: () => void): (() => void) => {
      pauses.push(Math.round(delayMs));
      return zk.clock.after(0, task);
    };
    const client = {
      clock: { monotonicMs: () => nowMs, after },
      get lastZxid() {
        return pauses.length * zxidsEach;
      },
      newId: () => 'ffffffff',
      onState: () => () => {},
    } as unknown as Client;
    await retryOnConflict(client, limits, async (onRead) => {
      onRead(pauses.length);
      nowMs += attemptsMs[pauses.length] ?? (attemptsMs.at(-1) as number);
      return pauses.length < mostMs.length ? null : true;
    });
    expect(pauses).toEqual(mostMs);
  });
});
