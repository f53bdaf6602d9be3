import {
  encodePolicy,
  type PolicyDocument,
  type PolicyPoll,
  type PolicyStatus,
} from '../../protocol/policy.ts';
import { Policy } from '../../state/policy/policy.ts';
import { differences, type Opening, openings } from './changes.ts';
import { type RecentLoss, recentLosses } from './recent-use.ts';
import type { RecordCoverage } from './use-report.ts';

/** All that `check` and `apply` find out about a new policy. It has no password hash. */
export interface Review extends PolicyPoll {
  readonly differences: readonly string[];
  readonly openings: readonly Opening[];
  readonly recent: readonly RecentLoss[];
  /** Null if the server, of version 0.3.0, keeps no record of use. */
  readonly record: RecordCoverage | null;
}

export function reviewOf(
  document: PolicyDocument,
  { document: current, use }: PolicyStatus,
  poll: PolicyPoll,
): Review {
  const before = current && new Policy(0, encodePolicy(current));
  const after = new Policy(0, encodePolicy(document));
  return {
    ...poll,
    differences: differences(current, document),
    openings: openings(before, after),
    recent: recentLosses(use?.clients ?? [], before, after),
    record:
      use === undefined
        ? null
        : {
            servers: use.servers,
            missing: use.missing,
            reachMs: use.reachMs,
            droppedAgoMs: use.droppedAgoMs,
          },
  };
}
