// Notes for the alerts that Prometheus computes from other metrics than `quoll_reason`.

import type { Clock } from '../../common/io/clock.ts';
import { ALERT_THRESHOLDS } from '../health/alert-thresholds.ts';
import type { Condition, ConditionSource } from '../health/service-state.ts';
import type { ProcessStatus } from './process-status.ts';

/** The alert QuollCertificateExpiring fires this early, even for a short-lived certificate. */
const ALERT_BEFORE_MS = ALERT_THRESHOLDS.certificateDays * 86_400_000;
const SERVICES = ['client', 'quorum'] as const;
const ELECTIONS_MAX = ALERT_THRESHOLDS.elections;
const ELECTIONS_WINDOW_MS = ALERT_THRESHOLDS.electionsWindowMinutes * 60_000;

export function frequentElections(status: ProcessStatus, clock: Clock): ConditionSource {
  let counted = 0;
  let latestAtMs: number[] = [];
  return () => {
    const nowMs = clock.monotonicMs();
    const total = status.ensemble?.stats.elections ?? 0;
    // `srst` and a new replica instance reset the count.
    if (total < counted) counted = 0;
    for (; counted < total; counted++) latestAtMs = [nowMs, ...latestAtMs.slice(0, ELECTIONS_MAX)];
    const oldestAtMs = latestAtMs[ELECTIONS_MAX] ?? Number.NEGATIVE_INFINITY;
    return nowMs - oldestAtMs < ELECTIONS_WINDOW_MS ? [{ code: 'frequent-elections' }] : [];
  };
}

export function lowDescriptors(status: ProcessStatus): ConditionSource {
  let max = -1;
  let open = -1;
  return () => {
    // Measuring needs a descriptor itself, so it fails when none is left.
    max = knownOr(status.process.maxFileDescriptors(), max);
    open = knownOr(status.process.openFileDescriptors(), open);
    if (max <= 0 || open <= ALERT_THRESHOLDS.descriptorsShare * max) return [];
    return [{ code: 'file-descriptors-low', detail: `${open} of ${max} in use` }];
  };
}

function knownOr(measured: number, previous: number): number {
  return measured < 0 ? previous : measured;
}

export function divergentData(status: ProcessStatus): Condition[] {
  const conditions: Condition[] = [];
  const servers = status.ensemble?.admission()?.conflicts ?? [];
  // Without a leader, the diagnosis names the conflict.
  if (servers.length > 0 && !status.diagnosis())
    conditions.push({ code: 'conflicting-peer', servers });
  if (status.lineage.setAside.length) conditions.push({ code: 'data-set-aside' });
  return conditions;
}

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
