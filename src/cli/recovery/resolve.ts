import type { Keep } from '../../server/cluster/lineage/sides.ts';
import type { OperatorStatus } from '../../server/runtime/operator/messages.ts';
import { confirm, NoAnswerError, type OperatorClient } from '../connection/operator.ts';
import { CommandError } from '../exit-code.ts';
import type { Stdio } from '../stdio.ts';
import type { Terminal } from '../terminal.ts';
import { rejoiningText } from './rejoining.ts';
import { sidesText, writesText } from './sides.ts';

const RESOLVED_WAIT_MS = 15_000;
/** By the side of the server: its own ensemble, and the other one. */
const SIDE_NAMES = {
  old: ['the old', 'the new'],
  new: ['the new', 'the old'],
  sibling: ['this', 'the other'],
} as const;

export interface ResolveArguments {
  readonly keep: Keep;
  readonly yes?: boolean;
}

/** Chooses between two related ensembles, after showing both. */
export async function resolveConflict(
  { keep, yes }: ResolveArguments,
  client: OperatorClient,
  terminal: Terminal,
  stdin: Stdio['stdin'],
): Promise<void> {
  const before = await client.send({ command: 'status', keep });
  const { serverId, conflict, sides, fingerprint } = before;
  if (conflict === null) throw new CommandError(`${client.server} knows of no second ensemble`);
  const [own, other] = SIDE_NAMES[conflict.side] ?? SIDE_NAMES.sibling;
  const keepsOwn = keep === 'this' || keep === conflict.side;
  const [winner, loser] = keepsOwn ? [own, other] : [other, own];
  if (sides.length > 0) terminal.out(`${sidesText(sides)}\n${writesText(sides)}`);
  terminal.out(`Server ${Number(serverId)} belongs to ${own} ensemble.\n`);
  terminal.out(
    keepsOwn && sides.length === 1
      ? `No server of ${loser} ensemble answers, so none will set its data aside.\n`
      : `The servers shown for ${loser} ensemble will set their data aside.\n` +
          `Writes that only ${loser} ensemble has will no longer be served.\n` +
          rejoiningText(before.rejoining, winner),
  );
  if (!yes) await confirm(`Keep ${winner} ensemble?`, terminal, stdin);
  await client
    .send({ command: 'resolve', keep, confirmed: fingerprint })
    .catch((error: unknown) => {
      // A server that gives way may close the connection first. Its status tells.
      if (!(error instanceof NoAnswerError)) throw error;
    });
  // An old server that was not shown leaves only an alert.
  const hasEnded = (now: OperatorStatus): boolean =>
    now.conflict === null || (conflict.code !== 'old-server' && now.conflict.code === 'old-server');
  // A server that fails to move its files restarts on them, and at first knows of no conflict.
  const isResolved = (now: OperatorStatus): boolean =>
    hasEnded(now) && (keepsOwn || now.clusterId !== before.clusterId);
  if (!isResolved(await client.until(isResolved, RESOLVED_WAIT_MS)))
    throw new CommandError('the conflict persists; check the logs of the servers, and retry');
  terminal.out(
    `Kept ${winner} ensemble. Check with "quoll status". Stop the dynamic observers of ${loser} ensemble. If another of its servers returns, run this command again.\n`,
  );
}
