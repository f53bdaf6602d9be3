import type { State } from '../../core/state/state.ts';
import { loadPeerNotes } from '../cluster/admission/peer-notes.ts';
import { type Ancestor, descend } from '../cluster/lineage/ancestor.ts';
import { readAncestors } from '../cluster/lineage/ancestors-file.ts';
import {
  positionOf,
  type ReplicaPosition,
  type SurvivingLog,
} from '../cluster/lineage/position.ts';
import { refuseUnfinished } from '../storage/directory/unfinished.ts';
import {
  copyMyid,
  type Directories,
  type OfflineIo,
  replayAll,
  requireData,
  withStorage,
} from './offline.ts';
import { type SeedContent, seedDirectory } from './seed.ts';
import { logDirOf } from './set-aside.ts';
import { unusable } from './unusable.ts';

export interface RescueOptions extends OfflineIo {
  /** Of a member that does not run, or of a copy of its directories. */
  readonly from: Directories;
  /** The dataDir of the new server. */
  readonly into: string;
  /** May throw to refuse the source, which leaves `into` as it was. */
  readonly verify?: ((log: SurvivingLog) => Promise<void>) | undefined;
  /** Allows a source that may lack acknowledged writes. */
  readonly acceptLoss?: boolean | undefined;
}

export interface Rescued extends ReplicaPosition {
  /** It may lack entries that it had acknowledged, and that its peers were to restore. */
  readonly isCorrupt: boolean;
  readonly znodes: number;
  /** Of its last transaction. */
  readonly zxid: number;
  readonly timeMs: number;
}

type SourceCheck = (state: State, log: SurvivingLog, isCorrupt: boolean) => Promise<void>;

/** For a member that stopped before its peers had repaired its log. */
export function missingWritesError(dataDir: string): Error {
  return unusable(
    dataDir,
    'the log is corrupt, so acknowledged writes may be missing',
    "Use another server's data. If none has more, pass --accept-loss",
  );
}

/**
 * Turns one member's data into that of a standalone server, after a majority is permanently lost.
 * The result has a new cluster id, and records the old one as its ancestor.
 */
export async function rescue(options: RescueOptions): Promise<Rescued> {
  const { disk, from, into, verify } = options;
  await requireData(options, from);
  await refuseUnfinished(disk, from.dataDir);
  const source = { dataDir: from.dataDir, dataLogDir: await logDirOf(disk, from) };
  let refusal: unknown;
  const check: SourceCheck = async (_, log, isCorrupt) => {
    try {
      // An archive may have the missing writes, and one flag overrides both refusals.
      await verify?.(log);
      if (isCorrupt && !options.acceptLoss) throw missingWritesError(from.dataDir);
    } catch (error) {
      refusal = error;
      throw error;
    }
  };
  const load = async (): Promise<Rescued & SeedContent> => {
    const loaded = await loadSuccessor(options, source, check);
    await copyMyid(disk, from.dataDir, into);
    return loaded;
  };
  const isRefusal = (error: unknown): boolean => error === refusal;
  const seeded = await seedDirectory(options, { dataDir: into }, 'rescue', load, isRefusal);
  const { configurationId, ballot, slot, isCorrupt, znodes, zxid, timeMs } = seeded;
  return { configurationId, ballot, slot, isCorrupt, znodes, zxid, timeMs };
}

/** The first state of an ensemble that succeeds the one in `from`. */
export async function loadSuccessor(
  io: OfflineIo,
  from: Directories,
  check?: SourceCheck,
): Promise<Rescued & SeedContent> {
  const { parent, ...loaded } = await loadStopped(io, from, check);
  const notes = await loadPeerNotes(io, from.dataDir);
  const openings = notes?.openings.filter(({ slot }) => slot <= parent.end.slot) ?? [];
  const ancestors = descend(
    { ...parent, openings, addresses: notes?.used.current ?? [] },
    await readAncestors(io, from.dataDir),
    loaded.state.membership?.members,
  );
  loaded.state.disband();
  return { ...loaded, ancestors };
}

/** The state after a stopped server's whole log, and its position among the members. */
export function loadStopped(
  io: OfflineIo,
  from: Directories,
  beforeUnlock?: SourceCheck,
): Promise<Rescued & { state: State; parent: Omit<Ancestor, 'hasFormed'> }> {
  return withStorage(io, from, null, async (source) => {
    const { state, end, decided, hardState } = await replayAll(source, io);
    const { isCorrupt, identity } = source;
    const configurationId = hardState.configuration.id;
    const position = await positionOf(
      source,
      configurationId,
      isCorrupt ? null : hardState.accepted,
    );
    // A member that is still catching up knows a configuration that its log has not reached.
    const isComplete = !isCorrupt && (state.membership?.number ?? 1) >= configurationId;
    const { clusterId } = identity;
    const parent = {
      clusterId,
      end,
      decidedSlot: decided.slot,
      position: isComplete ? position : null,
    };
    const { zxid, timeMs } = state;
    await beforeUnlock?.(state, { clusterId, storage: source, decided }, isCorrupt);
    return { ...position, state, isCorrupt, znodes: state.tree.count, zxid, timeMs, parent };
  });
}
