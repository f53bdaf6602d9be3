import { type GossipRow, gossipRowsIn, joinedIn } from '../../client/member-list.ts';
import { addressText } from '../../common/base/format.ts';
import type { Peer } from '../../common/io/network.ts';
import { isVoter, type NamedServer } from '../../common/protocol/ensemble-text.ts';
import { isLoopbackHost, isWildcardHost } from '../../common/protocol/server-line.ts';
import type {
  EnsemblePoll,
  PolledMember,
  ProbeResult,
} from '../../server/health/ensemble/facts.ts';
import {
  field,
  isRefusal,
  parseMembership,
  probe,
  probeAny,
  probeSeed,
  type StatusHost,
} from './probe.ts';

const PARALLEL_MAX = 64;

/** Finds the ensemble of the given servers, and asks each of its members. */
export async function pollEnsemble(
  host: StatusHost,
  servers: readonly Peer[],
): Promise<EnsemblePoll> {
  const seeds = await mapInBatches(servers, (peer) => probeSeed(host, peer));
  const source = bestSource(seeds);
  let found = await expand(host, seeds, source);
  // A server that is partitioned or was removed has an outdated membership.
  const better = bestSource(found.members);
  if (better?.mode === 'leader' && better.membership !== source?.membership) {
    found = await expand(host, seeds, better);
  }
  return { ...found, members: await measureLag(host, found.members) };
}

function bestSource(probes: readonly ProbeResult[]): ProbeResult | undefined {
  const known = probes.filter(({ membership }) => membership);
  return known.find(({ mode }) => mode === 'leader') ?? known.find(({ mode }) => mode) ?? known[0];
}

async function expand(
  host: StatusHost,
  seeds: readonly ProbeResult[],
  source: ProbeResult | undefined,
): Promise<EnsemblePoll> {
  const ensemble = parseMembership(source?.membership);
  if (ensemble === null || source?.peer === undefined) return { members: seeds, quorum: null };
  const { peer: origin, health } = source;
  const { servers, hierarchical } = ensemble;
  const mbrs = await askGossip(host, source);
  const rows = gossipRowsIn(mbrs);
  const hereId = Number(rows.find(({ here }) => here === 'here')?.server);
  const unmatched = new Set(seeds);
  const ask = async (peers: readonly Peer[], id?: number): Promise<ProbeResult> => {
    const seedAt = (peer: Peer): ProbeResult | undefined =>
      seeds.find((one) => isSameAddress(one.peer, peer));
    const known = seeds.find(
      (one) =>
        id !== undefined &&
        id === (one.id ?? (one === source ? hereId : null)) &&
        !isOtherEnsemble(one, source),
    );
    if (known !== undefined) {
      unmatched.delete(known);
      return known;
    }
    return probeAny(peers, async (peer) => {
      const seed = seedAt(peer);
      if (seed !== undefined) unmatched.delete(seed);
      return seed ?? probe(host, peer);
    });
  };
  const isSecure = health?.securePort === origin.port;
  const addressesOf = (server: NamedServer): Peer[] =>
    server.addresses
      .flatMap((one) => clientAddress(server, one.host, { servers, rows, origin, isSecure }) ?? [])
      .filter((peer, i, all) => all.findIndex((one) => isSameAddress(one, peer)) === i);
  const isAtOwnAddress = ({ id, peer }: ProbeResult): boolean =>
    servers.some(
      (server) => server.id === id && addressesOf(server).some((one) => isSameAddress(one, peer)),
    );
  const named = await mapInBatches(servers, async (server) =>
    asMember(server.id, await ask(addressesOf(server), server.id), source, isAtOwnAddress),
  );
  const unlisted = [...unmatched].filter(
    (seed) => !isOtherEnsemble(seed, source) && !servers.some(({ id }) => id === seed.id),
  );
  const given = (await mapInBatches(unlisted, (seed) => asDynamicSeed(host, seed))).flat();
  for (const { seed } of given) unmatched.delete(seed);
  const gossiped = await mapInBatches(
    joinedIn(mbrs).filter((peer) => !given.some(({ client }) => client === addressText(peer))),
    (peer) => ask([isSecure ? { ...peer, port: origin.port } : peer]),
  );
  const distinct = new Map(given.map(({ seed, client }) => [client ?? seed, seed])).values();
  const dynamic = [...distinct, ...gossiped].map(
    (one): PolledMember => ({ ...one, id: undefined, isDynamic: true }),
  );
  // Only a server's own report has the quorum sizes.
  const reported = health ?? named.find((one) => one.health)?.health;
  const { electionSize = 0, writeSize = 0 } = reported?.ensemble ?? {};
  const others = [...unmatched].flatMap((seed) => {
    if (isOtherEnsemble(seed, source)) return [asOtherEnsemble(seed)];
    return named.some(({ id }) => id === seed.id) ? [] : [seed];
  });
  return {
    members: [...named, ...dynamic, ...others],
    quorum: { voters: servers.filter(isVoter), hierarchical, electionSize, writeSize },
  };
}

