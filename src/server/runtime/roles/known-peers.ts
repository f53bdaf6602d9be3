import { hexOf, sameBytes } from '../../../common/base/bytes.ts';
import type { Peer } from '../../../common/io/network.ts';
import { schedulerOf } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import { parseServerLine } from '../../../common/protocol/server-line.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import { Quorums } from '../../../core/paxos/quorum.ts';
import { distinct } from '../../cluster/admission/address-book.ts';
import { quorumAddresses } from '../../cluster/admission/addresses.ts';
import type { MemberAdmission } from '../../cluster/admission/member-admission.ts';
import type { Fetcher } from '../../cluster/catch-up/fetcher.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import { addressesInFiles } from '../../cluster/reconfig/server-lines.ts';
import type { DataGuard } from '../../cluster/security/data-guard.ts';
import { parseAddress } from '../../cluster/transport/address.ts';
import { type Hello, Purpose } from '../../cluster/transport/hello.ts';
import {
  type CallerChecks,
  NOT_A_MEMBER,
  refuseForeign,
} from '../../cluster/transport/listener.ts';
import { isDynamicObserver } from '../../cluster/transport/origin.ts';
import type { PeerAddress, PeerConnections } from '../../cluster/transport/peers.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Storage } from '../../storage/storage.ts';
import type { RecoveredMember } from './member-parts.ts';

interface KnownPeersOptions {
  readonly role: RecoveredMember;
  readonly replica: Replica;
  readonly storage: Storage;
  readonly guard: DataGuard;
  readonly admission: MemberAdmission;
  readonly peers: PeerConnections;
  readonly gossip: GossipAgent | null;
  /** It fetches from these peers, so it is built later. */
  readonly fetcher: () => Fetcher;
  readonly scope: Scope;
}

/** The members and learners that a member knows: where to dial them, and whom to refuse. */
export class KnownPeers implements CallerChecks {
  readonly clusterId: Uint8Array;
  readonly guard: DataGuard;
  readonly admission: MemberAdmission;
  /** The servers that are connected to this replica. */
  readonly connected: Map<number, Hello> = new Map();
  /** Those of them that follow the log without being members. */
  readonly learners: Map<number, PeerAddress> = new Map();
  readonly replica: Replica;
  private readonly options: KnownPeersOptions;

  constructor(options: KnownPeersOptions) {
    this.options = options;
    this.clusterId = options.storage.identity.clusterId;
    this.guard = options.guard;
    this.admission = options.admission;
    this.replica = options.replica;
  }

  members(): readonly PeerAddress[] {
    return this.admission.addressBook.members();
  }

  /** The other members, with every address at which they may be dialled. */
  others(): PeerAddress[] {
    return this.configuredOthers().map((member) => ({
      ...member,
      addresses: distinct([...member.addresses, ...this.seenAt(member)]),
    }));
  }

  /** The other members, at the addresses in the log and the files. */
  configuredOthers(): PeerAddress[] {
    const { addressBook } = this.admission;
    return this.members()
      .filter(({ serverId }) => serverId !== this.options.role.serverId)
      .map((member) => ({ ...member, addresses: addressBook.configured(member.serverId) }));
  }

  /** False while old entries are applied, whose membership may lack the current members. */
  get hasCurrentMembership(): boolean {
    const reached = this.replica.state.membership?.number ?? 0;
    return reached >= this.replica.paxos.status.configuration.id;
  }

  /** While old entries are applied, only the configuration has the current voters. */
  lists(serverId: number): boolean {
    const configuration = this.replica.paxos.status.configuration;
    const isVoter = isVoterIn(configuration, serverId);
    return isVoter || this.admission.addressBook.hasLineFor(serverId);
  }

  isConnected(serverId: number): boolean {
    return this.options.peers.isConnected(serverId);
  }

  canElect(withSelf = true): boolean {
    const { role } = this.options;
    const reached = this.members().filter(
      ({ serverId }) =>
        this.options.peers.isConnected(serverId) && this.admission.gate.counts(serverId),
    );
    const ids = [...(withSelf ? [role] : []), ...reached].map(({ serverId }) => serverId);
    return new Quorums(this.replica.paxos.status.configuration.quorums).isElectionQuorum(
      new Set(ids),
    );
  }

  /**
   * Where else to look for a member that may have moved: the files, gossip, and its own hello.
   * Only the files make it count.
   */
  seenAt({ serverId, addresses, identity }: PeerAddress): Peer[] {
    const row =
      identity === null ? undefined : this.options.gossip?.driver?.gossip.find(hexOf(identity));
    const seen = parseAddress(row?.meta.bulkAddress ?? '');
    const line = parseServerLine(this.connected.get(serverId)?.line ?? '');
    return distinct([
      ...addresses,
      ...this.admission.addressBook.configured(serverId),
      ...(this.learners.has(serverId) ? addressesInFiles(serverId, this.countedHellos()) : []),
      ...(seen === null ? [] : [seen]),
      ...(typeof line === 'string' ? [] : quorumAddresses(line)),
    ]).filter((one) => !addresses.includes(one));
  }

