import type { ServerStatus } from '../../admin/status.ts';
import { limitReasons } from '../../server/service/limits.ts';
import { REASONS } from '../../server/service/reasons.ts';
import type { Reason } from '../../server/service/state.ts';

/** How long after the last fault an ensemble must be healthy. */
export const NORMAL_AFTER_MS = 60_000;

/** The workload causes these also in a run without faults, and they outlast it by design. */
const FROM_CLIENTS: readonly string[] = [
  ...Object.keys(limitReasons()),
  'quota-not-enforced',
  'tenant-delayed',
  'tenant-refused',
];

export interface Inspected {
  readonly name: string;
  /** Null if the server is not running. */
  readonly status: ServerStatus | null;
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

function problemsOf(status: ServerStatus): string[] {
  const followers = status.ensemble?.followers() ?? [];
  const lagging = followers.filter(({ isSynced, isConnected }) => !isSynced || !isConnected);
  return [
    ...status
      .service()
      .reasons.filter(isLeftOver)
      .map(({ code }) => `still reports ${code}`),
    ...lagging.map(({ id }) => `has server ${id} out of sync`),
    ...(status.isBackedOff?.() === true ? ['still has longer timeouts'] : []),
  ];
}

function isLeftOver({ code }: Reason): boolean {
  return REASONS[code].isReplicated !== true && !FROM_CLIENTS.includes(code);
}
