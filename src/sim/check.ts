import type { Model } from '../core/state/model.test-helper.ts';
import { checkAnswers } from './checkers/answers.ts';
import { checkConfigurations } from './checkers/configurations.ts';
import { type Bootstrap, checkConvergence } from './checkers/convergence.ts';
import { checkDeadline } from './checkers/deadline.ts';
import { checkEphemerals } from './checkers/ephemerals.ts';
import { checkExactlyOnce } from './checkers/exactly-once.ts';
import { checkExpiry } from './checkers/expiry.ts';
import { checkLocks } from './checkers/locks.ts';
import { checkGhosts, checkPings } from './checkers/pings.ts';
import { checkRealTime, checkSync } from './checkers/real-time.ts';
import { checkRegisters } from './checkers/registers.ts';
import { checkWriteReplies, ReadReplyChecker } from './checkers/replies.ts';
import { checkSessionOrder, checkZxids } from './checkers/session-order.ts';
import { checkSilence } from './checkers/silence.ts';
import { checkWatches } from './checkers/watches.ts';
import type { DecidedLog } from './decided.ts';
import { replayed } from './evidence.ts';
import type { ClientHistory } from './history.ts';

/** How far a connected server may lag behind the decided log. */
const LAG_US = 400_000;
/** A far server needs these besides, to hear of entries, connect to a peer and fetch them. */
const FETCH_ROUND_TRIPS = 3;

/** The facts about a run that the checkers need. */
export interface Terms {
  /** The run has one server, so no read can be stale. */
  readonly isAlone: boolean;
  readonly nearWraps: boolean;
  readonly ageBits: number;
  /** The longest one between sites. */
  readonly roundTripMs: number;
  readonly standings: readonly Bootstrap[];
  /** When the run ended, and how long it had been free of faults by then. */
  readonly endUs: number;
  readonly quietUs: number;
  /** The servers' tick, if the run had no faults and one site; otherwise absent. */
  readonly calmTickMs?: number | undefined;
}

/** Checks the clients' history against the decided log, and returns all violations. */
export function check(history: ClientHistory, decided: DecidedLog, terms: Terms): string[] {
  const { endUs, quietUs } = terms;
  const appliedUntilUs = endUs - LAG_US - FETCH_ROUND_TRIPS * terms.roundTripMs * 1_000;
  const reads = new ReadReplyChecker(history);
  let last: Model | null = null;
  const visit = (model: Model): void => {
    reads.visit(model);
    last = model;
  };
  const log = replayed(decided.entries, visit, terms.nearWraps, terms.ageBits);
  const members = membersIn(last);
  const evidence = { history, log };
  return [
    ...named('replies', [...reads.finish(), ...checkWriteReplies(evidence)]),
    ...named('real time', [...checkRealTime(evidence), ...checkSync(evidence)]),
    ...named('session order', [...checkSessionOrder(evidence), ...checkZxids(evidence)]),
    ...named('registers', checkRegisters(evidence, terms.isAlone)),
    ...named('exactly once', checkExactlyOnce(evidence)),
    ...named('ephemerals', checkEphemerals(evidence)),
    ...named('answers', checkAnswers(history, endUs, quietUs)),
    ...named('silence', checkSilence(evidence, endUs, quietUs)),
    ...named('deadline', checkDeadline(evidence, endUs, terms.calmTickMs)),
    ...named('expiry', checkExpiry(evidence)),
    ...named('pings', [...checkPings(evidence, LAG_US), ...checkGhosts(evidence, LAG_US)]),
    ...named('locks', checkLocks(evidence)),
    ...named('watches', checkWatches(evidence)),
    ...named('configurations', checkConfigurations(evidence)),
    ...named('convergence', checkConvergence(decided, members, terms.standings, appliedUntilUs)),
  ];
}

/** Prefixes each violation with the name of its checker. */
function named(checker: string, breaches: readonly string[]): string[] {
  return breaches.map((breach) => `${checker}: ${breach}`);
}

/** The members according to /zookeeper/config. */
function membersIn(model: Model | null): Set<number> {
  const text = model?.nodes.get('/zookeeper/config')?.data ?? '';
  return new Set([...text.matchAll(/^server\.(\d+)=/gm)].map(([, id]) => Number(id)));
}
