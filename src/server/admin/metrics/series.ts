import { type NamespaceTraffic, OTHER_NAMESPACES } from '../../../common/base/namespace-traffic.ts';
import { Histogram } from '../../../common/base/summary.ts';
import { Event } from '../../../common/protocol/constants.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import type { ServerContext } from '../../port/context.ts';
import type { ProcessStatus } from '../process-status.ts';
import { emitEnsemble, emitGossip } from './ensemble.ts';
import { ephemeralsCount, nodeCount, outstandingRequests } from './figures.ts';
import { emitPolicy } from './policy.ts';
import { emitQuotas } from './quotas.ts';
import { emitLimits, emitService } from './service.ts';
import type { MetricsSink } from './sink.ts';

/**
 * Emits every metric of a server, under ZooKeeper's name where there is one. A ZooKeeper metric for
 * a component that Quoll lacks is omitted, or is 0 if dashboards commonly chart it.
 */
export function emitMetrics(
  status: ProcessStatus,
  context: ServerContext,
  sink: MetricsSink,
): void {
  emitGauges(status, context, sink);
  emitTreeGauges(context, sink);
  emitQuotas(context.state.tree, sink);
  emitPolicy(context, sink);
  emitCounters(status, context, sink);
  emitSummaries(status, context, sink);
  emitOperations(context, sink);
  emitOwn(status, context, sink);
  emitService(status.service(), sink);
  emitLimits(status.limitUsage(), sink);
  emitEnsemble(status, context, sink);
  emitGossip(status, sink);
  emitTls(status, sink);
  emitArchive(status, sink);
}

function emitGauges(status: ProcessStatus, context: ServerContext, sink: MetricsSink): void {
  const { traffic, counters } = context;
  sink.fraction('avg_latency', traffic.latencyMsMean);
  sink.gauge('max_latency', traffic.latencyMsMax);
  sink.gauge('min_latency', traffic.latencyMsMin);
  sink.gauge('packets_received', traffic.packetsReceived);
  sink.gauge('packets_sent', traffic.packetsSent);
  sink.gauge('num_alive_connections', context.connections.size);
  sink.gauge('outstanding_requests', outstandingRequests(context));
  sink.gauge('uptime', status.uptimeMs);
  // ZooKeeper reports the same when the figure is unavailable.
  sink.gauge('open_file_descriptor_count', status.process.openFileDescriptors());
  sink.gauge('max_file_descriptor_count', status.process.maxFileDescriptors());
  sink.fraction('connection_drop_probability', context.throttle.dropProbability);
  const { count, last, max, min } = counters.responseBytes;
  sink.gauge('last_client_response_size', count === 0 ? -1 : last);
  sink.gauge('max_client_response_size', count === 0 ? -1 : max);
  sink.gauge('min_client_response_size', count === 0 ? -1 : min);
  const tls = status.tls('client');
  sink.gauge('outstanding_tls_handshake', tls?.handshakesOutstanding ?? 0);
  sink.gauge('auth_failed_count', tls?.handshakesFailed ?? 0);
  sink.gauge('non_mtls_remote_conn_count', counters.plaintextRemote);
  sink.gauge('non_mtls_local_conn_count', counters.plaintextLocal);
}

function emitTreeGauges(context: ServerContext, sink: MetricsSink): void {
  const { state, replica } = context;
  sink.gauge('znode_count', nodeCount(context));
  sink.gauge('watch_count', replica.watches.count);
  const { subscriptions } = context;
  sink.gauge('quoll_subscriptions', subscriptions?.count ?? 0);
  sink.counter('quoll_subscriptions_overrun', subscriptions?.overrun ?? 0);
  sink.gauge('quoll_history_bytes', subscriptions?.changeBuffer.usedBytes ?? 0);
  sink.gauge('ephemerals_count', ephemeralsCount(context));
  sink.gauge('approximate_data_size', state.tree.dataBytes);
  sink.gauge('global_sessions', state.sessions.size);
  sink.gauge('local_sessions', 0);
}

