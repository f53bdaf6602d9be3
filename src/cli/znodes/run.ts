import type { Command } from 'commander';
import { GUARDED } from '../../client/call-errors.ts';
import type { Client } from '../../client/client.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { printable } from '../../common/base/printable.ts';
import { Err } from '../../common/protocol/constants.ts';
import { ERR_GUARDED } from '../../common/protocol/exact.ts';
import { hasCode, SubtreeError } from '../../common/subtree/errors.ts';
import type { CommandContext } from '../command.ts';
import { ConnectError } from '../connection/connect-once.ts';
import { Logins } from '../connection/logins.ts';
import { addConnectionOptions } from '../connection/options.ts';
import { serversOption } from '../connection/servers.ts';
import { hasOption } from '../defaults/options.ts';
import { CommandError, ExitCode, explain } from '../exit-code.ts';
import { StandardOutput, type Stdio } from '../stdio.ts';
import { printFailure, printWarning, type Terminal } from '../terminal.ts';
import { CommandSessions, parseLocation, type SessionArguments } from './sessions.ts';
import { TypedCommand } from './typed-command.ts';

/** The commands whose arguments are znode paths, for completion. */
export const ZNODE_COMMANDS: WeakSet<Command> = new WeakSet();

/** What a one-shot znode command works with. */
export interface Run {
  readonly sessions: CommandSessions;
  readonly operands: readonly string[];
  readonly typed: TypedCommand;
  readonly json: boolean;
  readonly stdin: Stdio['stdin'];
  readonly output: StandardOutput;
  readonly terminal: Terminal;
  /** Reports an error and sets the exit code, without ending the command. */
  readonly fail: (error: Error) => void;
  readonly setExitCode: (code: number) => void;
}

/** The run of a command whose first argument is a path on `--server`. */
export interface ZnodeRun extends Run {
  readonly zk: Client;
  readonly path: string;
  /** The arguments after the path. */
  readonly operands: readonly string[];
}

const WITHOUT_JSON = ['dump', 'edit', 'lock'];
const WITH_ONE_LOCATION = ['dump', 'load'];
const FAILURES = [ZooKeeperError, ConnectError, SubtreeError, CommandError];
const DENIALS = ['noAuth', 'sessionClosedRequireSaslAuth'] as const;

const EXPLANATIONS = new Map<number, string>([
  [Err.noNode, 'the znode does not exist'],
  [Err.nodeExists, 'use quoll set to change its data'],
  [Err.notEmpty, 'the znode has children; use --recursive to delete them too'],
  [Err.badVersion, 'its data version differs from --if-version'],
  [Err.noAuth, 'the ACL or the tenant policy denies it'],
]);

function describe(error: Error): string {
  if (!(error instanceof ZooKeeperError)) return printable(error.message);
  // The client's own timeouts have a note. The server answers with one only for a guard.
  const { code } = error;
  const advice = code === ERR_GUARDED ? GUARDED : EXPLANATIONS.get(code);
  const hasNote = error.note !== undefined || error.isOutcomeUnknown;
  return printable(advice === undefined || hasNote ? error.message : `${error.message}; ${advice}`);
}

function credentialsHint(error: Error, logins: Logins): string {
  const advice = lacksLogin(error) ? logins.advice() : null;
  return advice === null ? '' : ` (${advice})`;
}

function lacksLogin(error: unknown): boolean {
  if (error instanceof CommandError) return lacksLogin(error.cause);
  if (error instanceof ZooKeeperError) return DENIALS.some((name) => Err[name] === error.code);
  return hasCode(error, ...DENIALS);
}

/** The hosts of the source and the destination, as `Logins` takes them. */
function hostsOf(command: Command): (string | undefined | null)[] {
  const at = command.name() === 'load' ? 1 : 0;
  const count = hasOption(command, 'toAuth')
    ? 2
    : Number(WITH_ONE_LOCATION.includes(command.name()));
  return command.args
    .slice(at, at + count)
    .map(parseLocation)
    .map((one) => (one === null ? null : one.servers));
}

/** Adds the common options, and runs `action` with sessions that open on demand. */
export function sessionsAction<A>(
  command: Command,
  { terminal, setExitCode, stdio = process, session }: CommandContext,
  action: (run: Run, args: A) => Promise<void>,
  failureCode: number = ExitCode.unexpected,
): void {
  ZNODE_COMMANDS.add(command);
  if (session === undefined) addConnectionOptions(command.addOption(serversOption()));
  if (!WITHOUT_JSON.includes(command.name())) command.option('--json', 'print JSON');
  const typed = new TypedCommand(command, session !== undefined);
  command.action(async () => {
    const args = command.opts<A & SessionArguments & { json?: boolean }>();
    const { json = false } = args;
    const output = new StandardOutput(stdio.stdout);
    const logins = new Logins(command, hostsOf(command));
    const sessions = new CommandSessions(args, session, terminal, logins);
    const fail = (error: Error): void => {
      printFailure(terminal, describe(error) + credentialsHint(error, logins), error);
      setExitCode(failureCode);
    };
    const streams = { stdin: stdio.stdin, output, terminal };
    try {
      await action(
        { sessions, operands: command.args, typed, json, ...streams, fail, setExitCode },
        args,
      ).finally(() => sessions.close());
      await output.flush();
    } catch (error) {
      if (FAILURES.some((kind) => error instanceof kind)) return fail(error as Error);
      if (failureCode === ExitCode.unexpected) throw error;
      // For this command, the usual exit code of an unexpected error is a result.
      printFailure(terminal, explain(error).message, error);
      setExitCode(failureCode);
    }
  });
}

/** Like `sessionsAction`, with the session for `--server` open. */
export function znodeAction<A>(
  command: Command,
  context: CommandContext,
  action: (run: ZnodeRun, args: A) => Promise<void>,
): void {
  sessionsAction<A>(command, context, async (run, args) => {
    const [given = '/', ...operands] = run.operands;
    const isWrite = ['create', 'set', 'rm', 'acl', 'edit'].includes(command.name());
    const path = isWrite ? given : withoutTrailingSlash(given);
    await action({ ...run, zk: await run.sessions.client(), path, operands }, args);
  });
}

export function warner({ terminal }: Run): (note: string) => void {
  return (note) => printWarning(terminal, printable(note));
}

/** Only for reads: in `rm -r /app/$name` a trailing slash means an unset variable. */
export function withoutTrailingSlash(path: string): string {
  return path.replace(/([^/])\/$/, '$1');
}
