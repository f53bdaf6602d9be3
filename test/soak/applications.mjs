// Runs the benchmark's application mixes through snapshots, restarts and catch-ups, and looks for
// memory that grows.
//   node test/soak/applications.mjs [--minutes N] [--scale N] [--binary FILE]
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { MIXES, MixLoad } from '../../bench/applications/load.mjs';
import { scratchDirectory } from '../lib/builds.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { testWithReport } from '../lib/report.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { judgeGrowth, sizeText } from './lib/judge.mjs';
import { probedEnvironment, retained } from './lib/retained.mjs';
import { growth, sample } from './lib/samples.mjs';

const { values: options } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    scale: { type: 'string', default: '0.1' },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
  },
});
for (const name of ['minutes', 'scale'])
  assert.ok(Number(options[name]) > 0, `--${name} must be a positive number`);

const durationMs = Number(options.minutes) * 60_000;
const MEGABYTE = 1_048_576;
const LIMIT_MS = 180_000;
const POLL_MS = 200;
/** A restart hides a leak, so only one server restarts. The clients' server is never disturbed. */
const [SERVING, SUSPENDED, RESTARTED] = [1, 2, 3];
/** A round has each of them once. */
const OUTAGES = [
  { id: RESTARTED, signal: 'SIGKILL' },
  { id: SUSPENDED, signal: 'SIGSTOP' },
  { id: RESTARTED, signal: 'SIGTERM' },
];
/**
 * The snapshots that the clients' server writes during an outage, by turns. It keeps three, and the
 * leader has the log of about five in memory and in its sockets.
 */
const SNAPSHOTS_MISSED = [0, 7];
/** By then, each outage has been both short and long. */
const WARM_UP_ROUNDS = SNAPSHOTS_MISSED.length;
const ROUNDS_MIN = WARM_UP_ROUNDS + 4;
/** Of each mix's rate. All run at once, and a server that returns needs CPU time to catch up. */
const SPEED = 0.5;
const SETTINGS = {
  snapSizeLimitInKb: 4_096,
  // Small, so that the change buffer is full before the measurements begin.
  'quoll.historyBytes': '1m',
};
/**
 * A server that keeps history catches up from the log, so the one that should install snapshots
 * keeps none. The others' limit is small, so that they trim their history all the time.
 */
const settingsOf = ({ id }) => ({ 'quoll.undoBytes': id === SUSPENDED ? 0 : '192m' });

/** How much the second half may exceed the first: a share of it, and a floor for small figures. */
const TOLERANCES = {
  heapBytes: { share: 0, floor: 2 * MEGABYTE },
  bufferBytes: { share: 0, floor: 8 * MEGABYTE },
  treeBytes: { share: 0.05, floor: 2 * MEGABYTE },
  residentBytes: { share: 0.1, floor: 12 * MEGABYTE },
};
/** What a planted leak has reached by the end of the run. The halves differ by a third or more. */
const PLANTED = { heapBytes: 12 * MEGABYTE, bufferBytes: 96 * MEGABYTE };

const probePathOf = ({ directory }) => join(directory, 'retained');
const timesLogged = (member, message) => member.log.split(message).length - 1;
const snapshotsOf = (member) => timesLogged(member, 'snapshot written');
const installsOf = (member) => timesLogged(member, 'restarting the replica from the received');

async function zxidOf(ensemble, id) {
  return BigInt(/^Zxid: (\w+)/m.exec(await ensemble.ask(id, 'srvr'))?.[1] ?? 0);
}

async function catchUp(ensemble, id) {
  const target = await eventually('a zxid is reported', () => zxidOf(ensemble, SERVING), LIMIT_MS);
  const isCurrent = async () => (await zxidOf(ensemble, id)) >= target;
  await eventually(`server ${id} catches up`, isCurrent, LIMIT_MS, POLL_MS);
}

async function playOutage(ensemble, { id, signal }, snapshotsMissed) {
  const serving = ensemble.member(SERVING);
  const wanted = snapshotsOf(serving) + snapshotsMissed;
  if (signal === 'SIGSTOP') ensemble.signal(id, signal);
  else await ensemble.kill(id, signal);
  const hasMissed = () => snapshotsOf(serving) >= wanted;
  await Promise.all([pauseMs(500), eventually('snapshots follow', hasMissed, LIMIT_MS, POLL_MS)]);
  if (signal === 'SIGSTOP') ensemble.signal(id, 'SIGCONT');
  // A server that lags on a busy machine accepts no session, but it reaches a fixed zxid.
  else await ensemble.start(id, { wait: false });
  await catchUp(ensemble, id);
}