function emitCounters(status: ProcessStatus, context: ServerContext, sink: MetricsSink): void {
  const { counters } = context;
  const { stats } = context.replica;
  sink.counter('snapshot_error_count', status.storage.snapshotsFailed());
  // A standalone ZooKeeper makes no proposals.
  const isMember = status.ensemble !== null;
  sink.counter('commit_count', isMember ? stats.transactionsCommitted : 0);
  sink.counter('proposal_count', isMember ? stats.proposalBytes.count : 0);
  sink.counter('revalidate_count', stats.revalidations);
  sink.counter('snap_count', stats.snapshotsSent);
  sink.counter('diff_count', stats.logSyncs);
  sink.counter('connection_request_count', counters.connectRequests);
  sink.counter('connection_revalidate_count', counters.revalidations);
  sink.counter('connection_rejected', counters.connectionsRejected);
  sink.counter('connection_drop_count', counters.connectionsDropped);
  sink.counter('sessionless_connections_expired', counters.sessionlessExpired);
  sink.counter('stale_sessions_expired', stats.sessionsExpired);
  sink.counter('bytes_received_count', counters.bytesReceived);
  sink.counter('response_bytes', counters.responseBytes.sum - counters.controlBytes);
  sink.counter('watch_bytes', counters.watchBytes);
  sink.counter('large_requests_rejected', counters.largeRequestsRejected);
  sink.counter('fsync_threshold_exceed_count', stats.slowAppends);
  sink.counter('digest_mismatches_count', context.replica.digests.mismatchCount);
  // Alert rules read it. Quoll exits at such an error, so a server that answers has had none.
  sink.counter('unrecoverable_error_count', 0);
}

const NEVER = new Histogram();

function emitSummaries(status: ProcessStatus, context: ServerContext, sink: MetricsSink): void {
  const { counters, replica } = context;
  const { storage } = status;
  sink.summaryWithMedian('fsynctime', replica.stats.appendMs);
  sink.summary('snapshottime', storage.snapshotMs);
  sink.summary('dbinittime', storage.loadMs);
  sink.summary('startup_snap_load_time', storage.snapshotLoadMs);
  sink.summary('startup_txns_loaded', storage.replayedCommands);
  sink.summary('startup_txns_load_time', storage.replayMs);
  sink.summaryWithMedian('election_time', status.ensemble?.stats.electionMs ?? NEVER);
  sink.summary('unavailable_time', status.ensemble?.stats.electionMs ?? NEVER);
  sink.summary(
    'leader_unavailable_time',
    status.ensemble === null ? NEVER : replica.stats.leaderUnavailableMs,
  );
  sink.summary('connection_token_deficit', counters.tokenDeficit);
  const { told } = replica.watches;
  sink.summary('node_created_watch_count', told[Event.nodeCreated] ?? NEVER);
  sink.summary('node_deleted_watch_count', told[Event.nodeDeleted] ?? NEVER);
  sink.summary('node_changed_watch_count', told[Event.nodeDataChanged] ?? NEVER);
  sink.summary('node_children_watch_count', told[Event.nodeChildrenChanged] ?? NEVER);
  sink.histogram('readlatency', counters.readLatencyMs);
  sink.histogram('updatelatency', counters.updateLatencyMs);
}

const MICROS_PER_MS = 1_000;
const SHARES = [
  ['p50', 0.5],
  ['p99', 0.99],
  ['p999', 0.999],
] as const;

