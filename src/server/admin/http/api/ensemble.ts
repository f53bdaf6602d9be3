import * as z from 'zod';
import { VERSION } from '../../../../common/base/build.ts';
import { addressText } from '../../../../common/base/format.ts';
import type { Summary } from '../../../../common/base/summary.ts';
import { serverOfTag } from '../../../../common/protocol/server-id.ts';
import { reasonText } from '../../../health/service-state.ts';
import { zxidHex } from '../../four-letter/format.ts';
import { clientAddress } from '../../four-letter/members.ts';
import { type GossipMemberStatus, gossipMembers } from '../../gossip-status.ts';
import { knownMode } from '../../status.ts';
import type { ApiEnsemble, ApiMember, Stats, Timing } from '../api-types.ts';
import { notServing } from '../errors.ts';
import type { HttpHost } from '../host.ts';
import { clientAddressOf, leaderIdOf, serversOf } from '../membership.ts';
import { type Route, route } from './route.ts';

const member = z.object({
  id: z.string(),
  serverId: z.int().nullable(),
  role: z.enum(['standalone', 'leader', 'follower', 'observer', 'dynamic-observer']),
  health: z.enum(['alive', 'suspect', 'dead', 'left', 'unknown']),
  isSelf: z.boolean(),
  clientAddress: z.string().nullable(),
  version: z.string().nullable(),
  lagSlots: z.int().nullable(),
});
const ensemble = z.object({
  version: z.string(),
  phase: z.string(),
  serving: z.boolean(),
  mode: z.string().nullable(),
  leaderId: z.int().nullable(),
  uptimeMs: z.number(),
  acceptsSessions: z.boolean(),
  acceptsWrites: z.boolean(),
  countsForQuorum: z.boolean(),
  reasons: z.array(
    z.object({
      code: z.string(),
      severity: z.enum(['warning', 'note']),
      message: z.string(),
      advice: z.string(),
    }),
  ),
  diagnosis: z.string().nullable(),
  quorum: z.int().describe('Voters needed both to elect a leader and to write.'),
  members: z.array(member),
});
const timing = z.object({ count: z.int(), sumMs: z.number() });
const stats = z.object({
  timeMs: z.int(),
  zxid: z.string(),
  requests: z.int(),
  reads: timing,
  writes: timing,
  fsyncs: timing,
  residentBytes: z.int(),
  treeBytes: z.int(),
  archiveLagMs: z.int().nullable(),
  diskBytes: z.int(),
  znodes: z.int(),
  sessions: z.int(),
  connections: z.int(),
  watches: z.int(),
});

export const ENSEMBLE_ROUTES: readonly Route[] = [
  route(
    { method: 'GET', path: '/ensemble', summary: 'List the members', response: ensemble },
    ({ port }) => ensembleOf(port),
  ),
  route(
    { method: 'GET', path: '/stats', summary: 'Read the main counters', response: stats },
    ({ port }) => statsOf(port),
  ),
];

export function ensembleOf(host: HttpHost): ApiEnsemble {
  const { status } = host;
  const service = status.service();
  const diagnosis = status.diagnosis();
  const gossiped = gossipMembers(status.gossip);
  const configured = configuredMembers(host, gossiped);
  const isStandalone = configured.length === 0 && host.config.join.addresses.length === 0;
  const dynamic = gossiped.filter(({ meta }) => meta?.role === 'observer' && meta.serverId === 0);
  return {
    version: VERSION,
    phase: status.phase,
    serving: service.servesReads,
    mode: knownMode(status, service),
    leaderId: leaderIdOf(host),
    uptimeMs: status.uptimeMs,
    acceptsSessions: service.acceptsSessions,
    acceptsWrites: service.acceptsWrites,
    countsForQuorum: service.countsForQuorum,
    reasons: service.reasons.map((reason) => {
      const { code, severity, advice } = reason;
      return { code, severity, message: reasonText(reason), advice };
    }),
    diagnosis: diagnosis && `${diagnosis.message}. ${diagnosis.advice}`,
    quorum: quorumOf(host),
    members: [...(isStandalone ? [standalone(host)] : configured), ...dynamic.map(dynamicObserver)],
  };
}

