import type { ConnectionError } from './connection-error.ts';
import type { SessionState } from './core/deliveries.ts';

/** A change of the session's state. */
export interface StateChange {
  readonly kind: 'state';
  readonly state: SessionState;
  readonly sessionId: bigint;
  /** The ZooKeeper error code that caused it, or 0. */
  readonly code: number;
  /** The server that is connected, or else that of `cause`. */
  readonly server: string | null;
  /**
   * Why the connection ended or the last attempt failed. Null for `connected`, and if the program
   * closed the client.
   */
  readonly cause: ConnectionError | null;
}

/** As for a stat, the id becomes a decimal string, and the method is hidden from comparisons. */
const TO_JSON: PropertyDescriptor = {
  value(this: { readonly sessionId: bigint }): object {
    return { ...this, sessionId: String(this.sessionId) };
  },
  writable: true,
  configurable: true,
};

/** Makes an object with a session id acceptable to `JSON.stringify`, which throws on a bigint. */
export function loggable<T extends { readonly sessionId: bigint }>(record: T): T {
  return Object.defineProperty(record, 'toJSON', TO_JSON);
}
