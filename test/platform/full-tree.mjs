// Servers with a memory limit, and a tree at 90 % of its default limit: a follower catches up by
// snapshot or log, and a tree is deleted and filled again in another shape.
// Usage: node test/platform/full-tree.mjs [--cgroup] [--mib 512] [--only CASE,...]
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { Ensemble } from '../lib/ensemble.mjs';
import { cgroupLimit, emulatedLimit, statusMib } from '../lib/memory-limit.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { chosen, test } from '../lib/testing.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';

const { values: options } = parseArgs({
  options: {
    cgroup: { type: 'boolean', default: false },
    mib: { type: 'string', default: '512' },
    only: { type: 'string' },
  },
});
const LIMIT_MIB = Number(options.mib);
const TREE_MIB = 0.9 * (LIMIT_MIB / 2);
const WAIT_MS = 120_000;
const POLL_MS = 100;
/** More than the leader caches for a follower, and more than a log segment holds. */
const LOGGED_GROUPS = 100;
/** A group is the znodes that one multi writes. */
const SMALL = { name: 'small', groupSize: 2000, data: 'x'.repeat(100) };
const MEDIUM = { name: 'medium', groupSize: 100, data: 'x'.repeat(3000) };
const SCATTERED = { ...MEDIUM, isScattered: true };
const LARGE = { name: 'large', groupSize: 1, data: 'x'.repeat(500_000) };

async function metric(member, name) {
  const text = await fourLetterWord(member.port, 'mntr');
  return Number(new RegExp(`^zk_${name}\\t(.*)$`, 'm').exec(text)?.[1]);
}

async function zxidOf(member) {
  return Number(/^Zxid: (.*)$/m.exec(await fourLetterWord(member.port, 'srvr'))?.[1]);
}

const treeMib = async (member) => Math.round((await metric(member, 'quoll_tree_bytes')) / 2 ** 20);
const residentMib = (member) => statusMib(member.process.child.pid, 'VmRSS');
const peakMib = (member) => statusMib(member.process.child.pid, 'VmHWM');
const countInLog = (member, phrase) => member.log.split(phrase).length - 1;

/** The znodes of one shape, written through one server. */
class Znodes {
  groups = 0;

  constructor(member, shape) {
    this.member = member;
    this.shape = shape;
  }

  async write(kind, groups) {
    const { name, groupSize, data, isScattered } = this.shape;
    const zk = await Connection.open(this.member.port);
    for await (const group of groups) {
      const parts = Array.from({ length: groupSize }, (_, i) => {
        // Scattered writes empty no slab, so the old values leave holes when they are released.
        const nth = isScattered && kind === 'set' ? (group + 37 * i) % this.groups : group;
        return { kind, path: `/${name}-${nth}-${i}`, data, flags: 0, version: -1 };
      });
      const { err, body } = await zk.write({ kind: 'multi', parts });
      // The results of a failed multi have the type -1.
      assert.ok(err === 0 && body.readInt32BE(0) !== -1, `${kind} of group ${group} failed`);
    }
    await zk.closeSession();
  }

