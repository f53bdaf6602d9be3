import { attempt } from '../../common/base/attempt.ts';
import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import { CA_DAYS, createCertificates } from '../configuration/certs.ts';
import { ExitCode } from '../exit-code.ts';
import { reportingPartialEffect } from '../partial-effect.ts';
import { type Colour, paint, printFailure, printJson, type Terminal } from '../terminal.ts';
import {
  type EnsembleArguments,
  type EnsembleFiles,
  type LocalEnsemble,
  type LocalServer,
  layOut,
} from './ensemble-files.ts';

const LABELS: Readonly<Record<string, readonly [label: string, colour: Colour]>> = {
  warn: ['warning', 'yellow'],
  error: ['error', 'red'],
};

/** A server in a process of its own. */
export interface ChildServer {
  /** Undefined if the process could not be started. */
  readonly pid: number | undefined;
  /** `quoll serve` prints a line on its standard output once it serves. */
  onOutput(callback: (line: string) => void): void;
  onLog(callback: (line: string) => void): void;
  /** Null: a signal ended it. */
  onExit(callback: (code: number | null) => void): void;
  stop(): void;
}

/** What running an ensemble takes from the process; tests put their own in its place. */
export interface EnsembleHost {
  readonly terminal: Terminal;
  readonly files: EnsembleFiles;
  startServer(configFile: string): ChildServer;
  /** Calls back on each request to stop. */
  onSignal(callback: (signal: string) => void): void;
}

export interface EnsembleOutput {
  /** Prints the addresses as one line of JSON. */
  readonly json?: boolean | undefined;
  /** `records`, the default, passes the servers' logs on unchanged. The others are for people. */
  readonly logs?: 'records' | 'problems' | 'all';
}

const PREFIX_COLOURS: readonly Colour[] = ['cyan', 'green', 'yellow'];

/** Runs servers until a signal stops them or none is left. Returns the exit code. */
export async function runEnsemble(
  wanted: EnsembleArguments & EnsembleOutput,
  host: EnsembleHost,
): Promise<number> {
  const warning = `${wanted.dir} may be partly written; to finish, run the same command again`;
  const ensemble = await reportingPartialEffect(host.terminal, (begin) =>
    writeMissingFiles(wanted, host.files, () => begin(warning)),
  );
  return new Promise((resolve) => new LocalEnsembleRunner(ensemble, wanted, host, resolve).start());
}

async function writeMissingFiles(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
  beforeWrite: () => void,
): Promise<LocalEnsemble> {
  const write: EnsembleFiles['write'] = (path, text) => {
    beforeWrite();
    return files.write(path, text);
  };
  const ensemble = await layOut(wanted, { ...files, write });
  const dir = ensemble.certsDir;
  if (dir === undefined) return ensemble;
  const servers = ensemble.servers.map(() => ['localhost', '127.0.0.1']);
  const request = { dir, servers, clients: ['admin'], days: CA_DAYS, renew: false };
  await createCertificates(request, () => {}, beforeWrite);
  return ensemble;
}

class LocalEnsembleRunner {
  private readonly ensemble: LocalEnsemble;
  private readonly output: EnsembleOutput;
  private readonly host: EnsembleHost;
  private readonly resolve: (code: number) => void;
  private readonly running = new Map<number, ChildServer>();
  private readonly serving = new Set<number>();
  /** What has been logged during the start. */
  private readonly shown = new Set<string>();
  private isComplete = false;
  private isStopping = false;
  private code: number = ExitCode.ok;

  constructor(
    ensemble: LocalEnsemble,
    output: EnsembleOutput,
    host: EnsembleHost,
    resolve: (code: number) => void,
  ) {
    this.ensemble = ensemble;
    this.output = output;
    this.host = host;
    this.resolve = resolve;
  }

  start(): void {
    // Every signal is forwarded, because a second one makes a server exit at once.
    this.host.onSignal(() => this.stop());
    for (const server of this.ensemble.servers) this.startServer(server);
  }

