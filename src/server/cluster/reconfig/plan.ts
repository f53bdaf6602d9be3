import { sameBytes } from '../../../common/base/bytes.ts';
import { isVoter } from '../../../common/protocol/ensemble-text.ts';
import { canServe, Quorums } from '../../../core/paxos/quorum.ts';
import {
  isBound,
  type Member,
  type Membership,
  membershipToQuorumSpec,
  UNBOUND,
} from '../../../core/state/membership.ts';
import { chooseClientPart } from '../client-addresses.ts';
import { type ServerLines, sameLine, sameLines, withHosts, withPublished } from './server-lines.ts';

/** A connected server, or the leader itself. */
export interface ReconcilerServer {
  readonly identity: Uint8Array;
  /** It follows this leader and has the recently decided slots on disk. */
  readonly isSynced: boolean;
  /** The server lines in its files, or null if those do not control the membership. */
  readonly lines: ServerLines | null;
}

/** The replica that answers at the address of a disconnected voter. */
export interface Responder {
  readonly identity: Uint8Array;
  readonly seenForMs: number;
}

/** What the leader knows. Maps are keyed by server id. */
export interface ReconcilerView {
  readonly membership: Membership;
  readonly servers: ReadonlyMap<number, ReconcilerServer>;
  readonly responders: ReadonlyMap<number, Responder>;
  readonly autoReplace: boolean;
  /** See `Timeouts`. */
  readonly replaceAfterMs: number;
  /** A recently replaced voter is still catching up. */
  readonly isReplacing: boolean;
  /** Lines of an earlier step's `toConfirm` at which their server has answered. */
  readonly confirmed?: readonly Member[];
}

export type ReconcilerStep =
  | { readonly kind: 'none' }
  | { readonly kind: 'wait'; readonly reason: string; readonly toConfirm?: readonly Member[] }
  | { readonly kind: 'replace'; readonly next: Membership; readonly serverId: number }
  | { readonly kind: 'applyLines'; readonly next: Membership };

/**
 * The leader's next step towards the desired membership. Every change is a stop-sign that the
 * current voters decide, so a stale view can cost availability but never consistency.
 */
export function plan(view: ReconcilerView): ReconcilerStep {
  const step = planLines(withAgreedClients(view));
  return step.kind === 'applyLines' ? step : (planReplacement(view) ?? step);
}

function planReplacement(view: ReconcilerView): ReconcilerStep | null {
  const { membership } = view;
  if (view.isReplacing) return null;
  const quorums = new Quorums(membershipToQuorumSpec(membership));
  const synced = votersOf(membership).filter((id) => view.servers.get(id)?.isSynced === true);
  if (!quorums.isWriteQuorum(new Set(synced))) return null;
  for (const voter of membership.members.filter(isVoter)) {
    const identity = successorOf(voter, view);
    if (identity === null || !quorums.isElectionQuorum(new Set([...synced, voter.id]))) continue;
    const members = membership.members.map((one) => (one === voter ? { ...one, identity } : one));
    const next = { ...membership, number: membership.number + 1, members };
    return { kind: 'replace', next, serverId: voter.id };
  }
  return null;
}

/**
 * Silence does not show that a voter is gone; another replica at its address does. A server with a
 * wrong myid runs elsewhere, so it cannot evict a voter that is merely restarting or partitioned.
 */
function successorOf(voter: Member, view: ReconcilerView): Uint8Array | null {
  const responder = view.responders.get(voter.id);
  if (responder === undefined || view.servers.has(voter.id)) return null;
  const { identity, seenForMs } = responder;
  if (view.membership.members.some((member) => sameBytes(member.identity, identity))) return null;
  if (!isBound(voter.identity)) return identity;
  return view.autoReplace && seenForMs >= view.replaceAfterMs ? identity : null;
}

/** The view in which all files have the same client addresses for each server. */
function withAgreedClients(view: ReconcilerView): ReconcilerView {
  const { membership } = view;
  const lineOf = (id: number, lines?: Membership) => lines?.members.find((one) => one.id === id);
  // Observers come and go, and the membership must not change when they do.
  const files = filesOf([...view.servers.keys()], view).filter(({ id, desired }) =>
    [membership, desired].some((one) => votersOf(one).includes(id)),
  );
  const partOf = (id: number) => {
    const own = lineOf(id, view.servers.get(id)?.lines?.desired);
    const others = files.flatMap((file) =>
      file.id === id ? [] : (lineOf(id, file.desired) ?? []),
    );
    return chooseClientPart(own, others, lineOf(id, membership));
  };
  // Every server's file names every member, and the leader plans five times a second.
  const parts = new Map<number, ReturnType<typeof partOf>>();
  const choose = (member: Member): Member => {
    const part = parts.get(member.id) ?? partOf(member.id);
    parts.set(member.id, part);
    return { ...member, ...part };
  };
  const servers = [...view.servers].map(([id, server]): [number, ReconcilerServer] => {
    const { lines } = server;
    if (lines === null) return [id, server];
    const desired = { ...lines.desired, members: lines.desired.members.map(choose) };
    return [id, { ...server, lines: { ...lines, desired } }];
  });
  return { ...view, servers: new Map(servers) };
}