  private countedHellos(): Hello[] {
    return [...this.connected.values()].filter(({ serverId }) =>
      this.admission.gate.counts(serverId),
    );
  }

  refuse(hello: Hello): string | null {
    const { role } = this.options;
    const foreign = refuseForeign(hello, this.clusterId);
    if (foreign !== null) {
      role.lineage.noteForeign(hello);
      return foreign;
    }
    if (hello.serverId === role.config.serverId)
      return 'duplicate server id: both servers have the same myid';
    const isMembers = hello.purpose === Purpose.messages;
    if (isMembers && isDynamicObserver(hello))
      return 'a dynamic observer cannot open a consensus connection';
    const known = this.members().find(({ serverId }) => serverId === hello.serverId)?.identity;
    if (known == null || sameBytes(known, hello.identity)) return null;
    return `server ${hello.serverId} is registered with a different replica id; if its disk is lost, run "quoll replace ${hello.serverId}"`;
  }

  /** For operators' requests. A copy has a member's ids too, so the process must be the same. */
  refuseNonMember(hello: Hello): string | null {
    const { serverId, process } = hello;
    const connected = this.options.peers.callerOf(serverId);
    const isSame =
      process !== undefined && connected !== null && sameBytes(process, connected.process);
    const isMember = this.members().some((one) => one.serverId === serverId);
    const isEntitled = isSame && isMember && this.admission.gate.counts(serverId);
    return this.refuse(hello) ?? (isEntitled ? null : NOT_A_MEMBER);
  }

  onConnection(hello: Hello, isHere: boolean): void {
    schedulerOf(this.replica.clock).noteChange();
    const { serverId } = hello;
    this.options.fetcher().doubt(serverId);
    if (isHere) this.connected.set(serverId, hello);
    else this.connected.delete(serverId);
    const member = this.members().find((each) => each.serverId === serverId);
    // An observer is not tied to a replica id. Record this one, in case it becomes a voter.
    if (member?.identity === null) this.options.role.nonMembers.note(hello);
    if (member !== undefined || this.options.scope.isEnded) return;
    if (isHere) {
      this.addLearner(hello);
      return;
    }
    // It may have shut down permanently. If not, it reconnects and is dialled again from then on.
    this.replica.paxos.removeLearner(serverId);
    this.learners.delete(serverId);
    this.membersChanged();
  }

  membersChanged(): void {
    schedulerOf(this.replica.clock).noteChange();
    this.admission.membersChanged();
    const members = this.members();
    for (const { serverId } of members) {
      // Members get the log anyway. A learner entry would outlast the server's removal.
      if (this.learners.delete(serverId)) this.replica.paxos.removeLearner(serverId);
    }
    this.replica.paxos.setReplaced(this.isReplaced(members));
    this.dialMembers();
    // A removed server that keeps running follows as a learner, as in ZooKeeper.
    const ids = new Set(members.map(({ serverId }) => serverId));
    for (const [id, hello] of this.connected) {
      // A replaced server that keeps running must not act as the member. It is given the reason
      // when it reconnects.
      if (this.hasCurrentMembership && this.refuse(hello) !== null) this.options.peers.letGo(id);
      else if (!ids.has(id) && !this.learners.has(id)) this.addLearner(hello);
    }
    this.options.role.listener.reauthorize();
    this.admission.gate.review();
  }

  dialMembers(): void {
    const members = this.members();
    const learners = [...this.learners.values()];
    const isMember = (id: number): boolean => members.some(({ serverId }) => serverId === id);
    this.options.peers.setMembers([
      ...members,
      ...learners.filter(({ serverId }) => !isMember(serverId)),
    ]);
  }

  private isReplaced(members: readonly PeerAddress[]): boolean {
    const { config, identity } = this.options.role;
    const present = members.find(({ serverId }) => serverId === config.serverId)?.identity;
    return this.hasCurrentMembership && present != null && !sameBytes(present, identity);
  }

  private addLearner(hello: Hello): void {
    const line = parseServerLine(hello.line);
    if (typeof line === 'string') return;
    this.options.role.nonMembers.note(hello);
    const addresses = quorumAddresses(line);
    const { serverId, identity } = hello;
    this.learners.set(serverId, { serverId, addresses, identity });
    this.replica.paxos.addLearner(serverId);
    this.membersChanged();
    // It may be the only way to the log that names the current members.
    if (!this.hasCurrentMembership) this.options.fetcher().start(serverId);
  }
}
