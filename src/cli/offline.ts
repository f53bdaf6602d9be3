import type { OfflineIo } from '../datadir/offline.ts';
import { NodeChecksums } from '../io/node/checksums.ts';
import { NodeClock } from '../io/node/clock.ts';
import { NodeDisk } from '../io/node/disk.ts';
import { processMemory } from '../io/node/process-facts.ts';
import { NodeSecrets } from '../io/node/secrets.ts';

export function offlineIo(): OfflineIo {
  return {
    disk: new NodeDisk(),
    checksums: new NodeChecksums(),
    clock: new NodeClock(),
    secrets: new NodeSecrets(),
    memory: processMemory(),
  };
}
