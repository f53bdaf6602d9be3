import { LONE_CONFIGURATION, LONE_SERVER_ID } from '../cluster/voters.ts';
import type { Checksums } from '../io/checksums.ts';
import type { Clock } from '../io/clock.ts';
import type { Disk } from '../io/disk.ts';
import { silentLogger } from '../io/logger.ts';
import type { Secrets } from '../io/secrets.ts';
import { type Ballot, compareBallots, NO_BALLOT } from '../paxos/ballot.ts';
import type { HardState } from '../paxos/hard-state.ts';
import { replay } from '../replica/replay.ts';
import type { State } from '../state/state.ts';
import { StorageError } from '../storage/errors.ts';
import { openStorage, type Storage } from '../storage/storage.ts';
import { isFormatted } from '../storage/superblock.ts';
import type { Anchor } from '../storage/types.ts';
import { markFinished, markUnfinished } from '../storage/unfinished.ts';
import { recover } from './recover.ts';

export interface RescueOptions {
  readonly disk: Disk;
  readonly checksums: Checksums;
  readonly clock: Clock;
  readonly secrets: Secrets;
  /** Of a member that does not run, or of a copy of its directories. */
  readonly from: { readonly dataDir: string; readonly dataLogDir?: string };
  /** Where the server alone is to have its data. */
  readonly into: string;
}

/**
 * Of several members the one to go on with is the one with the highest configuration, then ballot,
 * then slot. A log that is merely longer may end in what was never decided, where another one has
 * what took its place and was acknowledged.
 */
export interface Rescued {
  readonly configurationId: number;
  readonly ballot: Ballot;
  readonly slot: number;
  /** It may lack entries that it had acknowledged, and that the others were to bring back. */
  readonly isDamaged: boolean;
  readonly znodes: number;
}

/**
 * Makes what one member knows the data of a server alone, for when the majority is gone for good.
 * That server belongs to an ensemble of another id: should one of the lost come back, neither takes
 * the other for one of its own.
 */
export async function rescue(options: RescueOptions): Promise<Rescued> {
  const { disk, from, into } = options;
  if (!(await isFormatted(disk, `${from.dataDir}/quoll`))) {
    throw unusable(
      from.dataDir,
      'directory contains no Quoll data',
      'Specify the dataDir of a server',
    );
  }
  if ((await isFormatted(disk, `${into}/quoll`)) && !(await isEmptyTarget(options))) {
    throw unusable(
      into,
      'target directory already contains data',
      'Specify a directory that is empty or does not exist',
    );
  }
  // Before the source is read: that takes longest, and can fail or be interrupted too.
  await markUnfinished(disk, into);
  const source = await open(options, options.from, false);
  try {
    const { state, end, hardState } = await replayAll(source, options);
    const configurationId = hardState.configuration.id;
    const ballot = await ballotOf(source, end, hardState);
    const { isDamaged } = source;
    state.disband();
    await writeStandalone(options, state, end);
    return { configurationId, ballot, slot: end.slot, isDamaged, znodes: state.tree.count };
  } finally {
    await source.close();
  }
}

/** An attempt that ended midway, on a full disk for example, has left nothing but the form. */
async function isEmptyTarget(options: RescueOptions): Promise<boolean> {
  try {
    const storage = await open(options, { dataDir: options.into }, false);
    try {
      await readLog(storage);
      const { snapshots, log, state } = storage;
      return snapshots.newestSlot === 0 && log.tail.slot === 0 && state.length === 0;
    } finally {
      await storage.close();
    }
  } catch (error) {
    // Something is wrong with what it holds, so it holds something.
    if (error instanceof StorageError) return false;
    throw error;
  }
}

async function readLog(storage: Storage): Promise<void> {
  await storage.loadSnapshot(() => Promise.resolve());
  for await (const entries of storage.entries()) void entries;
}

function unusable(directory: string, what: string, advice: string): StorageError {
  return new StorageError('foreign', directory, -1, -1, what, advice);
}

/**
 * Nobody is left who could say whether the last entries were chosen. What was acknowledged was, so
 * all of them count; of the others their clients never heard what became of them.
 */
async function replayAll(
  storage: Storage,
  { clock, secrets }: RescueOptions,
): Promise<{ state: State; end: Anchor; hardState: HardState }> {
  const { state, applied, undecided, hardState } = await recover({
    storage,
    clock,
    secrets,
    serverId: LONE_SERVER_ID,
    // Nothing is refused here: whoever serves the data has a limit.
    maxTreeBytes: Number.MAX_SAFE_INTEGER,
    firstConfiguration: LONE_CONFIGURATION,
  });
  replay(state, undecided);
  return { state, end: undecided.at(-1) ?? applied, hardState };
}

/**
 * The highest ballot whose leader's log this is. Who has fetched what was decided, as observers do
 * that joined, accepted none of it: there the last entry tells. And who is damaged has lost part of
 * what it accepted.
 */
async function ballotOf(
  source: Storage,
  { slot }: Anchor,
  { accepted }: HardState,
): Promise<Ballot> {
  const [last] = (await source.readLog(slot, 1)) ?? [];
  const proposed = last === undefined ? NO_BALLOT : { round: last.round, replica: last.replica };
  return source.isDamaged || compareBallots(proposed, accepted) > 0 ? proposed : accepted;
}

async function writeStandalone(options: RescueOptions, state: State, end: Anchor): Promise<void> {
  const storage = await open(options, { dataDir: options.into }, true);
  try {
    await readLog(storage);
    const image = state.beginImage();
    await storage.beginWith({ ...end, zxid: state.zxid }, image).finally(() => image.end());
  } finally {
    await storage.close();
  }
  await markFinished(options.disk, options.into);
}

function open(
  { disk, checksums, clock, secrets }: RescueOptions,
  directories: RescueOptions['from'],
  isNew: boolean,
): Promise<Storage> {
  const id = (): Uint8Array => secrets.randomBytes(16);
  const identityIfBlank = isNew ? { clusterId: id(), replicaId: id() } : null;
  return openStorage(disk, {
    ...directories,
    checksums,
    clock,
    logger: silentLogger,
    identityIfBlank,
  });
}
