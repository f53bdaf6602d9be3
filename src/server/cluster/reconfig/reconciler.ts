import { type PeriodicTask, schedulerOf } from '../../../common/io/scheduler.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { Replica } from '../../replica/replica.ts';
import type { SendProbe } from '../admission/probe.ts';
import { probeAt } from '../admission/probe.ts';
import type { PeerPoll, PeerPoller } from '../peer-poll.ts';
import type { Hello } from '../transport/hello.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { AbsentVoterProber } from './absent-voter-prober.ts';
import { NewAddressVerifier } from './new-address-verifier.ts';
import { plan, type ReconcilerServer, type ReconcilerStep, votersOf } from './plan.ts';
import { decodeServerLines, type ServerLines, samePeerLines } from './server-lines.ts';

/**
 * The time before and between warnings of a wait. A mismatch is normal during a rolling restart.
 */
const WARN_EVERY_MS = 60_000;
const APPLYING = 'applying the edited server lines';

export interface MembershipReconcilerOptions {
  readonly self: PeerPoller & { readonly peerPoll: PeerPoll };
  readonly replica: Replica;
  readonly clusterId: Uint8Array;
  readonly lines: ServerLines | null;
  readonly autoReplace: boolean;
  /** Servers whose connection to this one was accepted. */
  readonly connected: ReadonlyMap<number, Hello>;
  /** True for a voter that follows without a vote; its server lines ask for nothing. */
  readonly isExcluded: (id: number) => boolean;
  /** The other members, at the addresses in this server's files and log. */
  readonly members: () => readonly PeerAddress[];
  readonly hasDiskSpace: () => boolean;
}

/** Gathers the leader's view, and proposes what `plan` makes of it. */
export class MembershipReconciler {
  private readonly options: MembershipReconcilerOptions;
  private readonly absentVoterProber: AbsentVoterProber;
  private readonly newAddresses: NewAddressVerifier;
  private readonly task: PeriodicTask;
  /** A cache of the server lines in each peer's hello. */
  private readonly decoded = new WeakMap<Hello, ServerLines | null>();
  /** When this server proposed to replace each voter. */
  private readonly replacedAtMs = new Map<number, number>();
  /** While it leads and a voter is disconnected, it keeps probing that voter's address. */
  private hasAbsentVoter = false;
  /** The id of a replaced voter that is still catching up, or null. */
  private catchingUp: number | null = null;
  /** Decided at the previous tick; a follower that has it counts as synced. */
  private recentSlot = 0;
  private quietSinceMs: number;

  constructor(options: MembershipReconcilerOptions) {
    const { clock } = options.replica;
    this.options = options;
    const probe: SendProbe = (id, at) => probeAt(options.self.peerPoll, id, at, options.clusterId);
    this.absentVoterProber = new AbsentVoterProber(probe, clock, options.clusterId);
    this.newAddresses = new NewAddressVerifier(probe);
    this.quietSinceMs = clock.monotonicMs();
    this.task = schedulerOf(clock).start('membership', () => this.tick());
  }

  stop(): void {
    this.task.stop();
  }

  /** This server's files are meant to control the membership, and differ from it. */
  get hasMismatch(): boolean {
    const { lines, replica, self } = this.options;
    const { membership } = replica.state;
    if (lines === null || membership === null) return false;
    return !samePeerLines(lines.desired, membership, self.serverId);
  }

  hasReplaced(serverId: number): boolean {
    return this.replacedAtMs.has(serverId);
  }

  private tick(): void {
    const { replica, hasDiskSpace } = this.options;
    const { state, paxos } = replica;
    const { membership } = state;
    const canPropose = replica.isLeading && hasDiskSpace();
    let step: ReconcilerStep = { kind: 'none' };
    if (canPropose && membership?.number === paxos.status.configuration.id) {
      step = this.reconcile(membership);
    } else {
      this.absentVoterProber.poll([]);
      this.hasAbsentVoter = false;
      if (canPropose && membership === null) this.proposeGenesis();
    }
    this.recentSlot = paxos.status.decidedSlot;
    this.warnOfMismatch(step);
    if (step.kind === 'none' && !this.hasAbsentVoter) this.task.rest();
  }

