// The end of a session deletes all its ephemerals in one command, which can take longer than the
// election timeout. Returning to the event loop meanwhile would let every reader of the tree see a
// part of that command. So the replica stays in the command, and sends its heartbeats from there.
import type { Clock } from '../../../common/io/clock.ts';
import type { Paxos } from '../../../core/paxos/paxos.ts';
import type { PeerPort } from '../peer-port.ts';

export interface BusyHeartbeatOptions {
  readonly clock: Clock;
  readonly paxos: Paxos;
  readonly port: PeerPort;
  readonly heartbeatMs: number;
  /** When the current command began, approximately. */
  readonly busySinceMs: () => number;
}

/** Tells the peers that this replica is alive while one command occupies the event loop. */
export class BusyHeartbeat {
  private readonly options: BusyHeartbeatOptions;
  private sentAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: BusyHeartbeatOptions) {
    this.options = options;
  }

  /** It runs inside a command, so nothing that it calls may read the tree or apply an entry. */
  sendIfDue(): void {
    const { clock, paxos, port, heartbeatMs, busySinceMs } = this.options;
    const nowMs = clock.monotonicMs();
    if (nowMs - Math.max(this.sentAtMs, busySinceMs()) < heartbeatMs) return;
    this.sentAtMs = nowMs;
    for (const { to, message } of paxos.showAlive()) port.send(to, message);
    port.sendKeepalives?.();
    port.flush();
  }
}
