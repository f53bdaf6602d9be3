import { type Ballot, sameBallot } from '../../../core/paxos/ballot.ts';
import { hasGoneBack, type Watermark } from '../../../core/paxos/watermark.ts';
import type { PeerNotesStore } from './peer-notes-store.ts';

type Memory = Pick<PeerNotesStore, 'unconfirmed' | 'flush'>;

/** What lasts as long as the process, also through the installation of a snapshot. */
export interface StartCheck {
  /** The watermark that was on disk when this process started. */
  atStart: Watermark | null;
  readonly confirmedBy: Set<number>;
  isEnded: boolean;
}

/**
 * What a server had on disk when it started, for each peer that has not confirmed it. A rolled-back
 * voter may fetch entries, or a snapshot, before a peer has said what it remembers. It then has all
 * that the peer knows of, but not the writes that it had acknowledged to others. So the earlier
 * state is saved before a fetch, and outlives restarts.
 *
 * If a save fails, the server continues: a full disk must not keep it from catching up.
 */
export class StartupWatermarks {
  readonly check: StartCheck;
  private readonly memory: Memory;
  /** The save in progress, or null while the disk agrees with `peerNotes.unconfirmed`. */
  private saving: Promise<void> | null = null;

  constructor(memory: Memory, carried?: StartCheck) {
    this.check = carried ?? { atStart: null, confirmedBy: new Set(), isEnded: false };
    this.memory = memory;
  }

  begin(extent: Watermark): void {
    // The file cannot hold the unlimited slot of a log with a known loss.
    this.check.atStart ??= { ...extent, slot: Math.min(extent.slot, Number.MAX_SAFE_INTEGER) };
  }

  /** A leader's log has every decided write, so an earlier rollback no longer matters. */
  end(): void {
    this.check.isEnded = true;
    if (this.memory.unconfirmed.size > 0) this.save(new Map());
  }

  /** Call when a leader's ballot is the accepted one on disk. A new one came with that log. */
  noteAccepted(ballot: Ballot): void {
    const { atStart } = this.check;
    if (atStart !== null && !sameBallot(ballot, atStart.accepted)) this.end();
  }

  /** What to compare this peer's memory with; null for the present state. */
  stateFor(id: number): Watermark | null {
    const { atStart, isEnded, confirmedBy } = this.check;
    if (atStart === null || isEnded || confirmedBy.has(id)) return null;
    const saved = this.memory.unconfirmed.get(id);
    return saved === undefined || hasGoneBack(atStart, saved) ? atStart : saved;
  }

  /**
   * The peer remembers no more than `stateFor`. It must learn nothing new until the result
   * resolves, or a restart would take its memory for a sign of a rollback. Null: no need to wait.
   */
  confirm(id: number): Promise<void> | null {
    this.check.confirmedBy.add(id);
    const rest = new Map(this.memory.unconfirmed);
    if (rest.delete(id)) this.save(rest);
    return this.saving;
  }

  /** False while the state is being saved for these peers. A fetch has to wait for that. */
  saveFor(ids: readonly number[]): boolean {
    if (this.check.isEnded) return true;
    const all = new Map(this.memory.unconfirmed);
    for (const id of ids) {
      const state = this.stateFor(id);
      if (state !== null) all.set(id, state);
    }
    if ([...all].some(([id, state]) => this.memory.unconfirmed.get(id) !== state)) this.save(all);
    return this.saving === null;
  }

  private save(unconfirmed: ReadonlyMap<number, Watermark>): void {
    this.memory.unconfirmed = unconfirmed;
    const saving = this.memory.flush().then(() => {
      if (this.saving === saving) this.saving = null;
    });
    this.saving = saving;
  }
}
