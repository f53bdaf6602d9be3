import { hexOf } from '../../../common/base/bytes.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Snapshotter } from '../../replica/snapshotter.ts';
import { logBytesBetween } from '../../storage/log/log-size.ts';
import { GENESIS_HASH } from '../../storage/log/record.ts';
import type { Storage } from '../../storage/storage.ts';
import type { FetchSource } from './fetch-server.ts';

interface SourceOptions {
  readonly config: Pick<ServerConfig, 'timeouts' | 'historyBytes'>;
  readonly replica: Replica;
  readonly storage: Storage;
  readonly snapshotter: Pick<Snapshotter, 'ensure'>;
  readonly guard: Pick<FetchSource, 'lastSlotFor'>;
}

/** The log and snapshots that peers may fetch from this replica. */
export function fetchSource(
  { config, replica, storage, snapshotter, guard }: SourceOptions,
  member: Pick<FetchSource, 'anchorUpTo' | 'notes' | 'isForeignTo'>,
): FetchSource {
  return {
    clock: replica.clock,
    idleMs: config.timeouts.fetchIdleMs,
    historyBytes: config.historyBytes,
    beginning: { slot: 0, hash: GENESIS_HASH },
    get decidedSlot() {
      return replica.paxos.status.storedSlot;
    },
    lastSlotFor: (hello, stream) => guard.lastSlotFor(hello, stream),
    readLog: (fromSlot, maxBytes) => storage.readLog(fromSlot, maxBytes),
    logBytes: (fromSlot, toSlot) => logBytesBetween(storage.log, fromSlot, toSlot),
    get bytesAppended() {
      return storage.log.bytesAppended;
    },
    isOld: (slot) => {
      const firstSlot = Math.max(storage.firstSlotWithoutUndo, storage.pins.firstUnpinnedSlot);
      return firstSlot > storage.log.firstSlot && slot <= firstSlot;
    },
    pinLog: (identity, slot) => storage.pins.take(hexOf(identity), slot),
    advancePin: (identity, slot) => storage.pins.advance(hexOf(identity), slot),
    isPinnedFor: (identity, slot) => storage.pins.covers(hexOf(identity), slot),
    baseAt: (slot) => {
      if (slot !== storage.log.firstSlot - 1) return null;
      return storage.snapshots.list().find((info) => info.slot === slot) ?? null;
    },
    get newestSnapshotBytes() {
      return storage.snapshots.list().at(-1)?.bytes ?? 0;
    },
    get newestSnapshotSlot() {
      return storage.snapshots.newestSlot;
    },
    get stateBytes() {
      return replica.state.bytesUsed;
    },
    openNewestSnapshot: () => storage.snapshots.openNewest({ isPinned: false }),
    ensureSnapshot: (need) => void snapshotter.ensure({ need, slot: replica.state.slot }),
    onSnapshot: () => void replica.stats.snapshotsSent++,
    anchorUpTo: (slot) => member.anchorUpTo(slot),
    notes: member.notes,
    isForeignTo: (addresses) => member.isForeignTo(addresses),
  };
}
