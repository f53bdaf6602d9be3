/** ZooKeeper's MBeans, with the attributes that Quoll measures or honours. */
import { bracketed } from '../../../../common/base/format.ts';
import { matchesGlob } from '../../../../common/base/glob.ts';
import type { NamedServer } from '../../../../common/protocol/ensemble-text.ts';
import type { ServerConfig } from '../../../config/server-config.ts';
import type { ServerMode } from '../../../health/report.ts';
import type { ServerContext } from '../../../port/context.ts';
import { nodeCount, outstandingRequests } from '../../metrics/figures.ts';
import type { ProcessStatus } from '../../process-status.ts';
import { knownMode } from '../../status.ts';

export const DOMAIN = 'org.apache.ZooKeeperService';

/** Rules also match the value, and Java prints a whole `double` with a fraction. */
export interface Double {
  readonly double: number;
}

export type AttributeValue = number | boolean | string | Double;
type Attributes = Readonly<Record<string, AttributeValue>>;

export interface Bean {
  /** The values of the properties `name0`, `name1` and so on. */
  readonly path: readonly string[];
  readonly attributes: Attributes;
}

const ROLES: Record<ServerMode, { readonly bean: string; readonly state: string }> = {
  standalone: { bean: 'Leader', state: 'leading' },
  leader: { bean: 'Leader', state: 'leading' },
  follower: { bean: 'Follower', state: 'following' },
  observer: { bean: 'Observer', state: 'observing' },
  'read-only': { bean: 'ReadOnlyServer', state: 'leaderelection' },
};

/** As in ZooKeeper, the beans of the server and its tree exist only while it has a role. */
export function beansOf(status: ProcessStatus, config: ServerConfig): Bean[] {
  const context = status.clients?.context ?? null;
  const mode = context && knownMode(status, status.service());
  const serverBeans = (path: string[], more: Attributes): Bean[] =>
    context === null || mode === null
      ? []
      : [
          { path, attributes: { ...serverAttributes(status, config, context), ...more } },
          { path: [...path, 'InMemoryDataTree'], attributes: treeAttributes(context) },
        ];
  if (config.ensemble === null && status.ensemble === null) {
    return serverBeans([`StandaloneServer_port${status.clientPort}`], {});
  }
  const { serverId } = status;
  const own = [`ReplicatedServer_id${serverId}`, `replica.${serverId}`];
  const role = context && mode && roleAttributes(mode, status, context);
  return [
    ...quorumBeans(status, config, mode),
    ...serverBeans([...own, mode === null ? '' : ROLES[mode].bean], role ?? {}),
  ];
}

function quorumBeans(status: ProcessStatus, config: ServerConfig, mode: ServerMode | null): Bean[] {
  const { ensemble, serverId } = status;
  const membership = status.clients?.context.state.membership;
  const servers: readonly NamedServer[] = membership?.members ?? config.ensemble?.servers ?? [];
  const ticks = ensemble?.config ?? config.ensemble;
  const limits = ticks && { InitLimit: ticks.initLimitTicks, SyncLimit: ticks.syncLimitTicks };
  const top = `ReplicatedServer_id${serverId}`;
  const peer = (id: number, more: Attributes): Bean => {
    const line = servers.find((one) => one.id === id);
    const hasLeader = mode !== null && mode !== 'read-only';
    const isLeader = id === serverId ? mode === 'leader' : id === ensemble?.leaderId();
    const common = { Name: `replica.${id}`, Leader: hasLeader && isLeader };
    return {
      path: [top, common.Name],
      attributes: { ...common, ...(line && lineAttributes(line)), ...more },
    };
  };
  const quorum = {
    Name: top,
    QuorumSize: servers.filter(({ role }) => role === 'participant').length,
    SslQuorum: config.quorumTls !== null,
    ...limits,
  };
  const local = peer(serverId, {
    ...sessionAttributes(config),
    ...limits,
    State: mode === null ? 'leaderelection' : ROLES[mode].state,
    PartOfEnsemble: servers.some(({ id }) => id === serverId),
    ConfigVersion: membership?.version ?? 0,
  });
  const remote = servers.filter(({ id }) => id !== serverId).map(({ id }) => peer(id, {}));
  return [{ path: [top], attributes: quorum }, local, ...remote];
}

function lineAttributes({ addresses, role, client }: NamedServer): Attributes {
  const list = (port: 'quorumPort' | 'electionPort'): string =>
    addresses.map((one) => `${bracketed(one.host)}:${one[port]}`).join('|');
  return {
    LearnerType: role.toUpperCase(),
    QuorumAddress: list('quorumPort'),
    ElectionAddress: list('electionPort'),
    ClientAddress: client === null ? '' : `${bracketed(client.host ?? '0.0.0.0')}:${client.port}`,
  };
}

