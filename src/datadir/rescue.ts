import { type Ballot, compareBallots, NO_BALLOT } from '../paxos/ballot.ts';
import type { HardState } from '../paxos/hard-state.ts';
import type { State } from '../state/state.ts';
import type { Storage } from '../storage/storage.ts';
import type { Anchor } from '../storage/types.ts';
import { refuseUnfinished } from '../storage/unfinished.ts';
import {
  copyMyid,
  type Directories,
  type OfflineIo,
  replayAll,
  requireData,
  withStorage,
} from './offline.ts';
import { seedDirectory } from './seed.ts';

export interface RescueOptions extends OfflineIo {
  /** Of a member that does not run, or of a copy of its directories. */
  readonly from: Directories;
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
  await requireData(disk, from.dataDir);
  await refuseUnfinished(disk, from.dataDir);
  const { state, ...position } = await seedDirectory(
    options,
    { dataDir: into },
    'rescue',
    async () => {
      const loaded = await loadStopped(options, from);
      loaded.state.disband();
      await copyMyid(disk, from.dataDir, into);
      return loaded;
    },
  );
  return position;
}

/** The state after a stopped server's whole log, and its position among the members. */
export function loadStopped(
  io: OfflineIo,
  from: Directories,
  beforeUnlock?: () => Promise<void>,
): Promise<Rescued & { state: State }> {
  return withStorage(io, from, null, async (source) => {
    const { state, end, hardState } = await replayAll(source, io);
    const configurationId = hardState.configuration.id;
    const ballot = await ballotOf(source, end, hardState);
    const { isDamaged } = source;
    await beforeUnlock?.();
    return { state, configurationId, ballot, slot: end.slot, isDamaged, znodes: state.tree.count };
  });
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
