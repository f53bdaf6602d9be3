import { unlessAborted } from '../../../common/io/abort.ts';
import type { BootstrapGate } from '../../archive/bootstrap-gate.ts';
import { serveProbes } from '../../cluster/admission/probe.ts';
import { NEVER_USED } from '../../cluster/admission/used-addresses.ts';
import {
  type BootstrapDecision,
  EnsembleBootstrap,
} from '../../cluster/bootstrap/ensemble-bootstrap.ts';
import { genesisBody, genesisEntry } from '../../cluster/bootstrap/genesis.ts';
import type { BootstrapObstacle } from '../../cluster/bootstrap/plan.ts';
import { type Seed, SPENT } from '../../cluster/bootstrap/seeds.ts';
import { publishedServers } from '../../cluster/bootstrap/texts.ts';
import { LINEAGE } from '../../cluster/lineage/summary.ts';
import { answering } from '../../cluster/peer-poll.ts';
import { CONFLICTING } from '../../cluster/start-over.ts';
import { bootstrapText, peerAddresses } from '../../cluster/voters.ts';
import type { Restored } from '../../datadir/restore.ts';
import { listSetAside, type SetAside, UNUSED } from '../../datadir/set-aside.ts';
import type { Condition } from '../../health/service-state.ts';
import { entryChecksums } from '../../storage/log/record.ts';
import type { SeedNegotiator } from '../seed/bootstrap.ts';
import { createHistory } from '../seed/create-history.ts';
import type { Lifetime } from '../startup/lifetime.ts';
import type { BootstrapResult } from './bootstrap.ts';
import type { MemberPort } from './member-parts.ts';

/**
 * How long after a take-over the handoff is offered to preloaded peers. A peer that asks later
 * fetches a snapshot.
 */
const HANDOFF_MS = 30_000;

/** Creates or finds the ensemble for a member that is empty, or has only a seed. */
export class MemberBootstrap implements SeedNegotiator {
  readonly self: MemberPort;
  readonly gate: BootstrapGate | null;
  /** Set if the ensemble starts, or has started, from existing data. */
  seed: Seed | undefined;
  handoff: Uint8Array | null = null;
  /** The addresses of the ensemble that this server has found while it was empty. */
  joined: readonly string[] = [];
  private readonly life: Lifetime;
  /** The data that an empty server had earlier, oldest first. */
  private setAside: readonly SetAside[] = [];
  private negotiation: EnsembleBootstrap | null = null;

  constructor(life: Lifetime, self: MemberPort) {
    this.life = life;
    this.self = self;
    this.gate = life.gate;
  }

  get hasNegotiated(): boolean {
    return this.negotiation !== null;
  }

  get obstacle(): BootstrapObstacle | null {
    return this.negotiation?.obstacle ?? null;
  }

  /** The leader for which this server gave up its log may have been a rolled-back voter. */
  get conditions(): Condition[] {
    const { peerPoll, lineage } = this.self;
    const detail = this.conflictingCopy;
    if (detail === undefined || this.obstacle?.code !== 'awaiting-admission') return [];
    const peers = answering(peerPoll.read(LINEAGE, lineage.neighbors.peers()));
    if (peers.some(({ reply }) => reply.hasLeader)) return [];
    return [{ code: 'set-aside-without-leader', detail }];
  }

  private get conflictingCopy(): string | undefined {
    const last = this.setAside.at(-1);
    return last?.reason === CONFLICTING ? `set-aside/${last.number}` : undefined;
  }

  /** Waits until this server is to create the ensemble, or has found it. */
  negotiate(
    commit: (() => Promise<void>) | null,
    isFormatted: boolean,
  ): Promise<BootstrapDecision> {
    const { io, scope } = this.life;
    const { config, serverId, identity, listener, peerIo, peerPoll, line, startWait } = this.self;
    const { quorums } = this.self.initialConfiguration;
    const negotiation = new EnsembleBootstrap({
      io: peerIo,
      clock: io.clock,
      listener,
      serverId,
      identity,
      line,
      text: bootstrapText(config),
      quorums: config.majorityBootstrap ? quorums : undefined,
      mayHaveGrown: config.mayHaveGrown === true,
      awaitsReplacement: config.autoReplace,
      conflictingCopy: this.conflictingCopy,
      ranStandalone: this.setAside.some(({ reason }) => reason === UNUSED),
      hasSetAside: this.setAside.length > 0,
      seed: this.seed,
      commit,
      gate: this.gate,
      voterSpec: quorums,
      peerPoll,
      isFormatted,
      others: peerAddresses(config.servers, null).filter((peer) => peer.serverId !== serverId),
    });
    this.negotiation = scope.own(negotiation);
    // It can be aborted at any time, because the server has promised nothing yet.
    return unlessAborted(
      startWait.during(() => negotiation.enter()),
      io.stopped,
    );
  }

  genesisBody(
    clusterId: Uint8Array,
    { texts, identities }: BootstrapDecision & { kind: 'create' },
  ): Uint8Array {
    const { config } = this.self;
    const servers = publishedServers(config.servers, config.serverId, texts);
    return genesisBody({ ...config, servers }, clusterId, identities);
  }

  offerHandoff(handoff: Uint8Array): void {
    this.handoff = handoff;
    this.life.scope.after(this.life.io.clock, HANDOFF_MS, () => (this.handoff = null));
  }

  /** `clusterId` is set if the directory is already formatted. */
  async discover(clusterId: Uint8Array | null): Promise<BootstrapResult> {
    const { io, config } = this.life;
    const { serverId, initialConfiguration } = this.self;
    io.logger.info({ server: serverId }, 'empty data directory: waiting for peers to bootstrap');
    this.setAside = await listSetAside(io.disk, config);
    serveProbes(this.self, clusterId, {
      onLeader: (hello) => this.negotiation?.noteMember(hello),
      configurationId: () => 0,
      used: () => NEVER_USED,
    });
    const result = await this.negotiate(null, clusterId !== null);
    const restored = this.gate?.permit?.restored ?? null;
    this.gate?.stop();
    if (result.kind === 'create' && restored !== null) return this.createFrom(restored, result);
    const sums = entryChecksums(io.checksums);
    if (result.kind === 'create') {
      const id = clusterId ?? io.secrets.randomBytes(16);
      const genesis = genesisEntry(sums, serverId, this.genesisBody(id, result));
      return { clusterId: id, genesis, configuration: initialConfiguration };
    }
    this.joined = (await this.negotiation?.addressesOf(result)) ?? [];
    const { clusterId: id, genesis, creatorId, configuration } = result.ensemble;
    const first = genesis === null ? null : genesisEntry(sums, creatorId, genesis);
    return { clusterId: id, genesis: first, configuration };
  }

  /** Starts the history with a snapshot, which the other voters fetch. */
  private async createFrom(
    { state, ancestors }: Restored,
    decision: BootstrapDecision & { kind: 'create' },
  ): Promise<BootstrapResult> {
    const { serverId, identity: replicaId, lineage, initialConfiguration } = this.self;
    const genesis = { serverId, bodyFor: (id: Uint8Array) => this.genesisBody(id, decision) };
    const { clusterId } = await createHistory(
      this.life.io,
      lineage.directory,
      { kind: 'memory', state, ancestors },
      { replicaId, firstZxid: 0, genesis },
    );
    await lineage.load();
    this.seed = SPENT;
    return { clusterId, genesis: null, configuration: initialConfiguration };
  }
}
