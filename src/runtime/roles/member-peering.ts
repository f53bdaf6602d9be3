import { hexOf } from '../../base/bytes.ts';
import { serveFetches } from '../../cluster/catch-up/fetch-server.ts';
import { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import { addressText, parseAddress } from '../../cluster/gossip/address.ts';
import { Observers } from '../../cluster/observers/observers.ts';
import { isDynamicObserver } from '../../cluster/observers/origin.ts';
import { Reconciler } from '../../cluster/reconciler/reconciler.ts';
import { encodeServerLines, type ServerLines } from '../../cluster/reconciler/server-lines.ts';
import { type Hello, Purpose, sameId } from '../../cluster/transport/hello.ts';
import type { NonMembers } from '../../cluster/transport/non-members.ts';
import { type PeerAddress, Peers } from '../../cluster/transport/peers.ts';
import { peerAddresses } from '../../cluster/voters.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { Peer } from '../../io/network.ts';
import { isVoter } from '../../paxos/configuration.ts';
import type { Entry } from '../../paxos/entry.ts';
import { Quorums } from '../../paxos/quorum.ts';
import { NO_SERVER } from '../../protocol/server-id.ts';
import { parseServerLine } from '../../protocol/server-line.ts';
import type { Replica } from '../../replica/replica.ts';
import type { GossipAgent } from '../gossip/agent.ts';
import { fetchSource } from './fetch-source.ts';
import { ReplicaTarget } from './fetch-target.ts';
import { type Peering, type PeeringOptions, TICK_MS } from './peering.ts';
import type { ReplicatedRole } from './replicated.ts';
import { SplitGuard } from './split-guard.ts';

/** How long a leader that is told to stop waits for another one. */
const TRANSFER_MS_MAX = 1_000;
const TRANSFER_EVERY_TICKS = 5;
const QUORUM_CHECK_INTERVAL_MS = 1_000;
const ANY_PEER = NO_SERVER;
/** An election takes about one: after so many looks in vain it needs a person. */
const CHECKS_BEFORE_WARNING = 10;
const NO_QUORUM =
  'no quorum of the current voters: edited server lines and empty servers cannot take effect; start the missing voters with their data, or run "quoll rescue" if it is lost';

export interface MemberPeeringOptions extends PeeringOptions {
  readonly role: ReplicatedRole & {
    readonly line: string;
    readonly serverLines: ServerLines | null;
    readonly nonMembers: NonMembers;
  };
}

/** Everything that a member has to do with the others. */
export class MemberPeering implements Peering {
  readonly peers: Peers;
  readonly splitGuard: SplitGuard;
  private readonly observers: Observers;
  private readonly options: MemberPeeringOptions;
  private readonly fetcher: Fetcher;
  private readonly target: ReplicaTarget;
  private replica: Replica | null = null;
  private gossip: GossipAgent | null = null;
  private reconciler: Reconciler | null = null;
  private stops: (() => void)[] = [];
  private checksWithoutLeader = 0;
  private readonly learners = new Map<number, PeerAddress>();
  /** Everyone who holds a connection to this replica. */
  private readonly connected = new Map<number, Hello>();

  constructor(options: MemberPeeringOptions) {
    this.options = options;
    const { role, io, storage } = options;
    const { peerIo, listener, identity, line } = role;
    const { serverId } = role.config;
    const { clusterId } = storage.identity;
    this.splitGuard = new SplitGuard(options, role.config);
    this.target = new ReplicaTarget(options);
    this.fetcher = new Fetcher({
      io: peerIo,
      clock: io.clock,
      hello: { clusterId, serverId, identity, line },
      // Those that are no members as far as this replica's log goes may know better, and all of it.
      peers: () => [...this.others(), ...this.learners.values()],
      target: this.target,
    });
    this.peers = new Peers({
      io: peerIo,
      clock: io.clock,
      listener,
      serverId,
      identity,
      clusterId,
      line,
      serverLines: role.serverLines === null ? undefined : encodeServerLines(role.serverLines),
      refuse: (hello) => this.refuse(hello),
      onLearner: (hello, isHere) => this.onConnection(hello, isHere),
      fetch: (from) => this.fetcher.start(from),
      seenAt: (member) => this.seenAt(member),
      levelLimit: () => this.observers.levelLimit.value,
      hasRoom: () => storage.log.hasRoom,
    });
    this.observers = new Observers({
      io: peerIo,
      clock: io.clock,
      listener,
      identity,
      refuse: (hello) => this.refuse(hello),
      applied: options.applied,
      isCatchingUp: () => this.fetcher.isBusy,
      reachesLeader: () => this.reachesLeader,
    });
  }

  isConnected(serverId: number): boolean {
    return this.peers.isConnected(serverId);
  }

  get reachesLeader(): boolean {
    const leader = this.replica?.paxos.leaderId ?? null;
    const isSelf = leader === this.options.role.config.serverId;
    return leader === null || isSelf || this.isConnected(leader);
  }

  get hasMembershipMismatch(): boolean {
    return this.reconciler?.hasMismatch === true;
  }

  get leaderHasRoom(): boolean {
    const leader = this.replica?.paxos.leaderId ?? null;
    return leader !== null && this.peers.hasRoom(leader);
  }

  start(replica: Replica, config: ServerConfig, gossip: GossipAgent | null): void {
    this.gossip = gossip;
    this.replica = this.target.replica = replica;
    const { role, io } = this.options;
    this.peers.start(replica);
    this.observers.start(replica);
    this.membersChanged();
    const { storage } = this.options;
    this.reconciler = new Reconciler({
      self: role,
      replica,
      clusterId: storage.identity.clusterId,
      lines: role.serverLines,
      autoReplace: role.config.autoReplace,
      connected: this.connected,
      members: () => this.others(),
      hasRoom: () => storage.log.hasRoom,
    });
    const source = fetchSource(replica, this.options);
    serveFetches(role.listener, source, (hello) => this.refuse(hello), io.logger);
    const heartbeatMs = config.ensemble?.heartbeatIntervalMs ?? 100;
    this.stops = [
      io.clock.every(TICK_MS, () => replica.tick(TICK_MS)),
      io.clock.every(heartbeatMs, () => replica.reportTouches()),
      io.clock.every(QUORUM_CHECK_INTERVAL_MS, () => {
        this.catchUpWithoutQuorum(replica);
        this.logUnreachableVoters(replica);
      }),
    ];
  }

  /**
   * One that has entered knows who votes, but the addresses are in the log: its files may name none
   * of them. Whoever they name has the log, or had it once. And those that were away while all
   * others were replaced reach each other only: they take the rest for strangers until they have
   * the log that says so. Where an election can be won it brings what is missing.
   */
  private catchUpWithoutQuorum(replica: Replica): void {
    if (replica.hasLeader) return;
    const reached = this.others().filter(({ serverId }) => this.isConnected(serverId));
    const ids = [this.options.role.config.serverId, ...reached.map(({ serverId }) => serverId)];
    const quorums = new Quorums(replica.paxos.configuration.quorums);
    const canElect = quorums.isElectionQuorum(new Set(ids));
    if (!this.hasCurrentMembership || !canElect) this.fetcher.start(ANY_PEER);
  }

  /** Whoever waits for a leader in vain has to hear whom this server misses, and where it looks. */
  private logUnreachableVoters(replica: Replica): void {
    this.checksWithoutLeader = replica.hasLeader ? 0 : this.checksWithoutLeader + 1;
    if (this.checksWithoutLeader !== CHECKS_BEFORE_WARNING) return;
    const missing = this.others().filter(
      ({ serverId }) =>
        isVoter(replica.paxos.configuration, serverId) && !this.isConnected(serverId),
    );
    const lines = missing.map(({ serverId, addresses }) => [serverId, addresses.map(addressText)]);
    const notReached: unknown = Object.fromEntries(lines);
    this.options.io.logger.warn(
      { notReached },
      'no leader for 10 seconds; check the unreachable voters',
    );
    const { role, io } = this.options;
    const { quorums } = replica.paxos.configuration;
    const voters = quorums.voters.map(({ id }) => id);
    const reached = voters.filter((id) => id === role.serverId || this.isConnected(id));
    if (new Quorums(quorums).isElectionQuorum(new Set(reached))) return;
    io.logger.error({ voters, reached }, NO_QUORUM);
  }

  /** Retries, so that a lost message or a lagging successor does not cost an election timeout. */
  async transferLeadership(replica: Replica): Promise<void> {
    const { clock } = this.options.io;
    const giveUpMs = clock.monotonicMs() + TRANSFER_MS_MAX;
    for (let ticks = 0; replica.isLeading && clock.monotonicMs() < giveUpMs; ticks++) {
      if (ticks % TRANSFER_EVERY_TICKS === 0) replica.handOver();
      await new Promise<void>((resolve) => clock.after(TICK_MS, resolve));
    }
  }

  disconnect(): void {
    this.reconciler?.stop();
    this.peers.stop();
    this.observers.stop();
  }

  stop(): void {
    for (const stop of this.stops) stop();
    this.fetcher.stop();
    this.disconnect();
    this.replica = this.target.replica = null;
  }

  decided(entries: readonly Entry[]): void {
    this.observers.decided(entries);
  }

  membersChanged(): void {
    const members = this.members();
    for (const { serverId } of members) {
      // As a member it is followed anyway; a learner it would stay when it is removed and gone.
      if (this.learners.delete(serverId)) this.replica?.paxos.removeLearner(serverId);
    }
    this.replica?.paxos.replaced(this.isReplaced(members));
    this.peers.setMembers([...members, ...this.learners.values()]);
    // Whoever was removed runs on and follows without a vote, as a server of ZooKeeper does.
    const ids = new Set(members.map(({ serverId }) => serverId));
    for (const [id, hello] of this.connected) {
      // Whoever was replaced, and runs on, must not speak for the member that it was; and it hears
      // why when it comes again.
      if (this.hasCurrentMembership && this.refuse(hello) !== null) this.peers.letGo(id);
      else if (!ids.has(id) && !this.learners.has(id)) this.addLearner(hello);
    }
    this.options.role.listener.reauthorize();
  }

  /** False while the log of old is applied: those of today may be strangers there. */
  private get hasCurrentMembership(): boolean {
    const reached = this.options.membership()?.number ?? 0;
    return reached >= (this.replica?.paxos.configuration.id ?? 0);
  }

  private isReplaced(members: readonly PeerAddress[]): boolean {
    const { config, identity } = this.options.role;
    const present = members.find(({ serverId }) => serverId === config.serverId)?.identity;
    return this.hasCurrentMembership && present != null && !sameId(present, identity);
  }

  identityOf(serverId: number): Uint8Array | undefined {
    const member = this.members().find((each) => each.serverId === serverId);
    // Who has lost its vote on the connection that it still has was no stranger when it came.
    const present = this.connected.get(serverId)?.identity;
    if (present !== undefined && member?.identity == null) return present;
    const waiting = this.options.role.nonMembers.identityOf(serverId, member?.identity ?? null);
    // A script's `quoll replace` must not fail because the reconciler was faster.
    return waiting ?? (this.reconciler?.hasReplaced(serverId) === true ? present : undefined);
  }

  private members(): PeerAddress[] {
    return peerAddresses(this.options.role.config.servers, this.options.membership());
  }

  others(): PeerAddress[] {
    const self = this.options.role.config.serverId;
    const others = this.members().filter(({ serverId }) => serverId !== self);
    return others.map((member) => {
      const addresses = [...member.addresses, ...this.seenAt(member)];
      return { ...member, addresses };
    });
  }

  /**
   * A voter may have moved without a reconfig. Whoever is found there has to be that replica. When
   * all have moved at once, neither the log nor gossip knows where to: only the files do.
   */
  private seenAt({ serverId, addresses, identity }: PeerAddress): Peer[] {
    const row = identity === null ? undefined : this.gossip?.driver?.find(hexOf(identity));
    const seen = parseAddress(row?.meta.bulkAddress ?? '');
    const files = peerAddresses(this.options.role.config.servers, null);
    const named = files.find((server) => server.serverId === serverId)?.addresses ?? [];
    const known = new Set(addresses.map(addressText));
    return [...(seen === null ? [] : [seen]), ...named, ...this.announcedBy(serverId)].filter(
      (address) => {
        const isNew = !known.has(addressText(address));
        known.add(addressText(address));
        return isNew;
      },
    );
  }

  /** During a rolling address change, only the moved server's own files have its new address. */
  private announcedBy(serverId: number): Peer[] {
    const line = parseServerLine(this.connected.get(serverId)?.line ?? '');
    if (typeof line === 'string') return [];
    return line.addresses.map(({ host, quorumPort: port }) => ({ host, port }));
  }

  private refuse(hello: Hello): string | null {
    const { storage, role } = this.options;
    if (hello.clusterId === null || !sameId(hello.clusterId, storage.identity.clusterId)) {
      void this.splitGuard.noteForeign(hello);
      return 'cluster id mismatch: the peer belongs to another ensemble';
    }
    if (hello.serverId === role.config.serverId)
      return 'duplicate server id: both servers have the same myid';
    const isMembers = hello.purpose === Purpose.messages;
    if (isMembers && isDynamicObserver(hello))
      return 'a dynamic observer cannot open a consensus connection';
    const known = this.members().find(({ serverId }) => serverId === hello.serverId)?.identity;
    if (known == null || sameId(known, hello.identity)) return null;
    return `server ${hello.serverId} is registered with a different replica id; if its disk is lost, run "quoll replace ${hello.serverId}"`;
  }

  private onConnection(hello: Hello, isHere: boolean): void {
    const { serverId } = hello;
    if (isHere) this.connected.set(serverId, hello);
    else this.connected.delete(serverId);
    const member = this.members().find((each) => each.serverId === serverId);
    // An observer may be whichever replica; should it get a vote, it has to be this one.
    if (member?.identity === null) this.options.role.nonMembers.note(hello);
    if (member !== undefined || this.replica === null) return;
    if (isHere) {
      this.addLearner(hello);
      return;
    }
    // It may be switched off for good. If not it comes by itself, and is dialled from then on.
    this.replica.paxos.removeLearner(serverId);
    this.learners.delete(serverId);
    this.membersChanged();
  }

  private addLearner(hello: Hello): void {
    const line = parseServerLine(hello.line);
    if (typeof line === 'string') return;
    this.options.role.nonMembers.note(hello);
    const addresses = line.addresses.map(({ host, quorumPort: port }) => ({ host, port }));
    const { serverId, identity } = hello;
    this.learners.set(serverId, { serverId, addresses, identity });
    this.replica?.paxos.addLearner(serverId);
    this.membersChanged();
  }
}
