import type { Clock } from '../../io/clock.ts';

/** A silent address delays the first election until at most this long after the port opens. */
const GRACE_MS = 500;

/** Keeps a starting member out of elections until it has looked for a successor of its ensemble. */
export class StartHold {
  isHeld = true;
  private hasFoundSuccessor = false;
  private readonly cancelGrace: () => void;

  constructor(clock: Clock) {
    this.cancelGrace = clock.after(GRACE_MS, () => this.releaseUnlessFound());
  }

  /** From now on only a verdict releases the hold. */
  foundSuccessor(): void {
    this.hasFoundSuccessor = true;
  }

  releaseUnlessFound(): void {
    if (!this.hasFoundSuccessor) this.release();
  }

  /** Final, so that nothing found later stops a serving ensemble. */
  release(): void {
    this.isHeld = false;
    this.cancelGrace();
  }

  stop(): void {
    this.cancelGrace();
  }
}
