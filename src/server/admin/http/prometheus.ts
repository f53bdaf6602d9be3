import type { ServerResponse } from 'node:http';
import type { Histogram, Summary } from '../../../common/base/summary.ts';
import { Identities } from '../../../core/state/identities.ts';
import { helpOf } from '../metrics/help.ts';
import { emitPolicyEntries, type LabelledSink } from '../metrics/policy.ts';
import { emitService } from '../metrics/service.ts';
import type { MetricsSink } from '../metrics/sink.ts';
import { knownMode } from '../status.ts';
import type { HttpHost } from './host.ts';
import { send } from './send.ts';
import type { HttpSocket } from './socket.ts';

export const TEXT_FORMAT = 'text/plain; version=0.0.4; charset=utf-8';
const QUANTILES = [0.5, 0.9, 0.99];
const MS_PER_SECOND = 1_000;
/** The bounds of the histograms' buckets. Queries name them, so they must not change. */
const BOUNDS_MS = [0.25, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 10_000];

/** `/metrics`. It also answers without a leader, when alerts need it most. */
export function metricsResponse(
  { status, config, emitMetrics }: HttpHost,
  outgoing: ServerResponse,
): Response {
  const sink = new PrometheusText();
  const service = status.service();
  const mode = knownMode(status, service) ?? 'none';
  const [version = ''] = status.version.split(',');
  const { user, system } = process.cpuUsage();
  sink.sample('quoll_info', 'gauge', `{version=${quoted(version)},mode="${mode}"}`, 1);
  sink.gauge('quoll_serving', Number(service.servesReads));
  emitService(service, sink);
  // Several conditions may share a code, but a series may appear only once.
  for (const [code, severity] of new Map(service.reasons.map((one) => [one.code, one.severity])))
    sink.sample('quoll_reason', 'gauge', `{reason="${code}",severity="${severity}"}`, 1);
  sink.gauge('quoll_is_leader', Number(mode === 'leader'));
  sink.gauge('quoll_data_dir_bytes', status.diskUsage.dataDir.bytes);
  sink.gauge('quoll_log_dir_bytes', status.diskUsage.logDir.bytes);
  const volume = status.diskUsage.volume;
  if (volume !== null) sink.gauge('quoll_disk_free_bytes', volume.freeBytes);
  sink.counter('process_cpu_seconds_total', (user + system) / 1e6);
  const { rss, heapTotal, heapUsed, external } = process.memoryUsage();
  sink.gauge('process_resident_memory_bytes', rss);
  sink.gauge('nodejs_heap_size_total_bytes', heapTotal);
  sink.gauge('nodejs_heap_size_used_bytes', heapUsed);
  sink.gauge('nodejs_external_memory_bytes', external);
  sink.gauge('process_start_time_seconds', performance.timeOrigin / 1000);
  sink.gauge('process_open_fds', status.process.openFileDescriptors());
  sink.gauge('process_max_fds', status.process.maxFileDescriptors());
  sink.gauge('quoll_tree_limit_bytes', config.maxTreeBytes);
  const { readMs, writeMs, fsyncMs } = status.latencies;
  sink.durations('quoll_read_duration_seconds', readMs);
  sink.durations('quoll_write_duration_seconds', writeMs);
  sink.durations('quoll_fsync_duration_seconds', fsyncMs);
  if (status.clients !== null) {
    const { context } = status.clients;
    // Like `mntr`, it has no session, so the address decides.
    const { remoteAddress: id } = (outgoing.req.socket as unknown as HttpSocket).stream;
    const policy = config.http.revealsNames ? null : context.state.policy;
    const reader = policy?.tenantOf(new Identities([{ scheme: 'ip', id }])) ?? null;
    if (reader !== null) sink.hidesPath = (path) => !reader.seesPath(path);
    emitMetrics(status, context, sink);
    emitPolicyEntries(context, reader, sink);
  }
  return send(outgoing, TEXT_FORMAT, sink.toString());
}

/** Not prom-client, whose summaries cannot be set from values that are already aggregated. */
class PrometheusText implements MetricsSink, LabelledSink {
  hidesPath: MetricsSink['hidesPath'];
  /** The format requires the samples of a metric to be adjacent. */
  private readonly families = new Map<string, string>();

  sample(name: string, type: string, suffix: string, value: number): void {
    const head =
      this.families.get(name) ?? `# HELP ${name} ${helpOf(name)}\n# TYPE ${name} ${type}\n`;
    this.families.set(name, `${head}${name}${suffix} ${value}\n`);
  }

  gauge(name: string, value: number): void {
    if (!this.families.has(name)) this.sample(name, 'gauge', '', value);
  }

  fraction(name: string, value: number): void {
    this.gauge(name, value);
  }

  keyedGauge(name: string, key: string, value: number): void {
    this.sample(name, 'gauge', `{key=${quoted(key)}}`, value);
  }

  labelled(name: string, type: string, labels: Record<string, string>, value: number): void {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}=${quoted(text)}`);
    this.sample(name, type, `{${pairs.join(',')}}`, value);
  }

  counter(name: string, value: number): void {
    this.sample(name, 'counter', '', value);
    // ZooKeeper's provider has this suffix from 3.10. Older dashboards need the plain name.
    if (!/^(quoll|gossip)_|_total$/.test(name)) this.sample(`${name}_total`, 'counter', '', value);
  }

  summary(name: string, { count, sum }: Summary): void {
    this.sample(name, 'summary', '_count', count);
    this.sample(name, 'summary', '_sum', sum);
  }

  keyedSummary(name: string, key: string, { count, sum }: Summary): void {
    this.sample(name, 'summary', `_count{key=${quoted(key)}}`, count);
    this.sample(name, 'summary', `_sum{key=${quoted(key)}}`, sum);
  }

  summaryWithMedian(name: string, histogram: Histogram): void {
    this.sample(name, 'summary', '{quantile="0.5"}', histogram.quantile(0.5));
    this.summary(name, histogram);
  }

  histogram(name: string, histogram: Histogram): void {
    for (const share of QUANTILES) {
      this.sample(name, 'summary', `{quantile="${share}"}`, histogram.quantile(share));
    }
    this.summary(name, histogram);
  }

  /** A metric of Prometheus's type histogram, in seconds. */
  durations(name: string, histogramMs: Histogram): void {
    const { atMost, count, sum } = histogramMs.totals(BOUNDS_MS);
    for (const [i, boundMs] of BOUNDS_MS.entries())
      this.sample(name, 'histogram', `_bucket{le="${boundMs / MS_PER_SECOND}"}`, atMost[i] ?? 0);
    this.sample(name, 'histogram', '_bucket{le="+Inf"}', count);
    this.sample(name, 'histogram', '_count', count);
    this.sample(name, 'histogram', '_sum', sum / MS_PER_SECOND);
  }

  toString(): string {
    return [...this.families.values()].join('');
  }
}

function quoted(label: string): string {
  return `"${label.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}