/** Rejects as soon as a request fails. */
async function underLoad(loads, work) {
  let isDone = false;
  const worked = work().finally(() => {
    isDone = true;
  });
  await Promise.all([worked, ...loads.map((load) => load.run(() => isDone, SPEED))]);
}

/** `share` is the part of the run that is over. */
async function measure(ensemble, id, share) {
  await catchUp(ensemble, id);
  const member = ensemble.member(id);
  const { port, dataDirectory, process } = member;
  const place = { port, dataDirectory, pid: process.child.pid, probePath: probePathOf(member) };
  const figures = { ...(await retained(place)), ...(await sample(place)) };
  // Its restart frees the planted leak, which would otherwise count as resident memory.
  if (id !== RESTARTED) return figures;
  const leak = Object.entries(PLANTED).map(([name, bytes]) => [name, Math.round(bytes * share)]);
  return { ...figures, planted: await retained(place, Object.fromEntries(leak)) };
}

function summary(servers) {
  const figuresOf = (name) => servers.map((one) => sizeText(name, one[name])).join(', ');
  return Object.keys(TOLERANCES)
    .map((name) => `${name} ${figuresOf(name)}`)
    .join('; ');
}

async function playRounds(report, ensemble, loads) {
  const rounds = [];
  const startedMs = performance.now();
  for (let share = 0; share < 1; ) {
    await underLoad(loads, async () => {
      for (const [i, outage] of OUTAGES.entries()) {
        const missed = SNAPSHOTS_MISSED[(rounds.length + i) % SNAPSHOTS_MISSED.length];
        await playOutage(ensemble, outage, missed);
      }
    });
    const elapsedMs = performance.now() - startedMs;
    share = Math.min(elapsedMs / durationMs, (rounds.length + 1) / ROUNDS_MIN);
    const servers = [];
    for (const id of ensemble.ids) servers.push(await measure(ensemble, id, share));
    rounds.push(servers);
    report.progress(`round ${rounds.length}: ${summary(servers)}`);
  }
  return rounds.slice(WARM_UP_ROUNDS);
}

function judge(report, ensemble, rounds) {
  for (const [i, id] of ensemble.ids.entries()) {
    const member = ensemble.member(id);
    report.note(`server ${id}: ${snapshotsOf(member)} snapshots, ${installsOf(member)} installed`);
    for (const [name, tolerance] of Object.entries(TOLERANCES)) {
      const values = rounds.map((servers) => servers[i][name]);
      judgeGrowth(report, `server ${id}, ${name}`, values, tolerance);
    }
  }
  for (const name of Object.keys(PLANTED)) {
    const values = rounds.map((servers) => servers[ensemble.ids.indexOf(RESTARTED)].planted[name]);
    const { before, after, grows } = growth(values, TOLERANCES[name]);
    report.check(`${name} with a planted leak: ${sizeText(name, after - before)} more`, [
      grows ? null : 'the leak was not found',
    ]);
  }
  const counts = new Set(rounds.at(-1).map(({ znodes }) => znodes));
  report.check('all servers have the same number of znodes', [
    counts.size === 1 ? null : [...counts].join(', '),
  ]);
  report.check('the server without history has installed snapshots', [
    installsOf(ensemble.member(SUSPENDED)) > 0 ? null : 'it always got the log',
  ]);
}

const directory = scratchDirectory('soak-applications');
removeOnSuccess(directory);
testWithReport('application soak', { timeout: durationMs + 1_800_000 }, async (report) => {
  const ensemble = await Ensemble.create('soak', {
    size: 3,
    directory,
    binary: options.binary,
    settings: SETTINGS,
    settingsOf,
    launchOf: (member) => ({ env: probedEnvironment(probePathOf(member)) }),
  });
  const loads = [];
  try {
    await ensemble.startAll();
    for (const name of Object.keys(MIXES))
      loads.push(await MixLoad.prepare(name, [ensemble.port(SERVING)], Number(options.scale)));
    judge(report, ensemble, await playRounds(report, ensemble, loads));
  } finally {
    for (const { sessions } of loads) sessions.drop();
    await ensemble.stopAll();
  }
});
