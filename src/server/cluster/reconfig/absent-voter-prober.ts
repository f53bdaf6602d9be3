import { sameBytes } from '../../../common/base/bytes.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { ProbeReply, SendProbe } from '../admission/probe.ts';
import type { PeerAddress } from '../transport/peers.ts';
import type { Responder } from './plan.ts';

interface Watch {
  isProbing: boolean;
  seen: (Responder & ProbeReply & { readonly sinceMs: number }) | null;
}

/** Tracks which replica answers at the address of each disconnected voter. */
export class AbsentVoterProber {
  private readonly ask: SendProbe;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly clusterId: Uint8Array;
  private watches = new Map<number, Watch>();

  constructor(ask: SendProbe, clock: Pick<Clock, 'monotonicMs'>, clusterId: Uint8Array) {
    this.ask = ask;
    this.clock = clock;
    this.clusterId = clusterId;
  }

  /** Probes these voters, forgets all others, and returns what earlier probes found. */
  poll(voters: readonly PeerAddress[]): Map<number, Responder & ProbeReply> {
    const found = new Map<number, Responder & ProbeReply>();
    const previous = this.watches;
    this.watches = new Map();
    for (const voter of voters) {
      const watch = previous.get(voter.serverId) ?? { isProbing: false, seen: null };
      this.watches.set(voter.serverId, watch);
      if (watch.seen !== null) found.set(voter.serverId, watch.seen);
      if (!watch.isProbing) void this.probe(voter, watch);
    }
    return found;
  }

  private async probe({ serverId, addresses }: PeerAddress, watch: Watch): Promise<void> {
    watch.isProbing = true;
    const [reply, ...others] = await this.ask(serverId, addresses);
    const { seen } = watch;
    watch.isProbing = false;
    watch.seen = null;
    // If two replicas answer, one of them may be the voter itself.
    if (reply === undefined || others.some((one) => !sameBytes(one.identity, reply.identity)))
      return;
    if (reply.clusterId !== null && !sameBytes(reply.clusterId, this.clusterId)) return;
    const nowMs = this.clock.monotonicMs();
    const sinceMs =
      seen !== null && sameBytes(seen.identity, reply.identity) ? seen.sinceMs : nowMs;
    watch.seen = { ...reply, sinceMs, seenForMs: nowMs - sinceMs };
  }
}