  private startServer(server: LocalServer): void {
    const { terminal } = this.host;
    const child = this.host.startServer(server.configFile);
    this.running.set(server.id, child);
    const colour = PREFIX_COLOURS[(server.id - 1) % PREFIX_COLOURS.length] as Colour;
    const prefix = paint(terminal.errColours, colour, `server.${server.id}`);
    child.onLog((line) => this.log(prefix, line));
    child.onOutput((line) => {
      if (line.startsWith('Console: ')) terminal.err(`${prefix} ${line}\n`);
      else this.served(server);
    });
    child.onExit((code) => this.ended(server, code));
  }

  private log(prefix: string, line: string): void {
    const { terminal } = this.host;
    const { logs = 'records' } = this.output;
    const text =
      logs === 'records' ? line : readableLine(line, logs === 'all', terminal.errColours);
    if (text === null) return;
    // The servers have the same settings, and so warn of the same things when they start.
    if (logs === 'problems' && !this.isComplete && text !== line) {
      if (this.shown.has(text)) return;
      this.shown.add(text);
    }
    terminal.err(`${prefix} ${text}\n`);
  }

  private served(server: LocalServer): void {
    this.serving.add(server.id);
    const { servers, connectString, certsDir } = this.ensemble;
    if (this.isComplete || this.serving.size < servers.length) return;
    this.isComplete = true;
    const { terminal } = this.host;
    if (this.output.json) {
      const all = servers.map((one) => ({ ...one, pid: this.running.get(one.id)?.pid }));
      printJson(terminal, { connectString, servers: all, certsDir });
      return;
    }
    const where = paint(terminal.outColours, 'green', connectString);
    const who = servers.length === 1 ? 'One server serves' : `${servers.length} servers serve`;
    terminal.out(`${who} ${where}. Press Ctrl-C to stop.\n`);
    const tls = certsDir ? ['-client-configuration', `${certsDir}/client-admin.properties`] : [];
    terminal.out(`Connect: ${commandText`zkCli.sh -server ${connectString} ${tls}`}\n`);
    if (certsDir) terminal.out(`Other clients need ca.pem and client-admin.pem from ${certsDir}\n`);
    const pids = [...this.running].map(([id, { pid }]) => `server.${id} ${pid}`);
    terminal.err(`Process ids: ${pids.join(', ')}\n`);
  }

  /**
   * If a server fails after all have served, the rest continue. If one cannot start, the user would
   * get a smaller ensemble than requested, so all stop.
   */
  private ended(server: LocalServer, code: number | null): void {
    const { terminal } = this.host;
    this.running.delete(server.id);
    this.serving.delete(server.id);
    const clean = this.isStopping && code === ExitCode.ok;
    if (!clean) {
      const how = code === null ? 'was killed' : `exited with code ${code}`;
      const cure = `restart it with: ${commandText`quoll serve ${server.configFile}`}`;
      printFailure(terminal, `server.${server.id} ${how}${this.isComplete ? `; ${cure}` : ''}`);
      if (this.isStopping || !this.isComplete) this.code ||= code || ExitCode.unexpected;
      if (!this.isComplete && !this.isStopping) this.stop();
    }
    if (this.running.size > 0) return;
    this.resolve(this.isStopping ? this.code : ExitCode.unexpected);
  }

  private stop(): void {
    this.isStopping = true;
    for (const child of this.running.values()) child.stop();
  }
}

/**
 * Turns a server's JSON log record into a line for a terminal. Null for a record below a warning,
 * unless `isVerbose`. Any other line is returned as it is.
 */
function readableLine(line: string, isVerbose: boolean, colours: boolean): string | null {
  const record: Record<string, unknown> = Object(attempt(() => JSON.parse(line)));
  const { level, msg, time: _, ...fields } = record;
  if (typeof level !== 'string' || typeof msg !== 'string') return line;
  if (!(level in LABELS || isVerbose)) return null;
  const [label, colour] = LABELS[level] ?? [level, 'dim'];
  const details = Object.entries(fields).map(
    ([key, value]) => ` ${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  );
  return `${paint(colours, colour, label)}: ${printable(msg + details.join(''))}`;
}