function sessionAttributes(config: ServerConfig): Attributes {
  return {
    TickTime: config.tickTimeMs,
    MinSessionTimeout: config.minSessionTimeoutMs,
    MaxSessionTimeout: config.maxSessionTimeoutMs,
    MaxClientCnxnsPerHost: config.maxClientCnxns,
    MaxCnxns: config.maxCnxns,
  };
}

function serverAttributes(
  status: ProcessStatus,
  config: ServerConfig,
  context: ServerContext,
): Attributes {
  const { traffic, counters, replica } = context;
  const { clientPort, securePort } = status;
  const { appendMs, slowAppends } = replica.stats;
  const throttle = config.connectionThrottle;
  return {
    ...sessionAttributes(config),
    Version: status.version,
    ClientPort: `${clientPort}`,
    SecureClientPort: securePort < 0 ? '' : `${securePort}`,
    AvgRequestLatency: { double: traffic.latencyMsMean },
    MinRequestLatency: Math.floor(traffic.latencyMsMin),
    MaxRequestLatency: Math.floor(traffic.latencyMsMax),
    PacketsReceived: traffic.packetsReceived,
    PacketsSent: traffic.packetsSent,
    NumAliveConnections: context.connections.size,
    OutstandingRequests: outstandingRequests(context),
    AuthFailedCount: status.tls('client')?.handshakesFailed ?? 0,
    NonMTLSLocalConnCount: counters.plaintextLocal,
    NonMTLSRemoteConnCount: counters.plaintextRemote,
    ...sizeAttributes('ClientResponseSize', counters.responseBytes),
    DataDirSize: status.diskUsage.dataDir.bytes,
    LogDirSize: status.diskUsage.logDir.bytes,
    FsyncThresholdExceedCount: slowAppends,
    TxnLogElapsedSyncTime: appendMs.count === 0 ? -1 : Math.round(appendMs.last),
    JuteMaxBufferSize: config.juteMaxbuffer,
    LargeRequestMaxBytes: config.largeRequest.maxBytes,
    LargeRequestThreshold: config.largeRequest.thresholdBytes,
    ConnectionMaxTokens: throttle.tokens,
    ConnectionTokenFillTime: throttle.fillTimeMs,
    ConnectionTokenFillCount: throttle.fillCount,
    ConnectionFreezeTime: throttle.freezeTimeMs,
    ConnectionDropIncrease: { double: throttle.dropIncrease },
    ConnectionDropDecrease: { double: throttle.dropDecrease },
    ConnectionDecreaseRatio: { double: throttle.decreaseRatio },
  };
}

function roleAttributes(
  mode: ServerMode,
  { ensemble }: ProcessStatus,
  { state, replica }: ServerContext,
): Attributes {
  if (ensemble === null || (mode !== 'leader' && mode !== 'follower')) return {};
  const { count, last } = ensemble.stats.electionMs;
  const election = { ElectionTimeTaken: count === 0 ? -1 : Math.round(last) };
  if (mode === 'follower') return election;
  const sizes = sizeAttributes('ProposalSize', replica.stats.proposalBytes);
  return { ...election, ...sizes, CurrentZxid: `0x${state.zxid.toString(16)}` };
}

function treeAttributes(context: ServerContext): Attributes {
  return {
    NodeCount: nodeCount(context),
    WatchCount: context.replica.watches.count,
    LastZxid: `0x${context.state.zxid.toString(16)}`,
  };
}

function sizeAttributes(
  name: string,
  { count, last, min, max }: Record<'count' | 'last' | 'min' | 'max', number>,
): Attributes {
  const sizes = Object.entries({ Last: last, Min: min, Max: max });
  return Object.fromEntries(sizes.map(([which, size]) => [which + name, count === 0 ? -1 : size]));
}

/** Whether a JMX ObjectName, which may have the wildcards `*` and `?`, names the bean at `path`. */
export function namesBean(objectName: string, path: readonly string[]): boolean {
  const colon = objectName.indexOf(':');
  if (colon < 0 || !matchesGlob(objectName.slice(0, colon), DOMAIN)) return false;
  const parts = objectName.slice(colon + 1).split(',');
  const properties = parts.filter((part) => part !== '*');
  if (properties.length === parts.length && properties.length !== path.length) return false;
  return properties.every((property) =>
    path.some((value, i) => {
      const key = `name${i}=`;
      return property.startsWith(key) && matchesGlob(property.slice(key.length), value);
    }),
  );
}
