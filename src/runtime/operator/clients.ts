import type { Activity } from '../../admin/activity/activity.ts';
import { summarize } from '../../admin/activity/report.ts';
import type { ProcessStatus } from '../../admin/process-status.ts';
import { type OperatorTable, Refusal } from './dispatcher.ts';
import { SESSION_ID, TOP_ROWS_MAX } from './messages.ts';

/** The operator's commands that show and end the ensemble's clients. */
export function clientCommands(
  status: ProcessStatus,
): Pick<OperatorTable, 'top' | 'sessions' | 'end-session'> {
  const activity = (): Activity => {
    if (status.clients === null) throw new Refusal('the server is not serving; see "quoll status"');
    if (status.clients.activity.isDynamicObserver)
      throw new Refusal('a dynamic observer knows only its own clients; run this on a member');
    return status.clients.activity;
  };
  return {
    top: {
      audit: null,
      run: async () => summarize(await activity().load(), TOP_ROWS_MAX),
    },
    sessions: {
      audit: null,
      run: async ({ match = '' }) => activity().sessions(String(match)),
    },
    'end-session': {
      audit: 'endSession',
      details: ({ id }) => ({ endedSession: String(id) }),
      async run({ id }) {
        if (typeof id !== 'string' || !SESSION_ID.test(id))
          throw new Refusal('expected a session id such as 0x1f');
        const halves = {
          high: Number(BigInt(id) >> 32n) | 0,
          low: Number(BigInt.asIntN(32, BigInt(id))),
        };
        const refusal = await activity().end(halves);
        if (refusal !== null) throw new Refusal(refusal);
        return { id };
      },
    },
  };
}
