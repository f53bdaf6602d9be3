import { commandText } from '../../../common/base/command-text.ts';
import { canServe } from '../../../core/paxos/quorum.ts';
import { COMPARE_COPIES, MOVE_AWAY } from '../../storage/advice.ts';
import { RUN_STATUS } from '../reasons/elections.ts';
import { codesWhere } from '../reasons.ts';
import {
  type EnsemblePoll,
  hasAny,
  isActive,
  type PolledMember,
  rejectionsOfQuorum,
} from './facts.ts';

const COMMANDS =
  'run "quoll recover" on a running survivor, or "quoll recover DIR --into NEW" on a stopped one';

const LOST = codesWhere((row) => row.isDataLost);
const PASSING = codesWhere((row) => row.rulesOutLoss);
const ADVISED = codesWhere((row) => row.mayNeedRecovery || row.isDataLost);

/**
 * The way out of a rollback that was noticed only after an election, or null. It names the copy to
 * recover, because the other survivors lack acknowledged writes.
 */
export function lateRollbackAdvice({ members }: EnsemblePoll): string | null {
  const reasons = members.flatMap(({ id, service }) =>
    (service?.reasons ?? []).map((reason) => ({ id, ...reason })),
  );
  const all = (code: string) => reasons.filter((one) => one.code === code);
  const aim = 'To keep the writes that were acknowledged before the rollback';
  const objectors = all('rolled-back-with-conflict').flatMap(({ servers }) => servers ?? []);
  if (objectors.length > 0) {
    const choice = chooseAmong([...new Set(objectors)].map((id) => `server ${id}`));
    return `${choice}${aim}, run "quoll recover --keep this" on server ${objectors[0]}, then "quoll status" again.`;
  }
  const copies = all('set-aside-without-leader');
  const [emptied] = copies;
  if (emptied === undefined || all('rolled-back').length === 0) return null;
  return (
    chooseAmong(copies.map(({ id, detail }) => `DATADIR/quoll/${detail} on server ${id}`)) +
    `${aim}, stop all servers, and run "${commandText`quoll recover DATADIR/quoll/${emptied.detail ?? 'NAME'} --into NEW`}" on server ${emptied.id}. ` +
    `On every server, ${MOVE_AWAY}: it may have writes from after the rollback. ` +
    `Then move NEW/quoll into the dataDir of server ${emptied.id}, and start all servers.`
  );
}

/** One of several voters with the earlier history may have lagged. */
function chooseAmong(copies: readonly string[]): string {
  if (copies.length < 2) return '';
  return `${COMPARE_COPIES}. In the next steps, substitute the newest of ${copies.join(' and ')}. `;
}

/**
 * The sentence that suggests `quoll recover`, or null. That command can lose writes, so it is
 * suggested only if no server serves, and the voters with intact data may be too few.
 */
export function recoveryAdvice(poll: EnsemblePoll): string | null {
  const { members, quorum } = poll;
  if (members.some(isActive) || lateRollbackAdvice(poll) !== null) return null;
  // Such a server can still save writes that a recovery would lose.
  if (members.some((member) => hasAny(member, ['data-directory-lost']))) return null;
  const isQuorum = (isCounted: (member?: PolledMember) => boolean): boolean => {
    if (quorum === null) return false;
    const ids = quorum.voters.map(({ id }) => id);
    const counted = ids.filter((id) => isCounted(members.find((one) => one.id === id)));
    return canServe(quorum, counted);
  };
  if (quorum !== null && !isQuorum((member) => member === undefined || !hasAny(member, LOST)))
    return `${stoppedVoterAdvice(poll)}Too many voters report lost or corrupt data. Unless their volumes can be brought back, ${COMMANDS}.`;
  if (members.some((member) => hasAny(member, PASSING))) return null;
  if (rejectionsOfQuorum(poll).length > 0) return null;
  if (isQuorum((member) => member?.service !== undefined && !hasAny(member, LOST))) return null;
  return `${stoppedVoterAdvice(poll)}Only if a majority of the voters has permanently lost its data, ${COMMANDS}.`;
}

/** A voter may exit after it has set its data aside, and then cannot report that copy. */
function stoppedVoterAdvice({ members, quorum }: EnsemblePoll): string {
  if (!members.some((member) => hasAny(member, ['rolled-back']))) return '';
  const stopped = (quorum?.voters ?? [])
    .filter(({ id }) => !members.some((one) => one.id === id && one.service !== undefined))
    .map(({ id }) => `server ${id}`);
  if (stopped.length === 0) return '';
  return (
    'After a rollback, a stopped voter may have the only copy of acknowledged writes, possibly in DATADIR/quoll/set-aside: ' +
    `before a recovery, start ${stopped.join(' and ')} and run "quoll status" again. `
  );
}

/** Ends the advice for a missing quorum with `recovery`, in place of the pointer to this verdict. */
export function withRecovery(advice: string, reason: string, recovery: string | null): string {
  if (!ADVISED.includes(reason)) return advice;
  const own = advice.replace(` ${RUN_STATUS}`, '');
  return recovery === null ? own : `${own} ${recovery}`;
}
