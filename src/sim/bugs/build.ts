import { errorOf } from '../../base/error-of.ts';
import { drawOptions, type Options } from '../options.ts';
import { runTakeOver } from '../scenarios/take-over.test-helper.ts';
import { type Platform, type Result, Simulation, Verdict } from '../simulation.ts';

export type Judgement = Pick<Result, 'verdict' | 'reasons'>;

export function runTakeOverSeed(seed: number): Promise<Judgement> {
  return runTakeOver(seed).then(
    () => ({ verdict: Verdict.ok, reasons: [] }),
    (error: unknown) => ({ verdict: Verdict.crash, reasons: [errorOf(error).message] }),
  );
}

/** One seed in this build of the server and the simulator: the entry point of every build. */
export function runSeed(
  seed: number,
  said: Partial<Options>,
  platform: Platform,
  print: ((line: string) => void) | null = null,
): Promise<Result> {
  return new Simulation(drawOptions(seed, said), platform, print).run();
}
