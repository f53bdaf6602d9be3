import type { Clock } from '../io/clock.ts';
import type { Condition } from '../server/service/state.ts';
import type { ConditionSource, ProcessStatus } from './process-status.ts';

const CHECK_EVERY_MS = 1_000;
const SERVICES = ['client', 'quorum'] as const;

/** Open connections survive the expiry, so nothing else shows that new ones fail. */
export function expiredCertificates(status: ProcessStatus, clock: Clock): ConditionSource {
  let checkedMs = Number.NEGATIVE_INFINITY;
  let found: Condition[] = [];
  return () => {
    if (clock.monotonicMs() - checkedMs < CHECK_EVERY_MS) return found;
    checkedMs = clock.monotonicMs();
    found = SERVICES.flatMap((service) => {
      const tls = status.tls(service);
      if (tls === null || tls.expiresAtMs >= clock.wallMs()) return [];
      return [{ code: 'certificate-expired', detail: `${service} TLS` }];
    });
    return found;
  };
}
