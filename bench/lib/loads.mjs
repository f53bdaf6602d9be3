// The load cases, and those about a leader's death: all servers run from the first case to the
// last, warmed up, but only the one that is measured is awake; the others are stopped with SIGSTOP
// (ensembles are not, see there). Rounds alternate between the servers and the floors, so that a
// noisy minute of the machine touches all of them.
import { rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { measureBurst } from './bursts.mjs';
import { measureFailover } from './failover.mjs';
import { appendFloor, startEcho, startReplicatedEcho } from './floors.mjs';
import { compilerSeconds } from './jvm-threads.mjs';
import { measureNotification } from './notification.mjs';
import { formatValue } from './stats.mjs';
import { prepareVariants } from './variants.mjs';
import { untilCompiled } from './warm-up.mjs';

/** Several stages, because closing sessions and unpipelined requests cause recompilation. */
const WARM_UP_DEPTHS = [16, 1, 16];
/** On two cores the JVM is still compiling when V8 has finished. */
const PEER_WARM_UP_FACTOR = 3;
const OWN_WARM_UP_SHARE = 0.2;
const FLOORS = ['echo', 'loggedEcho', 'replicatedEcho', 'append'];
/** A slow load takes this many samples' time in one piece. */
const SLOW_FACTOR = 3;
const FREE_BYTES_MIN = 2e9;

/** ZooKeeper keeps its whole log, which grows by gigabytes under large writes. */
function checkDisk(directory) {
  const { bavail, bsize } = statfsSync(directory);
  if (bavail * bsize < FREE_BYTES_MIN) throw new Error('less than 2 GB of disk space is free');
}

function warmUpSeconds({ warmUp }, { name }) {
  return name === 'zookeeper' ? warmUp * PEER_WARM_UP_FACTOR : warmUp;
}

/** Also replaces a server that exited during an earlier case. */
async function startAll({ servers, generator, options, progress }) {
  for (const server of servers) {
    if (server.isRunning) continue;
    await server.stop('SIGKILL');
    server.wipe();
    await server.start('/');
    const seconds = warmUpSeconds(options, server);
    progress(`${server.name} (${server.version}): warming up for ${seconds} s`);
    const stage = { seconds: seconds / WARM_UP_DEPTHS.length, warmupSeconds: 0, pids: [] };
    for (const depth of WARM_UP_DEPTHS)
      await generator.measure(['-c', 66, '-d', depth, '-r', 50, server.address], stage);
    server.pause();
  }
}

/** Runs the case's own load on a server, because the common warm-up sends other requests. */
async function warmUpFor({ generator, options, workDir }, testCase, server) {
  const work = (seconds) => {
    checkDisk(workDir);
    const timing = { seconds, warmupSeconds: 0, pids: [] };
    return generator.measure([...testCase.args, server.address], timing);
  };
  await server.resume();
  try {
    if (testCase.ownWarmUp) await work(OWN_WARM_UP_SHARE * warmUpSeconds(options, server));
    await untilCompiled(server.pids, work, options.warmUp);
  } finally {
    server.pause();
  }
}

/** One sample of each participant, beginning with another one in every round. */
async function measureRound(bench, testCase, participants, round) {
  const { options, progress } = bench;
  const { seconds, leadIn } = options;
  for (let i = 0; i < participants.length; i++) {
    const participant = participants[(i + round) % participants.length];
    const { generator, row } = participant;
    checkDisk(bench.workDir);
    await participant.resume();
    const { address, pids } = participant.subject;
    const args = [...testCase.args, ...participant.args, address];
    const compiledBefore = compilerSeconds(pids);
    const sample = await generator
      .measure(args, { seconds, warmupSeconds: leadIn, pids })
      .finally(() => participant.pause());
    sample.compilerCores = (compilerSeconds(pids) - compiledBefore) / (leadIn + seconds);
    row.samples[participant.name]?.push(sample[testCase.metric]);
    row.floors[participant.name]?.push(sample[testCase.metric]);
    if (sample.serverCpu) row.kernel[participant.name]?.push(sample.kernelShare);
    row.details[participant.name].push(sample);
    const figure = formatValue(sample[testCase.metric], testCase.unit);
    progress(`${row.case} ${round + 1}/${options.rounds} ${participant.name}: ${figure}`);
  }
}

function newRow(testCase, servers) {
  const { name, title, unit, goals, comparable } = testCase;
  const names = servers.map((server) => server.name);
  const floorNames = FLOORS.filter((floor) => testCase[floor]);
  const emptyLists = (keys) => Object.fromEntries(keys.map((key) => [key, []]));
  const lists = { samples: emptyLists(names), floors: emptyLists(floorNames) };
  return {
    case: name,
    title,
    unit,
    goals,
    comparable,
    ...lists,
    kernel: emptyLists(names),
    details: emptyLists([...names, ...floorNames]),
  };
}

function asParticipant(server) {
  const [resume, pause] = [() => server.resume(), () => server.pause()];
  return { name: server.name, subject: server, args: [], resume, pause };
}

/** Starts a floor of as many servers as an ensemble has members, each with a file for its log. */
async function startFloor(name, count, workDir, start) {
  const logFiles = Array.from({ length: count }, (_, i) => join(workDir, `${name}-${i}`));
  const echoes = await start(logFiles);
  const address = echoes.map(({ ports }) => `127.0.0.1:${ports[0]}`).join(',');
  const subject = { address, pids: echoes.map(({ pid }) => pid) };
  const nothing = () => {};
  const participant = { name, subject, args: ['-E'], resume: nothing, pause: nothing };
  const stop = async () => {
    await Promise.all(echoes.map((echo) => echo.stop()));
    for (const file of logFiles) rmSync(file, { force: true });
  };
  return { participant, stop };
}

/** What answers in the same frames, and does less than any server could. */
function startFloors({ options, workDir }, { echo, loggedEcho, replicatedEcho }) {
  const begin = (name, start) => startFloor(name, options.servers, workDir, start);
  const alone = (frames, log) => (files) =>
    Promise.all(files.map((file) => startEcho([frames], log ? file : null)));
  return Promise.all([
    ...(echo ? [begin('echo', alone(echo, false))] : []),
    ...(loggedEcho ? [begin('loggedEcho', alone(loggedEcho, true))] : []),
    ...(replicatedEcho
      ? [begin('replicatedEcho', (files) => startReplicatedEcho(replicatedEcho, files))]
      : []),
  ]);
}

/** The row of the case's variant, with its servers, warmed up, and their generator; or null. */
async function startVariant(bench, testCase, usualRow) {
  const { name, goals } = testCase.variant ?? {};
  if (!Object.hasOwn(bench.variants, name)) return null;
  const { title, servers, generator } = bench.variants[name];
  await startAll({ ...bench, servers, generator });
  for (const server of servers) await warmUpFor({ ...bench, generator }, testCase, server);
  const names = { name: `${testCase.name}-${name}`, title: `${testCase.title}, ${title}` };
  const row = newRow({ ...names, unit: testCase.unit, goals }, servers);
  // A system without this variant has the same list of samples in both rows.
  row.samples = { ...usualRow.samples, ...row.samples };
  return { row, generator, members: servers.map(asParticipant) };
}

async function measureRounds(bench, testCase, echoes) {
  const { servers, generator, options, workDir, progress } = bench;
  const row = newRow(testCase, servers);
  const members = [...servers.map(asParticipant), ...echoes.map(({ participant }) => participant)];
  const variant = await startVariant(bench, testCase, row);
  const groups = [{ row, generator, members }, ...(variant ? [variant] : [])];
  const participants = groups.flatMap((group) =>
    group.members.map((one) => ({ ...one, row: group.row, generator: group.generator })),
  );
  for (const server of servers) await warmUpFor(bench, testCase, server);
  for (let round = 0; round < options.rounds; round++) {
    await measureRound(bench, testCase, participants, round);
    if (!testCase.append) continue;
    const floor = appendFloor(workDir, options.seconds);
    const { preallocatedUs, extendingUs } = floor;
    row.floors.append.push(Math.min(preallocatedUs, extendingUs));
    row.details.append.push(floor);
    const figures = [preallocatedUs, extendingUs].map((us) => formatValue(us, 'µs'));
    progress(`append floor: ${figures[0]} preallocated, ${figures[1]} extending`);
  }
  return groups.map((group) => group.row);
}

function withGoalFloorsOnly(testCase) {
  const unused = FLOORS.filter((floor) => !testCase.goals.some((goal) => goal.floor === floor));
  return { ...testCase, ...Object.fromEntries(unused.map((floor) => [floor, null])) };
}

function withLongSamples(options) {
  return {
    ...options,
    rounds: Math.ceil(options.rounds / SLOW_FACTOR),
    seconds: options.seconds * SLOW_FACTOR,
    leadIn: Math.max(1, options.leadIn),
  };
}

async function measureLoad(bench, definition) {
  const options = definition.slow ? withLongSamples(bench.options) : bench.options;
  const testCase = options.short ? withGoalFloorsOnly(definition) : definition;
  const echoes = await startFloors(bench, testCase);
  try {
    return await measureRounds({ ...bench, options }, testCase, echoes);
  } finally {
    for (const { stop } of echoes) await stop();
  }
}

const MEASURE = {
  load: measureLoad,
  burst: measureBurst,
  notification: measureNotification,
  failover: measureFailover,
};

/** Whether a case is measured on servers that run all the time. */
export function sharesServers({ kind }) {
  return kind in MEASURE;
}

export async function measureLoads(bench, cases, keep) {
  const variants = bench.options.variants ? await prepareVariants(bench, cases) : {};
  await startAll(bench);
  for (const testCase of cases) {
    await keep(testCase, async () => {
      await startAll(bench);
      return await MEASURE[testCase.kind]({ ...bench, variants }, testCase);
    });
  }
  for (const { servers } of [bench, ...Object.values(variants)])
    for (const server of servers) await server.stop('SIGKILL');
}
