// The scenarios that a release compares and publishes. Each differs in kind from the others; the
// scenarios that only vary one of them run by name.
import { scenarioOf } from '../../test/slow/lib/scenarios.mjs';

/** Three neighbours run at the same time, and should take about equally long. */
export const PUBLISHED = [
  ...['leader-hangs', 'leader-cut', 'leader-cut-in'],
  ...['follower-cut', 'follower-lag-16', 'follower-mtu'],
  ...['leader-loss', 'leader-pauses', 'leader-disk'],
  ...['leader-killed', 'pause', 'outage-servers-5'],
  ...['all-bandwidth', 'all-quota', 'all-delay-tls'],
  ...['all-loss', 'disks', 'outage-clients-5'],
  ...['restart', 'snapshot'],
].map(scenarioOf);
