import type { Anchor } from '../../../common/base/anchor.ts';
import { sameBytes } from '../../../common/base/bytes.ts';
import { addressText } from '../../../common/base/format.ts';
import type { Peer } from '../../../common/io/network.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import { randomFraction } from '../../../common/io/secrets.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import { NO_SERVER, serverOfTag } from '../../../common/protocol/server-id.ts';
import { isRoot } from '../../../core/gossip/member.ts';
import { pointsAtLog } from '../../cluster/admission/addresses.ts';
import { probeAt } from '../../cluster/admission/probe.ts';
import { serveFetches } from '../../cluster/catch-up/fetch-server.ts';
import { fetchSource } from '../../cluster/catch-up/fetch-source.ts';
import { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import type { LogPinClient } from '../../cluster/catch-up/log-pin-client.ts';
import { serveLogPins } from '../../cluster/catch-up/log-pin-server.ts';
import { CatchUpReceiver } from '../../cluster/catch-up/receiver.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import type { DeliveredEntry } from '../../cluster/gossip/entries.ts';
import { type GossipRole, observerEndpoint } from '../../cluster/gossip/meta.ts';
import type { VoterDisks } from '../../cluster/leadership/candidacy.ts';
import { lastWriteAfter } from '../../cluster/lineage/later-writes.ts';
import { isOfEnsemble } from '../../cluster/lineage/summary.ts';
import { Upstream } from '../../cluster/observers/upstream.ts';
import { parseAddress } from '../../cluster/transport/address.ts';
import type { Hello } from '../../cluster/transport/hello.ts';
import { NOT_A_MEMBER, refuseForeign } from '../../cluster/transport/listener.ts';
import { originOf } from '../../cluster/transport/origin.ts';
import type { PeerAddress } from '../../cluster/transport/peers.ts';
import { peerAddresses } from '../../cluster/voters.ts';
import type { Condition } from '../../health/service-state.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { refusedByPeers } from '../endpoint/join-refusals.ts';
import { type LogSharing, shareLog } from '../instance/log-sharing.ts';
import type { Peering, Restarts } from '../instance/peering.ts';
import type { ReplicaCore } from '../instance/replica-core.ts';
import type { JoinedEnsemble } from './joined-ensemble.ts';
import { SlownessMonitor } from './slowness.ts';

/** How long an observer that must catch up waits for gossip to find other observers. */
const FIND_MS_MAX = 1_000;
/** The number of observers that are asked for the log and snapshot before the members. */
const NEIGHBOURS_MAX = 3;
/** An observer gets no report on the voters' disks, but a slot this recent shows that they work. */
const RECENT_SLOT_MS = 1_000;
/** No preferred source: start with the first. */
const ANY = NO_SERVER;

interface ObserverPeeringOptions extends Restarts {
  readonly core: ReplicaCore;
  readonly endpoint: Endpoint;
  readonly joined: JoinedEnsemble;
  readonly logPin: LogPinClient;
}

/** A dynamic observer's connections: one upstream link to a member, and bulk transfers. */
export class ObserverPeering implements Peering {
  readonly endpoint: Endpoint;
  readonly sharing: LogSharing;
  readonly startWaitState: null = null;
  /** The upstream voter checks this, and disconnects the observer otherwise. */
  readonly reachesLeader = true;
  private readonly options: ObserverPeeringOptions;
  private readonly replica: Replica;
  private readonly gossip: GossipAgent | null;
  private readonly peers: Upstream;
  private readonly target: CatchUpReceiver;
  private readonly fetcher: Fetcher;
  private readonly slowness: SlownessMonitor;
  private readonly startedAtMs: number;
  /** The upstream voter's last decided slot, and when a tick first saw it. */
  private progress = { slot: 0, atMs: Number.NEGATIVE_INFINITY };
  private isDiscovering = false;
  /** The join addresses are retried every second, but another ensemble there is logged once. */
  private hasLoggedMismatch = false;
  /** The members that the join addresses last reported. Empty while the log's addresses work. */
  private discovered: readonly PeerAddress[] = [];

  constructor(options: ObserverPeeringOptions) {
    const { core, endpoint, joined } = options;
    const { replica, links: scope } = core;
    const { io, storage } = core.options;
    const { peerIo, listener, serverId, identity, process } = endpoint;
    const { clock, secrets } = io;
    const peering = this;
    const hello = { clusterId: storage.identity.clusterId, serverId, identity, line: '', process };
    this.options = options;
    this.endpoint = endpoint;
    this.replica = replica;
    this.startedAtMs = clock.monotonicMs();
    this.slowness = new SlownessMonitor(peerIo.nowMs);
    this.sharing = shareLog(core, gossipRoleOf(endpoint, joined), {
      lists: () => false,
      onProtected: () => listener.reauthorize(),
      reader: {
        onDeliveries: (entries, after) => this.deliver(entries, after),
        onFetchFrom: ({ meta }) => this.fetch(serverOfTag(meta.serverId) ?? ANY),
      },
    });
    this.gossip = this.sharing.gossip;
    this.target = new CatchUpReceiver({ ...options, storage, replica }, null);
    this.fetcher = new Fetcher({
      io: peerIo,
      clock,
      hello,
      replica: {
        prefersSnapshot: options.prefersSnapshot,
        keepsUndoHistory: () => this.target.keepsUndoHistory,
        ownSnapshots: core.snapshotter.precedence,
      },
      quorum: null,
      pin: options.logPin,
      peers: () => this.sources(),
      target: this.target,
      addresses: null,
      conflicts: null,
      onRefused: (from, after) => this.peers.refused(from, after),
      onEnd: (helped) => {
        if (helped) this.peers.catchUp();
      },
    });
    this.peers = new Upstream({
      io: peerIo,
      clock,
      replica,
      scope,
      hello,
      voters: () => this.members(true),
      random: (below) => Math.floor(randomFraction(secrets) * below),
      fetch: (from) => this.fetch(from),
      isFetching: () => this.fetcher.isBusy,
      lastWriteAfter: (afterSlot, decided) => lastWriteAfter(storage, afterSlot, decided),
      tree: {
        get isThere() {
          return peering.hasTree;
        },
        get isReceiving() {
          return peering.gossip?.driver?.gossip.isReceiving === true;
        },
      },
      onLost: () => this.rediscover(),
    });
    this.start(core);
  }

  private start(core: ReplicaCore): void {
    const { replica, snapshotter, links: scope } = core;
    const { config, io, storage } = core.options;
    const { clock } = io;
    const { joined } = this.options;
    const { listener } = this.endpoint;
    const { guard } = this.sharing;
    const { clusterId } = storage.identity;
    listener.callerChecks = {
      clusterId,
      guard,
      refuse: (hello) => refuseForeign(hello, clusterId),
      refuseNonMember: (hello) => this.refuseNonMember(hello, clusterId),
    };
    // A dynamic observer has no admission, which would know anchors and the volume's addresses.
    const source = fetchSource(
      { config, storage, replica, snapshotter, guard },
      { anchorUpTo: () => null, isForeignTo: () => false },
    );
    serveFetches(listener, source, io.logger);
    scope.add(serveLogPins(listener, source));
    scope.own(this.fetcher);
    replica.start({ port: this.peers });
    core.onMembership(() => {
      this.discovered = [];
      this.reviewTrust();
    });
    this.reviewTrust();
    if (!joined.trustsLog && joined.servers.length === 0) this.rediscover();
    this.peers.seek();
    const { heartbeatMs } = config.timeouts;
    scope.add(replica.timer.start((stalledMs, ticks) => this.tick(stalledMs, ticks)));
    scope.add(startTask(clock, 'sessionReports', () => replica.reportTouches(), heartbeatMs));
    scope.add(startTask(clock, 'helloTimeouts', () => listener.sweep()));
  }

  /** True if gossip has peers that can deliver the log, and the replica has all it delivered. */
  get hasTree(): boolean {
    const gossip = this.gossip?.driver?.gossip ?? null;
    return gossip !== null && gossip.size > 1 && gossip.anchor.slot <= this.target.learnFrom.slot;
  }

  isConnected(serverId: number): boolean {
    return this.peers.isConnected(serverId);
  }

  get isLeaderOverdue(): boolean {
    return this.peers.isOverdue;
  }

  get awaitsSnapshot(): boolean {
    return this.target.awaitsSnapshot;
  }

  get leaderDecidedSlot(): number {
    return this.peers.reportedSlot;
  }

  get isBackedOff(): boolean {
    return this.endpoint.peerIo.timeouts.isBackedOff;
  }

  get slowConditions(): Condition[] {
    return this.slowness.conditions;
  }

  get refusalConditions(): Condition[] {
    return refusedByPeers(this.endpoint.peerIo, this.replica);
  }

  get voterDisks(): VoterDisks {
    return {
      isQuorumFull: this.peers.isQuorumFull,
      hasHealthyQuorum: this.replica.clock.monotonicMs() - this.progress.atMs < RECENT_SLOT_MS,
      successorWithSpace: null,
    };
  }

  /** A dynamic observer is connected to one member only, so it looks for the caller's process. */
  private async refuseNonMember(
    { serverId, process }: Hello,
    clusterId: Uint8Array,
  ): Promise<string | null> {
    const addresses = this.others().find((one) => one.serverId === serverId)?.addresses ?? [];
    const replies = await probeAt(this.endpoint.peerPoll, serverId, addresses);
    const isThere = replies.some(
      (reply) =>
        isOfEnsemble(reply, clusterId) &&
        process !== undefined &&
        sameBytes(reply.process, process),
    );
    return isThere ? null : NOT_A_MEMBER;
  }

  private tick(stalledMs: number, ticks: number): void {
    const slot = this.leaderDecidedSlot;
    if (slot > this.progress.slot) this.progress = { slot, atMs: this.replica.clock.monotonicMs() };
    this.slowness.tick(ticks);
    this.peers.noteArrivals((id, frames) => {
      this.slowness.noteArriving(id, frames.arriving);
      if (frames.isReceivingLongFrame) this.gossip?.driver?.noteReceiving();
    });
    this.replica.tick(stalledMs);
  }

  /**
   * After a change of the join addresses the log may be that of a copy, with the addresses of the
   * original. Until both agree, only the members that the join addresses have named are dialled.
   */
  private reviewTrust(): void {
    const { joined } = this.options;
    const logged = this.replica.state.membership?.members ?? [];
    if (joined.trustsLog || !pointsAtLog(joined.servers, logged, this.endpoint.serverId)) return;
    joined.trustLog();
    this.gossip?.membersChanged();
  }

  others(): readonly PeerAddress[] {
    return this.members(false);
  }

  /**
   * `from` has the missing entries. Other observers are asked first, so that a thousand that join
   * at once do not all fetch a snapshot from a few voters. Gossip needs a moment after the start to
   * find them; this is called repeatedly while entries are missing.
   */
  private fetch(from: number): void {
    const isEarly = this.replica.clock.monotonicMs() - this.startedAtMs < FIND_MS_MAX;
    if (this.hasEnded || (this.gossip !== null && isEarly && !this.hasTree)) return;
    this.fetcher.start(this.neighbours().length > 0 ? ANY : from);
  }

  /** The sender of a snapshot may be an observer that the next random choice leaves out. */
  private sources(): readonly PeerAddress[] {
    const pinningPeer = this.options.logPin.preferredPeer;
    const others = [...this.neighbours(), ...this.members(false)];
    if (pinningPeer === null) return others;
    return [pinningPeer, ...others.filter(({ serverId }) => serverId !== pinningPeer.serverId)];
  }

  /** Some observers that serve transfers and have applied more than this one. */
  private neighbours(): readonly PeerAddress[] {
    const { target, options } = this;
    const { secrets } = options.core.options.io;
    const rows = this.gossip?.driver?.gossip.rows ?? [];
    const candidates = rows.flatMap(({ id, status, meta }): PeerAddress[] => {
      const address = parseAddress(meta?.bulkAddress ?? '');
      if (status !== 'alive' || meta === null || isRoot(meta) || address === null) return [];
      if (meta.appliedSlot <= target.learnFrom.slot) return [];
      return [{ serverId: originOf(id), addresses: [address], identity: null }];
    });
    const first = Math.floor(randomFraction(secrets) * candidates.length);
    return [...candidates.slice(first), ...candidates.slice(0, first)].slice(0, NEIGHBOURS_MAX);
  }

  /** Gossip still runs while it announces the departure. */
  private get hasEnded(): boolean {
    return this.options.core.links.isEnded;
  }

  private deliver(entries: readonly DeliveredEntry[], after: Anchor): void {
    const hash = entries[entries.length - 1]?.hash;
    // The broadcast tree has no flow control here. The voter has, and fills the gap later.
    if (hash !== undefined && !this.replica.hasDiskBacklog && !this.hasEnded)
      this.target.learn(after, entries, hash);
  }

  private members(votersOnly: boolean): readonly PeerAddress[] {
    const { joined } = this.options;
    const servers =
      (joined.trustsLog ? this.replica.state.membership?.members : undefined) ?? joined.servers;
    const chosen = votersOnly ? servers.filter(isVoter) : servers;
    // The server at a join address may have been removed long ago, and know no current member.
    return byId([...this.discovered, ...peerAddresses(chosen, null)]);
  }

  /** All members may have moved while this observer was away. */
  private rediscover(): void {
    if (this.isDiscovering) return;
    this.isDiscovering = true;
    const { storage, io } = this.options.core.options;
    void this.options.joined.find(this.endpoint.peerPoll).then(({ servers, clusterId }) => {
      this.isDiscovering = false;
      if (!sameBytes(clusterId, storage.identity.clusterId)) {
        const message = 'cluster id mismatch: the join addresses belong to another ensemble';
        if (!this.hasLoggedMismatch) io.logger.error({}, message);
        this.hasLoggedMismatch = true;
        return;
      }
      this.hasLoggedMismatch = false;
      this.discovered = peerAddresses(servers.filter(isVoter), null);
      this.reviewTrust();
      this.gossip?.membersChanged();
    });
  }
}

function gossipRoleOf({ serverId, listener }: Endpoint, joined: JoinedEnsemble): GossipRole {
  // Where other observers fetch the log and snapshots. It stays open if gossip restarts.
  const openFetchPort = async (host: string | undefined): Promise<number> => {
    if (listener.port === 0) await listener.open(host, 0);
    return listener.port;
  };
  return {
    serverId,
    isDynamic: true,
    get servers() {
      return joined.servers;
    },
    get trustsLog() {
      return joined.trustsLog;
    },
    gossipEndpoint: (gossip, findHost) => observerEndpoint(gossip, findHost, openFetchPort),
  };
}

/** Each server once, with all its addresses. */
function byId(servers: readonly PeerAddress[]): PeerAddress[] {
  const addresses = new Map<number, Map<string, Peer>>();
  for (const { serverId, addresses: theirs } of servers) {
    const known = addresses.get(serverId) ?? new Map<string, Peer>();
    for (const address of theirs) known.set(addressText(address), address);
    addresses.set(serverId, known);
  }
  return [...addresses].map(([serverId, known]) => {
    return { serverId, addresses: [...known.values()], identity: null };
  });
}
