import { hexOf } from '../../../common/base/bytes.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import type { ArchiveHealth, HealthReport } from '../../health/report.ts';
import type { ProcessStatus } from '../process-status.ts';
import { knownMode } from '../status.ts';

/** `hlth`: one line of JSON. It is enabled by default, so it names no znode, client or file. */
export function healthText(status: ProcessStatus): string {
  return `${JSON.stringify(healthReportOf(status))}\n`;
}

export function healthReportOf(status: ProcessStatus): HealthReport {
  const { config, ensemble, instance } = status;
  const service = status.service();
  const { electionSize = 0, writeSize = 0 } = ensemble?.paxos.configuration.quorums ?? {};
  return {
    version: status.version,
    phase: status.phase,
    uptimeMs: status.uptimeMs,
    service,
    mode: knownMode(status, service) ?? undefined,
    ...(instance && {
      ensembleId: hexOf(instance.storage.identity.clusterId.subarray(0, 4)),
      featureLevels: {
        current: instance.replica.state.level,
        allowed: LEVEL_SUPPORTED,
        supported: LEVEL_SUPPORTED,
      },
    }),
    enforcesQuota: config.enforceQuota,
    serverId: status.serverId,
    securePort: status.securePort,
    isSecurePortClosed: config.isSecurePortClosed,
    usedBytes: status.diskUsage.usedBytes,
    volume: status.diskUsage.volume,
    historyMs: status.storage.historyMs() ?? undefined,
    undoShortfall: status.storage.undoShortfall() ?? undefined,
    diagnosis: status.diagnosis() ?? undefined,
    sequenceCounter: status.sequenceCounter(),
    archive: archiveHealth(status),
    connectedTo: ensemble?.connectedTo(),
    differingLine: ensemble?.differingLine(),
    ensemble: ensemble && {
      membership: ensemble.membershipText(),
      electionSize,
      writeSize,
      hasMismatch: ensemble.hasMembershipMismatch(),
      followers: ensemble.followers(),
      votesWith: ensemble.admission()?.votesWith,
    },
  };
}

function archiveHealth({ archive }: ProcessStatus): ArchiveHealth | undefined {
  if (archive === null) return undefined;
  const { lagMs, isBehind, isUploader, error, restoresAtBootstrap } = archive;
  return { lagMs, isBehind, isUploader, isFailing: error !== null, restoresAtBootstrap };
}
