import type { Disk } from '../../../common/io/disk.ts';
import type { Logger } from '../../../common/io/logger.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import type { HardState } from '../../../core/paxos/hard-state.ts';
import type { State } from '../../../core/state/state.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { writeInheritedLines } from '../../storage/directory/inherited-lines.ts';
import { bootstrapText } from '../voters.ts';
import { desiredMembership, type ServerLines } from './server-lines.ts';

const VOTER_MISMATCH =
  'the server lines differ from the current voters; use reconfig to change the voters';

/**
 * What this server asks the leader for; null if its files do not control the membership. Lines
 * that had no effect so far may be outdated, so an upgrade or disabling reconfig marks them as
 * inherited until they are edited.
 */
export async function loadServerLines(
  disk: Disk,
  dataDir: string,
  config: EnsembleConfig,
  { state }: { readonly state: State },
  stored: string | null,
): Promise<ServerLines | null> {
  const mode = config.applyServerLines;
  const text = bootstrapText(config);
  // Stored by 0.1.0: a directory that has a membership, and no record of its server lines.
  const isUnchanged = stored === null ? state.membership !== null : stored === text;
  const isInherited = mode === 'never' || (mode === 'edited' && isUnchanged);
  const next = isInherited ? text : '';
  if (next !== stored) await writeInheritedLines(disk, dataDir, next);
  return mode === 'never'
    ? null
    : { desired: desiredMembership(config), isInherited, isForced: mode === 'always' };
}

/**
 * Warns that edited files have no effect; where they do, the reconciler reports mismatches. Files
 * that merely lack a server added by reconfig are normal.
 */
export function logVoterMismatch(
  logger: Logger,
  config: EnsembleConfig,
  recovered: { readonly hardState: HardState },
): void {
  if (config.applyServerLines !== 'never') return;
  const files = config.servers.filter(isVoter).map(({ id }) => id);
  const ensemble = recovered.hardState.configuration.quorums.voters.map(({ id }) => id);
  const fields = { files, ensemble };
  if (files.some((id) => !ensemble.includes(id))) logger.warn(fields, VOTER_MISMATCH);
  else if (files.length < ensemble.length) logger.info(fields, VOTER_MISMATCH);
}
