import type { Clock } from '../../io/clock.ts';
import { PATH_LIMITS } from '../../protocol/policy.ts';
import type { State } from '../../state/state.ts';
import { Brake } from './brake.ts';

const NONE: readonly Brake[] = [];

/** The brakes of all entries that have `slowFrom`. */
export class Brakes {
  private readonly state: State;
  private readonly clock: Clock;
  private byEntry = new Map<string, readonly Brake[]>();

  constructor(state: State, clock: Clock) {
    this.state = state;
    this.clock = clock;
    this.follow();
  }

  get isEmpty(): boolean {
    return this.byEntry.size === 0;
  }

  get all(): Brake[] {
    return [...this.byEntry.values()].flat();
  }

  of(entry: string): readonly Brake[] {
    return this.byEntry.get(entry) ?? NONE;
  }

  /** An unchanged limit keeps its brake, so that applying a policy again grants no burst. */
  follow(): void {
    const { state, clock } = this;
    const next = new Map<string, readonly Brake[]>();
    for (const [path, entry] of Object.entries(state.policy?.document.paths ?? {})) {
      const { slowFrom } = entry;
      if (slowFrom === undefined) continue;
      const brakes = PATH_LIMITS.filter((key) => entry[key] !== undefined)
        .map((key) => new Brake({ ...entry, path, slowFrom }, key, state, clock))
        .map((brake) => this.of(path).find((known) => known.equals(brake)) ?? brake);
      next.set(path, brakes);
    }
    this.byEntry = next;
  }

  /** Without this, a server whose own clients are idle would not see the allowance being used. */
  measure(): void {
    for (const brakes of this.byEntry.values()) for (const brake of brakes) brake.measure();
  }
}