function quorumOf(host: HttpHost): number {
  const voters = serversOf(host).filter(({ role }) => role !== 'observer');
  const majority = Math.floor(voters.length / 2) + 1;
  const sizes = host.status.ensemble?.paxos.configuration.quorums;
  return Math.max(sizes?.electionSize || majority, sizes?.writeSize || majority);
}

function configuredMembers(host: HttpHost, gossiped: readonly GossipMemberStatus[]): ApiMember[] {
  const { status } = host;
  const leaderId = leaderIdOf(host);
  const followers = status.ensemble?.followers();
  return serversOf(host).map((server): ApiMember => {
    const { id } = server;
    // A replaced server is listed under both its identities for a while.
    const rows = gossiped.filter(({ meta }) => serverOfTag(meta?.serverId) === id);
    const row = rows.find((one) => one.status === 'alive') ?? rows[0];
    const follower = followers?.find((one) => one.id === id);
    const isSelf = id === host.config.ensemble?.serverId;
    let health: ApiMember['health'] = row?.status ?? 'unknown';
    // Gossip takes seconds to suspect a server; its peer connection closes at once.
    const isConnected =
      host.config.ensemble === null ? undefined : status.ensemble?.isConnected(id);
    if (isSelf || id === leaderId || isConnected) health = 'alive';
    else if (isConnected === false && (health === 'alive' || health === 'unknown'))
      health = 'suspect';
    return {
      id: `${id}`,
      serverId: id,
      role: id === leaderId ? 'leader' : server.role === 'observer' ? 'observer' : 'follower',
      health,
      isSelf,
      clientAddress: row?.meta?.clientPort ? clientAddress(row) : clientAddressOf(server),
      version: isSelf ? VERSION : (row?.meta?.version ?? null),
      lagSlots: id === leaderId ? 0 : (follower?.lagSlots ?? row?.lagSlots ?? null),
    };
  });
}

function standalone({ status, config }: HttpHost): ApiMember {
  const { clientPort, securePort } = status;
  const port = clientPort < 0 ? securePort : clientPort;
  const address = addressText({ host: config.clientPortAddress ?? 'localhost', port });
  return {
    id: '1',
    serverId: 1,
    role: 'standalone',
    health: 'alive',
    isSelf: true,
    clientAddress: address,
    version: VERSION,
    lagSlots: 0,
  };
}

function dynamicObserver(row: GossipMemberStatus): ApiMember {
  return {
    id: row.id,
    serverId: null,
    role: 'dynamic-observer',
    health: row.status,
    isSelf: row.isSelf,
    clientAddress: row.meta?.clientPort ? clientAddress(row) : null,
    version: row.meta?.version ?? null,
    lagSlots: row.lagSlots,
  };
}

function statsOf({ status }: HttpHost): Stats {
  if (status.clients === null) throw notServing(status.service());
  const { state, traffic, counters, replica, connections } = status.clients.context;
  return {
    timeMs: Date.now(),
    zxid: zxidHex(state.zxid),
    requests: traffic.packetsReceived,
    reads: timingOf(counters.readLatencyMs),
    writes: timingOf(counters.updateLatencyMs),
    fsyncs: timingOf(replica.stats.appendMs),
    residentBytes: process.memoryUsage.rss(),
    treeBytes: state.tree.bytesUsed,
    archiveLagMs: status.archive?.lagMs ?? null,
    diskBytes: status.diskUsage.usedBytes,
    znodes: state.tree.count,
    sessions: state.sessions.size,
    connections: connections.size,
    watches: replica.watches.count,
  };
}

function timingOf({ count, sum }: Summary): Timing {
  return { count, sumMs: sum };
}
