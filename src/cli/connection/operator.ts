import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandText } from '../../common/base/command-text.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { parseBoundedJson } from '../../common/base/json-size.ts';
import { printable } from '../../common/base/printable.ts';
import { encodeOperatorRequest } from '../../server/port/accept/operator-request.ts';
import type {
  OperatorCommand,
  OperatorCredential,
  OperatorReply,
  OperatorResults,
  OperatorStatus,
} from '../../server/runtime/operator/messages.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import type { Stdio } from '../stdio.ts';
import type { Terminal } from '../terminal.ts';
import { askWord } from './ask-word.ts';
import { TLS_OPTIONS } from './missing-option.ts';
import { addressesOf, parseServer } from './server-address.ts';
import type { Target } from './target.ts';

const POLL_MS = 200;
/** A server that restarts in place closes its connections, but not for longer than this. */
const SILENCE_MS_MAX = 15_000;
/** The server first asks its peers and its archive, each of which may be slow or silent. */
const COMPARING: readonly string[] = [
  'plan-recovery',
  'recover',
  'resolve',
  'check-hand-back',
  'hand-back',
];
const COMPARING_MS_MAX = 30_000;

/** The requests that change something, each with the command that shows its outcome. */
const OUTCOME_CHECKS: Partial<Record<OperatorCommand['command'], string>> = {
  shed: 'sessions',
  'end-session': 'sessions',
  'begin-archive': 'status',
  'transfer-leadership': 'status',
  'hand-back': 'status',
  'cancel-hand-back': 'status',
  recover: 'status',
  resolve: 'status',
};

/** The server could not be reached, or closed the connection without an answer. */
export class NoAnswerError extends CommandError {
  override readonly code = 'unreachable';
}

/** Sends the requests that need no session to one server. */
export class OperatorClient {
  readonly server: string;
  private readonly network: Target['network'];
  private readonly credentials: readonly OperatorCredential[];

  constructor({ server, token, network, authentication }: Target) {
    this.server = addressesOf(server)[0] as string;
    this.network = network;
    const given = (authentication.auth ?? []).map(({ scheme, auth }) => ({
      scheme,
      auth: Buffer.from(auth).toString(),
    }));
    this.credentials = token === null ? given : [{ scheme: 'local', auth: token }];
  }

  async send<C extends OperatorCommand>(command: C): Promise<OperatorResults[C['command']]> {
    const { server, network, credentials } = this;
    const request = encodeOperatorRequest(JSON.stringify({ ...command, credentials }));
    const timeoutMs = COMPARING.includes(command.command) ? COMPARING_MS_MAX : undefined;
    const check = OUTCOME_CHECKS[command.command];
    const doubt = check
      ? `. It may have carried out the request; check with "${commandText`quoll ${check}`}"`
      : '';
    const text = await askWord(network, parseServer(server), request, timeoutMs).catch(
      (error: unknown) => {
        // The errors of connecting have a code, and a timeout has none.
        const isUnsent = 'code' in errorOf(error);
        throw new NoAnswerError(`${server}: ${errorOf(error).message}${isUnsent ? '' : doubt}`);
      },
    );
    let reply: OperatorReply<OperatorResults[C['command']]>;
    try {
      reply = Object(parseBoundedJson(text));
    } catch {
      throw new NoAnswerError(
        `${server} gave no answer: it needs TLS (${TLS_OPTIONS}), or is not Quoll, or the connection was lost${doubt}`,
      );
    }
    if ('result' in reply) return reply.result;
    throw new CommandError(`${server}: ${printable(String(reply.error))}`);
  }

  /** Polls until `isDone`, or for `timeoutMs`. Returns the last status. */
  async until(
    isDone: (status: OperatorStatus) => boolean,
    timeoutMs: number,
  ): Promise<OperatorStatus> {
    const startedMs = performance.now();
    for (let heardMs = startedMs; ; await sleep(POLL_MS)) {
      try {
        const status = await this.send({ command: 'status' });
        heardMs = performance.now();
        if (isDone(status) || heardMs - startedMs > timeoutMs) return status;
      } catch (error) {
        const isOverdue = performance.now() - heardMs > SILENCE_MS_MAX;
        if (!(error instanceof NoAnswerError) || isOverdue) throw error;
      }
    }
  }
}

/** Throws unless the user types "yes". */
export async function confirm(
  question: string,
  terminal: Terminal,
  stdin: Stdio['stdin'],
): Promise<void> {
  terminal.err(`${question} Type "yes" to continue: `);
  const lines = createInterface({ input: stdin, terminal: false });
  // The shell keeps its input for commands, so a read fails there.
  const line = await lines[Symbol.asyncIterator]()
    .next()
    .catch(() => null);
  lines.close();
  const answer = line?.value;
  if (answer === undefined) {
    terminal.err('\n');
    if (line === null) throw new InvocationError('cannot read an answer here; pass --yes');
    throw new InvocationError('no answer on standard input; pass --yes, or use "kubectl exec -it"');
  }
  if (answer.trim().toLowerCase() !== 'yes')
    throw new CommandError('cancelled; nothing changed', { code: 'cancelled' });
}
