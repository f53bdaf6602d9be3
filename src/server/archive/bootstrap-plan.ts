import { zxidText } from '../datadir/zookeeper/format.ts';
import type { ArchivedHistory } from './history.ts';

/** The clocks of two machines are assumed to differ by less. */
const SKEW_MS_MAX = 300_000;

const RESTORE_BY_HAND =
  'run "quoll restore URL --history ID --into DATADIR" on each stopped server';
const OTHER_PREFIX = 'To start empty, set quoll.archive.url to another prefix';
const START_EMPTY = `${OTHER_PREFIX}. "quoll archive remove" would delete what may be the only copy`;

type Candidate = Pick<ArchivedHistory, 'id' | 'ranges' | 'writtenMs'>;

/** What an empty ensemble finds in its archive. */
export interface BootstrapFacts<H extends Candidate> {
  /**
   * Replaced histories count too, because a test restore that begins after a failure looks exactly
   * like the real restore.
   */
  readonly candidates: readonly H[];
  /** Null if it may restore one; otherwise what the operator must do first. */
  readonly obstacle: string | null;
  readonly nowMs: number;
  /** For how long this server has seen no upload. */
  readonly unchangedMs: number;
  /** It has seen an upload or an outage, so an old last upload proves nothing. */
  readonly isDisturbed?: boolean;
  /** A running ensemble uploads at least this often. */
  readonly silenceMs: number;
}

export type BootstrapPlan<H> =
  | { readonly kind: 'start-empty' }
  | { readonly kind: 'restore'; readonly history: H }
  /**
   * `wait` ends by itself unless the history's ensemble is running, and `await-choice` once an
   * operator has removed the other histories. `refuse` needs an operator and a restart.
   */
  | {
      readonly kind: 'wait' | 'await-choice' | 'refuse';
      readonly what: string;
      readonly advice: string;
    };

/** Decides how an ensemble without data may start beside an archive. Pure. */
export function planBootstrap<H extends Candidate>(facts: BootstrapFacts<H>): BootstrapPlan<H> {
  const { candidates, obstacle, nowMs, unchangedMs, silenceMs } = facts;
  const [history] = candidates;
  if (history === undefined) return { kind: 'start-empty' };
  const listed = candidates.map(describe).join('; ');
  if (candidates.length > 1) {
    const what = `the archive has several histories (${listed})`;
    const byHand = `Compare them with "quoll archive list URL", then ${RESTORE_BY_HAND}`;
    if (obstacle !== null) return { kind: 'refuse', what, advice: `${byHand}. ${START_EMPTY}` };
    const advice = `${byHand}. Or delete all but the right one with "quoll archive remove URL --history ID", and it is restored automatically. ${OTHER_PREFIX}`;
    return { kind: 'await-choice', what, advice };
  }
  const what = `the archive has the data of an ensemble (${listed})`;
  if (history.ranges.length === 0) return { kind: 'refuse', what, advice: START_EMPTY };
  if (obstacle !== null) {
    const advice = `To restore it, ${obstacle}, or ${RESTORE_BY_HAND}. ${START_EMPTY}`;
    return { kind: 'refuse', what, advice };
  }
  const isOld = !facts.isDisturbed && nowMs - history.writtenMs >= silenceMs + SKEW_MS_MAX;
  if (isOld || unchangedMs >= silenceMs) return { kind: 'restore', history };
  const advice = `It is restored after ${silenceMs / 1_000} seconds without an upload. If that ensemble is running, set quoll.archive.url to another prefix`;
  return { kind: 'wait', what: `${what}, which may be running`, advice };
}

function describe({ id, ranges, writtenMs }: Candidate): string {
  const end = ranges.at(-1)?.end;
  const extent = end === undefined ? 'no complete snapshot' : `up to zxid ${zxidText(end.zxid)}`;
  return `history ${id}: ${extent}, last upload ${new Date(writtenMs).toISOString()}`;
}