/** Any voter's files can ask for a change: the leader may be a server that they remove. */
function planLines(view: ReconcilerView): ReconcilerStep {
  const { membership, servers } = view;
  const voters = votersOf(membership).filter((id) => servers.has(id));
  const files = filesOf(voters, view);
  const changed = files.filter(({ id, desired }) => !sameLines(desired, membership, id));
  if (changed.length === 0) return { kind: 'none' };
  if (files.length < voters.length) {
    return wait('a voter has reconfigEnabled=true or quoll.applyServerLines=never');
  }
  const steps = changed.map(({ id, desired }) => planChange(id, desired, view));
  const ready = steps.filter((step) => step.kind === 'applyLines');
  const [first] = ready;
  if (first === undefined)
    return steps.find((step) => 'toConfirm' in step) ?? (steps[0] as ReconcilerStep);
  if (ready.every(({ next }) => sameLines(next, first.next))) return first;
  return wait('the server lines describe separate ensembles');
}

/** All future voters and all remaining current voters must agree. */
function planChange(owner: number, desired: Membership, view: ReconcilerView): ReconcilerStep {
  const { membership, servers } = view;
  const current = votersOf(membership);
  const required = desired.members.filter((one) => isVoter(one) || current.includes(one.id));
  const others = required.map(({ id }) => id).filter((id) => id !== owner);
  const files = filesOf(others, view).map((one) => one.desired);
  const target = withHosts(withPublished(desired, owner, files), [...files, membership]);
  for (const { id } of required) {
    const server = servers.get(id);
    if (server === undefined) return wait(`server ${id} is not connected`);
    const { lines, isSynced } = server;
    if (lines === null || !sameLines(lines.desired, target, id)) {
      return wait(disagreement(owner, id, view));
    }
    if (lines.isInherited && current.includes(id)) {
      return wait(
        `the lines of server ${id} have not been edited since it was upgraded or reconfig was disabled; set quoll.applyServerLines=always to apply them`,
      );
    }
    if (!isSynced) return wait(`server ${id} is catching up`);
  }
  const isForced = required.every(({ id }) => servers.get(id)?.lines?.isForced === true);
  if (!isForced && isOutvoted(target, view)) {
    return wait(
      'too many voters are disconnected or have other server lines; see "Shrink an ensemble" in docs/operating/reconfigure.md',
    );
  }
  const unconfirmed = confirmAddresses(target, view);
  if (unconfirmed !== null) return unconfirmed;
  const members = target.members.map((member) => {
    const identity = isVoter(member) ? servers.get(member.id)?.identity : undefined;
    return { ...member, identity: identity ?? UNBOUND };
  });
  return { kind: 'applyLines', next: { ...target, number: membership.number + 1, members } };
}

/** Either file may be the wrong one, so this names both, and the one that has been edited. */
function disagreement(owner: number, id: number, { membership, servers }: ReconcilerView): string {
  const lines = servers.get(id)?.lines;
  if (lines != null && sameLines(lines.desired, membership, id))
    return `the server lines of server ${owner} differ from the membership, and those of server ${id} still match it`;
  return `servers ${owner} and ${id} have different server lines`;
}

/**
 * A voter whose own line differs from its new address may be behind a port mapping. Or it has not
 * moved yet, or the address is wrong, and the change would cut it off. So it must answer there.
 */
function confirmAddresses(target: Membership, view: ReconcilerView): ReconcilerStep | null {
  const { membership, servers, confirmed = [] } = view;
  const [sole, ...more] = votersOf(membership);
  const toConfirm = target.members.filter(isVoter).flatMap((member) => {
    const server = servers.get(member.id);
    // The others have found a sole voter at the address in their files.
    if (server === undefined || (member.id === sole && more.length === 0)) return [];
    const known = [...(server.lines?.desired.members ?? []), ...membership.members];
    const isKnown = known.some((one) =>
      sameLine({ ...member, addresses: one.addresses, id: one.id }, member),
    );
    return isKnown ? [] : [{ ...member, identity: server.identity }];
  });
  const missing = toConfirm.find((member) => !confirmed.some((one) => sameLine(one, member)));
  if (missing === undefined) return null;
  const reason = `server ${missing.id} does not answer at the address in the other servers' lines`;
  return { kind: 'wait', reason, toConfirm };
}

function filesOf(
  ids: readonly number[],
  view: ReconcilerView,
): { id: number; desired: Membership }[] {
  return ids.flatMap((id) => {
    const desired = view.servers.get(id)?.lines?.desired;
    return desired === undefined ? [] : [{ id, desired }];
  });
}

/**
 * Removed voters usually keep their old files, so they need not agree. But if a quorum does not
 * agree, the edit may be a mistake in one file. A disconnected voter counts as opposed, because an
 * outage says nothing about what the operator wants.
 */
function isOutvoted(target: Membership, { membership, servers }: ReconcilerView): boolean {
  const voters = votersOf(membership);
  const opposed = new Set(
    voters.filter((id) => {
      const desired = servers.get(id)?.lines?.desired;
      return desired === undefined || !sameLines(desired, target, id);
    }),
  );
  // The other of two voters is no quorum, and neither are the peers of a voter with a high weight.
  const hasOneSupporter = voters.length > 1 && voters.length - opposed.size <= 1;
  if (hasOneSupporter && votersOf(target).length === 1) return true;
  return canServe(membershipToQuorumSpec(membership), opposed);
}

export function votersOf({ members }: Membership): number[] {
  return members.filter(isVoter).map(({ id }) => id);
}

function wait(reason: string): ReconcilerStep {
  return { kind: 'wait', reason };
}
