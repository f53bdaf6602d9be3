import { membershipIn } from '../../cluster/bootstrap/genesis.ts';
import { sameId } from '../../cluster/transport/hello.ts';
import { LONE_SERVER_ID } from '../../cluster/voters.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import type { Logger } from '../../io/logger.ts';
import { configurationIn, hasOtherVoters, isVoter } from '../../paxos/configuration.ts';
import { EntryKind } from '../../paxos/entry.ts';
import { Quorums } from '../../paxos/quorum.ts';
import { isVoter as isVoterInFiles } from '../../protocol/ensemble-text.ts';
import type { Member, Membership } from '../../state/membership.ts';
import { StorageError } from '../../storage/errors.ts';

const VOTER_MISMATCH =
  'the server lines differ from the current voters; use reconfig to change the voters';

interface Problem {
  readonly what: string;
  readonly advice: string;
}

interface MemberIdentity {
  readonly config: EnsembleConfig;
  readonly identity: Uint8Array;
  readonly hasPeers: boolean;
}

/** Rejects an ensemble's data: a standalone server would find no leader, or be a second one. */
export function checkStandaloneData(
  recovered: Recovered,
  replicaId: Uint8Array,
  dataDir: string,
): void {
  const members = knownMembers(recovered);
  const problem = standaloneProblem(recovered) ?? nonVoterProblem(members, replicaId);
  const own = members.find((one) => sameId(one.identity, replicaId));
  if (problem !== null && own !== undefined && isVoterInFiles(own))
    throw new VoterDataError(dataDir, problem, own, members);
  reject(problem, dataDir);
}

/** Right after bootstrap, no record says yet that slot 1 is decided. */
function knownMembers({ state, undecided: [first] }: Recovered): readonly Member[] {
  const isGenesis = first?.slot === 1 && first.kind === EntryKind.configuration;
  return (isGenesis ? membershipIn(first) : state.membership)?.members ?? [];
}

/** A standalone server was started on a voter's data. */
export class VoterDataError extends StorageError {
  readonly voter: Member;
  readonly members: readonly Member[];

  constructor(
    dataDir: string,
    { what, advice }: Problem,
    voter: Member,
    members: readonly Member[],
  ) {
    super('foreign', dataDir, -1, -1, what, advice);
    this.voter = voter;
    this.members = members;
  }
}

/** Rejects data on which a member would never find a leader, or would lead without its peers. */
export function checkMemberData(role: MemberIdentity, recovered: Recovered, dataDir: string): void {
  const { membership } = recovered.state;
  if (membership !== null) reject(identityProblem(role, membership), dataDir);
  else if (!isEmpty(recovered)) reject(standaloneLogProblem(role, recovered), dataDir);
}

function reject(problem: Problem | null, dataDir: string): void {
  if (problem === null) return;
  throw new StorageError('foreign', dataDir, -1, -1, problem.what, problem.advice);
}

function standaloneProblem(recovered: Recovered): Problem | null {
  const quorums = new Quorums(recovered.hardState.configuration.quorums);
  const itself = new Set([LONE_SERVER_ID]);
  if (quorums.isElectionQuorum(itself) && quorums.isWriteQuorum(itself)) return null;
  return {
    what:
      `data directory belongs to an ensemble with voters ${votersIn(recovered)}, but this server was ` +
      'started in standalone mode',
    advice:
      'Start it with the server lines of that ensemble, and with standaloneEnabled=false if there ' +
      'is one voter only',
  };
}

/** A standalone server votes as server 1, so the data must be that server's own. */
function nonVoterProblem(members: readonly Member[], replicaId: Uint8Array): Problem | null {
  const voter = members.find(({ id }) => id === LONE_SERVER_ID);
  if (voter === undefined || sameId(voter.identity, replicaId)) return null;
  return {
    what: 'data directory belongs to a removed server or a follower of server 1, but this server was started in standalone mode',
    advice:
      'Leave it stopped, or restore its server lines. If server 1 is permanently lost, run "quoll rescue" on this directory',
  };
}

/** The others would refuse it for ever, as they have to: its votes are those of another member. */
function identityProblem(
  { config, identity }: MemberIdentity,
  { members }: Membership,
): Problem | null {
  const owner = members.find((member) => sameId(member.identity, identity))?.id;
  if (owner === undefined || owner === config.serverId) return null;
  return {
    what: `data directory belongs to server ${owner}, but myid is ${config.serverId}`,
    advice:
      `If this is server ${owner}, write ${owner} to myid. If the directory was copied from there, ` +
      'start with a directory that contains only myid',
  };
}

/** Only a log that began when its server was alone can have entries and name no members. */
function standaloneLogProblem(role: MemberIdentity, recovered: Recovered): Problem | null {
  const { hasPeers, config } = role;
  const { configuration } = recovered.hardState;
  const isItsOwn = isVoter(configuration, config.serverId);
  // Others may know more: whoever follows them has a log that began so, too.
  if (hasPeers || isItsOwn) return null;
  const owner = votersIn(recovered);
  return {
    what: `data directory belongs to server ${owner}, but myid is ${config.serverId}`,
    advice: `Name it server.${owner} in its server line, and write ${owner} to myid`,
  };
}

function votersIn({ hardState }: Recovered): string {
  return hardState.configuration.quorums.voters.map(({ id }) => id).join(', ');
}

export function isEmpty({ applied, undecided }: Recovered): boolean {
  return applied.slot === 0 && undecided.length === 0;
}

/**
 * Warns that edited files have no effect; where they do, the reconciler reports mismatches. Files
 * that merely lack a server added by reconfig are normal.
 */
export function logVoterMismatch(logger: Logger, role: MemberIdentity, recovered: Recovered): void {
  if (role.config.applyServerLines !== 'never') return;
  const files = role.config.servers.filter(isVoterInFiles).map(({ id }) => id);
  const ensemble = recovered.hardState.configuration.quorums.voters.map(({ id }) => id);
  const fields = { files, ensemble };
  if (files.some((id) => !ensemble.includes(id))) logger.warn(fields, VOTER_MISMATCH);
  else if (files.length < ensemble.length) logger.info(fields, VOTER_MISMATCH);
}

/**
 * True for one that began alone, and whose file still names nobody else, once others have been
 * added. If its disk has lost the log it must not found its ensemble anew: they come to it.
 */
export function hasUnlistedVoters(
  { config, hasPeers }: MemberIdentity,
  { hardState }: Recovered,
): boolean {
  return !hasPeers && hasOtherVoters(hardState.configuration, config.serverId);
}

/**
 * Whether this replica has to get everything from a leader before it may lead. So it is with one
 * that has entered an ensemble and does not have the log yet up to the configuration that it was
 * told of: elected by somebody who does not know of that configuration either, it would take its
 * own short log for all that was chosen.
 */
export function isIncomplete(recovered: Recovered): boolean {
  if (isEmpty(recovered)) return true;
  const { hardState, state, undecided } = recovered;
  const stopSigns = undecided.filter(({ kind }) => kind === EntryKind.configuration);
  const reached = stopSigns.map(({ body }) => configurationIn(body).id);
  return Math.max(state.membership?.number ?? 1, ...reached) < hardState.configuration.id;
}
