import { healthReportOf } from '../../admin/four-letter/health.ts';
import { membersText } from '../../admin/four-letter/members.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import type { LeaderTransfer } from '../../cluster/leadership/transfer.ts';
import { CommandRefusedError, type OperatorTable } from './dispatcher.ts';

const NOT_A_MEMBER = 'this server is standalone, a dynamic observer, or restarting';
const NO_ARCHIVE = 'this server has no quoll.archive.url, is a dynamic observer, or is starting';
const NOT_MISSING = 'this server does not report a missing archive; see "quoll status"';

/**
 * The operator's commands that concern the server itself. `currentTransfer` returns null unless it
 * runs as a member of an ensemble.
 */
export function serverCommands(
  status: ProcessStatus,
  currentTransfer: () => Pick<LeaderTransfer, 'run'> | null,
): Pick<OperatorTable, 'health' | 'transfer-leadership' | 'begin-archive'> {
  return {
    // What `quoll status` needs, whatever the whitelists of four-letter words say.
    health: {
      audit: null,
      async run() {
        // Only this server accepts the local token, so it asks its peers for the caller.
        const peers = status.phase === 'running' ? status.clients?.peerStatusPoll : null;
        const members = (await peers?.poll('members'))?.members ?? [];
        return { hlth: healthReportOf(status), mbrs: membersText(status), members };
      },
    },
    'transfer-leadership': {
      audit: 'transferLeadership',
      async run({ to = null }) {
        if (to !== null && (typeof to !== 'number' || to !== (to | 0)))
          throw new CommandRefusedError('the server id must be a whole number');
        const result = (await currentTransfer()?.run(to)) ?? NOT_A_MEMBER;
        if (typeof result === 'string') throw new CommandRefusedError(result);
        return result;
      },
    },
    'begin-archive': {
      audit: 'beginArchive',
      async run() {
        const { archive } = status;
        if (archive === null) throw new CommandRefusedError(NO_ARCHIVE);
        if (!archive.isMissing) throw new CommandRefusedError(NOT_MISSING);
        return { url: archive.begin() };
      },
    },
  };
}
