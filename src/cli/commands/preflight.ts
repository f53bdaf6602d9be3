import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { addConfigFlags } from '../configuration/flags.ts';
import { loadServerConfig } from '../configuration/load-config.ts';
import { refuseAmbiguousPaths } from '../configuration/relative-paths.ts';
import { runPreflight } from '../migration/preflight.ts';
import { localZooKeeperHost } from '../migration/running-zookeeper.ts';

const HELP = `
Run it on each machine while ZooKeeper serves, with the user, environment and arguments that
'quoll serve' will have. It loads the configuration, credentials and data, tries all servers' ports
and handshakes, compares its settings and server lines with ZooKeeper's, and changes no data.
It also warns of what that version of ZooKeeper does by default, and Quoll does not.

Examples:
  quoll preflight /etc/zookeeper/conf/zoo.cfg
  quoll preflight zoo.cfg --client-cert kafka.jks --client-password-file kafka.password

Exit codes: 0 ready, 2 invalid configuration or credentials, 3 the data cannot be taken over,
14 the server cannot listen for peers; 1 otherwise.`;

interface Options {
  readonly clientCert?: readonly string[];
  readonly clientPasswordFile?: string;
  readonly json?: boolean;
}

export function registerPreflight(
  program: Command,
  { terminal, setExitCode }: CommandContext,
): void {
  const command = program
    .command('preflight')
    .description('check whether a running ZooKeeper can be taken over')
    .argument('<zoo.cfg>', 'ZooKeeper configuration file')
    .option(
      '--client-cert <file>',
      "also try a client's key store on the TLS port; repeatable",
      (path: string, earlier: string[] = []) => [...earlier, path],
    )
    .option('--client-password-file <file>', 'password of those key stores')
    .option('--json', 'print JSON; warnings and errors still go to standard error')
    .addHelpText('after', HELP);
  const typed = addConfigFlags(command);
  command.action(async (file: string, { clientCert = [], clientPasswordFile, json }: Options) => {
    const store = {
      origin: '--client-cert',
      password: '',
      passwordPath: clientPasswordFile ?? null,
    };
    const clients = clientCert.map((path) => ({ ...store, path }));
    const loaded = loadServerConfig(file, typed);
    refuseAmbiguousPaths(loaded.settings);
    setExitCode(await runPreflight(loaded, terminal, clients, json, localZooKeeperHost));
  });
}
