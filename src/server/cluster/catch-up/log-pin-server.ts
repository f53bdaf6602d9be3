import type { Clock } from '../../../common/io/clock.ts';
import { type FrameStream, FrameType } from '../transport/frames.ts';
import { Purpose } from '../transport/hello.ts';
import type { PeerListener } from '../transport/listener.ts';

export interface LogPinSource {
  /** How long a receiver may be silent: `Timeouts.fetchIdleMs`. */
  readonly idleMs: number;
  readonly clock: Clock;
  /** Keeps the log after `slot` for a replica. Returns the release. */
  pinLog(identity: Uint8Array, slot: number): () => void;
  /** That replica no longer needs the log up to `slot`. */
  advancePin(identity: Uint8Array, slot: number): void;
}

/**
 * Keeps the log after a snapshot for as long as its receiver is connected and repeats the request.
 * The returned function ends all pins, whose connections would keep the replica in memory.
 */
export function serveLogPins(listener: PeerListener, source: LogPinSource): () => void {
  const connections = new Set<FrameStream>();
  listener.serve(Purpose.logPin, (hello, frames) => {
    connections.add(frames);
    const wait = (): (() => void) =>
      source.clock.after(source.idleMs, () => frames.drop('peer-silent'));
    let stopWaiting = wait();
    let release: (() => void) | null = null;
    return {
      onFrame: (type, payload) => {
        if (type !== FrameType.logPin) {
          frames.drop('peer-invalid-frame');
          return;
        }
        const slot = payload.f64();
        release ??= source.pinLog(hello.identity, slot);
        source.advancePin(hello.identity, slot);
        stopWaiting();
        stopWaiting = wait();
        frames.begin(FrameType.logPin);
        frames.end();
      },
      onClose: () => {
        connections.delete(frames);
        stopWaiting();
        release?.();
      },
    };
  });
  return () => {
    listener.serve(Purpose.logPin, null);
    for (const frames of connections) frames.destroy();
  };
}
