import type { Anchor } from '../../common/base/anchor.ts';
import { DecodeError, Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { CommandHeader, CommandKind } from '../../core/state/command.ts';
import { Identities } from '../../core/state/identities.ts';
import type { State } from '../../core/state/state.ts';
import { type Ancestor, descend } from '../cluster/lineage/ancestor.ts';
import { readAncestors } from '../cluster/lineage/ancestors-file.ts';
import { commandsOf } from '../replica/pipeline/applier.ts';
import { refuseUnfinished } from '../storage/directory/unfinished.ts';
import { StorageError } from '../storage/errors.ts';
import { withFile } from '../storage/files.ts';
import { readSnapshotInfo, snapshotCorruption } from '../storage/snapshots/snapshot-file.ts';
import { readSlices } from '../storage/snapshots/snapshot-reader.ts';
import type { LogEntry } from '../storage/types.ts';
import { agedEpoch, raiseAbove } from './epochs.ts';
import type { LogPosition } from './log/record.ts';
import { copyMyid, type Directories, type OfflineIo, requireData } from './offline.ts';
import type { OnProgress } from './progress.ts';
import { randomSeedOf } from './recover.ts';
import { type SeedContent, seedDirectory } from './seed.ts';
import { SnapshotLoader } from './snapshot-loader.ts';
import { type ReplayBase, type ReplayLog, StoredLogReader } from './stored-log.ts';
import { baseText, CONTENT_TIMES } from './times.ts';
import { WrongSourceError } from './unusable.ts';
import { epochOf, zxidText } from './zookeeper/format.ts';
import type { ZooKeeperRestoreSource } from './zookeeper/restore-source.ts';

/** `until` is inclusive; without it the whole log counts. */
type DirectorySource = Directories & { readonly until?: LogPosition | undefined };

/** A history of an archive, all of whose entries are decided. It reports its own progress. */
export interface LogSource {
  readonly log: ReplayLog;
  readonly name: string;
  readonly until?: LogPosition | undefined;
}

interface ZooKeeperSource {
  readonly dataDir: string;
  readonly restoreSource: ZooKeeperRestoreSource;
  readonly until: LogPosition;
}

export interface RestoreOptions extends OfflineIo {
  readonly from: { readonly file: string } | DirectorySource | LogSource | ZooKeeperSource;
  /** Null only reads and verifies the source. */
  readonly into: string | null;
  /** The highest epoch that clients may have seen, besides that of the source. */
  readonly above?: number | undefined;
  readonly onProgress?: OnProgress;
  /** Gets the state while it still has its sessions and ephemeral znodes. */
  readonly onLoaded?: (state: State) => Promise<void>;
}

export interface Restored extends SeedContent {
  /** Of the last transaction that is kept. */
  readonly zxid: number;
  readonly timeMs: number;
  /** The log ends before `until`, so it may lack transactions up to that time. */
  readonly endsEarly: boolean;
  readonly expiredSessions: number;
  /** Corrupt files that were not needed, and a restored tenant policy. */
  readonly warnings: readonly string[];
}

export const OLD_POLICY =
  'the tenant policy of that time is restored too, with any grant that was revoked since; review it with "quoll tenants show"';

/** Makes a new data directory from a backup, an archive or another data directory. */
export function restore(options: RestoreOptions): Promise<Restored> {
  const { into } = options;
  const load = (): Promise<Restored> => loadRestored(options);
  return into === null ? load() : seedDirectory(options, { dataDir: into }, 'restore', load);
}

/** The part of `restore` that `seedDirectory` calls when it has locked and marked the target. */
export async function loadRestored(options: RestoreOptions): Promise<Restored> {
  const { from, into, disk } = options;
  if ('dataDir' in from && !('restoreSource' in from)) {
    if (into !== null && (await disk.idOf(into)) === (await disk.idOf(from.dataDir)))
      throw new WrongSourceError(into, 'the source is also the target', 'Specify another source');
    await refuseUnfinished(disk, from.dataDir);
    await requireData(options, from);
  }
  const { state, ancestors, warnings = [], endsEarly = false } = await loadSource(options);
  const { zxid, timeMs } = state;
  await options.onLoaded?.(state);
  const expiredSessions = expireSessions(state);
  state.disband();
  const aged = agedEpoch({ zxid, timeMs }, options.clock.wallMs());
  raiseAbove(state, Math.max(options.above ?? 0, aged), nameOf(from));
  if (into !== null && 'dataDir' in from) await copyMyid(disk, from.dataDir, into);
  return {
    state,
    zxid,
    timeMs,
    endsEarly,
    expiredSessions,
    warnings: state.policy === null ? warnings : [...warnings, OLD_POLICY],
    ancestors,
    seed: { kind: 'restore', epoch: 0, acceptedEpoch: epochOf(state.zxid), zxid },
  };
}

function nameOf(from: RestoreOptions['from']): string {
  if ('file' in from) return from.file;
  return 'dataDir' in from ? from.dataDir : from.name;
}

/** A client that kept its session would trust caches, watches and locks from the lost history. */
function expireSessions(state: State): number {
  const sessions = [...state.sessions.values()];
  const header = new CommandHeader();
  header.kind = CommandKind.expireSession;
  header.timeMs = state.timeMs;
  const command = new Writer();
  for (const { high, low, generation } of sessions) {
    header.sessionHigh = high;
    header.sessionLow = low;
    header.generation = generation;
    command.clear();
    header.encode(command, Identities.none.encoded);
    state.apply(new Reader(command.written()));
  }
  return sessions.length;
}

interface Loaded {
  readonly state: State;
  readonly ancestors: readonly Ancestor[];
  readonly warnings?: readonly string[];
  readonly endsEarly?: boolean;
}

async function loadSource(options: RestoreOptions): Promise<Loaded> {
  const { from } = options;
  if ('file' in from) return loadBackup(options, from.file);
  if ('restoreSource' in from)
    return { ...(await from.restoreSource.stateAt(from.until)), ancestors: [] };
  if ('dataDir' in from) return loadDirectory(options, from);
  const { state, end, endsEarly } = await replayUntil(
    from,
    'Choose a point with "quoll archive list"',
  );
  const parent = { clusterId: from.log.clusterId, end, decidedSlot: end.slot, position: null };
  const ancestors = descend(parent, [], state.membership?.members);
  return { state, ancestors, warnings: from.log.warnings, endsEarly };
}

function loadBackup(
  { disk, checksums, secrets, pause, onProgress }: RestoreOptions,
  path: string,
): Promise<Loaded> {
  return withFile(disk, path, async (file) => {
    const loader = new SnapshotLoader({ seed: randomSeedOf(secrets), keepsSlices: true }, secrets);
    let done = 0;
    try {
      const { bytes, footer, clusterId, slot, hash } = await readSnapshotInfo(
        file,
        checksums,
        null,
      );
      for await (const slice of readSlices(file, checksums, bytes, footer, true)) {
        loader.accept(slice);
        done += slice.length;
        onProgress?.({ step: `reading ${path}`, done, total: bytes });
      }
      const parent = { clusterId, end: { slot, hash }, decidedSlot: slot, position: null };
      const state = await loader.finishInSteps(pause);
      return { state, ancestors: descend(parent, [], state.membership?.members) };
    } catch (error) {
      if (error instanceof DecodeError) throw snapshotCorruption(path, -1, error.message);
      if (!(error instanceof StorageError) || error.kind !== 'damage') throw error;
      const advice = 'The source must be a complete, uncompressed file from "quoll backup"';
      throw new StorageError('damage', path, error.offset, -1, error.what, advice);
    }
  });
}

async function loadDirectory(
  options: RestoreOptions,
  { dataDir, dataLogDir, until }: DirectorySource,
): Promise<Loaded> {
  const log = await StoredLogReader.open(options, dataDir, dataLogDir);
  const { base, state, end, endsEarly } = await replayUntil(
    { log, name: dataDir, until },
    'Use a server with a longer history in "quoll status", or a backup. To keep more history from now on, raise quoll.undoBytes',
    options.onProgress,
  );
  const parent = { clusterId: log.clusterId, end, decidedSlot: base.slot, position: null };
  const inherited = await readAncestors(options, dataDir);
  const ancestors = descend(parent, inherited, state.membership?.members);
  return { state, ancestors, warnings: log.warnings, endsEarly };
}

/** The state at `until`, with its sessions. `advice` is for a point that the log does not have. */
export async function replayUntil(
  { log, name, until }: LogSource,
  advice: string,
  onProgress?: OnProgress,
): Promise<{ base: ReplayBase; state: State; end: Anchor; endsEarly: boolean }> {
  const limit = { zxid: Number.POSITIVE_INFINITY, timeMs: Number.POSITIVE_INFINITY, ...until };
  const start = await loadBase(log, limit);
  const tooEarly = async (): Promise<Error> =>
    new WrongSourceError(
      name,
      `the retained log starts later, ${await startText(log)}`,
      log.bases[0]?.zxid === 0 ? 'No history has been removed, so choose a later time' : advice,
    );
  if (start === null) throw await tooEarly();
  const { base, state } = start;
  let end: Anchor = base;
  let endsEarly = Number.isFinite(limit.timeMs);
  const next = log.bases.find(
    ({ zxid, timeMs }) => zxid > limit.zxid || (timeMs ?? 0) > limit.timeMs,
  );
  // Nothing is read beyond the limit, where the log may be corrupt.
  for await (const entries of state.zxid < limit.zxid ? log.entries(base) : []) {
    const progress = log.progressAt?.(end.slot, base, next);
    onProgress?.({ step: `replaying the log of ${name}`, done: 0, total: 0, ...progress });
    const last = entries.findIndex((entry) => !applyUpTo(state, entry, limit));
    const { slot, hash } = (last < 0 ? entries.at(-1) : entries[last - 1]) ?? end;
    end = { slot, hash: hash.slice() };
    endsEarly &&= last < 0;
    if (last >= 0 || state.zxid >= limit.zxid) break;
  }
  // The first state of a history has no time.
  if (Number.isFinite(limit.timeMs) && state.timeMs === 0) throw await tooEarly();
  if (state.zxid === 0)
    throw new WrongSourceError(name, 'the log has no transaction to restore', advice);
  if (Number.isFinite(limit.zxid) && state.zxid !== limit.zxid) {
    const what = `the log has no zxid ${zxidText(limit.zxid)}; the replay stopped at ${zxidText(state.zxid)}`;
    throw new WrongSourceError(name, what, 'Look up the zxid with "quoll log"');
  }
  return { base, state, end, endsEarly };
}

type Limit = Pick<State, 'zxid' | 'timeMs'>;

/** A first state has no time, so the first entry's stands in for it. */
async function startText(log: ReplayLog): Promise<string> {
  const [oldest] = log.bases;
  let timeMs = oldest?.timeMs ?? null;
  for await (const entries of oldest !== undefined && timeMs === 0 ? log.entries(oldest) : []) {
    timeMs = entries.map(CONTENT_TIMES.ofEntry).find((ms) => ms !== null) ?? 0;
    if (timeMs > 0) break;
  }
  return baseText(oldest?.zxid ?? 0, timeMs ?? 0);
}

/** The newest snapshot within the limit. Its time may be known only after it has been loaded. */
async function loadBase(
  log: ReplayLog,
  limit: Limit,
): Promise<{ base: ReplayBase; state: State } | null> {
  let candidates = log.bases
    .filter(({ zxid, timeMs }) => zxid <= limit.zxid && (timeMs ?? 0) <= limit.timeMs)
    .reverse();
  while (candidates.length > 0 || log.bases.length === 0) {
    const loaded = await log.load(candidates);
    if (loaded.state.timeMs <= limit.timeMs) return loaded;
    candidates = candidates.filter(({ slot }) => slot < loaded.base.slot);
  }
  return null;
}

/** False if the limit was reached, which may be in the middle of a batch. */
function applyUpTo(state: State, entry: LogEntry, limit: Limit): boolean {
  const header = new CommandHeader();
  for (const command of commandsOf(entry)) {
    header.decode(command);
    if (state.zxid >= limit.zxid || header.timeMs > limit.timeMs) return false;
    command.at = 0;
    state.apply(command);
  }
  return true;
}
