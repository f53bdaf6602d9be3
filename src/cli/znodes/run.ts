import type { Command } from 'commander';
import { JUTE_MAXBUFFER_DEFAULT } from '../../base/limits.ts';
import { printable } from '../../base/printable.ts';
import type { Client } from '../../client/client.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { Err } from '../../protocol/constants.ts';
import type { CommandContext } from '../command.ts';
import { ConnectError, connectOnce } from '../connect-once.ts';
import { loadConnection } from '../connection/load.ts';
import { addConnectionOptions, type ConnectionArguments } from '../connection/options.ts';
import { REPLY_BYTES_MAX, serversOption } from '../connection/servers.ts';
import { ExitCode } from '../exit-code.ts';
import { Output, type Stdio } from '../stdio.ts';
import { printFailure, type Terminal } from '../terminal.ts';

interface CommonArguments extends ConnectionArguments {
  readonly server: string;
  readonly json?: boolean;
  readonly maxRequestBytes?: number;
}

/** What a one-shot znode command works with. */
export interface ZnodeRun {
  readonly zk: Client;
  readonly path: string;
  /** The arguments after the path. */
  readonly operands: readonly string[];
  readonly json: boolean;
  readonly stdin: Stdio['stdin'];
  readonly output: Output;
  readonly terminal: Terminal;
  /** Reports an error and sets the exit code, without ending the command. */
  readonly fail: (error: ZooKeeperError) => void;
}

const EXPLANATIONS = new Map<number, string>([
  [Err.noNode, 'the znode does not exist'],
  [Err.nodeExists, 'use quoll set to change its data'],
  [Err.notEmpty, 'the znode has children; use --recursive to delete them too'],
  [Err.badVersion, 'its data version differs from --if-version'],
  [Err.noAuth, 'the ACL denies it; see the connection options in --help'],
]);

function describe(error: Error): string {
  const advice = error instanceof ZooKeeperError ? EXPLANATIONS.get(error.code) : undefined;
  const hasNote = error.message.includes('; ');
  return printable(advice === undefined || hasNote ? error.message : `${error.message}; ${advice}`);
}

/** Adds the common options, and runs `action` in a session of its own. */
export function znodeAction<A>(
  command: Command,
  { terminal, setExitCode, stdio = process }: CommandContext,
  action: (run: ZnodeRun, args: A) => Promise<void>,
): void {
  const fail = (error: Error): void => {
    printFailure(terminal, describe(error));
    setExitCode(ExitCode.unexpected);
  };
  command.helpGroup('Znode commands:').addOption(serversOption()).option('--json', 'print JSON');
  addConnectionOptions(command).action(async () => {
    const args = command.opts<A & CommonArguments>();
    const { server, json = false, maxRequestBytes = JUTE_MAXBUFFER_DEFAULT } = args;
    const [given = '/', ...operands] = command.args;
    // In `rm -r /app/$name` a trailing slash means an unset variable, so writes keep it.
    const isWrite = ['create', 'set', 'rm'].includes(command.name());
    const path = isWrite ? given : given.replace(/([^/])\/$/, '$1');
    const output = new Output(stdio.stdout);
    const options = { maxRequestBytes, maxFrameBytes: REPLY_BYTES_MAX };
    let zk: Client | undefined;
    try {
      zk = await connectOnce(server, await loadConnection(args), options);
      await action({ zk, path, operands, json, stdin: stdio.stdin, output, terminal, fail }, args);
    } catch (error) {
      if (!(error instanceof ZooKeeperError || error instanceof ConnectError)) throw error;
      fail(error);
    } finally {
      await zk?.close();
    }
    await output.flush();
  });
}
