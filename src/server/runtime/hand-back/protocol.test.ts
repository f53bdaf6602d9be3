import { describe, expect, it } from 'vitest';
import { decide, isNews, type Report, reportOf, type Step } from './protocol.ts';

/** `known[i][j]` is what participant i has heard of j, and `known[i][i]` is on its disk. */
type World = (Step | null)[][];

function reportsIn(row, data) {
  return row.map((step, id): Report | null => {
    if (step === null) return null;
    const hasData = step !== 'exporting' && step !== 'abandoned';
    return { ...reportOf(id, step), data: hasData ? data[id] : null };
  });
}

const NEXT = { commit: 'committed', install: 'finished', abandon: 'abandoned' };

/** Every single event. With `hasFaults`, also a timeout, and a restart that forgets all reports. */
function* successors(world: World, data, rules, hasFaults) {
  const withRow = (id, row) => world.with(id, row);
  for (const [id, row] of world.entries()) {
    const reports = reportsIn(row, data);
    const own = reports[id];
    if (own.step === 'abandoned') continue;
    if (own.step === 'exporting') yield withRow(id, row.with(id, 'exported'));
    const others = reports.toSpliced(id, 1);
    for (const interruption of hasFaults ? [null, 'timeout'] : [null]) {
      const step = NEXT[rules({ own, others, interruption }).kind];
      if (step !== undefined) yield withRow(id, row.with(id, step));
    }
    if (hasFaults) yield withRow(id, row.map(() => null).with(id, own.step));
    // Any report that another participant has made may arrive, however old it is.
    for (const [from, theirs] of world.entries()) {
      for (const step of from === id ? [] : stepsUpTo(theirs[from])) {
        if (isNews(reportOf(from, step), reports[from])) yield withRow(id, row.with(from, step));
      }
    }
  }
}

/** One that has abandoned the run may have committed, but only after another had abandoned it. */
function stepsUpTo(step: Step): Step[] {
  const steps: Step[] = ['exported', 'committed', 'finished'];
  return step === 'abandoned' ? [step] : steps.slice(0, steps.indexOf(step) + 1);
}

function explore(data, rules = decide, hasFaults = true) {
  const first: World = data.map((_, id) => data.map(() => null).with(id, 'exporting'));
  const seen = new Map([[String(first), first]]);
  const outcomes = new Set<string>();
  const ends = new Set<string>();
  for (const world of seen.values()) {
    const steps = world.map((row, id) => row[id]);
    if (steps.includes('finished')) {
      const areAllStopped = steps.every((step) => step === 'committed' || step === 'finished');
      outcomes.add(areAllStopped ? 'installed' : 'installed while one may serve');
      if (new Set(data).size > 1) outcomes.add('installed different data');
    }
    const next = [...successors(world, data, rules, hasFaults)];
    if (next.length === 0) ends.add([...new Set(steps)].join());
    for (const one of next) if (!seen.has(String(one))) seen.set(String(one), one);
  }
  return { outcomes: [...outcomes], ends: [...ends] };
}

describe('in every order of events, with timeouts, restarts and late reports', () => {
  it.each([1, 2, 3])('none of %i participants installs while another may serve', (count) => {
    expect(explore(Array(count).fill('a')).outcomes).toEqual(['installed']);
  });

  it.each(['ab', 'aab'])('none installs if the exports are %s', (data) => {
    expect(explore([...data]).outcomes).toEqual([]);
  });

  it.each([
    ['aaa', 'finished'],
    ['aba', 'abandoned'],
  ])('a run with the exports %s and no fault leaves all %s', (data, step) => {
    expect(explore([...data], decide, false).ends).toEqual([step]);
  });

  it('the search finds a committed participant that resumes by a timer', () => {
    const rules = (situation) =>
      situation.own.step === 'committed' && situation.interruption !== null
        ? { kind: 'abandon', reason: '' }
        : decide(situation);
    expect(explore(['a', 'a'], rules).outcomes).toContain('installed while one may serve');
  });
});

it('a participant exits only when every other has finished', () => {
  const own = reportOf(1, 'finished');
  const kindWith = (step) =>
    decide({ own, others: [reportOf(2, 'finished'), reportOf(3, step)], interruption: 'x' }).kind;
  expect([kindWith('committed'), kindWith('finished')]).toEqual(['wait', 'exit']);
});
