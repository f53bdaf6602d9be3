import { CommandKind } from '../core/state/command.ts';
import type { Membership } from '../core/state/membership.ts';
import type { Model } from '../core/state/model.test-helper.ts';
import type { ModelOutcome } from '../core/state/model-parts.test-helper.ts';
import { commandsOf, type LoggedCommand } from './commands.ts';
import type { DecidedEntry } from './decided.ts';
import { EnsembleModel } from './ensemble-model.ts';
import type { Call, ClientHistory } from './history.ts';
import { lateValues, moveModelNearWraps } from './near-wraps.ts';

/** A decided command, and its outcome in the reference model. */
export interface AppliedCommand extends LoggedCommand {
  /** For an opening, the id that the session got, and not the provisional one in the log. */
  readonly session: bigint;
  readonly outcome: ModelOutcome;
  /** The membership after the command. */
  readonly members: Membership | null;
}

/** The checkers' input: the clients' history and the decided log. */
export interface Evidence {
  readonly history: ClientHistory;
  readonly log: readonly AppliedCommand[];
}

/** Replays the log on the model, and calls `show` at the start and after each command. */
export function replayed(
  entries: readonly DecidedEntry[],
  show: (model: Model) => void,
  nearWraps = false,
  ageBits = 0,
): AppliedCommand[] {
  const model = new EnsembleModel();
  if (nearWraps) moveModelNearWraps(model);
  show(model);
  let isYoung = ageBits > 0;
  return entries.flatMap(commandsOf).map((command) => {
    if (isYoung && command.slot > entries.length) {
      // This is the first command after the slots that `ageDisks` has skipped.
      isYoung = false;
      moveModelNearWraps(model, lateValues(ageBits));
      show(model);
    }
    const outcome = model.apply(command);
    show(model);
    return { outcome, members: model.members, ...command, session: sessionOf(command, outcome) };
  });
}

/** A new session keeps the top byte of its provisional id, followed by the zxid. */
function sessionOf({ kind, session }: LoggedCommand, { zxid }: ModelOutcome): bigint {
  return kind === CommandKind.openSession ? ((session >> 56n) << 56n) | BigInt(zxid) : session;
}

/** Names one request of one client: an xid is never used twice in a session. */
export function callKey(call: { session: bigint; xid: number }): string {
  return `${call.session}:${call.xid}`;
}

export function describe(call: Call): string {
  const { xid, client, opcode, zxid, err } = call;
  const result = err === 0 ? '' : `, error ${err}`;
  return `xid ${xid} of ${client} (operation ${opcode}, zxid ${zxid}${result})`;
}
