import { describe } from '../evidence.ts';
import type { ClientHistory } from '../history.ts';

/** A working connection delivers a reply within this time. */
const LIMIT_US = 4_000_000;

/**
 * Every call is answered, or its connection closes. After `quietUs` without faults, no client may
 * still wait for a lost command: servers resend their commands to each new leader.
 */
export function checkAnswers(history: ClientHistory, endUs: number, quietUs: number): string[] {
  if (quietUs < LIMIT_US) return [];
  return history.calls
    .filter(({ outcome, client }) => outcome === 'pending' && !history.careless.has(client))
    .filter(({ invokedUs }) => endUs - invokedUs > LIMIT_US)
    .map((call) => `${describe(call)} was called at ${call.invokedUs} µs and is unanswered`);
}
