import type { Clock } from '../../io/clock.ts';
import { type Configuration, isVoter } from '../../paxos/configuration.ts';
import { type QuorumSpec, Quorums } from '../../paxos/quorum.ts';
import type { NamedServer } from '../../protocol/ensemble-text.ts';
import type { Probes } from '../reconciler/probe.ts';
import { sameId } from '../transport/hello.ts';
import { addressesOf } from './addresses.ts';

const PROBE_INTERVAL_MS = 100;
const PROBE_INTERVAL_AFTER_QUORUM_MS = 1_000;

export interface FileQuorumOptions {
  readonly serverId: number;
  readonly clusterId: Uint8Array;
  readonly clock: Clock;
  readonly probes: Pick<Probes, 'ask' | 'stop'>;
  readonly servers: readonly NamedServer[];
  /** The voters and quorum rules of the file. */
  readonly quorums: QuorumSpec;
  /** Voters of the file that have been voters in the log, and so were removed if they are none. */
  readonly knownVoters: () => readonly number[];
  readonly configuration: () => Configuration;
  readonly onAnswer: () => void;
}

interface Watch {
  isProbing: boolean;
  probedMs: number;
  hasFinishedOnce: boolean;
  /** The configuration that the server had applied at the last probe; null: no answer. */
  configurationId: number | null;
}

/**
 * A file that lists voters which the log lacks means one of two things: the ensemble is about to
 * grow, or it has grown and this volume is older than that. Only the listed servers can tell.
 */
export class FileQuorum {
  private readonly options: FileQuorumOptions;
  private readonly watches = new Map<number, Watch>();
  private hasAnswered = false;
  /** A configuration in which this server has nothing to ask. */
  private settled: Configuration | null = null;

  constructor(options: FileQuorumOptions) {
    this.options = options;
  }

  /** The servers whose answers are missing; empty once a quorum has answered. */
  get awaited(): number[] {
    if (this.hasAnswered) return [];
    return this.others().filter((id) => this.watches.get(id)?.configurationId == null);
  }

  /** A server of the file that has applied a later configuration than this one knows. */
  get serverAhead(): number | null {
    const { id: own } = this.options.configuration();
    for (const [id, { configurationId }] of this.watches) {
      if ((configurationId ?? 0) > own) return id;
    }
    return null;
  }

  get isHolding(): boolean {
    return !this.hasAnswered || this.serverAhead !== null;
  }

  /**
   * Probes as needed. `connected` members have answered by connecting. While `isEarly`, an empty
   * server's answer must not decide before a slower one with a later configuration has arrived.
   */
  poll(connected: (id: number) => boolean, hasLeader: boolean, isEarly: boolean): void {
    const { serverId, configuration } = this.options;
    const current = configuration();
    if (current === this.settled) return;
    const others = this.others();
    if (!isVoter(current, serverId) || others.every((id) => isVoter(current, id))) {
      this.hasAnswered = true;
      this.settled = current;
      this.watches.clear();
      return;
    }
    for (const id of others) this.probeIfDue(id);
    if (this.hasAnswered) return;
    const watches = others.map((id) => this.watches.get(id));
    if (isEarly && watches.some((watch) => watch?.hasFinishedOnce !== true)) return;
    const answered = others.filter((id, i) => connected(id) || watches[i]?.configurationId != null);
    this.hasAnswered = hasLeader || this.rules().isElectionQuorum(new Set([serverId, ...answered]));
  }

  stop(): void {
    this.options.probes.stop();
  }

  private voters(): QuorumSpec['voters'] {
    const { quorums, knownVoters, configuration } = this.options;
    return quorums.voters.filter(
      ({ id }) => isVoter(configuration(), id) || !knownVoters().includes(id),
    );
  }

  private others(): number[] {
    return this.voters().flatMap(({ id }) => (id === this.options.serverId ? [] : [id]));
  }

  /** The file's sizes and groups mean nothing once some of its voters have been removed. */
  private rules(): Quorums {
    const { quorums } = this.options;
    const voters = this.voters();
    if (voters.length === quorums.voters.length) return new Quorums(quorums);
    return new Quorums({ voters, electionSize: 0, writeSize: 0, hierarchical: false });
  }

  private probeIfDue(id: number): void {
    const { clock, probes, servers, clusterId, onAnswer } = this.options;
    const nowMs = clock.monotonicMs();
    const watch = this.watches.get(id) ?? {
      isProbing: false,
      probedMs: Number.NEGATIVE_INFINITY,
      hasFinishedOnce: false,
      configurationId: null,
    };
    this.watches.set(id, watch);
    const intervalMs = this.hasAnswered ? PROBE_INTERVAL_AFTER_QUORUM_MS : PROBE_INTERVAL_MS;
    if (watch.isProbing || nowMs - watch.probedMs < intervalMs) return;
    watch.isProbing = true;
    watch.probedMs = nowMs;
    void probes.ask(id, addressesOf(servers, id)).then((replies) => {
      const ours = replies.filter((reply) => sameId(reply.clusterId ?? clusterId, clusterId));
      watch.configurationId =
        ours.length === 0 ? null : Math.max(...ours.map((reply) => reply.configurationId));
      watch.isProbing = false;
      watch.hasFinishedOnce = true;
      onAnswer();
    });
  }
}
