import type { Options } from '../options.ts';
import type { SimPlatform } from '../server.ts';
import { Verdict } from '../simulation.ts';
import type { Edit, PlantedBug } from './bug.ts';
import type { Judgement } from './build.ts';

/** A build of the simulator and of the servers in it. */
export type Build = typeof import('./build.ts');

/** Makes the build in which these edits are made. */
export type Load = (edits: readonly Edit[]) => Promise<Build>;

export interface Finding {
  /** How many seeds it took, this one included. */
  readonly seeds: number;
  /** The checker. */
  readonly by: string;
  readonly reason: string;
}

const ENSEMBLE: Partial<Options> = {
  servers: 3,
  observers: 0,
  nearWraps: false,
  ownLines: [],
  retainBytes: 16_777_216,
  chunkBytes: 1_048_576,
};

/**
 * Runs seeds in the planted build until one fails that passes in the healthy build. A seed that
 * fails in both does not show that this bug was found.
 */
export class PlantedBugSearch {
  private readonly bug: PlantedBug;
  private readonly load: Load;
  private readonly platform: SimPlatform;
  private readonly said: Partial<Options>;
  private readonly print: ((line: string) => void) | null;
  private healthy: Build | null = null;
  /** Seeds that also fail in the healthy build. */
  readonly unhealthy: string[] = [];

  constructor(
    bug: PlantedBug,
    load: Load,
    platform: SimPlatform,
    print: ((line: string) => void) | null = null,
  ) {
    this.print = print;
    this.bug = bug;
    this.load = load;
    this.platform = platform;
    this.said = { ...ENSEMBLE, ...bug.focus };
  }

  /** Null if none of the seeds shows the bug. */
  async find(firstSeed: number, seedsMax: number): Promise<Finding | null> {
    const { edits, faultEdits = [] } = this.bug;
    const planted = await this.load([...faultEdits, ...edits]);
    for (let seeds = 1; seeds <= seedsMax; seeds++) {
      const seed = firstSeed + seeds - 1;
      const result = await this.run(planted, seed);
      if (result.verdict === Verdict.ok) continue;
      const reason = result.reasons[0] ?? '';
      if (!(await this.isHealthy(seed))) continue;
      return { seeds, by: finderOf(result.verdict, reason), reason };
    }
    return null;
  }

  /** Runs the seeds without the bug, and collects the failures in `unhealthy`. */
  async check(firstSeed: number, seedsMax: number): Promise<void> {
    for (let seeds = 0; seeds < seedsMax; seeds++) await this.isHealthy(firstSeed + seeds);
  }

  private async isHealthy(seed: number): Promise<boolean> {
    this.healthy ??= await this.load(this.bug.faultEdits ?? []);
    const { verdict, reasons } = await this.run(this.healthy, seed);
    if (verdict !== Verdict.ok) this.unhealthy.push(`${seed}: ${reasons[0]}`);
    return verdict === Verdict.ok;
  }

  /** An unhandled rejection would end a production process, so it counts as a crash. */
  private async run(build: Build, seed: number): Promise<Judgement> {
    const crashes: string[] = [];
    const onRejection = (error: unknown): number => crashes.push(`server ended: ${error}`);
    process.on('unhandledRejection', onRejection);
    const result = await (this.bug.scenario !== undefined
      ? build.runScenario(this.bug.scenario, seed, this.bug.focus)
      : build.runSeed(seed, this.said, this.platform, this.print));
    // Node.js reports unhandled rejections after the microtasks of the current turn.
    await new Promise((resolve) => setImmediate(resolve));
    process.off('unhandledRejection', onRejection);
    if (crashes.length === 0) return result;
    return { ...result, verdict: Verdict.crash, reasons: [...crashes, ...result.reasons] };
  }
}

/** Reasons start with the checker's name, except those that are detected during the run. */
function finderOf(verdict: number, reason: string): string {
  if (verdict === Verdict.liveness) return 'liveness';
  const [, checker] = /^([a-z ]+): /.exec(reason) ?? [];
  if (checker !== undefined) return checker;
  if (/AssertionError/.test(reason)) return 'assertion in a server';
  if (/ ended: /.test(reason)) return 'a server that ended';
  if (/ decided | has two values|decides slot/.test(reason)) return 'one value per slot';
  if (/ differ in state /.test(reason)) return 'equal digests';
  return verdict === Verdict.crash ? 'crash' : 'client';
}
