import { errorOf } from '../../common/base/error-of.ts';
import { runArchive } from '../archive/scenario.test-helper.ts';
import { runLateUpload, runStopAll } from '../archive/stop-all.test-helper.ts';
import { drawOptions, type Options } from '../options.ts';
import { runBadSector } from '../scenarios/bad-sector.test-helper.ts';
import { runChanges } from '../scenarios/changes.test-helper.ts';
import { runHandBack } from '../scenarios/hand-back.test-helper.ts';
import { runRule } from '../scenarios/joining-rules.test-helper.ts';
import { runLongUse } from '../scenarios/long-use.test-helper.ts';
import { runOutage } from '../scenarios/outage.test-helper.ts';
import { runPortMapping } from '../scenarios/port-mapping.test-helper.ts';
import { runAllSick, runSickLeader } from '../scenarios/sick-leader.test-helper.ts';
import { runSlow } from '../scenarios/slow.test-helper.ts';
import { runStaleName } from '../scenarios/stale-name.test-helper.ts';
import { runSuccession } from '../scenarios/succession.test-helper.ts';
import { runTakeOver } from '../scenarios/take-over.test-helper.ts';
import type { SimPlatform } from '../server.ts';
import { type Result, Simulation, Verdict } from '../simulation.ts';
import { runVerdicts } from '../verdicts/run.test-helper.ts';
import type { Scenario } from './bug.ts';

export type Judgement = Pick<Result, 'verdict' | 'reasons'>;

/** Seeded scenarios that throw if they fail. */
const SCENARIOS: Readonly<
  Record<Exclude<Scenario, 'verdicts'>, (seed: number) => Promise<unknown>>
> = {
  'take-over': runTakeOver,
  'hand-back': runHandBack,
  changes: runChanges,
  slow: runSlow,
  'long-use': runLongUse,
  outage: runOutage,
  'bad-sector': runBadSector,
  'sick-leader': runSickLeader,
  'all-sick': runAllSick,
  archive: runArchive,
  'archive-stop': async (seed) => void (await runStopAll(seed)),
  'late-upload': runLateUpload,
  succession: runSuccession,
  'stale-name': runStaleName,
  'port-mapping': runPortMapping,
  'stray-volume': (seed) => runRule(1, seed),
  'old-volume': (seed) => runRule(2, seed),
  relatives: (seed) => runRule(3, seed),
  'conflicting-survivors': (seed) => runRule(4, seed),
  'mixed-ensembles': (seed) => runRule(5, seed),
};

export function runScenario(
  name: Scenario,
  seed: number,
  focus: Partial<Options> = {},
): Promise<Judgement> {
  return (name === 'verdicts' ? runVerdicts(seed, focus) : SCENARIOS[name](seed)).then(
    () => ({ verdict: Verdict.ok, reasons: [] }),
    (error: unknown) => ({ verdict: Verdict.crash, reasons: [errorOf(error).message] }),
  );
}

/** One seed in this build of the server and the simulator: the entry point of every build. */
export function runSeed(
  seed: number,
  said: Partial<Options>,
  platform: SimPlatform,
  print: ((line: string) => void) | null = null,
): Promise<Result> {
  // The archive's bugs have a scenario of their own, and it would only slow the other searches.
  return new Simulation(drawOptions(seed, { archive: false, ...said }), platform, print).run();
}
