import type { Standing } from '../../paxos/standing.ts';
import type { Welcome } from '../transport/gate.ts';

/**
 * What a server had on disk when its process started. A rolled-back voter may fetch entries, or a
 * snapshot, before a peer has said what it remembers. It then has all that the peer knows of, but
 * not the writes that it had acknowledged to others. This outlives replica instances.
 */
export class StartState {
  private standing: Standing | null = null;
  private isEnded = false;
  private readonly firstWelcomes = new Map<number, Welcome>();

  begin(standing: Standing): void {
    this.standing ??= standing;
  }

  /** A leader's log has every decided write, so an earlier rollback no longer matters. */
  end(): void {
    this.isEnded = true;
  }

  /**
   * Call for every welcome. Null for a peer's later ones, which may include what this process has
   * reported since.
   */
  before(id: number, welcome: Welcome): Standing | null {
    if (!this.firstWelcomes.has(id)) this.firstWelcomes.set(id, welcome);
    return this.firstWelcomes.get(id) === welcome && !this.isEnded ? this.standing : null;
  }
}
