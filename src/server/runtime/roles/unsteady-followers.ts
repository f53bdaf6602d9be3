import type { PaxosStatus } from '../../../core/paxos/status.ts';
import type { PeerConnections } from '../../cluster/transport/peers.ts';
import { RESET_INTERVAL_MS } from '../../config/timeouts.ts';
import type { Condition } from '../../health/service-state.ts';
import { TICK_MS } from '../../replica/consensus-timer.ts';

/** A restart is one silence, and a snapshot that it then installs is another. */
const SILENCES_MIN = 3;

type Leading = Pick<PaxosStatus, 'role' | 'isOverdue' | 'progress'>;

/**
 * Names the followers that keep falling silent. Only a leader can tell, and only while another
 * follower is steady: otherwise the fault may be its own.
 */
export class UnsteadyFollowerDetector {
  private readonly nowMs: () => number;
  private readonly electionTimeoutMs: number;
  private readonly followers = new Map<number, { isSilent: boolean; returnedMs: number[] }>();

  constructor(nowMs: () => number, electionTimeoutMs: number) {
    this.nowMs = nowMs;
    this.electionTimeoutMs = electionTimeoutMs;
  }

  /** Call it after each consensus tick. */
  tick({ role, isOverdue, progress }: Leading, peers: Pick<PeerConnections, 'isConnected'>): void {
    if (role !== 'leader' || isOverdue) {
      this.followers.clear();
      return;
    }
    for (const { id, silentTicks } of progress) {
      const follower = this.followers.get(id) ?? { isSilent: false, returnedMs: [] };
      // A follower that the leader cannot dial is heard at each pre-vote, but has not returned.
      const isAway = follower.isSilent && !peers.isConnected(id);
      const isSilent = isAway || silentTicks * TICK_MS >= this.electionTimeoutMs;
      const { returnedMs } = follower;
      if (follower.isSilent && !isSilent && returnedMs.push(this.nowMs()) > SILENCES_MIN)
        returnedMs.shift();
      follower.isSilent = isSilent;
      this.followers.set(id, follower);
    }
  }

  get conditions(): Condition[] {
    const sinceMs = this.nowMs() - RESET_INTERVAL_MS;
    const servers: number[] = [];
    let hasSteady = false;
    for (const [id, { isSilent, returnedMs }] of this.followers) {
      const silences = returnedMs.filter((ms) => ms > sinceMs).length;
      if (silences >= SILENCES_MIN) servers.push(id);
      hasSteady ||= silences === 0 && !isSilent;
    }
    return hasSteady && servers.length > 0 ? [{ code: 'unsteady-follower', servers }] : [];
  }
}
