import { OFFLINE_TREE_BYTES_MAX } from '../../base/limits.ts';
import type { OfflineIo } from '../../datadir/offline.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { NodeClock } from '../../io/node/clock.ts';
import { NodeSecrets } from '../../io/node/crypto/secrets.ts';
import { NodeDisk } from '../../io/node/disk.ts';
import { memoryBytes } from '../../io/node/process/machine.ts';
import { processMemory } from '../../io/node/process/process-facts.ts';
import { slice } from '../../subtree/pace.ts';

/** Of the machine's memory; the rest is for the heap and the snapshot that is written. */
const MEMORY_SHARE = 0.75;

export function offlineTreeBytes(): number {
  return Math.min(Math.floor(memoryBytes() * MEMORY_SHARE), OFFLINE_TREE_BYTES_MAX);
}

export function offlineIo(): OfflineIo {
  return {
    disk: new NodeDisk(),
    checksums: new NodeChecksums(),
    clock: new NodeClock(),
    secrets: new NodeSecrets(),
    pause: () => slice.pause(),
    memory: processMemory(),
  };
}
