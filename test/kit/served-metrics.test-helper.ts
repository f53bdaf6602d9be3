import { assert, vi } from 'vitest';
import { ProcessStatus } from '../../src/server/admin/process-status.ts';
import { NO_DROPS } from '../../src/server/cluster/gossip/frames.ts';
import { startHttp, superClient } from './http.test-helper.ts';
import { memberOf, RawSession } from './tenants.test-helper.ts';
import { until } from './waiting.test-helper.ts';

export interface ServedMetric {
  /** Prometheus's type, or `text` for a line of `mntr` that is not a number. */
  readonly type: string;
  readonly labels: Set<string>;
  isInMntr: boolean;
}

/** Every metric that `/metrics` and `mntr` have on a server with all of its optional parts. */
export async function servedMetrics(): Promise<Map<string, ServedMetric>> {
  const attach = vi.spyOn(ProcessStatus.prototype, 'attach');
  const { run, http } = await startHttp(
    '4lw.commands.whitelist=*',
    'quoll.metrics.revealNames=true',
  );
  const [status] = attach.mock.contexts;
  attach.mockRestore();
  assert(status instanceof ProcessStatus);

  const zk = await superClient(run);
  await zk.create('/zookeeper/quota/zookeeper');
  await zk.create('/zookeeper/quota/zookeeper/zookeeper_limits', 'count=-1,bytes=-1');
  await zk.getData('/zookeeper');
  const tenants = [
    { name: 'shop', members: [memberOf('shop')], readsPerSecond: 1 },
    { name: 'monitor', members: ['ip:127.0.0.1'] },
  ];
  const paths = { '/full': { znodes: 0 }, '/slow': { znodes: 100, slowFrom: 0.8 } };
  await (await RawSession.open(run, 'super')).setPolicy({ tenants, paths });
  await (await RawSession.open(run, 'shop')).create('/full');
  addOptionalParts(status);
  await until(() => status.diskUsage.volume !== null);

  const metrics = parsePrometheus((await http.get('/metrics')).text);
  addMntr(metrics, await run.word('mntr'));
  return metrics;
}

/** Makes a standalone server report followers, gossip, TLS, an archive and a delayed tenant. */
function addOptionalParts(status: ProcessStatus): void {
  const monitor = status.clients?.context.policyMonitor;
  assert(monitor !== undefined);
  const current = monitor.current.flatMap((one) => [one, { ...one, reason: 'slowFrom' as const }]);
  vi.spyOn(monitor, 'current', 'get').mockReturnValue(current);
  status.sampler.add(() => [{ code: 'slow-disk' }]);
  status.ensemble = withZeros({
    paxos: status.instance?.replica.paxos.status,
    stats: status.instance?.replica.stats,
    peerState: () => 'leading - broadcast',
    followers: () => [{ id: 2, role: 'voter', isSynced: true, isConnected: true, lagSlots: 0 }],
    admission: () => ({
      conflicts: [],
      isRolledBack: false,
      isRemoved: false,
      unlisted: [],
      unreached: [],
      duplicates: [],
    }),
  });
  const archive = withZeros({ isBehind: false, conditions: [] });
  Object.defineProperties(status, {
    gossip: {
      value: {
        driver: { gossip: { rows: [] }, ports: { streams: {}, frames: { dropped: NO_DROPS } } },
      },
    },
    archive: { value: archive },
    tls: { value: () => withZeros({}) },
  });
}

/** Each missing member is 0, whether it is read as a number or called. */
function withZeros<T>(members: Record<string, unknown>): T {
  const zero = Object.assign(() => 0, { [Symbol.toPrimitive]: () => 0 });
  return new Proxy(members, {
    get: (_, key: string) => (key in members ? members[key] : zero),
  }) as T;
}

function parsePrometheus(text: string): Map<string, ServedMetric> {
  const metrics = new Map<string, ServedMetric>();
  for (const [, name = '', type = '', samples = ''] of text.matchAll(
    /^# TYPE (\w+) (\w+)\n((?:\w.*\n)+)/gm,
  )) {
    const isAlias = name.endsWith('_total') && metrics.has(name.slice(0, -'_total'.length));
    const labels = new Set(samples.match(/\w+(?==")/g));
    if (!isAlias) metrics.set(name, { type, labels, isInMntr: false });
  }
  return metrics;
}

/** The statistic of a summary, and the keys that this server has. */
const MNTR_PREFIX = /^((avg|min|max|cnt|sum|p\d+)_)?((2|zookeeper)_)?/;

function addMntr(metrics: Map<string, ServedMetric>, text: string): void {
  for (const [, key = ''] of text.matchAll(/^zk_(\w+)\t/gm)) {
    const metric = metrics.get(key) ?? metrics.get(key.replace(MNTR_PREFIX, ''));
    if (metric === undefined) metrics.set(key, { type: 'text', labels: new Set(), isInMntr: true });
    else metric.isInMntr = true;
  }
}
