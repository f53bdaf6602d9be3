import { Reader, unlessMalformed } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import type { Peer } from '../../../common/io/network.ts';
import {
  clientPartOf,
  hasWildcard,
  printServerLine,
} from '../../../common/protocol/server-line.ts';
import { Quorums } from '../../../core/paxos/quorum.ts';
import {
  decodeMembership,
  encodeMembership,
  type Member,
  type Membership,
  membershipToQuorumSpec,
  UNBOUND,
} from '../../../core/state/membership.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import { withoutClientPart } from '../client-addresses.ts';
import type { Hello } from '../transport/hello.ts';
import { peerAddresses } from '../voters.ts';

/** The membership that one server's configuration files ask for. */
export interface ServerLines {
  /** The membership that the files ask for, without identities, number or version. */
  readonly desired: Membership;
  /** Unchanged since a time when files did not control the membership, so possibly outdated. */
  readonly isInherited: boolean;
  /** Applies even if the voters that it removes outvote it. */
  readonly isForced: boolean;
}

export function desiredMembership(config: EnsembleConfig): Membership {
  return {
    number: 0,
    version: 0,
    members: (config.desiredServers ?? config.servers).map((server) => ({
      ...server,
      identity: UNBOUND,
    })),
    hierarchical: config.hierarchical,
    electionSize: config.electionQuorumSize,
    writeSize: config.writeQuorumSize,
  };
}

/** `serverLines := isInherited:bool isForced:bool membership` */
export function encodeServerLines({ desired, isInherited, isForced }: ServerLines): Uint8Array {
  const writer = new Writer(1_024);
  writer.bool(isInherited);
  writer.bool(isForced);
  encodeMembership(writer, desired);
  return writer.written();
}

/** Null if absent or invalid: a stop-sign with invalid quorums would stop every server. */
export function decodeServerLines(bytes: Uint8Array | undefined): ServerLines | null {
  if (bytes === undefined) return null;
  return unlessMalformed(() => {
    const reader = new Reader(bytes);
    const lines = {
      isInherited: reader.bool(),
      isForced: reader.bool(),
      desired: decodeMembership(reader),
    };
    return new Quorums(membershipToQuorumSpec(lines.desired)).check() === null ? lines : null;
  });
}

/**
 * Compares everything that files can say. A wildcard host matches any host. If `a` is from the
 * files of `owner`, that line only says where it binds, unless no other server could give its
 * address.
 */
export function sameLines(a: Membership, b: Membership, owner?: number): boolean {
  const bindsOnly = a.members.length > 1 ? owner : undefined;
  const isSame = (member: Member, other: Member): boolean =>
    sameLine(member.id === bindsOnly ? atAddressesOf(member, other) : member, other);
  return (
    a.hierarchical === b.hierarchical &&
    a.electionSize === b.electionSize &&
    a.writeSize === b.writeSize &&
    a.members.length === b.members.length &&
    a.members.every((member, i) => isSame(member, b.members[i] as Member))
  );
}

/** As `sameLines`, except for client addresses, about which the files need not agree. */
export function samePeerLines(a: Membership, b: Membership, owner: number): boolean {
  const peersOf = (one: Membership) => ({ ...one, members: one.members.map(withoutClientPart) });
  return sameLines(peersOf(a), peersOf(b), owner);
}

export function sameLine(a: Member, b: Member): boolean {
  if (a.id !== b.id || a.weight !== b.weight || a.group !== b.group) return false;
  if (!hasWildcard(a) && !hasWildcard(b)) return printServerLine(a) === printServerLine(b);
  return withoutHosts(a) === withoutHosts(b);
}

function withoutHosts(member: Member): string {
  const addresses = member.addresses.map((address) => ({ ...address, host: '' }));
  return printServerLine({ ...member, addresses });
}

function atAddressesOf(member: Member, other: Member): Member {
  return { ...member, addresses: other.addresses, ...clientPartOf(other) };
}

/** The lines of `owner`, with its own addresses replaced by those in the first of `others`. */
export function withPublished(
  desired: Membership,
  owner: number,
  others: readonly Membership[],
): Membership {
  const [published] = linesFor(owner, others);
  if (published === undefined) return desired;
  const members = desired.members.map((one) =>
    one.id === owner ? atAddressesOf(one, published) : one,
  );
  return { ...desired, members };
}

/** Where the files of these servers say that server `id` is. Its own files do not count. */
export function addressesInFiles(id: number, servers: Iterable<Hello>): Peer[] {
  const files = [...servers]
    .filter(({ serverId }) => serverId !== id)
    .flatMap(({ serverLines }) => decodeServerLines(serverLines)?.desired ?? []);
  return peerAddresses(linesFor(id, files), null).flatMap(({ addresses }) => addresses);
}

function linesFor(id: number, files: readonly Membership[]): Member[] {
  return files.flatMap(({ members }) =>
    members.filter((one) => one.id === id && !hasWildcard(one)),
  );
}

/** Replaces wildcard hosts, which peers cannot dial, from the first source that names the host. */
export function withHosts(desired: Membership, sources: readonly Membership[]): Membership {
  const named = sources.flatMap(({ members }) => members).filter((one) => !hasWildcard(one));
  const members = desired.members.map((member) =>
    hasWildcard(member) ? (named.find((one) => sameLine(one, member)) ?? member) : member,
  );
  return { ...desired, members };
}
