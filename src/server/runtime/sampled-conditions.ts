import {
  certificateExpiry,
  divergentData,
  frequentElections,
  lowDescriptors,
} from '../admin/alert-conditions.ts';
import { ioSaturation } from '../admin/io-saturation.ts';
import { LimitUsageMonitor } from '../admin/limit-usage.ts';
import { hasHardQuota } from '../admin/metrics/quotas.ts';
import type { ProcessStatus } from '../admin/process-status.ts';
import { tenantConditions } from '../admin/tenant-conditions.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { conditionIf } from '../health/service-state.ts';
import type { Io } from './io.ts';

/**
 * Adds the sources of the conditions that only inform and that last as long as the process. `io`
 * is a function, because the startup adds the credentials to it.
 */
export function addSampledConditions(
  status: ProcessStatus,
  config: ServerConfig,
  io: () => Io,
): void {
  const { sampler } = status;
  const { clock } = io();
  const context = () => status.clients?.context;

  // A measurement visits every connection.
  const limits = new LimitUsageMonitor(clock, () => status.limitUsage());
  sampler.add(() => limits.current(), 1_000);
  sampler.add(() => status.corruptFiles.conditions);
  sampler.add(frequentElections(status, clock));
  // Before Linux 6.2, counting the descriptors takes a listing of all of them.
  sampler.add(lowDescriptors(status), 60_000);
  sampler.add(() => divergentData(status));
  sampler.add(() => conditionIf(config.ignoredSecurityKeys.length > 0, 'ignored-security-key'));
  // Any client can set a hard quota, and gets no error if the server does not enforce it.
  sampler.add(() => {
    const tree = config.enforceQuota ? undefined : context()?.state.tree;
    return conditionIf(tree !== undefined && hasHardQuota(tree), 'quota-not-enforced');
  }, 5_000);
  sampler.add(() => tenantConditions(context(), config.http.revealsNames), 1_000);
  sampler.add(() => context()?.largeMessages.conditions() ?? []);
  sampler.add(() => context()?.aheadClients.conditions ?? []);
  sampler.add(() => certificateExpiry(status, clock.wallMs()), 1_000);
  sampler.add(() => {
    const { keyFile, archiveKeys, security, http } = io();
    const hasFailed = [keyFile, archiveKeys, security, http].some((one) => one?.hasFailedReload);
    return conditionIf(hasFailed, 'reload-failed');
  });
  sampler.add(() => {
    const servers = io().security?.peers?.failingPeers ?? [];
    return servers.length === 0 ? [] : [{ code: 'peer-handshake-failed', servers }];
  });
  sampler.add(() => conditionIf(status.lateWrites.isDetected, 'zookeeper-has-run'));
  const measureLoad = config.ioThreads === 0 ? io().process?.measureLoopLoad?.() : undefined;
  const requests = (): number => context()?.traffic.packetsReceived ?? 0;
  if (measureLoad !== undefined) sampler.add(ioSaturation(clock, measureLoad, requests), 4_000);
}
