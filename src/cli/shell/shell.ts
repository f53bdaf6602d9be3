import type { Client } from '../../client/client.ts';
import type { SessionState } from '../../client/core/deliveries.ts';
import { ZooKeeperError } from '../../client/errors.ts';
import { BUILT_AT, VERSION } from '../../common/base/build.ts';
import { Err } from '../../common/protocol/constants.ts';
import { withoutPasswords } from '../../common/subtree/digest.ts';
import { versionText } from '../../server/admin/status.ts';
import { nearest } from '../../server/config/suggest.ts';
import { CommandError, ExitCode } from '../exit-code.ts';
import { escapeForTerminal, type StandardOutput } from '../stdio.ts';
import type { Terminal } from '../terminal.ts';
import { CONFIG_COMMANDS } from './config-commands.ts';
import { failureText } from './errors.ts';
import { ONE_SHOT_NAMES, oneShotHelp } from './one-shots.ts';
import { QUOTA_COMMANDS } from './quota-commands.ts';
import { SESSION_COMMANDS } from './session-commands.ts';
import { parseWords, splitWords } from './syntax.ts';
import { eventText, ShellWatches } from './watches.ts';
import { ZNODE_COMMANDS } from './znode-commands.ts';

const COMMANDS = new Map(
  Object.entries({ ...ZNODE_COMMANDS, ...SESSION_COMMANDS, ...QUOTA_COMMANDS, ...CONFIG_COMMANDS }),
);
/** Commands of ZooKeeper 3.4 and 3.5. */
const ALIASES = new Map([
  ['rmr', ['deleteall']],
  ['ls2', ['ls', '-s']],
]);
const USAGES = [
  ...['connect host:port', 'exit ', 'history ', 'printwatches on|off', 'quit '],
  ...['redo cmdno', 'version '],
  ...[...COMMANDS].map(([name, { usage }]) => `${name} ${usage}`),
].sort();
const HELP = [
  'ZooKeeper -server host:port -client-configuration properties-file cmd args',
  ...USAGES,
].join('\n\t');
const COMMAND_NOT_FOUND = 127;
const HISTORY_SHOWN = 11;

export const COMMAND_NAMES: readonly string[] = [
  ...USAGES.map((usage) => usage.replace(/ .*/, '')),
  ...ONE_SHOT_NAMES,
].sort();

export interface ShellHost {
  readonly output: StandardOutput;
  readonly terminal: Terminal;
  connect(servers: string): Promise<Client>;
  /** How to log in to servers that do not get the shell's credentials. Otherwise null. */
  loginAdvice(servers: string): string | null;
  enforcesQuota?(server: string): Promise<boolean | undefined>;
  /** Resolves to the exit code. */
  runOneShot(words: readonly string[], zk: Client): Promise<number>;
}

/** Interprets zkCli's command language. */
export class Shell {
  /** That of the last command. */
  exitCode: number = ExitCode.ok;
  hasQuit = false;
  zk: Client | null = null;
  /** Prints a watch event, which can arrive while the user is typing. */
  printEvent: (text: string) => void;
  /** Runs a command that may start an editor or another program. */
  lendTerminal = (run: () => Promise<number>): Promise<number> => run();
  private readonly host: ShellHost;
  private readonly history: string[] = [];
  private servers: string;
  private printsWatches = true;
  private watches: ShellWatches = new ShellWatches((text) => this.report(text));

  constructor(servers: string, host: ShellHost) {
    this.servers = servers;
    this.host = host;
    this.printEvent = (text) => host.output.line(text);
  }

  get prompt(): string {
    const { state = 'closed', isReadOnly = false } = this.zk ?? {};
    const connected = isReadOnly ? 'CONNECTEDREADONLY' : 'CONNECTED';
    const name = state === 'connected' ? connected : state === 'closed' ? 'CLOSED' : 'CONNECTING';
    return `[zk: ${this.servers}(${name}) ${this.history.length}] `;
  }

