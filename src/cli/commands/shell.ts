import type { Command } from 'commander';
import { parseConnectString } from '../../client/connect-string.ts';
import { commandText } from '../../common/base/command-text.ts';
import type { CommandContext } from '../command.ts';
import { connectOnce } from '../connection/connect-once.ts';
import { Logins } from '../connection/logins.ts';
import { addConnectionOptions, type ConnectionArguments } from '../connection/options.ts';
import { maxRequestOption, REPLY_BYTES_MAX, serversOption } from '../connection/servers.ts';
import { durationOption } from '../durations.ts';
import { ExitCode } from '../exit-code.ts';
import { interruption } from '../interruption.ts';
import { runInteractive } from '../shell/interactive.ts';
import { loadShellSettings, type ShellSettings } from '../shell/java-settings.ts';
import { runOneShot } from '../shell/one-shots.ts';
import { scriptLines } from '../shell/script.ts';
import { Shell } from '../shell/shell.ts';
import { statusHost } from '../status/host.ts';
import { probe } from '../status/probe.ts';
import { StandardOutput } from '../stdio.ts';

const HELP = `
Also accepts zkCli's -server, -timeout, -waitforconnection and -client-configuration.

Examples:
  quoll shell --server zk1:2181               interactive; type help for the commands
  quoll shell --server zk1:2181 ls -R /app    one command, after all options
  quoll shell --fail-fast < setup.zk          a script

The exit code is that of the last command: 0 success, 1 failed, 127 unknown command.
Invalid options exit with 2.`;

interface ShellArguments extends ConnectionArguments {
  readonly server: string;
  readonly timeout: number;
  readonly maxRequestBytes: number;
  readonly readOnly?: boolean;
  readonly wait?: boolean;
  readonly failFast?: boolean;
  readonly clientConfiguration?: string;
}

export function registerShell(program: Command, context: CommandContext): void {
  const command = program
    .command('shell [command...]')
    .description('run zkCli commands, interactively or from a script')
    .addOption(serversOption())
    .addOption(
      durationOption('--timeout', 'session timeout', { bare: 'ms', min: 1, initial: 30_000 }),
    )
    .option('--wait', 'retry the connection for up to --timeout')
    .option('-r, --read-only', 'also accept a server that is in read-only mode')
    .option('--fail-fast', 'stop a script at the first failed command')
    .option('--client-configuration <file>', "settings in a Java client's properties file")
    .addOption(maxRequestOption());
  addConnectionOptions(command)
    .addHelpText('after', HELP)
    .action(async (words: string[], args: ShellArguments) => {
      const settings = await loadShellSettings(args, args.clientConfiguration, context.terminal);
      const { juteMaxbuffer = 0 } = settings;
      const logins = new Logins(command, []);
      // Java applies its limit only to replies, so a small value must not restrict requests.
      const isDefault = command.getOptionValueSource('maxRequestBytes') !== 'cli';
      const maxRequestBytes = Math.max(args.maxRequestBytes, isDefault ? juteMaxbuffer : 0);
      context.setExitCode(
        await runShell(words, { ...args, maxRequestBytes }, logins, settings, context),
      );
    });
}

function createShell(
  args: ShellArguments,
  logins: Logins,
  settings: ShellSettings,
  { terminal, stdio = process }: CommandContext,
  output: StandardOutput,
): Shell {
  const options = {
    sessionTimeoutMs: args.timeout,
    connectTimeoutMs: args.timeout,
    readOnly: args.readOnly ?? false,
    terminal,
    retry: args.wait ?? false,
    maxRequestBytes: args.maxRequestBytes,
    maxFrameBytes: REPLY_BYTES_MAX,
  };
  let { connection } = settings;
  return new Shell(args.server, {
    output,
    terminal,
    connect: async (servers) => {
      connection = logins.isForeign(servers)
        ? await settings.foreignConnection(logins.of(servers))
        : settings.connection;
      return connectOnce(servers, connection, options);
    },
    loginAdvice: (servers) =>
      logins.isForeign(servers) && (settings.hasJavaCredentials || logins.of(servers).isWithheld)
        ? `${servers} got none of the credentials that are meant for ${args.server}; log in with addauth, or start another shell with ${commandText`--server ${servers}`}`
        : null,
    enforcesQuota: async (server) => {
      const [peer] = parseConnectString(server).hosts;
      return peer && (await probe(statusHost(connection), peer)).health?.enforcesQuota;
    },
    runOneShot: (line, session) =>
      runOneShot(
        line,
        { terminal, stdout: stdio.stdout, session },
        { maxRequestBytes: args.maxRequestBytes, home: logins.home },
      ),
  });
}

async function runShell(
  words: readonly string[],
  args: ShellArguments,
  logins: Logins,
  settings: ShellSettings,
  context: CommandContext,
): Promise<number> {
  const { stdio = process } = context;
  const output = new StandardOutput(stdio.stdout);
  const shell = createShell(args, logins, settings, context, output);
  const isInteractive = stdio.stdin.isTTY && output.isTerminal;
  output.line(`Connecting to ${args.server}`);
  if (words.length === 0) {
    // Scripts filter zkCli's greeting by its text or its length.
    output.line(
      isInteractive
        ? 'Type help for the commands. Tab completes, and Ctrl-D exits.'
        : 'Welcome to ZooKeeper!\nJLine support is disabled',
    );
  }
  try {
    await shell.run(['connect']);
    if (shell.zk === null) return shell.exitCode;
    if (words.length > 0) await shell.run(words);
    else if (isInteractive) {
      await runInteractive(shell, stdio);
      // The user has gone on after any interruption.
      interruption.signal = null;
    } else {
      // Twice the request size leaves space for base64.
      for await (const line of scriptLines(stdio.stdin, 2 * args.maxRequestBytes)) {
        await shell.runLine(line);
        // Even if this line has completed, the rest of the script has not run.
        if (interruption.signal !== null) return shell.exitCode || ExitCode.unexpected;
        if (shell.hasQuit || (args.failFast && shell.exitCode !== ExitCode.ok)) break;
      }
    }
    return shell.exitCode;
  } finally {
    await shell.close();
  }
}
