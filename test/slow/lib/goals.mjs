// What this build must achieve by itself. Each goal names a scenario, and `problems` lists what is
// wrong with the results of its steps.
import { combine, RECORDS } from './records.mjs';
import { LONG_SESSION_SECONDS, scenarioOf } from './scenarios.mjs';
import { UNTIMED, untimedCondition } from './untimed.mjs';

const UNDISTURBED = ['expired', 'lostLeaderships', 'disconnections'];

/** One problem for each of `records` that is not 0 for the clients that `isCovered` selects. */
function nonZero({ groups }, records, isCovered = () => true) {
  return groups.filter(isCovered).flatMap((group) => {
    const clients = `${group.sessionSeconds} s sessions${group.isFaulty ? ', faulty server' : ''}`;
    const found = records.filter((record) => group[record] > 0);
    return found.map((record) => `${RECORDS[record]} (${clients}): ${group[record]}`);
  });
}

function goal(scenario, title, problems) {
  return {
    scenario,
    title: `${scenario.name}: ${title}`,
    problems: (steps) => [
      ...problems(steps[0]),
      ...steps.flatMap((step) => nonZero(step, ['unrecovered'])),
    ],
  };
}

function ridesOut(scenario, seconds = scenario.sessionSeconds[0]) {
  return goal(scenario, `sessions of ${seconds} s and more notice nothing`, (step) =>
    nonZero(step, UNDISTURBED, ({ sessionSeconds }) => sessionSeconds >= seconds),
  );
}

const keepsSessions = (scenario) =>
  goal(scenario, 'every client keeps its session', (step) => nonZero(step, ['expired']));

/** The stages before the election may hold up writes for longer than a 6 s session allows. */
function replacesLeader(scenario) {
  return goal(scenario, 'the leader is replaced, and the others keep their clients', (step) => [
    // An untimed scenario has waited for that, and the healed server may have been elected again.
    ...(step.isLeaderReplaced || scenario.isUntimed ? [] : ['the sick server still leads']),
    ...nonZero(step, UNDISTURBED, (group) => !group.isFaulty && group.sessionSeconds >= 18),
  ]);
}

function answersDuringImport(scenario) {
  return goal(scenario, 'no read takes a quarter of the import', (step) => {
    const { readMs } = combine(step.groups);
    return readMs > step.actionsMs / 4 ? [`a read took ${readMs} of ${step.actionsMs} ms`] : [];
  });
}

/**
 * Under `condition`, with and without TLS, every write completes, if necessary after a
 * reconnection. No session is lost, and the servers find each other again after a partition.
 */
function keepsWorking(condition, isTimed) {
  const title = 'writes complete, sessions last, and the servers recover from a partition';
  // Clients with shorter sessions lose them under these conditions, and would only add load.
  const timed = (name) => ({ ...scenarioOf(name), sessionSeconds: [LONG_SESSION_SECONDS] });
  return [`all-${condition}`, `all-${condition}-tls`]
    .map(isTimed ? timed : untimedCondition)
    .map((scenario) => goal(scenario, title, (step) => nonZero(step, ['expired'])));
}

/** The goals of one selection run at the same time. These hold on any machine. */
export const SELECTIONS = {
  bandwidth: keepsWorking('bandwidth', false),
  cpu: keepsWorking('cpu', false),
  outages: [ridesOut(UNTIMED.outage)],
  partitions: [UNTIMED.leaderCut, UNTIMED.followerCut].map(keepsSessions),
  'sick-leader': [replacesLeader(UNTIMED.leaderPauses)],
  import: [ridesOut(UNTIMED.import)],
};

/** These need an idle machine, and `leader-loss` also depends on which packets are lost. */
const TIMED_SELECTIONS = {
  outages: [
    ridesOut(scenarioOf('outage-servers-3'), 18),
    ridesOut(scenarioOf('outage-servers-5'), 30),
  ],
  partitions: ['leader-cut', 'follower-cut'].map(scenarioOf).map(keepsSessions),
  'sick-leader': ['leader-loss', 'leader-pauses'].map(scenarioOf).map(replacesLeader),
  import: [answersDuringImport(scenarioOf('import'))],
};

/** `name` is a selection, or a lasting condition such as `delay` or `delay+loss`. */
export function goalsOf(name, isTimed) {
  const selections = isTimed ? TIMED_SELECTIONS : SELECTIONS;
  if (Object.hasOwn(selections, name)) return selections[name];
  try {
    return keepsWorking(name, isTimed);
  } catch {
    const known = [...Object.keys(SELECTIONS), 'delay', 'loss', 'disk', 'quota'].join(', ');
    throw new Error(`unknown name "${name}"; use ${known}, or two conditions such as delay+loss`);
  }
}