/** Judges the answer that was `found` at the client address of the member `id`. */
function asMember(
  id: number,
  found: ProbeResult,
  source: ProbeResult,
  isAtOwnAddress: (found: ProbeResult) => boolean,
): PolledMember {
  if (isOtherEnsemble(found, source)) return { ...asOtherEnsemble(found), id };
  const isExpected = found.id === undefined ? found.mode !== 'standalone' : found.id === id;
  if (isExpected) return { ...found, id };
  // A guessed address may be the other member's own.
  if (isAtOwnAddress(found)) return { id, error: 'another server answers at its client address' };
  const other = found.id === undefined ? 'a standalone server' : `server ${found.id}`;
  return { id, error: `${other} answers at its client address`, obstacle: 'other-member' };
}

/** The answer to `mbrs`, which only Quoll has. Empty if there is none. */
async function askGossip(host: StatusHost, { peer, version }: ProbeResult): Promise<string> {
  if (peer === undefined || !version?.includes('quoll')) return '';
  const mbrs = await host.ask(peer, 'mbrs').catch(() => '');
  return isRefusal(mbrs) ? ((await host.askAsOperator?.(peer))?.mbrs ?? '') : mbrs;
}

/**
 * Empty unless the seed, which has no server line, is a dynamic observer. Gossip may know it by
 * another `client` address than the one that the user has given.
 */
async function asDynamicSeed(
  host: StatusHost,
  seed: ProbeResult,
): Promise<{ seed: ProbeResult; client: string | undefined }[]> {
  const own = gossipRowsIn(await askGossip(host, seed)).find(({ here }) => here === 'here');
  // Of the servers that report their connections, only a dynamic observer has no `votesWith`.
  const isDynamic = own
    ? own.server === '-'
    : seed.health?.connectedTo !== undefined && seed.votesWith === undefined;
  return isDynamic ? [{ seed, client: own?.client }] : [];
}

function isSameAddress(a: Peer | undefined, b: Peer | undefined): boolean {
  return a !== undefined && b !== undefined && addressText(a) === addressText(b);
}

function isOtherEnsemble({ health }: ProbeResult, source: ProbeResult): boolean {
  const own = health?.ensembleId;
  const expected = source.health?.ensembleId;
  return own !== undefined && expected !== undefined && own !== expected;
}

/** Nothing that it reports may count for this ensemble, even if it has a member's id. */
function asOtherEnsemble({ peer, service }: ProbeResult): PolledMember {
  const error = `a server of another ensemble answers${peer ? ` at ${addressText(peer)}` : ''}`;
  const foreignReasons = service?.reasons ?? [];
  return { ...(peer && { peer }), error, obstacle: 'other-ensemble', foreignReasons };
}

interface AddressHints {
  readonly servers: readonly NamedServer[];
  readonly rows: readonly GossipRow[];
  /** The server that reported the membership. */
  readonly origin: Peer;
  /** `origin` is a TLS port. Server lines and gossip may name the plaintext ones. */
  readonly isSecure: boolean;
}

/** A server line need not name a client port. Gossip may, and most ensembles use the same one. */
function clientAddress(
  server: NamedServer,
  quorumHost: string,
  hints: AddressHints,
): Peer | undefined {
  const { servers, rows, origin, isSecure } = hints;
  const secure = isSecure || server.client === null ? server.secureClient : undefined;
  const clientHost = (secure ?? server.client)?.host;
  const name = clientHost && !isWildcardHost(clientHost) ? clientHost : quorumHost;
  const isShared = servers.some(
    (other) => other !== server && other.addresses.some(({ host }) => host === quorumHost),
  );
  const gossiped = rows
    .find((row) => row.server === `${server.id}`)
    ?.client?.split(':')
    .at(-1);
  const advertised = server.client?.port ?? Number(gossiped);
  const port = secure?.port ?? (!isShared && (isSecure || !advertised) ? origin.port : advertised);
  // A remote server's loopback address does not refer to this machine.
  const isAtOrigin = isWildcardHost(name) || (isLoopbackHost(name) && !isLoopbackHost(origin.host));
  return port ? { host: isAtOrigin ? origin.host : name, port } : undefined;
}

/** Asks the leader first, so that writes between the two samples do not count as lag. */
async function measureLag(
  host: StatusHost,
  members: readonly PolledMember[],
): Promise<readonly PolledMember[]> {
  const zxidOf = async (member?: PolledMember): Promise<bigint | null> => {
    const text =
      member?.peer && member.mode ? await host.ask(member.peer, 'srvr').catch(() => '') : '';
    const zxid = field(text, 'Zxid') ?? '';
    return /^0x[\da-f]+$/.test(zxid) ? BigInt(zxid) : null;
  };
  const head = await zxidOf(members.find(({ mode }) => mode === 'leader'));
  if (head === null) return members;
  // The counter restarts with each epoch.
  const inEpoch = Number(BigInt.asUintN(32, head));
  return mapInBatches(members, async (member) => {
    const zxid = await zxidOf(member);
    if (zxid === null) return member;
    return { ...member, lag: Math.max(0, Math.min(Number(head - zxid), inEpoch)) };
  });
}

async function mapInBatches<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let from = 0; from < items.length; from += PARALLEL_MAX) {
    results.push(...(await Promise.all(items.slice(from, from + PARALLEL_MAX).map(map))));
  }
  return results;
}
