// Three voters and ten observers that nobody configured: some join while the others work, some are
// killed, one flaps, the voters change, the network is cut in two. The clients are at observers
// only: their reads never go back, their watches miss nothing, their writes take effect once.
import { isDeepStrictEqual } from 'node:util';
import { fourLetterWord } from '../../lib/servers.mjs';
import { eventually, pauseMs } from '../../lib/waiting.mjs';
import { change, kazoo } from '../lib/reconfigure.mjs';
import { withCrowd } from '../lib/scenario.mjs';

const joined = 10;
/** Of these, the ones that come later. */
const late = 2;

/** Among 13, a suspicion may last half a minute until a death is known. */
const knownLimitMs = 60_000;
/** A server without a leader then keeps its clients for `syncLimit`, even on a slow machine. */
const sessionTimeoutMs = 60_000;

export async function run(context) {
  const options = {
    size: 3,
    joined,
    cuttable: true,
    sealed: true,
    // The voters start first, because eight observers that poll them would slow the bootstrap.
    starts: (ids) => ids.slice(0, 3),
    homes: async (ensemble) => {
      const settled = ensemble.ids.slice(3, -late);
      await ensemble.startAll(settled, { startTimeoutMs: 180_000 });
      return settled;
    },
    sessionTimeoutMs,
    // Thirteen servers apply each write.
    beatMs: 2_000,
    settings: {
      maxSessionTimeout: sessionTimeoutMs,
      reconfigEnabled: true,
      '4lw.commands.whitelist': '*',
    },
  };
  await withCrowd(context, 'fleet', options, async (scenario) => {
    const { ensemble, random, report } = scenario;
    const voters = [...ensemble.configuredIds];
    const observers = ensemble.ids.filter((id) => !voters.includes(id));
    const settled = observers.slice(0, -late);
    await everyoneKnows(scenario, 'who has begun');
    await scenario.fault(`${late} observers join`, {
      strike: () => ensemble.startAll(observers.slice(-late)),
      untouched: settled,
    });
    await everyoneKnows(scenario, 'who has joined');
    for (let round = 1; round <= Math.ceil(context.rounds / 4); round += 1) {
      await killSome(scenario, settled, 3);
      await killLeader(scenario, settled);
      await flap(scenario, settled, random.pick(settled));
      await cutInTwo(scenario, voters, observers);
      await everyoneKnows(scenario, `that all are back, round ${round}`);
    }
    await changeVoter(scenario, voters, settled);
    await everyoneKnows(scenario, 'the new voter');
    report.check('all servers hold the same', [await difference(scenario)]);
    scenario.reportGaps('ten observers, any fault');
  });
}

/** As many members live as there are in `ids`, in the eyes of each of them. */
async function everyoneKnows({ ensemble, report }, what, ids = ensemble.runningIds) {
  const startedMs = performance.now();
  const wrong = async (id) => {
    // It answers without a leader, too.
    const text = await fourLetterWord(ensemble.port(id), 'mbrs');
    const living = text?.match(/^(alive|suspect)\t/gm)?.length;
    return living === ids.length ? null : `server ${id} knows ${living} of ${ids.length} that live`;
  };
  let problems = [];
  const isKnown = async () => {
    problems = (await Promise.all(ids.map(wrong))).filter((problem) => problem !== null);
    return problems.length === 0;
  };
  await eventually(what, isKnown, knownLimitMs, 200).catch(() => {});
  report.check(`everyone knows ${what}`, problems);
  report.progress(`known after ${Math.round(performance.now() - startedMs)} ms`);
}

const without = (ids, ...others) => ids.filter((id) => !others.includes(id));

async function killSome(scenario, settled, count) {
  const { ensemble, random } = scenario;
  const victims = settled.toSorted(() => random.next() - 0.5).slice(0, count);
  await scenario.fault(`SIGKILL of observers ${victims.join(', ')}`, {
    strike: () => Promise.all(victims.map((id) => ensemble.kill(id))),
    mend: () => ensemble.startAll(victims),
    untouched: without(settled, ...victims),
  });
}

async function killLeader(scenario, settled) {
  const { ensemble } = scenario;
  const leader = await ensemble.leader();
  await scenario.fault(`SIGKILL of leader ${leader}`, {
    strike: () => ensemble.kill(leader),
    mend: () => ensemble.start(leader),
    untouched: settled,
  });
}

/** Stands still again and again, too short for a death. Nobody else suffers for it. */
async function flap(scenario, settled, victim) {
  const { ensemble, random } = scenario;
  await scenario.fault(`observer ${victim} stands still again and again`, {
    strike: async () => {
      for (let i = 0; i < 6; i += 1) {
        ensemble.signal(victim, 'SIGSTOP');
        await pauseMs(random.between(200, 2000));
        ensemble.signal(victim, 'SIGCONT');
        await pauseMs(random.between(10, 500));
      }
    },
    untouched: without(settled, victim),
  });
}

/**
 * A voter that does not lead and four observers on one side, everybody else on the other. In longer
 * runs until they hold each other dead: then nobody is left who could tell them that they live.
 */
async function cutInTwo(scenario, voters, observers) {
  const { ensemble, random } = scenario;
  const leader = await ensemble.leader();
  const voter = random.pick(without(voters, leader));
  const lost = observers.toSorted(() => random.next() - 0.5).slice(0, 4);
  await scenario.fault(`the network is cut: ${[voter, ...lost].join(', ')} on the smaller side`, {
    strike: async () => {
      ensemble.isolate([voter, ...lost]);
      if (scenario.rounds === 1) return;
      const rest = without(ensemble.runningIds, voter, ...lost);
      await everyoneKnows(scenario, 'who is on the other side', rest);
      await everyoneKnows(scenario, 'who is on the smaller side', [voter, ...lost]);
    },
    mend: () => ensemble.isolate([]),
    untouched: without(observers, ...lost),
  });
}

/** One voter more, one that was there from the beginning less; who hangs on that one moves. */
async function changeVoter(scenario, voters, settled) {
  const { ensemble, random } = scenario;
  const joiner = Math.max(...ensemble.ids) + 1;
  const member = await ensemble.addMember(joiner);
  ensemble.configure(member, [...voters, joiner]);
  await ensemble.start(joiner);
  const all = [...voters, joiner];
  await change(scenario, `server ${joiner} becomes a voter`, {
    ...{ command: kazoo, joining: `server.${joiner}=${ensemble.lineOf(joiner)}`, wanted: all },
  });
  const leaver = ensemble.voterOf(random.pick(settled));
  await change(scenario, `voter ${leaver} is removed`, {
    ...{ command: kazoo, leaving: String(leaver), wanted: without(all, leaver) },
  });
  await ensemble.kill(leaver, 'SIGTERM');
}

/** After a `sync`, each server shows the same tree. */
async function difference({ ensemble, crowd }) {
  const [first, ...others] = ensemble.runningIds;
  const wanted = await crowd.tree('/', first);
  for (const id of others) {
    if (!isDeepStrictEqual(await crowd.tree('/', id), wanted)) return `${id} differs from ${first}`;
  }
  return null;
}
