import { describe, expect, it } from 'vitest';
import {
  NOT_A_VOTER,
  type StopVerdict,
  unknownVerdict,
} from '../../server/health/ensemble/safe-to-stop.ts';
import { type Observation, type PodState, StopPlan, type Workload } from './stop-plan.ts';

function verdictOf(code: StopVerdict['code'], ready: number[], down: number[] = []): StopVerdict {
  const notReady = down.map((id) => ({ id, reason: 'does not answer' }));
  return { safe: code === 'quorum-remains', code, message: code, ready, notReady };
}

const SAFE = verdictOf('quorum-remains', [1, 3]);
const AT_RISK = verdictOf('quorum-at-risk', [1], [3]);
const ALONE = verdictOf('quorum-at-risk', [], [1, 3]);

/** Each entry is a pod's deletion time, `up`, or `old` for a pod of the previous template. */
function workloadOf(replicas: number | null, ...pods: (number | 'up' | 'old')[]): Workload {
  const stateOf = (pod: number | string, ordinal: number): PodState => ({
    ordinal,
    deletedAt: typeof pod === 'number' ? pod : null,
    isRolledOut: pod !== 'old',
  });
  return { replicas, isNamespaceDeleted: false, pods: pods.map(stateOf) };
}

/** The round in which the pod stops, or null. */
function stopRound(plan: StopPlan, observation: Observation): number | null {
  for (let round = 1; round <= 100; round++) if (plan.next(observation).stop) return round;
  return null;
}

const ONLY_OWN = workloadOf(3, 'up', 5, 'up');
const ALL = workloadOf(3, 5, 5, 5);

describe('the stop of pod 1', () => {
  it.each<[string, StopVerdict | null, Observation['workload'], number | null]>([
    ['is safe', SAFE, ONLY_OWN, 2],
    ['would take the quorum', AT_RISK, ONLY_OWN, null],
    ['follows a failed liveness probe', AT_RISK, workloadOf(3, 'up', 'up', 'up'), 1],
    ['follows an earlier deletion', SAFE, workloadOf(3, 'up', 5, 4), null],
    ['precedes a later deletion', SAFE, workloadOf(3, 6, 5, 'up'), 2],
    ['ties with a lower ordinal', SAFE, workloadOf(3, 5, 5, 'up'), null],
    ['ties with a higher ordinal', SAFE, workloadOf(3, 'up', 5, 5), 2],
    [
      'follows a pod on a dead node, with voters to spare',
      verdictOf('quorum-remains', [3, 4, 5], [1]),
      workloadOf(5, 1, 5, 'up', 'up', 'up'),
      2,
    ],
    ['precedes a removed pod that was deleted earlier', SAFE, workloadOf(2, 'old', 5, 4), 2],
    ['removes it before the others have restarted', SAFE, workloadOf(1, 'old', 5, 5), null],
    ['removes a majority that still votes', SAFE, workloadOf(1, 'up', 5, 5), null],
    ['removes a server that does not vote', NOT_A_VOTER, workloadOf(1, 'old', 5, 5), 2],
    ['restarts one of two voters', verdictOf('no-spare-voter', [1]), workloadOf(2, 'up', 5), 2],
    ['is part of an uninstall', AT_RISK, workloadOf(null, 5, 5, 5), 2],
    ['is part of a scale to zero', AT_RISK, workloadOf(0, 5, 5, 5), 2],
    ['is part of a namespace deletion', AT_RISK, { ...ALL, isNamespaceDeleted: true }, 2],
    ['would take the quorum of orphaned pods', AT_RISK, workloadOf(null, 'up', 5), null],
    ['is safe, without the API', SAFE, 'unknown', 5],
    ['would take the quorum, without the API', AT_RISK, 'unknown', null],
    ['is part of an uninstall, without the API', AT_RISK, 'service-deleted', 2],
    ['ends a hung server', null, ONLY_OWN, 30],
  ])('%s', (_, verdict, workload, round) => {
    expect(stopRound(new StopPlan(1), { verdict, workload, isServing: true })).toBe(round);
  });

  it.each([ALONE, unknownVerdict('starting'), null])('goes on if nothing serves', (verdict) => {
    expect(stopRound(new StopPlan(1), { verdict, workload: ALL, isServing: false })).toBe(10);
  });

  it('keeps waiting when the quorum is lost meanwhile', () => {
    const plan = new StopPlan(1);
    plan.next({ verdict: AT_RISK, workload: ONLY_OWN, isServing: true });
    expect(stopRound(plan, { verdict: ALONE, workload: ONLY_OWN, isServing: false })).toBeNull();
  });

  it.each([
    ['precedes an earlier deletion that waits for it', SAFE, [1], 2],
    ['follows an earlier deletion that counts on it', SAFE, [3], null],
    ['still needs a quorum when no pod counts on it', AT_RISK, [1, 3], null],
  ])('%s', (_, verdict, notCountedBy, round) => {
    const observation = { verdict, workload: workloadOf(3, 4, 5, 6), isServing: true };
    expect(stopRound(new StopPlan(1), { ...observation, notCountedBy })).toBe(round);
  });

  it('needs safe verdicts in a row', () => {
    const plan = new StopPlan(1);
    const steps = [SAFE, AT_RISK, SAFE, SAFE].map(
      (verdict) => plan.next({ verdict, workload: ONLY_OWN, isServing: true }).stop,
    );
    expect(steps).toEqual([false, false, false, true]);
  });
});

it('removes a minority that still votes, after the others have restarted', () => {
  const observation = {
    verdict: verdictOf('quorum-remains', [1, 2]),
    workload: workloadOf(2, 'up', 'up', 5),
    isServing: true,
  };
  expect(stopRound(new StopPlan(2), observation)).toBe(2);
});

it('keeps a removed majority, although the other removed pods do not count on this one', () => {
  const observation = {
    verdict: verdictOf('quorum-remains', [1, 2, 4, 5]),
    workload: workloadOf(2, 'up', 'up', 5, 5, 5),
    isServing: true,
    notCountedBy: [4, 5],
  };
  expect(stopRound(new StopPlan(2), observation)).toBeNull();
});
