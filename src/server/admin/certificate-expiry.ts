import { ALERT_THRESHOLDS } from '../health/alert-thresholds.ts';
import type { Condition } from '../health/service-state.ts';
import type { ProcessStatus } from './process-status.ts';

/** The alert QuollCertificateExpiring fires this early, even for a short-lived certificate. */
const ALERT_BEFORE_MS = ALERT_THRESHOLDS.certificateDays * 86_400_000;
const SERVICES = ['client', 'quorum'] as const;

/** Open connections survive the expiry, so nothing else shows that new ones fail. */
export function certificateExpiry(status: ProcessStatus, nowMs: number): Condition[] {
  return SERVICES.flatMap((service): Condition[] => {
    const tls = status.tls(service);
    if (tls === null || nowMs < Math.min(tls.renewalDueAtMs, tls.expiresAtMs - ALERT_BEFORE_MS))
      return [];
    if (nowMs > tls.expiresAtMs) return [{ code: 'certificate-expired', detail: `${service} TLS` }];
    const date = new Date(tls.expiresAtMs).toISOString().replace('.000', '');
    return [{ code: 'certificate-expiring', detail: `${service} TLS, at ${date}` }];
  });
}
