import { addressText } from '../../../../common/base/format.ts';
import type { Summary } from '../../../../common/base/summary.ts';
import { each } from '../../../../common/io/slices.ts';
import { Identities } from '../../../../core/state/identities.ts';
import type { Connection } from '../../../port/connection.ts';
import type { ServerContext } from '../../../port/context.ts';
import { pathsOf } from '../../../storage/files.ts';
import { operationTag } from '../../four-letter/format.ts';
import { monitorText } from '../../four-letter/monitor.ts';
import { nodeCount, outstandingRequests } from '../../metrics/figures.ts';
import { readBody } from '../api/route.ts';
import type { HttpCall } from '../call.ts';
import { badRequest, HttpError } from '../errors.ts';
import type { HttpHost } from '../host.ts';
import { operate } from '../operate.ts';
import { type JsonFields, longOf } from './json.ts';

const BODY_BYTES_MAX = 4_096;
/** ZooKeeper's version of the digest algorithm. */
const DIGEST_VERSION = 2;
/** In the units of `Work`. */
const CONNECTION_COST = 16;

export function configuration({ status }: HttpHost): JsonFields {
  const { config } = status;
  return {
    client_port: status.clientPort,
    data_dir: pathsOf(config.dataDir).own,
    data_log_dir: pathsOf(config.dataLogDir).own,
    tick_time: config.tickTimeMs,
    max_client_cnxns: config.maxClientCnxns,
    min_session_timeout: config.minSessionTimeoutMs,
    max_session_timeout: config.maxSessionTimeoutMs,
    server_id: status.serverId,
    client_port_listen_backlog: config.listenBacklog ?? -1,
  };
}

export function environment({ status }: HttpHost): JsonFields {
  return {
    'zookeeper.version': status.version,
    ...Object.fromEntries(status.process.environment()),
  };
}

/** Like `mntr`, it has no session, so the caller's address decides which paths it may see. */
export function monitor({ status, emitMetrics }: HttpHost, address: string): JsonFields {
  if (status.clients === null) return { version: status.version };
  const fields: JsonFields = {};
  const { context } = status.clients;
  const tenant = context.state.policy?.tenantOf(new Identities([{ scheme: 'ip', id: address }]));
  const text = monitorText(status, context, emitMetrics, tenant);
  for (const [, name = '', value] of text.matchAll(/^zk_(.*)\t(.*)$/gm)) {
    if (name === 'server_state' && !status.serving()) continue;
    fields[name] = Number.isNaN(Number(value)) ? value : Number(value);
  }
  return fields;
}

export function serverStats({ status }: HttpHost, context: ServerContext): JsonFields {
  const { traffic, counters, replica } = context;
  return {
    version: status.version,
    read_only: status.mode() === 'read-only',
    server_stats: {
      packets_sent: traffic.packetsSent,
      packets_received: traffic.packetsReceived,
      fsync_threshold_exceed_count: replica.stats.slowAppends,
      client_response_stats: bufferStats(counters.responseBytes),
      provider_null: false,
      data_dir_size: status.diskUsage.dataDir.bytes,
      log_dir_size: status.diskUsage.logDir.bytes,
      last_processed_zxid: context.state.zxid,
      server_state: status.mode(),
      outstanding_requests: outstandingRequests(context),
      avg_latency: traffic.latencyMsMean,
      max_latency: Math.floor(traffic.latencyMsMax),
      min_latency: Math.floor(traffic.latencyMsMin),
      num_alive_client_connections: context.connections.size,
      auth_failed_count: status.tls('client')?.handshakesFailed ?? 0,
      non_mtlsremote_conn_count: counters.plaintextRemote,
      non_mtlslocal_conn_count: counters.plaintextLocal,
      uptime: status.uptimeMs,
    },
    client_response: bufferStats(counters.responseBytes),
    ...(status.mode() === 'leader'
      ? { proposal_stats: bufferStats(replica.stats.proposalBytes) }
      : {}),
    node_count: nodeCount(context),
  };
}

export async function connections(context: ServerContext, isBrief: boolean): Promise<JsonFields> {
  const plain: JsonFields[] = [];
  const secure: JsonFields[] = [];
  const add = (connection: Connection): void => {
    if (connection.phase === 'closed') return;
    (connection.usesTls ? secure : plain).push(connectionFields(connection, isBrief));
  };
  await context.replica.slices.result(each([...context.connections], CONNECTION_COST, add));
  return { connections: plain, secure_connections: secure };
}

export function digests(context: ServerContext): JsonFields {
  const points: JsonFields[] = [];
  context.replica.digestPoints.forEach((zxid, high, low) => {
    points.push({ zxid, digest: longOf({ high, low }), digest_version: DIGEST_VERSION });
  });
  return { digests: points };
}

function connectionFields(connection: Connection, isBrief: boolean): JsonFields {
  const { stream, traffic, replies } = connection;
  const session = connection.attachment ?? connection.readOnlySession;
  const brief = {
    remote_socket_address: addressText({ host: stream.remoteAddress, port: stream.remotePort }),
    interest_ops: connection.interestOps,
    outstanding_requests: connection.outstanding,
    packets_received: traffic.packetsReceived,
    packets_sent: traffic.packetsSent,
  };
  if (isBrief) return brief;
  return {
    ...brief,
    session_id: session === null ? 0 : longOf(session),
    last_operation: operationTag(connection.lastOpcode),
    established: connection.establishedMs,
    session_timeout: session?.timeoutMs ?? 0,
    last_cxid: replies.lastXid,
    last_zxid: replies.lastZxid,
    last_response_time: Math.floor(replies.lastReplyMs),
    last_latency: Math.floor(replies.lastLatencyMs),
    min_latency: Math.floor(traffic.latencyMsMin),
    avg_latency: Math.floor(traffic.latencyMsMean),
    max_latency: Math.floor(traffic.latencyMsMax),
  };
}

function bufferStats(sizes: Summary): JsonFields {
  const { last, min, max } = sizes.count === 0 ? { last: -1, min: -1, max: -1 } : sizes;
  return { last_buffer_size: last, min_buffer_size: min, max_buffer_size: max };
}

/** Like `quoll shed` without a duration. Each connection closes once its requests are answered. */
export async function shedConnections(call: HttpCall): Promise<JsonFields> {
  if (call.request.method !== 'POST') throw new HttpError(405, 'badMethod', 'use POST');
  const percentage = percentageIn(String(await readBody(call, BODY_BYTES_MAX)));
  const request = { command: 'shed', percent: percentage, overSeconds: 0 };
  const { planned } = await operate<{ planned: number }>(call, request, {
    rejections: { badPercent: badRequest('Percentage must be between 0 and 100') },
    // As in ZooKeeper.
    waived: ['standalone'],
    refusalCode: 'notServing',
  });
  return { connections_shed: planned, percentage_requested: percentage };
}

function percentageIn(body: string): number {
  let value: unknown;
  try {
    value = JSON.parse(body.trim() || '{}')?.percentage;
  } catch {
    throw badRequest('Invalid JSON in the request body');
  }
  if (value === undefined) throw badRequest('Missing required field: percentage');
  // ZooKeeper also takes a number in quotes, and drops a fraction.
  return /^-?\d+(\.\d+)?$/.test(String(value)) ? Math.trunc(Number(value)) : Number.NaN;
}
