import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { runEnsemble } from '../ensemble/ensemble.ts';
import { processEnsembleHost } from '../ensemble/ensemble-host.ts';
import { findTakenPort, freePortBase } from '../ensemble/ensemble-ports.ts';
import { printFailure } from '../terminal.ts';

const HELP = `
Each server is a separate process with its zoo.cfg and data in DIR/server-N. All listen on
127.0.0.1: client ports start at the base, quorum and gossip ports at base + 1000. The connect
string is printed when all servers are ready. Logs go to standard error, prefixed with the server
name; a terminal shows only warnings and errors. A later run with the same size and base port
reuses DIR.

Examples:
  quoll ensemble                                   three servers, in ./quoll-ensemble
  quoll ensemble --size 5 --dir /tmp/five --client-port-base 12181
  quoll ensemble --dir "$(mktemp -d)" --client-port-base 0 --json     for tests
  kill -9 PID                                      kill one server to test failover
  quoll serve quoll-ensemble/server-2/zoo.cfg      restart that server

Ctrl-C or SIGTERM starts a graceful shutdown. A second signal exits immediately. To deploy on
several machines, give each the same server lines and its own myid: see 'quoll config --keys'.
Exit codes: 0 stopped on request, 1 a server failed or a client port is taken, 2 invalid arguments,
3 data directory error, 14 a quorum port is taken.`;

interface EnsembleOptions {
  readonly size: string;
  readonly dir: string;
  readonly clientPortBase: string;
  readonly tls?: boolean;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

export function registerEnsemble(
  program: Command,
  { terminal, setExitCode }: CommandContext,
): void {
  program
    .command('ensemble')
    .description('run a local ensemble for development and testing')
    .option('--size <n>', 'number of servers', '3')
    .option('--dir <dir>', 'directory for configuration and data', './quoll-ensemble')
    .option(
      '--client-port-base <port>',
      'first of the consecutive client ports; 0 picks free ones',
      '2181',
    )
    .option('--tls', 'require mutual TLS on all ports, with certificates in DIR/certs')
    .option('--json', 'print the addresses and process ids as one line of JSON')
    .option('--verbose', "on a terminal, show all of the servers' log messages")
    .addHelpText('after', HELP)
    .action(async (options: EnsembleOptions) => {
      const { size, dir, clientPortBase, tls = false } = options;
      const wanted = { size: Number(size), dir, tls, clientPortBase: Number(clientPortBase) };
      const host = processEnsembleHost(terminal);
      if (clientPortBase === '0') wanted.clientPortBase = await freePortBase(wanted, host.files);
      const readable = options.verbose ? 'all' : 'problems';
      const output = {
        json: options.json,
        logs: process.stderr.isTTY ? readable : 'records',
      } as const;
      const failure = await findTakenPort(wanted, host.files);
      if (failure !== null) printFailure(terminal, failure.message);
      setExitCode(failure?.code ?? (await runEnsemble({ ...wanted, ...output }, host)));
    });
}
