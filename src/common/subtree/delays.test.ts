/** Compares the predicted delays with those of a server on a simulated clock. */
import { expect, it } from 'vitest';
import { A, answers, PING, Shared } from '../../server/port/policy/shared.test-helper.ts';
import { pathBody, rawFrames, request } from '../../server/port/server.test-helper.ts';
import { Reader } from '../base/reader.ts';
import { utf8Decode } from '../base/utf8.ts';
import { Writer } from '../base/writer.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { decodeRecord } from '../protocol/codec.ts';
import { Op } from '../protocol/constants.ts';
import { encodeMultiRequest, type MultiOp } from '../protocol/multi.ts';
import { RULES_PATH, type SubtreeRules, type WriteRules } from '../protocol/policy.ts';
import { changesOfSteps } from './counters.ts';
import { judgeSlowFrom, judgeWriteRate, type PlannedTraffic } from './delays.ts';
import { protocolTree } from './protocol-tree.ts';
import type { PlannedChange } from './tree.ts';
import type { Limit } from './usage.ts';

const REPLY_HEADER_BYTES = 16;

function creates(name: string, count: number): PlannedChange[] {
  return Array.from({ length: count }, (_, i) => {
    return { kind: 'create', path: `/n/${name}-${i}`, data: null, acl: OPEN_ACL };
  });
}

function deletes(name: string, count: number): PlannedChange[] {
  return creates(name, count).map(({ path }) => ({ kind: 'delete', path }));
}

/** One connection of tenant `a`. */
function sessionOn(server: Shared, timeoutMs = Number.POSITIVE_INFINITY) {
  const peer = server.open(A, { timeoutMs: 20_000 });
  let waitedMs = 0;
  const call = async (_: number, parts: unknown): Promise<never> => {
    const body = new Writer();
    encodeMultiRequest(body, parts as MultiOp[]);
    const before = answers(peer).length;
    server.exchange(
      peer,
      request(1, Op.multi, (out) => out.raw(body.written())),
    );
    for (; answers(peer).length === before; waitedMs += 250) {
      if (waitedMs % 5_000 === 0) peer.send(PING);
      server.clock.advance(250);
    }
    return (parts as MultiOp[]).map(() => ({ err: 0 })) as never;
  };
  const tree = protocolTree({ call, timeoutMs }, 2 ** 20);
  return {
    rules(): WriteRules {
      server.exchange(peer, request(1, Op.getData, pathBody(`${RULES_PATH}/n`, false)));
      const body = (rawFrames(peer).at(-1) as Uint8Array).subarray(REPLY_HEADER_BYTES);
      const data = decodeRecord(new Reader(body), 'GetDataResponse').data as Uint8Array;
      return (JSON.parse(utf8Decode(data, 0, data.length)) as SubtreeRules).writes as WriteRules;
    },
    limits(): Limit[] {
      return this.rules().limits.map((one) => ({ ...one, kind: 'tenant limit', applies: 'yes' }));
    },
    traffic: (requests: PlannedChange[][]): PlannedTraffic => {
      return {
        tree,
        rounds: requests.map((one) => ({ requests: [one] })),
        rereads: [],
        current: new Map(),
      };
    },
    /** Returns the seconds that each has waited. */
    async send(requests: PlannedChange[][]): Promise<number[]> {
      const waits: number[] = [];
      for (const changes of requests) {
        waitedMs = 0;
        await tree.commit(changes);
        waits.push(waitedMs / 1_000);
      }
      return waits;
    },
  };
}

// The threshold is 800, the burst 20, and one more znode is allowed every 22 s.
it.each<[string, PlannedChange[][], PlannedChange[][], boolean]>([
  ['batches that end at the threshold', [], [creates('a', 400), creates('b', 399)], false],
  ['one multi that uses the whole burst', [], [creates('a', 819)], false],
  ['one multi that exceeds the burst', [], [creates('a', 822)], true],
  ['batches, which get half of the burst', [], [creates('a', 805), creates('b', 8)], true],
  ['a session that has grown before', [creates('a', 805)], [creates('b', 8)], true],
  [
    'the steps of a counter',
    [creates('a', 799)],
    [changesOfSteps([{ path: '/n', steps: 23 }])],
    true,
  ],
])('predicts how long slowFrom holds %s', async (_, earlier, requests, isDelayed) => {
  const server = new Shared({});
  server.apply({}, { '/n': { znodes: 1_000, slowFrom: 0.8 } });
  const session = sessionOn(server);
  await session.send(earlier);
  const [finding] = await judgeSlowFrom(session.traffic(requests), session.limits());
  const predicted = Number(/by about (\d+) s/.exec(finding?.text ?? '')?.[1] ?? 0);
  const waited = (await session.send(requests)).reduce((a, b) => a + b);
  expect(waited > 0).toBe(isDelayed);
  expect(Math.abs(predicted - waited)).toBeLessThan(isDelayed ? 1.5 : 0.1);
});

it('does not refuse to refill the room that deletions have just freed', async () => {
  const server = new Shared({});
  const session = sessionOn(server, 20_000);
  await session.send([creates('a', 990)]);
  server.apply({}, { '/n': { znodes: 1_000, slowFrom: 0.8 } });
  await session.send([creates('b', 1)]);
  const requests = [deletes('a', 100), creates('c', 100)];
  const [finding] = await judgeSlowFrom(session.traffic(requests), session.limits());
  expect(finding?.effect).toBe('may fail');
  expect(await session.send(requests)).toEqual([0, 0]);
});

// The second batch waits 25 s for the first. Each renewal of a guard waits for what came before it.
it.each([
  ['an unguarded batch', 100, null, 'fails'],
  ['a guarded batch', 100, 620, 'warns'],
  ['a guarded batch whose renewals time out too', 500, 1_020, 'fails'],
])('judges a write rate that makes %s time out', async (_, count, guardedZnodes, effect) => {
  const renewal = guardedZnodes === null ? undefined : [{ guardedZnodes }];
  const rounds = [creates('a', 520), creates('b', count)].map((one) => ({
    requests: [one],
    renewal,
  }));
  const traffic = { ...sessionOn(new Shared({}), 20_000).traffic([]), rounds };
  expect(await judgeWriteRate(traffic, 20)).toMatchObject([{ effect }]);
});

it('predicts the longest wait for a write rate', async () => {
  const session = sessionOn(new Shared({ writesPerSecond: 10 }), 20_000);
  const requests = [creates('a', 100), creates('b', 300), creates('c', 900)];
  const rate = session.rules().rates?.writesPerSecond ?? 0;
  const [finding] = await judgeWriteRate(session.traffic(requests), rate);
  const predicted = Number(/by (\d+) s/.exec(finding?.text ?? '')?.[1]);
  expect(Math.abs(predicted - Math.max(...(await session.send(requests))))).toBeLessThan(1.5);
});

it('reports no rate and no allowance of a dry run', () => {
  const server = new Shared({});
  const entry = { znodes: 1_000, slowFrom: 0.8, dryRun: true };
  server.apply({ writesPerSecond: 10, readsPerSecond: 10, dryRun: true }, { '/n': entry });
  const { limits, rates } = sessionOn(server).rules();
  expect([limits, rates]).toEqual([[], {}]);
});
