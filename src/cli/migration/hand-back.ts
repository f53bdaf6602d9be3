import { setTimeout as sleep } from 'node:timers/promises';
import { printable } from '../../common/base/printable.ts';
import type { Readiness, RunProgress } from '../../server/runtime/hand-back/messages.ts';
import { confirm, NoAnswerError, type OperatorClient } from '../connection/operator.ts';
import { CommandError, ExitCode } from '../exit-code.ts';
import { reportingPartialEffect } from '../partial-effect.ts';
import type { Stdio } from '../stdio.ts';
import { printJson, printWarning, type Terminal } from '../terminal.ts';
import { exportWarnings } from './export-warnings.ts';
import {
  BY_HAND,
  readinessFields,
  readinessText,
  resultFields,
  resultText,
  stuckText,
} from './hand-back-text.ts';

const NOT_READY = 4;
const POLL_MS = 25;
/** A server closes its connections when it stops its replica, and may be busy with its export. */
const SILENCE_MS_MAX = 15_000;
/** A server whose disk hangs still answers, so only its step shows that the others wait for it. */
const SHOW_STEPS_EVERY_MS = 10_000;
const GOES_ON =
  'the members go on without this command; to see the result, run "quoll hand-back --finish"';

export interface HandBackArguments {
  readonly dryRun?: boolean;
  readonly down?: readonly number[];
  readonly dropPolicy?: boolean;
  readonly finish?: boolean;
  readonly cancel?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

type Client = Pick<OperatorClient, 'send' | 'server'>;

/** Returns the exit code. Throws if the run is refused, abandoned or stuck. */
export async function handBack(
  args: HandBackArguments,
  client: Client,
  output: Terminal,
  stdin: Stdio['stdin'],
): Promise<number> {
  if (args.finish || args.cancel) return resume(args, client, output);
  const { down = [], dropPolicy = false, dryRun, yes, json } = args;
  const readiness = await client.send({ command: 'check-hand-back', down, dropPolicy });
  const isLast = dryRun || !readiness.isReady;
  // With --json, the operator still sees the check before confirming.
  if (json && isLast) printJson(output, readinessFields(readiness));
  else (json ? output.err : output.out)(readinessText(readiness));
  const warnings = exportWarnings({ ...readiness.survey, requiredFlags: [], isCorrupt: false });
  for (const warning of warnings) printWarning(output, printable(warning));
  if (isLast) return readiness.isReady ? ExitCode.ok : NOT_READY;
  if (!yes) await confirm('Stop Quoll, and hand the data back to ZooKeeper?', output, stdin);
  const confirmed = readiness.configurationId;
  const progress = await reportingPartialEffect(output, async (begin) => {
    begin(GOES_ON);
    const request = { command: 'hand-back', down, dropPolicy, confirmed } as const;
    const first = await client.send(request).catch((error: unknown) => {
      if (!(error instanceof NoAnswerError)) begin(null);
      throw error;
    });
    return follow(client, first, output);
  });
  if (!json) output.out('\n');
  return report(args, client, progress, readiness, output);
}

async function resume(args: HandBackArguments, client: Client, output: Terminal): Promise<number> {
  const command = args.cancel ? 'cancel-hand-back' : 'hand-back-progress';
  const first = await client.send({ command }).catch(adviseOnSilence);
  return report(args, client, await follow(client, first, output), null, output);
}

/** Polls until the run has ended, or cannot end without a participant that is unreachable. */
async function follow(
  client: Client,
  first: RunProgress | null,
  output: Terminal,
): Promise<RunProgress | null> {
  let progress = first;
  let heardAtMs = performance.now();
  let shownAtMs = heardAtMs;
  while (progress !== null && outcomeOf(progress) === 'running') {
    if (heardAtMs - shownAtMs >= SHOW_STEPS_EVERY_MS) {
      shownAtMs = heardAtMs;
      output.err(
        `Still waiting. If a server stays behind, check its disk.\n${resultText(progress, null)}`,
      );
    }
    await sleep(POLL_MS);
    try {
      progress = await client.send({ command: 'hand-back-progress' });
      heardAtMs = performance.now();
    } catch (error) {
      const isOverdue = performance.now() - heardAtMs > SILENCE_MS_MAX;
      if (isOverdue || !(error instanceof NoAnswerError)) adviseOnSilence(error);
    }
  }
  return progress;
}

function outcomeOf(progress: RunProgress): 'running' | 'abandoned' | 'finished' | 'stuck' {
  const { serverId, participants, reports, unreachable } = progress;
  const step = reports.find((one) => one.serverId === serverId)?.step;
  if (step === 'abandoned') return step;
  const finished = reports.filter((one) => one.step === 'finished').length;
  if (finished === participants.length) return 'finished';
  // A participant that has not committed abandons the run by itself.
  const isWaiting =
    step === 'committed' ||
    (step === 'finished' && finished + unreachable.length === participants.length);
  return isWaiting && unreachable.length > 0 ? 'stuck' : 'running';
}

function report(
  { cancel, json }: HandBackArguments,
  { server }: Client,
  progress: RunProgress | null,
  readiness: Readiness | null,
  output: Terminal,
): number {
  if (progress === null) {
    const text = `${server} takes part in no hand-back`;
    if (!cancel) throw new CommandError(`${text}; "quoll status" shows the servers that do`);
    if (json) printJson(output, { outcome: 'none' });
    else output.out(`${text}.\n`);
    return ExitCode.ok;
  }
  const outcome = outcomeOf(progress);
  if (json) printJson(output, { outcome, ...resultFields(progress, readiness) });
  if (outcome === 'abandoned') {
    const reason = printable(progress.reports[0]?.failure ?? 'no reason is known');
    if (!cancel) throw new CommandError(`abandoned, and Quoll serves again: ${reason}`);
    if (!json) output.out(`The hand-back is abandoned, and Quoll serves again: ${reason}.\n`);
    return ExitCode.ok;
  }
  if (!json) output.out(resultText(progress, readiness));
  if (outcome === 'stuck') throw new CommandError(stuckText(progress));
  if (cancel) throw new CommandError('too late to cancel: every participant had committed');
  if (progress.reports.some(({ failure }) => failure !== null))
    throw new CommandError('not every export could be installed; run the commands above');
  // A server without a fence would let a script start ZooKeeper on no data.
  return progress.reports.every(({ result }) => result?.isInstalled) ? ExitCode.ok : NOT_READY;
}

function adviseOnSilence(error: unknown): never {
  if (!(error instanceof NoAnswerError)) throw error;
  throw new NoAnswerError(
    `${error.message}. If its log ends with "hand-back: complete", every participant has finished. Otherwise start it again, or run the command on another participant. ${BY_HAND}`,
  );
}
