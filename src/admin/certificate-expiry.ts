import type { Clock } from '../io/clock.ts';
import type { Condition } from '../server/service/state.ts';
import type { ConditionSource, ProcessStatus } from './process-status.ts';

const CHECK_EVERY_MS = 1_000;
/** The alert QuollCertificateExpiring fires this early, even for a short-lived certificate. */
const ALERT_BEFORE_MS = 7 * 86_400_000;
const SERVICES = ['client', 'quorum'] as const;

/** Open connections survive the expiry, so nothing else shows that new ones fail. */
export function certificateExpiry(status: ProcessStatus, clock: Clock): ConditionSource {
  let checkedMs = Number.NEGATIVE_INFINITY;
  let found: Condition[] = [];
  return () => {
    if (clock.monotonicMs() - checkedMs < CHECK_EVERY_MS) return found;
    checkedMs = clock.monotonicMs();
    found = SERVICES.flatMap((service): Condition[] => {
      const tls = status.tls(service);
      const nowMs = clock.wallMs();
      if (tls === null || nowMs < Math.min(tls.renewalDueAtMs, tls.expiresAtMs - ALERT_BEFORE_MS))
        return [];
      if (nowMs > tls.expiresAtMs)
        return [{ code: 'certificate-expired', detail: `${service} TLS` }];
      const date = new Date(tls.expiresAtMs).toISOString().replace('.000', '');
      return [{ code: 'certificate-expiring', detail: `${service} TLS, at ${date}` }];
    });
    return found;
  };
}
