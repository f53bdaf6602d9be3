import { viewOf } from '../../base/bytes.ts';
import { Reader } from '../../base/reader.ts';
import type { Clock } from '../../io/clock.ts';
import { type Entry, EntryKind } from '../../paxos/entry.ts';
import { BehaviourLevelError } from '../../state/ensemble.ts';
import type { Outcome } from '../../state/outcome.ts';
import type { State } from '../../state/state.ts';

/** Apply yields to the loop after this long, so that reads and pings wait no longer than that. */
const APPLY_SLICE_MS = 2;
const CLOCK_EVERY_COMMANDS = 16;
/** A long command, such as a large multi, counts as one more per 2 KiB. */
const COMMAND_BYTES_LOG2 = 11;

/** Applies decided entries in slices of time. Between two commands anything else may happen. */
export class Applier {
  /** About when the outcome that is being delivered came to be, on the monotonic clock. */
  appliedMs = 0;
  private readonly state: State;
  private readonly clock: Clock;
  private readonly onOutcome: (outcome: Outcome) => void;
  private readonly onEntry: (entry: Entry) => void;
  private readonly onIdle: () => void;
  private readonly onTooOld: (error: BehaviourLevelError) => void;
  private readonly decided: Entry[] = [];
  private readonly reader = new Reader();
  private readonly command = new Reader();
  private readonly more: () => void = () => this.slice();
  private running = false;
  private deadlineMs = 0;
  /** Commands since the clock was last asked, whichever entries they are of. */
  private untimed = 0;
  /** This slice has had its time. */
  private isLate = false;

  constructor(options: {
    state: State;
    clock: Clock;
    /** Valid during the call. */
    onOutcome: (outcome: Outcome) => void;
    /** All commands of the entry have been applied. */
    onEntry: (entry: Entry) => void;
    /** Everything that is decided has been applied. */
    onIdle: () => void;
    /** The log asks for more than this version can do; nothing is applied any more. */
    onTooOld: (error: BehaviourLevelError) => void;
  }) {
    this.state = options.state;
    this.clock = options.clock;
    this.onOutcome = options.onOutcome;
    this.onEntry = options.onEntry;
    this.onIdle = options.onIdle;
    this.onTooOld = options.onTooOld;
  }

  get isBusy(): boolean {
    return this.running || this.decided.length > 0;
  }

  add(entries: readonly Entry[]): void {
    for (const entry of entries) this.decided.push(entry);
  }

  run(): void {
    if (!this.running && this.decided.length > 0) this.slice();
  }

  private slice(): void {
    this.appliedMs = this.clock.monotonicMs();
    this.deadlineMs = this.appliedMs + APPLY_SLICE_MS;
    this.isLate = false;
    this.running = true;
    while (this.decided.length > 0) {
      // Between entries too: one that lags gets thousands at once, each with a command or two.
      if (this.isLate) {
        this.clock.afterTurn(this.more);
        return;
      }
      const entry = this.decided[0] as Entry;
      const isWhole = this.tryApply(entry);
      if (isWhole === null) return;
      if (!isWhole) continue;
      this.decided.shift();
      this.state.applied(entry.slot);
      this.onEntry(entry);
    }
    this.running = false;
    this.onIdle();
  }

  /**
   * As `apply`; null at an entry that only a later version can follow. Thrown on, the error would end
   * the whole process, and with it whatever program has this server in it.
   */
  private tryApply(entry: Entry): boolean | null {
    try {
      return this.apply(entry);
    } catch (error) {
      if (!(error instanceof BehaviourLevelError)) throw error;
      this.onTooOld(error);
      return null;
    }
  }

  /** False if time ran out before the entry's last command; call again to go on. */
  private apply(entry: Entry): boolean {
    const { reader, command } = this;
    if (reader.bytes !== entry.body) openEntry(reader, entry);
    while (reader.remaining > 0) {
      const length = reader.i32();
      const from = reader.at;
      reader.skip(length);
      command.reset(reader.bytes, reader.view, from, from + length);
      this.onOutcome(this.state.apply(command));
      this.untimed += 1 + (length >>> COMMAND_BYTES_LOG2);
      if (this.untimed < CLOCK_EVERY_COMMANDS) continue;
      this.untimed = 0;
      this.appliedMs = this.clock.monotonicMs();
      this.isLate = this.appliedMs > this.deadlineMs;
      if (this.isLate && reader.remaining > 0) return false;
    }
    return true;
  }
}

/** Leaves the reader at the entry's first command. */
export function openEntry(reader: Reader, { body, kind }: Entry): void {
  reader.reset(body, viewOf(body), 0, body.length);
  // A stop-sign names the next configuration ahead of its commands.
  if (kind === EntryKind.configuration) reader.skip(reader.i32());
}
