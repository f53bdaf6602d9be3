/** Noticing a silent leader takes up to 1.6 s by default, so clients wait 3 s at most. */
export const LEADERLESS_MS_MAX = 1_400;
/** Leaves a client most of its session timeout to reach the majority. */
const TIMEOUT_SHARE = 1 / 4;

/** True if a client with this session timeout should stop waiting for a leader and fail over. */
export function shouldFailOver(leaderlessMs: number, sessionTimeoutMs: number): boolean {
  if (leaderlessMs === 0) return false;
  return leaderlessMs >= Math.min(LEADERLESS_MS_MAX, sessionTimeoutMs * TIMEOUT_SHARE);
}
