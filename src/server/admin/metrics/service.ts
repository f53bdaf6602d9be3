import { hasReason, lacksDiskSpace, type ServiceState } from '../../health/service-state.ts';
import type { LimitUsage } from '../limit-usage.ts';
import type { MetricsSink } from './sink.ts';

export function emitService(service: ServiceState, sink: MetricsSink): void {
  const warnings = service.reasons.filter(({ severity }) => severity === 'warning');
  sink.gauge('quoll_accepts_sessions', Number(service.acceptsSessions));
  sink.gauge('quoll_accepts_writes', Number(service.acceptsWrites));
  sink.gauge('quoll_counts_for_quorum', Number(service.countsForQuorum));
  sink.gauge('quoll_warnings', warnings.length);
  sink.gauge('quoll_writes_refused', Number(lacksDiskSpace(service)));
  sink.gauge('quoll_disk_stalled', Number(hasReason(service, 'disk-stalled')));
}

export function emitLimits(usages: readonly LimitUsage[], sink: MetricsSink): void {
  for (const { name, used, max, refused } of usages) {
    const prefix = `quoll_limit_${name.replaceAll('-', '_')}`;
    sink.gauge(`${prefix}_used`, used);
    sink.gauge(`${prefix}_max`, Number.isFinite(max) ? Math.floor(max) : 0);
    sink.counter(`${prefix}_refused`, refused);
  }
}
