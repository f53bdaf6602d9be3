import { desiredMembership, type ServerLines } from '../../cluster/reconciler/server-lines.ts';
import { bootstrapText } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import type { Disk } from '../../io/disk.ts';
import { readInheritedLines, writeInheritedLines } from '../../storage/inherited-lines.ts';

/**
 * What this server asks the leader for; null if its files do not control the membership. Lines
 * that had no effect so far may be outdated, so an upgrade or disabling reconfig marks them as
 * inherited until they are edited.
 */
export async function loadServerLines(
  disk: Disk,
  dataDir: string,
  config: EnsembleConfig,
  { state }: Recovered,
): Promise<ServerLines | null> {
  const mode = config.applyServerLines;
  const text = bootstrapText(config);
  const stored = await readInheritedLines(disk, dataDir);
  const isUnchanged = stored === null ? state.membership !== null : stored === text;
  const isInherited = mode === 'never' || (mode === 'edited' && isUnchanged);
  const next = isInherited ? text : '';
  if (next !== stored) await writeInheritedLines(disk, dataDir, next);
  return mode === 'never'
    ? null
    : { desired: desiredMembership(config), isInherited, isForced: mode === 'always' };
}
