/**
 * The rules of a hand-back, for one participant that has stopped its replica.
 *
 * A participant installs only when all have committed, and a committed one serves again only when
 * some participant has abandoned the run without committing. Both cannot happen in one run. Each
 * step is durable before it is reported and is never taken back, so a report stays true however
 * late it arrives, and whichever server forwards it.
 */

/** In the order in which a participant takes them. `abandoned` follows any step but `finished`. */
export const STEPS = ['exporting', 'exported', 'committed', 'finished', 'abandoned'] as const;
export type Step = (typeof STEPS)[number];

/** What a participant says about itself in one run. */
export interface Report {
  readonly serverId: number;
  readonly step: Step;
  /** The membership, position, zxid and digest of its export. Null until it has exported. */
  readonly data: string | null;
  /** Why the run was abandoned, or why the export could not be installed. */
  readonly failure: string | null;
  /** Null until it has finished. */
  readonly result: Result | null;
}

export interface Result {
  readonly isInstalled: boolean;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly requiredFlags: readonly string[];
}

export interface Situation {
  readonly own: Report;
  /** The latest report of each other participant; null if there is none yet. */
  readonly others: readonly (Report | null)[];
  /** A reason to give up, such as an error, a timeout or the operator's request. */
  readonly interruption: string | null;
}

export type Decision =
  | { readonly kind: 'wait' | 'commit' | 'install' | 'exit' }
  | { readonly kind: 'abandon'; readonly reason: string };

export function decide({ own, others, interruption }: Situation): Decision {
  const allAre = (...steps: Step[]): boolean =>
    others.every((other) => other !== null && steps.includes(other.step));
  if (own.step === 'finished') return { kind: allAre('finished') ? 'exit' : 'wait' };
  const abandoned = others.find((other) => other?.step === 'abandoned');
  if (abandoned != null) {
    const reason = abandoned.failure ?? `server ${abandoned.serverId} has abandoned the run`;
    return { kind: 'abandon', reason };
  }
  if (own.step === 'committed') {
    // One that has finished knew that all had committed.
    const isDecided = allAre('committed') || others.some((other) => other?.step === 'finished');
    return { kind: isDecided ? 'install' : 'wait' };
  }
  if (interruption !== null) return { kind: 'abandon', reason: interruption };
  if (own.step !== 'exported') return { kind: 'wait' };
  const differing = others.find((other) => other?.data != null && other.data !== own.data);
  if (differing != null) {
    const both = [own, differing].map(({ serverId, data }) => `server ${serverId} has ${data}`);
    return { kind: 'abandon', reason: `the exports differ: ${both.join('; ')}` };
  }
  return { kind: allAre('exported', 'committed') ? 'commit' : 'wait' };
}

/** Whether `report` is of a later step than the one that is known of the same participant. */
export function isNews(report: Report, known: Report | null): boolean {
  return known === null || STEPS.indexOf(report.step) > STEPS.indexOf(known.step);
}

export function reportOf(serverId: number, step: Step, failure: string | null = null): Report {
  return { serverId, step, data: null, failure, result: null };
}
