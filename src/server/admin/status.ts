import type { EnsembleConflict } from '../cluster/lineage/service-plan.ts';
import type { ServerMode } from '../health/report.ts';
import { answersCommands, type ServiceState } from '../health/service-state.ts';

/** How late the event loop runs what is due, in microseconds. */
export interface LoopDelay {
  quantileUs(share: number): number;
  readonly maxUs: number;
  reset(): void;
}

/** The parts of a running replica that ClickHouse Keeper's four-letter words use. */
export interface Controls {
  /** Starts a snapshot unless the newest is current. Returns the slot that it will include. */
  requestSnapshot(): number;
  /** Starts a transfer to this server id, or to any other voter. False if it cannot start. */
  transferLeadership(to: number | null): boolean;
}

/** Null while the server neither serves nor takes part in a quorum. */
export function knownMode(
  status: { mode(): ServerMode },
  service: ServiceState,
): ServerMode | null {
  return answersCommands(service) || service.countsForQuorum ? status.mode() : null;
}

/** The ZooKeeper whose behaviour this server has, as far as clients look at versions. */
const COMPATIBLE_WITH = '3.10.0';

/**
 * A version that clients and dashboards parse as ZooKeeper's, and people recognise as ours.
 * `builtAt` is a time of ISO 8601.
 */
export function versionText(packageVersion: string, builtAt: string): string {
  const day = builtAt.slice(0, 10);
  const minute = builtAt.slice(11, 16);
  return `${COMPATIBLE_WITH}-quoll-${packageVersion}, built on ${day} ${minute} UTC`;
}

export interface LineageStatus {
  readonly conflict: EnsembleConflict | null;
  /** Former data of this server, until the operator removes it. */
  readonly setAside: readonly { readonly dataDir: string; readonly reason: string }[];
}
