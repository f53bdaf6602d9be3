// What this build must achieve by itself. Each goal names a scenario, and `problems` lists what is
// wrong with the results of its steps.
import { combine, RECORDS } from './records.mjs';
import { LONG_SESSION_SECONDS, scenarioOf } from './scenarios.mjs';

const UNDISTURBED = ['expired', 'lostLeaderships', 'disconnections'];

/** One problem for each of `records` that is not 0 for the clients that `isCovered` selects. */
function nonZero({ groups }, records, isCovered = () => true) {
  return groups.filter(isCovered).flatMap((group) => {
    const clients = `${group.sessionSeconds} s sessions${group.isFaulty ? ', faulty server' : ''}`;
    const found = records.filter((record) => group[record] > 0);
    return found.map((record) => `${RECORDS[record]} (${clients}): ${group[record]}`);
  });
}

function goal(name, title, problems) {
  return {
    scenario: scenarioOf(name),
    title: `${name}: ${title}`,
    problems: ([step]) => [...problems(step), ...nonZero(step, ['unrecovered'])],
  };
}

function ridesOut(name, seconds) {
  return goal(name, `sessions of ${seconds} s and more notice nothing`, (step) =>
    nonZero(step, UNDISTURBED, ({ sessionSeconds }) => sessionSeconds >= seconds),
  );
}

const keepsSessions = (name) =>
  goal(name, 'every client keeps its session', (step) => nonZero(step, ['expired']));

/** The stages before the election may hold up writes for longer than a 6 s session allows. */
function replacesLeader(name) {
  return goal(name, 'the leader is replaced, and the others keep their clients', (step) => [
    ...(step.isLeaderReplaced ? [] : ['the sick server still leads']),
    ...nonZero(step, UNDISTURBED, (group) => !group.isFaulty && group.sessionSeconds >= 18),
  ]);
}

const answersDuringImport = goal('import', 'no read takes a quarter of the import', (step) => {
  const { readMs } = combine(step.groups);
  return readMs > step.actionsMs / 4 ? [`a read took ${readMs} of ${step.actionsMs} ms`] : [];
});

/**
 * Under `condition`, with and without TLS, every write completes, if necessary after a
 * reconnection. No session is lost, and the servers find each other again after a partition.
 */
function keepsWorking(condition) {
  return [`all-${condition}`, `all-${condition}-tls`].map((name) => ({
    // Clients with shorter sessions lose them under these conditions, and would only add load.
    scenario: { ...scenarioOf(name), sessionSeconds: [LONG_SESSION_SECONDS] },
    title: `${name}: writes complete, sessions last, and the servers recover from a partition`,
    problems: ([writing, partition]) => [
      ...nonZero(writing, ['expired', 'unrecovered']),
      ...nonZero(partition, ['unrecovered']),
    ],
  }));
}

/** The goals of one selection run at the same time. */
export const SELECTIONS = {
  bandwidth: keepsWorking('bandwidth'),
  cpu: keepsWorking('cpu'),
  outages: [ridesOut('outage-servers-3', 18), ridesOut('outage-servers-5', 30)],
  partitions: [keepsSessions('leader-cut'), keepsSessions('follower-cut')],
  'sick-leader': [replacesLeader('leader-loss'), replacesLeader('leader-pauses')],
  import: [answersDuringImport],
};

/** `name` is a selection, or a lasting condition such as `delay` or `delay+loss`. */
export function goalsOf(name) {
  if (Object.hasOwn(SELECTIONS, name)) return SELECTIONS[name];
  try {
    return keepsWorking(name);
  } catch {
    const known = [...Object.keys(SELECTIONS), 'delay', 'loss', 'disk'].join(', ');
    throw new Error(`unknown name "${name}"; use ${known}, or two conditions such as delay+loss`);
  }
}
