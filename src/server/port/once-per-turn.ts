import type { Clock } from '../../common/io/clock.ts';
import type { ServiceState } from '../health/service-state.ts';

/**
 * Shares the service state among the handshakes of one event loop turn, of which a failover brings
 * thousands. A client that arrives just after a change is then treated as if it had come just
 * before. The read-only state is not shared: read-only clients are disconnected only once when that
 * state ends, so a late one would stay read-only.
 */
export function oncePerTurn(
  clock: Pick<Clock, 'afterTurn'>,
  service: () => ServiceState,
): () => ServiceState {
  let known: ServiceState | null = null;
  const forget = (): void => {
    known = null;
  };
  return () => {
    if (known !== null) return known;
    const state = service();
    if (state.clients === 'read-only') return state;
    clock.afterTurn(forget);
    known = state;
    return state;
  };
}
