import { VERSION } from '../../../common/base/build.ts';
import { addressText } from '../../../common/base/format.ts';
import { serverTag } from '../../../common/protocol/server-id.ts';
import { isWildcardHost, type ServerLine } from '../../../common/protocol/server-line.ts';
import { isPassingChange, type Meta } from '../../../core/gossip/member.ts';
import { GOSSIP_TUNING } from '../../../core/gossip/options.ts';
import { isVoterIn } from '../../../core/paxos/configuration.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { EnsembleConfig, GossipConfig } from '../../config/server-config.ts';
import type { Replica } from '../../replica/replica.ts';

/** Where this server listens for gossip, and the addresses that it advertises. */
export interface GossipEndpoint {
  /** Undefined: all addresses. */
  readonly listenHost: string | undefined;
  readonly host: string;
  readonly port: number;
  /** Where peers fetch the log and snapshots; empty if they cannot. */
  readonly bulkAddress: string;
}

/** What gossip needs from the server's role. */
export interface GossipRole {
  readonly serverId: number;
  /** From the server lines, or from the answer to a join. */
  readonly servers: EnsembleConfig['servers'];
  /** No configuration names the server, and it cannot become a member. */
  readonly isDynamic: boolean;
  /** False while the addresses in the log may be those of another ensemble. */
  readonly trustsLog: boolean;
  /** The line at which peers reach a member behind a port mapping or NAT. */
  readonly publishedLine?: ServerLine | null;
  /** `findHost` returns the local address from which a voter is reached. */
  gossipEndpoint(gossip: GossipConfig, findHost: () => Promise<string>): Promise<GossipEndpoint>;
}

/** From `gossip.address` and `gossip.port`. */
export async function configuredEndpoint(
  { port, address, listensEverywhere }: GossipConfig,
  findHost: () => Promise<string>,
): Promise<GossipEndpoint> {
  const host = address ?? (await findHost());
  return { listenHost: listensEverywhere ? undefined : host, host, port, bulkAddress: '' };
}

/** The configured endpoint, with a port where other observers fetch the log and snapshots. */
export async function observerEndpoint(
  gossip: GossipConfig,
  findHost: () => Promise<string>,
  openFetchPort: (host: string | undefined) => Promise<number>,
): Promise<GossipEndpoint> {
  const endpoint = await configuredEndpoint(gossip, findHost);
  const port = await openFetchPort(endpoint.listenHost);
  return { ...endpoint, bulkAddress: addressText({ host: endpoint.host, port }) };
}

/** From the member's own server line; `advertised` replaces its host for peers. */
export function memberEndpoint(config: EnsembleConfig, advertised?: string): GossipEndpoint {
  const own = config.servers.find(({ id }) => id === config.serverId)?.addresses[0];
  if (own === undefined) throw new Error(`no server line names server ${config.serverId}`);
  const { quorumPort, electionPort } = own;
  const host = advertised ?? own.host;
  return {
    listenHost: config.quorumListenOnAllIPs ? undefined : own.host,
    host,
    port: electionPort,
    bulkAddress: addressText({ host, port: quorumPort }),
  };
}

/** The endpoint that peers are given: behind a port mapping, the published one. */
export function advertised(
  endpoint: GossipEndpoint,
  { publishedLine }: GossipRole,
): GossipEndpoint {
  const published = publishedLine?.addresses[0];
  if (published === undefined) return endpoint;
  const { host, quorumPort, electionPort: port } = published;
  return { ...endpoint, host, port, bulkAddress: addressText({ host, port: quorumPort }) };
}

/**
 * The gossip addresses of the voters: first from the log, then from the files. Only the files are
 * right after all voters have moved at once.
 */
export function voterAddresses(
  role: Pick<GossipRole, 'servers' | 'trustsLog'>,
  membership: Membership | null,
): string[] {
  const named = role.servers;
  const members = (role.trustsLog ? membership?.members : undefined) ?? named;
  const all = members
    .filter(({ role }) => role === 'participant')
    .flatMap((member) => [member, ...named.filter(({ id }) => id === member.id)])
    .flatMap(({ addresses }) => addresses[0] ?? [])
    .filter(({ host }) => !isWildcardHost(host))
    .map(({ host, electionPort }) => addressText({ host, port: electionPort }));
  return [...new Set(all)];
}

export interface MetaOptions {
  readonly endpoint: GossipEndpoint;
  readonly replica: Replica;
  readonly serverId: number;
  readonly isDynamic: boolean;
  readonly clientPort: number;
  readonly load: number;
}

/** This server's gossip metadata. */
export function metaOf(options: MetaOptions): Meta {
  const { endpoint, replica, serverId, clientPort, load } = options;
  const { paxos, state } = replica;
  const isMember = isVoterIn(paxos.status.configuration, serverId);
  return {
    role: isMember ? 'voter' : 'observer',
    // A dynamic observer's id is in no configuration, so it is not advertised.
    serverId: serverTag(options.isDynamic ? null : serverId),
    address: addressText(endpoint),
    bulkAddress: endpoint.bulkAddress,
    clientPort,
    version: VERSION,
    leader: serverTag(paxos.status.leaderId),
    leaderRound: paxos.status.ballot.round,
    load,
    appliedSlot: state.slot,
    appliedZxid: state.zxid,
  };
}

export function isSameMeta(a: Meta, b: Meta): boolean {
  return (
    isPassingChange(a, b) &&
    a.load === b.load &&
    a.appliedSlot === b.appliedSlot &&
    a.appliedZxid === b.appliedZxid
  );
}

/** A single voter is the only root of the broadcast tree, so it must push although it leads. */
const SINGLE_VOTER_FANOUT = 4;

/** How many members this server pushes the log to. A leader saves its uplink for the voters. */
export function fanoutOf({ paxos }: Replica, serverId: number): number {
  const { configuration, role } = paxos.status;
  if (!isVoterIn(configuration, serverId)) return GOSSIP_TUNING.degreeMax;
  if (configuration.quorums.voters.length === 1) return SINGLE_VOTER_FANOUT;
  return role === 'leader' ? 0 : GOSSIP_TUNING.degreeMax;
}
