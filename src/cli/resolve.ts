import { CommandError } from './exit-code.ts';
import { confirm, NoAnswerError, type OperatorClient } from './operator.ts';
import type { Stdio } from './stdio.ts';
import type { Terminal } from './terminal.ts';

const RESOLVED_WAIT_MS = 15_000;

export interface ResolveArguments {
  readonly keep: 'old' | 'new';
  readonly yes?: boolean;
}

/** Chooses between an ensemble and its successor, through a server that the latter lists. */
export async function resolveConflict(
  { keep, yes }: ResolveArguments,
  client: OperatorClient,
  terminal: Terminal,
  stdin: Stdio['stdin'],
): Promise<void> {
  const { serverId, conflict } = await client.send({ command: 'status' });
  if (conflict === null) throw new CommandError(`${client.server} knows of no second ensemble`);
  const loser = keep === 'old' ? 'new' : 'old';
  terminal.out(
    `Server ${Number(serverId)} belongs to the ${conflict.side === 'old' ? 'old' : 'new'} ensemble.\n` +
      `The servers of the ${loser} ensemble will set their data aside and join the ${keep} one.\n` +
      `Writes that only the ${loser} ensemble has will no longer be served.\n`,
  );
  if (!yes) await confirm(`Keep the ${keep} ensemble?`, terminal, stdin);
  await client.send({ command: 'resolve', keep }).catch((error: unknown) => {
    // A server that gives way may close the connection first. Its status tells.
    if (!(error instanceof NoAnswerError)) throw error;
  });
  const status = await client.until((now) => now.conflict === null, RESOLVED_WAIT_MS);
  if (status.conflict !== null)
    throw new CommandError('the conflict persists; check the logs of the servers, and retry');
  terminal.out(
    `Kept the ${keep} ensemble. Check with "quoll status". Stop any server of the ${loser} ensemble that is a dynamic observer or runs an earlier version.\n`,
  );
}
