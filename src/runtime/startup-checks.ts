import { sameId } from '../cluster/transport/hello.ts';
import { LONE_SERVER_ID } from '../cluster/voters.ts';
import type { Recovered } from '../datadir/recover.ts';
import type { Logger } from '../io/logger.ts';
import { configurationIn, hasOtherVoters, isVoter } from '../paxos/configuration.ts';
import { EntryKind } from '../paxos/entry.ts';
import { Quorums } from '../paxos/quorum.ts';
import { isVoter as isVoterInFiles } from '../protocol/ensemble-text.ts';
import type { Membership } from '../state/membership.ts';
import { StorageError } from '../storage/errors.ts';
import type { Bootstrap } from './bootstrap.ts';

const OTHER_VOTERS =
  'the ensemble has other voters than the server lines: only a reconfig changes them, no file does';

interface Problem {
  readonly what: string;
  readonly advice: string;
}

/**
 * Compares the part that a server is started for with the one that its data directory knows it in.
 * Where they can't come together it would wait for a leader for ever, or lead while the others that
 * its files name take it for one of them.
 */
export function refuseOtherPart(
  place: Bootstrap | null,
  recovered: Recovered,
  dataDir: string,
): void {
  const problem = place === null ? problemAlone(recovered) : problemAmongOthers(place, recovered);
  if (problem === null) return;
  throw new StorageError('foreign', dataDir, -1, -1, problem.what, problem.advice);
}

function problemAlone(recovered: Recovered): Problem | null {
  const quorums = new Quorums(recovered.hardState.configuration.quorums);
  const itself = new Set([LONE_SERVER_ID]);
  if (quorums.isElectionQuorum(itself) && quorums.isWriteQuorum(itself)) return null;
  return {
    what:
      `it belongs to an ensemble, whose voters are ${votersIn(recovered)}, and this server was ` +
      'started alone',
    advice:
      'Start it with the server lines of that ensemble, and with standaloneEnabled=false if there ' +
      'is one voter only',
  };
}

function problemAmongOthers(place: Bootstrap, recovered: Recovered): Problem | null {
  if (place.isOutside) return null;
  const { membership } = recovered.state;
  if (membership !== null) return problemOfMember(place, membership);
  return isEmpty(recovered) ? null : problemOfLoneLog(place, recovered);
}

/** The others would refuse it for ever, as they have to: its votes are those of another member. */
function problemOfMember({ config, identity }: Bootstrap, { members }: Membership): Problem | null {
  const owner = members.find((member) => sameId(member.identity, identity))?.id;
  if (owner === undefined || owner === config.serverId) return null;
  return {
    what: `it is that of server ${owner}, and this one was started as server ${config.serverId}`,
    advice:
      `If this is server ${owner}, write ${owner} to myid. If the directory was copied from there, ` +
      'begin with an empty one that has nothing but myid',
  };
}

/** Only a log that began when its server was alone can have entries and name no members. */
function problemOfLoneLog(place: Bootstrap, recovered: Recovered): Problem | null {
  const { hasOthers, config } = place;
  const { configuration } = recovered.hardState;
  const isItsOwn = isVoter(configuration, config.serverId);
  if (hasOthers && isItsOwn && configuration.quorums.voters.length === 1) {
    return {
      what: 'it is that of a server alone, and the server lines name others, which have none of it',
      advice:
        `Start it with the line server.${config.serverId} only and standaloneEnabled=false, then ` +
        'the others, blank, with all lines, and add them by reconfig',
    };
  }
  // Others may know more: whoever follows them has a log that began so, too.
  if (hasOthers || isItsOwn) return null;
  const owner = votersIn(recovered);
  return {
    what: `it is that of server ${owner}, and this one was started as server ${config.serverId}`,
    advice: `Name it server.${owner} in its server line, and write ${owner} to myid`,
  };
}

function votersIn({ hardState }: Recovered): string {
  return hardState.configuration.quorums.voters.map(({ id }) => id).join(', ');
}

function isEmpty({ applied, undecided }: Recovered): boolean {
  return applied.slot === 0 && undecided.length === 0;
}

/**
 * Whoever has always changed his ensemble by its files, one restart after the other, must hear that
 * this gives nobody a vote, and takes none away. Files that merely lack who was added by reconfig
 * are what that leaves behind.
 */
export function tellOtherVoters(logger: Logger, place: Bootstrap, recovered: Recovered): void {
  if (place.isOutside) return;
  const files = place.config.servers.filter(isVoterInFiles).map(({ id }) => id);
  const ensemble = recovered.hardState.configuration.quorums.voters.map(({ id }) => id);
  const fields = { files, ensemble };
  if (files.some((id) => !ensemble.includes(id))) logger.warn(fields, OTHER_VOTERS);
  else if (files.length < ensemble.length) logger.info(fields, OTHER_VOTERS);
}

/**
 * True for one that began alone, and whose file still names nobody else, once others have been
 * added. If its disk has lost the log it must not found its ensemble anew: they come to it.
 */
export function isSoughtByOthers(
  { config, hasOthers }: Bootstrap,
  { hardState }: Recovered,
): boolean {
  return !hasOthers && hasOtherVoters(hardState.configuration, config.serverId);
}

/**
 * Whether this replica has to get everything from a leader before it may lead. So it is with one
 * that has entered an ensemble and does not have the log yet up to the configuration that it was
 * told of: elected by somebody who does not know of that configuration either, it would take its
 * own short log for all that was chosen.
 */
export function isIncomplete(place: Bootstrap, recovered: Recovered): boolean {
  if (place.isOutside || isEmpty(recovered)) return isEmpty(recovered);
  const { hardState, state, undecided } = recovered;
  const stopSigns = undecided.filter(({ kind }) => kind === EntryKind.configuration);
  const reached = stopSigns.map(({ body }) => configurationIn(body).id);
  return Math.max(state.membership?.number ?? 1, ...reached) < hardState.configuration.id;
}
