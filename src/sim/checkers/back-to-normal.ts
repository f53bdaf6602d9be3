import { CURRENT_MS } from '../../common/protocol/use.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import { limitReasons } from '../../server/health/limits.ts';
import type { Reason } from '../../server/health/service-state.ts';

/** How long after the last fault an ensemble must be healthy. */
export const NORMAL_AFTER_MS = 60_000;

/** A tenant's refusal is reported for longest, and each reason is sampled within five seconds. */
export const CLEAN_AFTER_MS: number = CURRENT_MS + 5_000;

/** The workload causes these also in a run without faults. They end after it has cleaned up. */
const FROM_CLIENTS: readonly string[] = [
  ...Object.keys(limitReasons()),
  'subtree-guarded',
  'guard-abandoned',
  'quota-not-enforced',
  'tenant-delayed',
  'tenant-refused',
];

/** Their causes outlast the faults and the clean-up. */
const LASTING: readonly string[] = [
  // Some runs begin with sequence counters that are about to wrap.
  'sequence-near-end',
  // It counts the elections of the last 15 minutes.
  'frequent-elections',
  // It reports the requests of the last 5 minutes.
  'large-request',
  // The workload's policy and znodes stay.
  'tenant-near-limit',
];

export interface Inspected {
  readonly name: string;
  /** Null if the server is not running. */
  readonly status: ProcessStatus | null;
}

/**
 * A minute after faults that destroy no data, `quoll status` has no finding about any server, and
 * all timeouts are the configured ones. No operator has helped.
 *
 * Source: self-stabilization (Dijkstra 1974), and metastable failures (Bronson et al., HotOS 2021),
 * which outlast their trigger.
 */
export function checkBackToNormal(servers: readonly Inspected[]): string[] {
  const leaders = servers.filter(({ status }) => /^(leader|standalone)$/.test(`${status?.mode()}`));
  return [
    ...(leaders.length === 1 ? [] : [`${leaders.length} servers lead`]),
    ...servers.flatMap(({ name, status }) =>
      (status === null ? ['is not running'] : problemsOf(status)).map((one) => `${name} ${one}`),
    ),
  ];
}

/** The reasons that the workload has caused. None may last `CLEAN_AFTER_MS` beyond its clean-up. */
export function checkCleanedUp(servers: readonly Inspected[]): string[] {
  return servers.flatMap(({ name, status }) =>
    (status?.service().reasons ?? [])
      .filter(({ code }) => FROM_CLIENTS.includes(code))
      .map(({ code }) => `${name} still reports ${code} after the clean-up`),
  );
}

function problemsOf(status: ProcessStatus): string[] {
  const followers = status.ensemble?.followers() ?? [];
  const lagging = followers.filter(({ isSynced, isConnected }) => !isSynced || !isConnected);
  return [
    ...status
      .service()
      .reasons.filter(isLeftOver)
      .map(({ code }) => `still reports ${code}`),
    ...lagging.map(({ id }) => `has server ${id} out of sync`),
    ...(status.isBackedOff() === true ? ['still has longer timeouts'] : []),
  ];
}

function isLeftOver({ code }: Reason): boolean {
  return !LASTING.includes(code) && !FROM_CLIENTS.includes(code);
}
