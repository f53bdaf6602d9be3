import { Writer } from '../../../common/base/writer.ts';
import {
  type Configuration,
  encodeConfiguration,
  hasOtherVoters,
} from '../../../core/paxos/configuration.ts';
import type { State } from '../../../core/state/state.ts';
import type { BootstrapGate } from '../../archive/bootstrap-gate.ts';
import {
  type BootstrapDecision,
  ReplacedError,
} from '../../cluster/bootstrap/ensemble-bootstrap.ts';
import type { TreeCounts } from '../../cluster/bootstrap/seeds.ts';
import { epochAfter, type Seed, SPENT } from '../../cluster/bootstrap/seeds.ts';
import type { ReportedEnsemble } from '../../cluster/bootstrap/summary.ts';
import type { PeerEndpoint } from '../../cluster/transport/listener.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { type Directories, type OfflineIo, replayAll, withStorage } from '../../datadir/offline.ts';
import { discardSeed, seedOwnDirectory, writeSeed } from '../../datadir/seed.ts';
import { countTree } from '../../datadir/zookeeper/count-trail.ts';
import type { Platform, TestSettings } from '../io.ts';
import { PreviousTree } from '../previous-tree.ts';
import type { TakeOverCancelWindow } from './cancel.ts';
import { createHistory, type HistoryOrigin } from './create-history.ts';
import type { TakeOverSnapshotStager } from './stage.ts';

type SeedIo = Platform & Pick<TestSettings, 'storageSizes'>;

const EPOCH = 2 ** 32;
const VERIFY_EVERY_MS = 200;

/** The existing data with which a server starts. */
export interface Offer {
  readonly seed: Seed;
  /** Null if the state is staged or in the data directory, or that of a peer has been chosen. */
  state: State | null;
  readonly stage?: TakeOverSnapshotStager;
  /** Throws if the source has changed since it was read. */
  readonly verify?: () => Promise<void>;
  /** Of a voter's take-over. It closes before an ensemble is created from this offer. */
  readonly window?: TakeOverCancelWindow;
}

/** What a seed needs of `MemberBootstrap`, which describes these members. */
export interface SeedNegotiator {
  readonly self: Pick<PeerEndpoint, 'serverId' | 'identity'> & {
    readonly initialConfiguration: Configuration;
  };
  readonly gate: BootstrapGate | null;
  seed: Seed | undefined;
  negotiate(commit: (() => Promise<void>) | null, isFormatted: boolean): Promise<BootstrapDecision>;
  genesisBody(clusterId: Uint8Array, decision: BootstrapDecision & { kind: 'create' }): Uint8Array;
  offerHandoff(handoff: Uint8Array): void;
}

/**
 * Turns an offer into the start of an ensemble's history. The voter with the newest seed writes a
 * snapshot that includes the membership; the others complete their staged one, or fetch it.
 */
export async function seedMember(
  config: ServerConfig,
  io: SeedIo,
  member: SeedNegotiator,
  offer: Offer,
): Promise<void> {
  if (offer.seed.kind !== 'spent' || offer.stage !== undefined) {
    await bootstrapMember(config, io, member, offer);
  }
  member.seed = SPENT;
}

/** Turns an offer into the start of a standalone server's history. */
export async function seedStandalone(
  config: ServerConfig,
  io: SeedIo,
  offer: Offer,
  gate: BootstrapGate | null,
): Promise<void> {
  const { seed } = offer;
  const origin = originOf(offer, [seed]);
  let epoch = epochAfter([seed]);
  if (origin.kind === 'stored') {
    if (seed.kind === 'spent') return;
    const claimed = seed.kind === 'restore' ? await gate?.passRestored(seed.acceptedEpoch) : null;
    // The snapshot has the accepted epoch already.
    if (claimed == null || claimed <= seed.acceptedEpoch) {
      return writeSeed(io.disk, config.dataDir, SPENT);
    }
    epoch = claimed;
  }
  const creator = {
    replicaId: io.secrets.randomBytes(16),
    firstZxid: epoch * EPOCH,
    genesis: null,
  };
  const { staged } = await createHistory(io, config, origin, creator);
  if (staged !== null) offer.state = staged.state;
}

/** `seeds` are those of all voters. */
function originOf({ seed, state, stage }: Offer, seeds: readonly Seed[]): HistoryOrigin {
  if (stage === undefined) return state === null ? { kind: 'stored' } : { kind: 'memory', state };
  const zxids = seeds.filter(({ kind }) => kind !== 'spent').map(({ zxid }) => zxid);
  return { kind: 'staged', stage, lastZxid: seed.zxid, lowestZxid: Math.min(seed.zxid, ...zxids) };
}

