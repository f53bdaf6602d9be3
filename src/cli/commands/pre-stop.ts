import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { integerParser } from '../connection/servers.ts';
import { InvocationError } from '../exit-code.ts';
import { type PodName, PodObserver } from '../kubernetes/observe.ts';
import { StopPlan } from '../kubernetes/stop-plan.ts';

const HELP = `
The preStop hook of the Helm chart. It returns when the other voters can do without this pod, or
when the whole ensemble is stopping. Pods that are deleted together return one at a time.

It takes the pod's name from QUOLL_POD_NAME. Server ids must be the pods' ordinals plus one, and
the headless Service must have the StatefulSet's name with "-headless". The service account needs
"get" on the StatefulSet, its pods and the namespace.

Exit codes: 0 the pod may stop, 1 failed, 2 invalid arguments.`;

export function registerPreStop(program: Command, { terminal }: CommandContext): void {
  program
    .command('pre-stop')
    .description('wait until a deleted Kubernetes pod can stop without a loss of quorum')
    .option('--http-port <port>', "the server's HTTP port", integerParser(1), 8080)
    .option('--log <file>', 'append messages to this file; Kubernetes discards the output of hooks')
    .addHelpText('after', HELP)
    .action(async ({ httpPort, log }: { httpPort: number; log?: string }) => {
      await waitForTurn(podName(process.env.QUOLL_POD_NAME ?? ''), httpPort, (fields) => {
        const line = `${JSON.stringify({ time: new Date().toISOString(), ...fields })}\n`;
        try {
          if (log !== undefined) return appendFileSync(log, line);
        } catch {
          // Kubernetes stops the pod as soon as its hook fails.
        }
        terminal.err(line);
      });
    });
}

function podName(name: string): PodName {
  const [, set, ordinal] = /^([a-z0-9-]+)-(\d{1,4})$/.exec(name) ?? [];
  if (set !== undefined) return { set, ordinal: Number(ordinal) };
  throw new InvocationError('set QUOLL_POD_NAME to the name of a StatefulSet pod, such as quoll-0');
}

async function waitForTurn(pod: PodName, port: number, log: (fields: object) => void) {
  const observer = new PodObserver(pod, port);
  const plan = new StopPlan(pod.ordinal);
  let logged = '';
  for (;;) {
    const { stop, reason } = plan.next(await observer.observe());
    const fields = { reason, apiError: observer.apiError ?? undefined };
    if (stop) return log({ level: 'info', msg: 'the preStop hook lets the pod stop', ...fields });
    if (logged !== JSON.stringify(fields)) {
      log({ level: 'info', msg: 'the preStop hook is waiting', ...fields });
      logged = JSON.stringify(fields);
    }
    await sleep(1_000);
  }
}