  async runLine(line: string): Promise<void> {
    if (/^\s*(#|$)/.test(line)) return;
    this.history.push(line);
    await this.run(splitWords(line));
  }

  async run([name = '', ...words]: readonly string[]): Promise<void> {
    if (name === 'quit' || name === 'exit') {
      this.hasQuit = true;
      return;
    }
    this.exitCode = ExitCode.ok;
    try {
      await this.dispatch(name, words);
    } catch (error) {
      this.refuse(failureText(error));
      if (error instanceof ZooKeeperError && error.code === Err.noAuth) this.adviseLogin();
    }
    await this.host.output.flush();
  }

  /** Makes the current line fail. */
  refuse(problem: string): void {
    this.exitCode = ExitCode.unexpected;
    this.note(problem);
  }

  /** Ends the session without an event, so that the last line of output is the last result. */
  async close(): Promise<void> {
    this.printsWatches = false;
    await this.zk?.close();
  }

  private async dispatch(name: string, words: readonly string[]): Promise<void> {
    const { output } = this.host;
    const [first] = words;
    switch (name) {
      case 'help':
        return output.line(`${HELP}\n${oneShotHelp()}`);
      case 'version':
        return output.line(`ZooKeeper CLI version: ${versionText(VERSION, BUILT_AT)}`);
      case 'connect':
        return this.connect(first ?? this.servers);
      case 'redo':
        return this.redo(Number(first));
      case 'history':
        return output.line(
          this.history
            .map((line, i) => `${i} - ${line}`)
            .slice(-HISTORY_SHOWN)
            .join('\n'),
        );
      case 'printwatches':
        if (first === undefined)
          output.line(`printwatches is ${this.printsWatches ? 'on' : 'off'}`);
        else this.printsWatches = first === 'on';
        return;
      default:
        return this.request([...(ALIASES.get(name) ?? [name]), ...words]);
    }
  }

  private async request([name = '', ...words]: readonly string[]): Promise<void> {
    const { zk, watches, note } = this;
    const { output } = this.host;
    const command = COMMANDS.get(name);
    if (command === undefined && !ONE_SHOT_NAMES.includes(name)) {
      this.exitCode = COMMAND_NOT_FOUND;
      const similar = nearest(name, COMMAND_NAMES);
      const advice = `${similar === null ? '' : `Did you mean ${similar}? `}Type help for the commands.`;
      // Scripts match zkCli's line, with its repetition.
      return note(`Command not found: Command not found ${name}\n${advice}`);
    }
    if (zk === null || zk.state === 'closed') {
      this.exitCode = ExitCode.unexpected;
      return output.line('Not connected');
    }
    if (command === undefined) {
      await output.flush();
      this.exitCode = await this.lendTerminal(() => this.host.runOneShot([name, ...words], zk));
      return;
    }
    const { operands, options } = parseWords(words, command.options ?? '');
    if (operands.length < command.operandsMin) throw new CommandError(`${name} ${command.usage}`);
    const dropped = operands.slice(command.operandsMax ?? command.operandsMin);
    if (dropped.length > 0) {
      const what =
        name === 'addauth'
          ? 'the words after the credentials'
          : `"${withoutPasswords(dropped.join(' '))}"`;
      note(`warning: ${name} ignores ${what}; put an argument with spaces in quotes`);
    }
    const enforcesQuota = async (): Promise<boolean | undefined> =>
      zk.server === null ? undefined : this.host.enforcesQuota?.(zk.server);
    const path = operands[0] ?? '';
    await command.run({ zk, path, operands, options, watches, output, note, enforcesQuota });
  }

  private redo(index: number): Promise<void> {
    const current = this.history.length - 1;
    const line = index < current ? this.history[index] : undefined;
    if (line === undefined) throw new CommandError('Command index out of range');
    const words = splitWords(line);
    if (words[0] === 'redo') throw new CommandError('No redoing redos');
    this.history[current] = line;
    return this.run(words);
  }

  private async connect(servers: string): Promise<void> {
    await this.zk?.close();
    this.servers = servers;
    this.adviseLogin();
    const zk = await this.host.connect(servers);
    this.zk = zk;
    this.watches = new ShellWatches((text) => this.report(text));
    zk.onState(({ state }) => this.stateChanged(zk, state));
    this.stateChanged(zk, zk.state);
  }

  private adviseLogin(): void {
    const advice = this.host.loginAdvice(this.servers);
    if (advice !== null) this.note(`warning: ${advice}`);
  }

  private stateChanged(zk: Client, state: SessionState): void {
    if (state === 'connecting') return;
    const names = {
      connected: zk.isReadOnly ? 'ConnectedReadOnly' : 'SyncConnected',
      suspended: 'Disconnected',
      lost: 'Expired',
      closed: zk.closeReason === null ? 'Closed' : 'AuthFailed',
    };
    this.report(eventText(names[state]));
    // A script must not continue in a new session as if it still had its ephemerals.
    if (state === 'lost') void zk.close();
  }

  private report(event: string): void {
    if (this.printsWatches) this.printEvent(event);
  }

  private readonly note = (text: string): void => {
    this.host.terminal.err(`${escapeForTerminal(text)}\n`);
  };
}
