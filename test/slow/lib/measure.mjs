// What clients experience while an ensemble runs under a lasting condition.
import { randomBytes } from 'node:crypto';
import { connect } from '../../../dist/client.js';
import { pauseMs, waitFor } from '../../lib/waiting.mjs';
import { Site } from './site.mjs';

const TICK_MS = 2_000;
const WRITES_AT_ONCE = 3;
const ERRORS_MAX = 10;

/**
 * Writes in rounds of three values, at the leader and at a follower in turn. A write that
 * has `failed` is repeated for `limitMs`, and then `abandoned`. `errors` has the first failures.
 */
async function write(writers, { condition: { valueBytes }, seconds, limitMs }) {
  const result = { writes: 0, failed: 0, abandoned: 0, slowestMs: 0, errors: [] };
  const writeOne = async (zk) => {
    const startedMs = performance.now();
    const fail = (error) => {
      const afterMs = Math.round(performance.now() - startedMs);
      if (result.errors.length < ERRORS_MAX) result.errors.push(`after ${afterMs} ms: ${error}`);
      return false;
    };
    const attempt = () => zk.setData('/value', randomBytes(valueBytes)).then(Boolean, fail);
    result.writes++;
    if (!(await attempt())) {
      result.failed++;
      if (!(await waitFor(attempt, limitMs, 500))) result.abandoned++;
    }
    result.slowestMs = Math.max(result.slowestMs, performance.now() - startedMs);
  };
  const untilMs = performance.now() + seconds * 1_000;
  for (let round = 0; round < writers.length || performance.now() < untilMs; round++) {
    const zk = writers[round % writers.length];
    await Promise.all(Array.from({ length: WRITES_AT_ONCE }, () => writeOne(zk)));
    await pauseMs(500);
  }
  return result;
}

/** Each leader has an epoch of its own, which is the upper half of a zxid. Null: no write. */
async function epochAt(zk, timeoutMs) {
  const stat = await zk.setData('/alive', '', { timeoutMs }).catch(() => null);
  return stat === null ? null : Math.floor(Number(stat.mzxid) / 2 ** 32);
}

/** The servers must connect, shake hands and elect a leader under the condition. */
async function recoveryMs(site, zk, { outageMs, limitMs }) {
  site.partition(true);
  await pauseMs(outageMs);
  site.partition(false);
  const healedMs = performance.now();
  const hasWritten = async () => (await epochAt(zk, limitMs)) !== null;
  return (await waitFor(hasWritten, limitMs, 200)) ? performance.now() - healedMs : null;
}

/**
 * Starts three servers of one `kind`, writes for `seconds`, and partitions them for `outageMs`.
 * `leaderChanges` and `recoveryMs` are null if no write succeeded within `limitMs`.
 */
export async function measure(directory, options) {
  const { condition, limitMs } = options;
  const site = new Site(directory, options);
  const clients = [];
  const open = async (servers, sessionTimeoutMs) => {
    const zk = await connect(servers, { sessionTimeoutMs, requestTimeoutMs: limitMs });
    clients.push(zk);
    return zk;
  };
  try {
    await site.start();
    const leader = (await site.modes()).indexOf('leader');
    const hosts = [0, 1, 2].map((i) => site.hosts.at((leader + i) % 3));
    const sessions = [];
    for (const { address } of hosts)
      sessions.push(await open(address, 4 * condition.syncLimit * TICK_MS));
    const prober = await open(hosts.map(({ address }) => address).join(), 400_000);
    let lostSessions = 0;
    for (const zk of sessions) zk.onState(({ state }) => state === 'lost' && lostSessions++);
    for (const path of ['/alive', '/value']) await prober.create(path, '');
    const before = await epochAt(prober, limitMs);
    site.limit();
    const written = await write(sessions.slice(0, 2), options);
    const after = await epochAt(prober, limitMs);
    const result = { ...written, lostSessions, leaderChanges: after && after - before };
    return { ...result, recoveryMs: await recoveryMs(site, prober, options) };
  } finally {
    await Promise.race([Promise.allSettled(clients.map((zk) => zk.close())), pauseMs(2_000)]);
    await site.stop();
  }
}
