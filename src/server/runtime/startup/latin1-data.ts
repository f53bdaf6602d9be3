import { propertyLine } from '../../../common/base/properties.ts';
import { type Disk, unlessDiskError } from '../../../common/io/disk.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/unusable.ts';
import { findZooKeeperData } from '../../storage/directory/inventory.ts';
import type { StorageError } from '../../storage/errors.ts';

/**
 * Why a new tree, empty or taken over, would miss data: ZooKeeper has read another directory's name
 * from the same configuration. Null if it would not.
 */
export async function latin1DataError(
  disk: Disk,
  config: Pick<ServerConfig, 'dataDir' | 'dataLogDir' | 'latin1Directories'>,
): Promise<StorageError | null> {
  const lines = new Map<string, string>();
  for (const { key, path } of config.latin1Directories) {
    // The system may not allow such a name, or one of that length.
    const id = await unlessDiskError(disk.idOf(path), 'OTHER');
    // A link makes both names work.
    if (id === null || id === (await disk.idOf(config[key]))) continue;
    const { files, fence } = await findZooKeeperData(disk, { dataDir: path, dataLogDir: path });
    if (files.length === 0 && fence === null) continue;
    // Quoll would trim a no-break space at the end of a value.
    if (!lines.has(key)) lines.set(key, propertyLine(key, path.replace(/\s$/, '$&/')));
  }
  if (lines.size === 0) return null;
  return unusable(
    config.dataDir,
    `ZooKeeper reads zoo.cfg as Latin-1, and has its data in another directory than Quoll's ${[...lines.keys()].join(' and ')}`,
    `To use that data, write "${[...lines.values()].join('" and "')}" in zoo.cfg, which both read alike. To start without it, move that data away`,
  );
}
