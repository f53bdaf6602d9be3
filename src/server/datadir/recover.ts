import type { Anchor } from '../../common/base/anchor.ts';
import type { Checksums } from '../../common/io/checksums.ts';
import type { Clock } from '../../common/io/clock.ts';
import type { Secrets } from '../../common/io/secrets.ts';
import { NO_BALLOT } from '../../core/paxos/ballot.ts';
import { type BallotRange, extendRanges } from '../../core/paxos/ballot-ranges.ts';
import { type Configuration, hasOtherVoters } from '../../core/paxos/configuration.ts';
import { type Entry, EntryKind } from '../../core/paxos/entry.ts';
import { decodeHardState, type HardState, stateIn } from '../../core/paxos/hard-state.ts';
import { Quorums } from '../../core/paxos/quorum.ts';
import { State } from '../../core/state/state.ts';
import { ChangeBuffer } from '../changes/change-buffer.ts';
import { paxosConfigurationOf } from '../cluster/voters.ts';
import type { ReplicaHooks } from '../replica/hooks.ts';
import { replay } from '../replica/replay.ts';
import { type SnapshotBase, snapshotBaseOf } from '../replica/restart-cost.ts';
import { BlockPool } from '../storage/log/block-pool.ts';
import { GENESIS_HASH } from '../storage/log/record.ts';
import type { Storage } from '../storage/storage.ts';
import type { SavedChanges } from './change-file.ts';
import { SnapshotLoader } from './snapshot-loader.ts';

export interface Recovered {
  readonly state: State;
  /** Null if none is kept. */
  readonly changeBuffer: ChangeBuffer | null;
  readonly hardState: HardState;
  /** Everything up to here has been applied. */
  readonly applied: Anchor;
  /** The log after that, which is not known to be decided yet. */
  readonly undecided: readonly Entry[];
  readonly snapshotSlot: number;
  /** The state before the replay. */
  readonly snapshotBase: SnapshotBase;
  /** The ballots of the replayed entries, and the leaders' first entries among them. */
  readonly ballots: readonly BallotRange[];
  readonly openings: readonly Anchor[];
  readonly loadMs: number;
  readonly replayMs: number;
  readonly replayedCommands: number;
}

export interface RecoverOptions {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly checksums?: Checksums;
  readonly secrets: Secrets;
  readonly serverId: number;
  readonly maxTreeBytes: number;
  /** Holds until the log says otherwise. */
  readonly firstConfiguration: Configuration;
  /** The state that this process has just written as a snapshot, which saves reading it back. */
  readonly written?: State | undefined;
  readonly prepare?: (blank: State) => void;
  /** True for a member of an ensemble, whose peers restore what its log has lost. */
  readonly isMember?: boolean;
  /** Ends recovery with its reason, after the current slice or batch of entries. */
  readonly stopped?: AbortSignal | undefined;
  /** Keeps a change history of this size, which continues the saved one if that fits the log. */
  readonly changeBuffer?:
    | { readonly bytes: number; readonly saved: SavedChanges | null }
    | undefined;
  /** Sees what is replayed. */
  readonly hooks?: ReplicaHooks;
}

/** Builds a state from the newest snapshot and the decided log after it. */
export async function recover(options: RecoverOptions): Promise<Recovered> {
  const { storage, clock, secrets, maxTreeBytes } = options;
  const startedMs = clock.monotonicMs();
  // Storage checks every slice, those of snapshots that peers have sent included.
  const treeOptions = {
    seed: randomSeedOf(secrets),
    maxBytes: maxTreeBytes,
    verifyContent: false,
    keepsSlices: true,
  };
  const base = await storage.loadSnapshot(async (snapshot) => {
    const anchor = { slot: snapshot.slot, hash: snapshot.hash.slice() };
    if (options.written?.slot === snapshot.slot) return { state: options.written, ...anchor };
    const loader = new SnapshotLoader(treeOptions, secrets);
    for await (const slice of snapshot.slices) {
      options.stopped?.throwIfAborted();
      loader.accept(slice);
      if (!loader.keepsSlices) snapshot.reuseMemory();
    }
    // Signals and health checks are handled between the steps.
    while (loader.verifyMore()) {
      await new Promise<void>((resolve) => clock.afterTurn(resolve));
      options.stopped?.throwIfAborted();
    }
    const state = loader.finish();
    state.applied(snapshot.slot);
    return { state, ...anchor };
  });
  const state = base?.state ?? new State(treeOptions);
  state.tree.useNativeCrc32(options.checksums);
  if (base === null) options.prepare?.(state);
  const loadedMs = clock.monotonicMs();
  const start = { slot: base?.slot ?? 0, hash: base?.hash ?? GENESIS_HASH };
  const snapshotBase = snapshotBaseOf(state, start.slot);
  options.hooks?.onRecovering(start.slot, start.hash);
  const changeBuffer =
    options.changeBuffer === undefined ? null : new ChangeBuffer(state, options.changeBuffer.bytes);
  state.observe(changeBuffer);
  const saved = options.changeBuffer?.saved;
  const reached = (anchor: Anchor): void => {
    if (changeBuffer !== null && saved?.slot === anchor.slot) saved.loadInto(changeBuffer, anchor);
  };
  reached(start);
  const log = await replayDecided(options, state, start, reached);
  return {
    state,
    changeBuffer,
    hardState: withLatest(hardStateOf(options), state),
    ...log,
    snapshotSlot: start.slot,
    snapshotBase,
    loadMs: loadedMs - startedMs,
    replayMs: clock.monotonicMs() - loadedMs,
  };
}

