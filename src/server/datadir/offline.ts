import type { Anchor } from '../../common/base/anchor.ts';
import type { ProcessMemory } from '../../common/base/memory-budget.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import type { BasicIo } from '../../common/io/basic-io.ts';
import type { Disk } from '../../common/io/disk.ts';
import { silentLogger } from '../../common/io/logger.ts';
import type { HardState } from '../../core/paxos/hard-state.ts';
import type { State } from '../../core/state/state.ts';
import { STANDALONE_CONFIGURATION, STANDALONE_SERVER_ID } from '../cluster/voters.ts';
import { replay } from '../replica/replay.ts';
import { findQuollData, type InventoryIo } from '../storage/directory/inventory.ts';
import { readMarker } from '../storage/directory/marker.ts';
import { misplacedQuollError } from '../storage/directory/unloaded-data.ts';
import { createAtomically, pathsOf, writeAll } from '../storage/files.ts';
import { openStorage, type Storage } from '../storage/storage.ts';
import { isFormatted } from '../storage/superblock/superblock.ts';
import type { ReplicaIdentity, StorageOptions } from '../storage/types.ts';
import { recover } from './recover.ts';
import type { Pause } from './snapshot-loader.ts';
import { WrongSourceError } from './unusable.ts';

/** What operations on the directory of a stopped server need. */
export interface OfflineIo extends Pick<BasicIo, 'disk' | 'checksums' | 'clock' | 'secrets'> {
  readonly pause?: Pause | undefined;
  readonly memory?: ProcessMemory | undefined;
  readonly storageSizes?: Pick<
    StorageOptions,
    'segmentBytesFirst' | 'segmentBytesMax' | 'reserveBytes'
  >;
}

export interface Directories {
  readonly dataDir: string;
  readonly dataLogDir?: string;
}

export async function requireData(
  io: InventoryIo,
  { dataDir, dataLogDir }: { dataDir: string; dataLogDir?: string | undefined },
): Promise<void> {
  const paths = pathsOf(dataDir, dataLogDir);
  if (await isFormatted(io.disk, paths.own)) return;
  const misplaced = misplacedQuollError(paths, await findQuollData(io, paths));
  if (misplaced !== null) throw misplaced;
  throw new WrongSourceError(
    dataDir,
    'directory contains no Quoll data',
    'Specify the dataDir of a server',
  );
}

/** Keeps the server's id, unless the target has one. Call it before the target is complete. */
export async function copyMyid(disk: Disk, dataDir: string, into: string): Promise<void> {
  if ((await disk.list(into)).includes('myid')) return;
  const id = await readMarker(disk, dataDir, 'myid');
  if (id === null || id === '') return;
  await createAtomically(disk, into, 'myid', async (file) => {
    await writeAll(file, [utf8Encode(id)], 0);
    // Before it has its name, because a second run leaves an existing file as it is.
    await disk.inheritAccess?.(`${into}/myid.tmp`);
  });
}

/** Holds the directory lock while `use` runs. Formats an empty directory if given an identity. */
export async function withStorage<T>(
  { disk, checksums, clock, storageSizes }: OfflineIo,
  { dataDir, dataLogDir = dataDir }: Directories,
  identityIfEmpty: ReplicaIdentity | null,
  use: (storage: Storage) => Promise<T>,
): Promise<T> {
  const options = { ...storageSizes, dataDir, dataLogDir, checksums, clock, identityIfEmpty };
  const storage = await openStorage(disk, { ...options, logger: silentLogger });
  try {
    return await use(storage);
  } finally {
    await storage.close();
  }
}

/** Verifies and opens the log without building the state. */
export async function openLog(storage: Storage): Promise<void> {
  await storage.loadSnapshot(() => Promise.resolve());
  for await (const entries of storage.entries()) void entries;
}

/**
 * Applies the whole log, including entries not known to be decided: some of those may have been
 * acknowledged, and for the others either outcome is allowed.
 */
export async function replayAll(
  storage: Storage,
  { clock, secrets }: OfflineIo,
): Promise<{ state: State; end: Anchor; decided: Anchor; hardState: HardState }> {
  const { state, applied, undecided, hardState } = await recover({
    storage,
    clock,
    secrets,
    serverId: STANDALONE_SERVER_ID,
    // The limit is enforced by the server that later loads the data.
    maxTreeBytes: Number.MAX_SAFE_INTEGER,
    firstConfiguration: STANDALONE_CONFIGURATION,
  });
  replay(state, undecided);
  const { slot, hash } = undecided.at(-1) ?? applied;
  return { state, end: { slot, hash }, decided: applied, hardState };
}