/** Gives an empty standalone server the archive's data, if it has any. */
export async function restoreStandalone(
  config: ServerConfig,
  io: SeedIo,
  gate: BootstrapGate,
  ifEmpty: Error | undefined,
): Promise<boolean> {
  const { restored } = await gate.pass(ifEmpty === undefined ? 'empty' : 'lost', ifEmpty);
  if (restored === null) return false;
  const creator = { replicaId: io.secrets.randomBytes(16), firstZxid: 0, genesis: null };
  await createHistory(io, config, { kind: 'memory', ...restored }, creator);
  return true;
}

async function bootstrapMember(
  config: ServerConfig,
  io: SeedIo,
  member: SeedNegotiator,
  offer: Offer,
): Promise<void> {
  const { seed, state, stage } = offer;
  const { disk, logger } = io;
  const zxid = `0x${seed.zxid.toString(16)}`;
  logger.info({ source: seed.kind, zxid }, 'waiting for all voters to compare their data');
  const mustCount =
    seed.kind === 'import' &&
    hasOtherVoters(member.self.initialConfiguration, member.self.serverId);
  member.seed = mustCount ? { ...seed, counts: await countStoredTree(io, config) } : seed;
  const result = await negotiate(io, member, offer);
  if (result.kind === 'enter') {
    logger.info({ peer: result.from }, 'joining the ensemble created from the data of a peer');
    offer.state =
      stage === undefined ? null : await adopt(config, io, member, stage, result.ensemble);
    if (state === null && stage === undefined) await discardSeed(disk, config.dataDir);
    else if (offer.state === null) await writeSeed(disk, config.dataDir, SPENT);
    return;
  }
  logger.info({ zxid }, 'creating the ensemble from the data of this server');
  const firstZxid = Math.max(member.gate?.permit?.epoch ?? 0, epochAfter(result.seeds)) * EPOCH;
  const { staged } = await createHistory(io, config, originOf(offer, result.seeds), {
    replicaId: member.self.identity,
    firstZxid,
    genesis: { serverId: member.self.serverId, bodyFor: (id) => member.genesisBody(id, result) },
  });
  if (staged === null) return;
  member.offerHandoff(staged.handoff);
  offer.state = staged.state;
}

async function negotiate(
  io: SeedIo,
  member: SeedNegotiator,
  offer: Offer,
): Promise<BootstrapDecision> {
  const { window } = offer;
  const commit = window?.isOpen === true ? () => window.close() : null;
  try {
    return await whileCurrent(io, offer, member.negotiate(commit, false));
  } catch (error) {
    // The peers have an ensemble without this server's data, and it may serve.
    if (error instanceof ReplacedError) await window?.close();
    throw error;
  }
}

/** Makes the staged data this server's first snapshot; null if it has to fetch one. */
async function adopt(
  config: ServerConfig,
  io: SeedIo,
  member: SeedNegotiator,
  stage: TakeOverSnapshotStager,
  { clusterId, configuration, handoff }: ReportedEnsemble,
): Promise<State | null> {
  const refuse = (reason: string): null => {
    io.logger.warn({ reason }, 'cannot use the preloaded data; fetching a snapshot');
    return null;
  };
  if (handoff == null) return refuse('the peer has no preloaded transactions');
  // Until its first vote, a server takes the voters of slot 1 from its own server lines.
  if (!sameConfiguration(configuration, member.self.initialConfiguration))
    return refuse('the voters differ from the server lines');
  const staged = await stage.adopt(handoff);
  if (typeof staged === 'string') return refuse(staged);
  await seedOwnDirectory(io, config, { clusterId, replicaId: member.self.identity }, staged);
  member.offerHandoff(handoff);
  return staged.state;
}

function sameConfiguration(...configurations: [Configuration, Configuration]): boolean {
  const [a, b] = configurations.map((configuration) => {
    const writer = new Writer();
    encodeConfiguration(writer, configuration);
    return writer.written().join();
  });
  return a === b;
}

/**
 * The fence does not stop a ZooKeeper that is already running. A write that it acknowledges during
 * the wait is in the logs of a quorum, so a quorum of the servers fails here and none serves.
 */
async function whileCurrent<T>({ clock }: SeedIo, { verify }: Offer, task: Promise<T>): Promise<T> {
  if (verify === undefined) return task;
  let isSettled = false;
  let wake = (): void => {};
  void Promise.allSettled([task]).then(() => {
    isSettled = true;
    wake();
  });
  while (!isSettled) {
    await new Promise<void>((resolve) => {
      wake = resolve;
      clock.after(VERIFY_EVERY_MS, resolve);
    });
    await verify();
  }
  return task;
}

/** Loads an import to count it, and frees its memory for the tree that the server will serve. */
async function countStoredTree(
  io: OfflineIo & Pick<Platform, 'logger' | 'releaseMemory'>,
  directories: Directories,
): Promise<TreeCounts> {
  const loaded = new PreviousTree();
  const counts = await withStorage(io, directories, null, async (storage) => {
    const { state } = await replayAll(storage, io);
    loaded.note(state.tree);
    return countTree(state.tree);
  });
  await loaded.release(io);
  return counts;
}