/** What has no counterpart in ZooKeeper. */
function emitOwn(status: ProcessStatus, context: ServerContext, sink: MetricsSink): void {
  const { counters, state, replica } = context;
  const { loopDelay, storage } = status;
  for (const [name, share] of SHARES) {
    const read = counters.readLatencyMs;
    const update = counters.updateLatencyMs;
    sink.gauge(`quoll_read_latency_${name}_us`, read.quantile(share) * MICROS_PER_MS);
    sink.gauge(`quoll_update_latency_${name}_us`, update.quantile(share) * MICROS_PER_MS);
    if (loopDelay !== null) {
      sink.gauge(`quoll_loop_delay_${name}_us`, loopDelay.quantileUs(share));
    }
  }
  if (loopDelay !== null) sink.gauge('quoll_loop_delay_max_us', loopDelay.maxUs);
  sink.gauge('quoll_sequence_counter_max', status.sequenceCounter());
  sink.gauge('quoll_feature_level', state.level);
  sink.gauge('quoll_feature_level_max', LEVEL_SUPPORTED);
  sink.gauge('quoll_feature_level_supported', LEVEL_SUPPORTED);
  sink.gauge('quoll_tree_bytes', state.tree.bytesUsed);
  sink.gauge('quoll_log_bytes_since_snapshot', storage.logBytes());
  sink.gauge('quoll_snapshot_count', storage.snapshotCount());
  sink.gauge('quoll_undo_history_seconds', Math.floor((storage.historyMs() ?? 0) / 1_000));
  sink.gauge('quoll_undo_history_bytes', storage.undoBytes());
  sink.counter('quoll_corrupt_files_found', status.corruptFiles.count);
  sink.gauge('quoll_pending_bytes', replica.pendingBytes);
  sink.counter('quoll_commands_applied', replica.stats.commandsApplied);
  sink.counter('quoll_connections_accepted', counters.connectionsAccepted);
  sink.counter('quoll_slow_consumers_dropped', counters.slowConsumersDropped);
  sink.counter('quoll_auth_failures', counters.authFailed);
  sink.counter('quoll_frames_refused', counters.framesRefused);
  sink.gauge('quoll_ensemble_conflict', status.lineage.conflict === null ? 0 : 1);
  sink.gauge('quoll_set_aside_directories', status.lineage.setAside.length);
  sink.gauge('quoll_zookeeper_log_grown', status.lateWrites.isDetected ? 1 : 0);
  sink.counter('quoll_requests_refused_no_space', counters.requestsRefusedNoSpace);
  sink.summary('quoll_batch_bytes', replica.stats.batchBytes);
}

function emitArchive({ archive }: ProcessStatus, sink: MetricsSink): void {
  if (archive === null) return;
  sink.fraction('quoll_archive_lag_seconds', archive.lagMs / 1_000);
  sink.gauge('quoll_archive_behind', archive.isBehind ? 1 : 0);
  sink.gauge('quoll_archive_uploader', archive.isUploader ? 1 : 0);
  sink.gauge('quoll_archive_undeleted_objects', archive.undeleted);
  sink.fraction('quoll_archive_retention_overdue_seconds', archive.overdueMs / 1_000);
  sink.counter('quoll_archive_uploads', archive.uploads);
  sink.counter('quoll_archive_uploaded_bytes', archive.uploadedBytes);
  sink.counter('quoll_archive_failures', archive.failures);
}

function emitTls(status: ProcessStatus, sink: MetricsSink): void {
  // ZooKeeper has these two without TLS as well.
  const client = status.tls('client');
  sink.counter('unsuccessful_handshake', client?.handshakesFailed ?? 0);
  sink.counter('tls_handshake_exceeded', client?.handshakesExceeded ?? 0);
  for (const service of ['client', 'quorum'] as const) {
    const tls = status.tls(service);
    if (tls === null) continue;
    const prefix = `quoll_${service}_tls`;
    sink.gauge(`${prefix}_expiry_timestamp_seconds`, tls.expiresAtMs / 1_000);
    sink.counter(`${prefix}_reload_failures`, tls.reloadFailures);
    if (service === 'client')
      sink.counter('quoll_tls_handshakes_abandoned', tls.handshakesAbandoned);
    else sink.counter(`${prefix}_handshake_failures`, tls.handshakesFailed);
  }
}

/** What clients do, by operation and by top-level znode. */
function emitOperations({ counters, replica }: ServerContext, sink: MetricsSink): void {
  let total = 0;
  for (const [name, count] of counters.operations.entries()) {
    sink.counter(`op_count_${name}`, count);
    total += count;
  }
  sink.counter('op_count_total', total);
  const { stats } = replica;
  sink.counter('ttl_node_created_count', stats.ttlZnodesCreated);
  sink.counter('ttl_node_deleted_count', stats.ttlZnodesDeleted);
  emitTraffic('read_per_namespace', counters.readTraffic, sink);
  emitTraffic('write_per_namespace', stats.writeTraffic, sink);
}

function emitTraffic(series: string, traffic: NamespaceTraffic, sink: MetricsSink): void {
  for (const [name, bytes] of traffic.entries()) {
    const isHidden = name !== OTHER_NAMESPACES && sink.hidesPath?.(`/${name}`);
    if (!isHidden) sink.keyedSummary(series, name, bytes);
  }
}