  private reconcile(membership: Membership): ReconcilerStep {
    const { replica, autoReplace, members } = this.options;
    const servers = this.servers();
    const absent = votersOf(membership).filter((id) => !servers.has(id));
    const responders = this.absentVoterProber.poll(
      members().filter((one) => absent.includes(one.serverId)),
    );
    const isReplacing = this.isReplacing(servers);
    this.hasAbsentVoter = absent.length > 0;
    const { confirmed } = this.newAddresses;
    const step = plan({
      membership,
      servers,
      responders,
      autoReplace,
      replaceAfterMs: this.options.self.peerIo.timeouts.configured.replaceAfterMs,
      isReplacing,
      confirmed,
    });
    this.newAddresses.poll(step.kind === 'wait' ? (step.toConfirm ?? []) : []);
    if ('next' in step && replica.proposeMembership(step.next)) this.proposed(step);
    return step;
  }

  /** Repeated until it is applied, but not while the log makes no progress. */
  private proposeGenesis(): void {
    const { replica } = this.options;
    const isMoving = replica.paxos.status.decidedSlot > this.recentSlot;
    if (isMoving || replica.waitingBytes === 0) replica.proposeGenesis();
  }

  private servers(): Map<number, ReconcilerServer> {
    const { self, lines, connected, replica } = this.options;
    const { paxos } = replica;
    const slot = Math.max(this.recentSlot, 1);
    const synced = [...paxos.status.progress]
      .filter(
        (one) => one.isSynced && !one.isCorrupt && one.match >= slot && !paxos.status.isSilent(one),
      )
      .map(({ id }) => id);
    const own = { identity: self.identity, isSynced: paxos.status.storedSlot >= slot, lines };
    const servers = new Map([[self.serverId, own]]);
    for (const [id, hello] of connected) {
      if (this.options.isExcluded(id)) continue;
      if (!this.decoded.has(hello)) this.decoded.set(hello, decodeServerLines(hello.serverLines));
      const { identity } = hello;
      servers.set(id, {
        identity,
        isSynced: synced.includes(id),
        lines: this.decoded.get(hello) ?? null,
      });
    }
    return servers;
  }

  private isReplacing(servers: ReadonlyMap<number, ReconcilerServer>): boolean {
    const id = this.catchingUp;
    if (id === null) return false;
    const server = servers.get(id);
    const waitedMs = this.options.replica.clock.monotonicMs() - (this.replacedAtMs.get(id) ?? 0);
    const { replacedConnectMs, replacedCatchUpMs } = this.options.self.peerIo.timeouts.configured;
    const limitMs = server === undefined ? replacedConnectMs : replacedCatchUpMs;
    if (server?.isSynced === true || waitedMs > limitMs) this.catchingUp = null;
    return this.catchingUp !== null;
  }

  private proposed(step: Extract<ReconcilerStep, { next: Membership }>): void {
    const { self, replica } = this.options;
    const { logger } = self.peerIo;
    if (step.kind === 'applyLines') {
      const voters = votersOf(step.next);
      const before = replica.paxos.status.configuration.quorums.voters.map(({ id }) => id);
      if (voters.length >= before.length) logger.info({ voters }, APPLYING);
      else logger.warn({ voters, before }, `${APPLYING}, which leave fewer voters`);
      return;
    }
    this.catchingUp = step.serverId;
    this.replacedAtMs.set(step.serverId, replica.clock.monotonicMs());
    logger.warn({ server: step.serverId }, 'admitting a voter with a new data directory');
  }

  private warnOfMismatch(step: ReconcilerStep): void {
    const { self, replica } = this.options;
    const nowMs = replica.clock.monotonicMs();
    if (step.kind !== 'wait' && !this.hasMismatch) this.quietSinceMs = nowMs;
    if (nowMs - this.quietSinceMs < WARN_EVERY_MS) return;
    this.quietSinceMs = nowMs;
    const voters = replica.paxos.status.configuration.quorums.voters.map(({ id }) => id);
    const detail =
      step.kind === 'wait' ? { reason: step.reason } : { leader: replica.paxos.status.leaderId };
    self.peerIo.logger.warn(
      { voters, ...detail },
      'the server lines still differ from the membership',
    );
  }
}