  async *#newGroups() {
    while ((await treeMib(this.member)) < TREE_MIB) yield this.groups++;
  }

  async *#groupsUntil(isDone) {
    for (let i = 0; !(await isDone()); i++) {
      assert.ok(i < WAIT_MS / POLL_MS, `never true: ${isDone}`);
      yield i % this.groups;
      await pauseMs(POLL_MS);
    }
  }

  fill() {
    return this.write('create', this.#newGroups());
  }

  overwrite(count) {
    return this.write(
      'set',
      Array.from({ length: count }, (_, i) => i % this.groups),
    );
  }

  /** The worst order for a snapshot, which keeps an old value until it has written that value. */
  overwriteBackwards(rounds) {
    const { groups } = this;
    return this.write(
      'set',
      Array.from({ length: rounds * groups }, (_, i) => groups - 1 - (i % groups)),
    );
  }

  overwriteUntil(isDone) {
    return this.write('set', this.#groupsUntil(isDone));
  }

  /** The survivors are spread over the memory that the znodes took. */
  removeMost() {
    const groups = Array.from({ length: this.groups }, (_, i) => i).filter((i) => i % 50 !== 49);
    return this.write('delete', groups);
  }
}

/** Without history, a server keeps three snapshots, and the log from the oldest of them on. */
async function trimLogs(members, znodes) {
  await znodes.overwrite(LOGGED_GROUPS);
  for (let round = 0; round < 4; round++) {
    const before = members.map((member) => countInLog(member, 'snapshot written'));
    for (const { port } of members) await fourLetterWord(port, 'csnp');
    const hasWritten = (member, i) => countInLog(member, 'snapshot written') > before[i];
    await znodes.overwriteUntil(() => members.every(hasWritten));
  }
}

/** `leave` takes the follower out of the ensemble, and returns what brings it back. */
async function catchUp(t, ensemble, shape, leave) {
  const leader = ensemble.member(await ensemble.leader());
  const [follower, other] = (await ensemble.followers()).map((id) => ensemble.member(id));
  const znodes = new Znodes(leader, shape);
  await znodes.fill();
  const filledMib = peakMib(follower);
  await ensemble.kill(follower.id, 'SIGTERM');
  await ensemble.start(follower.id);
  const restartMib = peakMib(follower);
  const loads = () => countInLog(follower, 'receiving snapshot');
  const loadsBefore = loads();

  const rejoin = await leave(ensemble, follower.id);
  await trimLogs([leader, other], znodes);
  const zxid = await zxidOf(leader);
  await rejoin();
  await znodes.overwriteUntil(async () => {
    assert.equal(follower.process.exit, null, 'the follower has ended');
    return (await zxidOf(follower)) >= zxid;
  });
  t.diagnostic(`peak MiB: fill ${filledMib}, restart ${restartMib}, catch-up ${peakMib(follower)}`);
  assert.ok(loads() > loadsBefore, 'the follower caught up without a snapshot');
  assert.equal(countInLog(follower, 'previous tree is still in memory'), 0);
}

/** The log replaces every value, and arrives faster than it is applied or a snapshot is written. */
async function catchUpByLog(t, ensemble, shape, { requestsSnapshots = false } = {}) {
  const leader = ensemble.member(await ensemble.leader());
  const follower = ensemble.member((await ensemble.followers())[0]);
  const znodes = new Znodes(leader, shape);
  await znodes.fill();
  const rejoin = await stop(ensemble, follower.id);
  await znodes.overwriteBackwards(2);
  const zxid = await zxidOf(leader);
  const snapshots = () => countInLog(follower, 'snapshot written');
  const snapshotsBefore = snapshots();
  const beganMs = performance.now();
  await rejoin();
  await znodes.overwriteUntil(async () => {
    assert.equal(follower.process.exit, null, 'the follower has ended');
    // As a backup does. The catch-up then waits for the second attempt.
    if (requestsSnapshots && snapshots() === snapshotsBefore)
      await fourLetterWord(follower.port, 'csnp').catch(() => {});
    return (await zxidOf(follower).catch(() => 0)) >= zxid && snapshots() > snapshotsBefore;
  });
  const tookMs = Math.round(performance.now() - beganMs);
  t.diagnostic(`catch-up: ${tookMs} ms, peak ${peakMib(follower)} MiB`);
  t.diagnostic(`tree: ${await treeMib(follower)} MiB, on the leader ${await treeMib(leader)} MiB`);
  t.diagnostic(`abandoned snapshots: ${countInLog(follower, 'snapshot postponed')}`);
  assert.equal(countInLog(follower, 'receiving snapshot'), 0);
}

async function stop(ensemble, id) {
  await ensemble.kill(id, 'SIGTERM');
  return () => ensemble.start(id, { wait: false });
}

function pause(ensemble, id) {
  ensemble.signal(id, 'SIGSTOP');
  return () => ensemble.signal(id, 'SIGCONT');
}

/** Each fill follows the deletion at once. Only the last deletion waits for the release. */
async function refill(t, ensemble, ...shapes) {
  const member = ensemble.member(1);
  const emptyMib = residentMib(member);
  for (const [i, shape] of shapes.entries()) {
    const znodes = new Znodes(member, { ...shape, name: `${shape.name}${i}` });
    await znodes.fill();
    t.diagnostic(`${znodes.groups * shape.groupSize} znodes: RSS ${residentMib(member)} MiB`);
    await znodes.removeMost();
    const isShrunk = async () => (await treeMib(member)) < TREE_MIB / 4;
    await eventually('the tree shrinks', isShrunk, WAIT_MS, POLL_MS);
  }
  const isReleased = () => residentMib(member) < emptyMib + TREE_MIB / 2;
  await eventually('the process shrinks', isReleased, WAIT_MS, POLL_MS);
  t.diagnostic(`RSS: ${emptyMib} MiB at first, ${residentMib(member)} MiB at last`);
}

/** The number of servers, the check and its parameters. */
const cases = {
  'stopped-small': [3, catchUp, SMALL, stop],
  'stopped-large': [3, catchUp, LARGE, stop],
  'paused-small': [3, catchUp, SMALL, pause],
  'paused-large': [3, catchUp, LARGE, pause],
  'log-small': [3, catchUpByLog, SMALL],
  'log-medium': [3, catchUpByLog, MEDIUM],
  'log-scattered': [3, catchUpByLog, SCATTERED],
  'log-requested': [3, catchUpByLog, SCATTERED, { requestsSnapshots: true }],
  'log-large': [3, catchUpByLog, LARGE],
  release: [1, refill, LARGE],
  refill: [1, refill, SMALL, LARGE, SMALL],
};

async function check(t, name) {
  const [size, run, ...parameters] = cases[name];
  const limit = options.cgroup ? cgroupLimit : emulatedLimit;
  const limits = Array.from({ length: size }, () => limit(LIMIT_MIB));
  const wrapperOf = (id) => limits[id - 1].wrapper;
  const settings = { '4lw.commands.whitelist': 'srvr,mntr,csnp' };
  // The history for undo would let the follower catch up from the log.
  if (run === catchUp) settings['quoll.undoBytes'] = 0;
  const ensemble = await Ensemble.create(`full-tree-${name}`, { size, settings, wrapperOf });
  try {
    await ensemble.startAll();
    await run(t, ensemble, ...parameters);
    const peaks = [...ensemble.members.values()].map(peakMib);
    t.diagnostic(`peak RSS of the servers: ${peaks.join(', ')} MiB`);
    assert.ok(Math.max(...peaks) < LIMIT_MIB);
  } catch (error) {
    for (const { id, process, log } of ensemble.members.values()) {
      t.diagnostic(`server ${id} (${process?.exit ?? 'running'}): ${log.slice(-1000)}`);
    }
    throw error;
  } finally {
    await ensemble.stopAll();
    for (const one of limits) one.remove();
    ensemble.removeFiles();
  }
}

for (const name of chosen(options.only, Object.keys(cases))) {
  test(name, { timeout: 900_000 }, (t) => check(t, name));
}