/**
 * Applies the entries that are known to be decided, and keeps the rest. On a server that is a write
 * quorum by itself, every durable entry is decided.
 */
async function replayDecided(
  options: RecoverOptions,
  state: State,
  start: Anchor,
  onApplied: (entry: Anchor) => void,
): Promise<Pick<Recovered, 'applied' | 'undecided' | 'ballots' | 'openings' | 'replayedCommands'>> {
  const { storage, serverId } = options;
  const { configuration } = hardStateOf(options);
  const decides = new Quorums(configuration.quorums).isWriteQuorum(new Set([serverId]));
  // The files of a server that began standalone may still list no peers.
  const hasPeers = options.isMember === true && hasOtherVoters(configuration, serverId);
  let applied = start;
  let waiting: Entry[] = [];
  let replayedCommands = 0;
  const ballots: BallotRange[] = [];
  const openings: Anchor[] = [];
  const pool = new BlockPool();
  for await (const entries of storage.entries(hasPeers, pool)) {
    options.stopped?.throwIfAborted();
    const decidedSlot = decides ? Number.POSITIVE_INFINITY : storage.decidedSlot;
    waiting = waiting.length === 0 ? entries : [...waiting, ...entries];
    const count = waiting.findIndex(({ slot }) => slot > decidedSlot);
    const decided = count < 0 ? waiting : waiting.slice(0, count);
    waiting = count < 0 ? [] : waiting.slice(count);
    replayedCommands += replay(state, decided, onApplied);
    const last = decided[decided.length - 1];
    if (last === undefined) continue;
    applied = { slot: last.slot, hash: last.hash.slice() };
    for (const entry of decided) {
      const { slot, kind, hash } = entry;
      extendRanges(ballots, entry, slot);
      if (kind === EntryKind.opening) openings.push({ slot, hash: hash.slice() });
      options.hooks?.onDecided({ ...entry, body: entry.body.slice() });
    }
    pool.releasedSlot = last.slot;
    options.hooks?.onApplied(last.slot, state.digestHigh, state.digestLow);
  }
  // The bodies are views of large blocks that were read: those must not stay for a few entries.
  const undecided = waiting.map((entry) => ({ ...entry, body: entry.body.slice() }));
  return { applied, undecided, ballots, openings, replayedCommands };
}

/** What the log has made of the configuration since the acceptor's state was saved. */
function withLatest(hardState: HardState, state: State): HardState {
  const { membership } = state;
  return membership === null ? hardState : stateIn(paxosConfigurationOf(membership), hardState);
}

/** Before the first promise there is nothing but the configuration to begin with. */
function hardStateOf({ storage, firstConfiguration }: RecoverOptions): HardState {
  if (storage.state.length > 0) return decodeHardState(storage.state);
  return { promised: NO_BALLOT, accepted: NO_BALLOT, configuration: firstConfiguration };
}

/**
 * Keys of the path index. They are unpredictable, so that clients cannot choose colliding paths.
 */
export function randomSeedOf(secrets: Secrets): readonly [number, number] {
  const bytes = secrets.randomBytes(8);
  const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
  return [view.getInt32(0), view.getInt32(4)];
}
