import type { Command } from 'commander';
import type { ConfigProblem } from '../../server/config/problem.ts';
import type { CommandContext } from '../command.ts';
import { withFingerprint } from '../configuration/fingerprint.ts';
import { addConfigFlags } from '../configuration/flags.ts';
import { loadServerConfig } from '../configuration/load-config.ts';
import { isSameFile } from '../configuration/relative-paths.ts';
import { serve } from '../serve/serve.ts';
import { processHost } from '../serve/serve-host.ts';

const HELP = `
Without a file, the server listens on 127.0.0.1:2181 and stores data in ./quoll-data. With a file,
it listens on all addresses, as ZooKeeper does. Precedence, highest first: flags, -D, the variables
JVMFLAGS and SERVER_JVMFLAGS, the file. 'quoll config --keys' describes every key.

Examples:
  quoll serve
  quoll serve --client-port 0 --data-dir /tmp/quoll --no-sync     for tests: free port, no fsync
  quoll serve zoo.cfg --client-address 10.0.0.7 --4lw ruok,mntr
  quoll serve --join zk1:2888 --data-dir /var/lib/reader          run a dynamic observer
  quoll serve zoo.cfg --take-over                                 replace a stopped ZooKeeper
  quoll serve zoo.cfg -DmaxCnxns=1000 -Djute.maxbuffer=4194304

SIGTERM or SIGINT starts a graceful shutdown. A second signal exits immediately.
SIGQUIT logs the server's role, conditions, memory and queues. SIGUSR1 and SIGUSR2 are ignored.
Exit codes: 0 stopped on request, 1 failed, 2 invalid arguments or configuration, 3 data directory
error, 14 cannot bind the quorum port, 20 state diverged from the majority.`;

export function registerServe(program: Command, { terminal, setExitCode }: CommandContext): void {
  const command = program
    .command('serve')
    .description('run a server')
    .argument('[zoo.cfg]', 'ZooKeeper configuration file')
    .addHelpText('after', HELP);
  const typed = addConfigFlags(command);
  command.action(async (file: string | undefined) => {
    const loaded = withFingerprint(loadServerConfig(file, typed), file);
    const problems = [...ignoredVariable(file), ...loaded.problems];
    setExitCode(await serve({ ...loaded, problems }, processHost(terminal)));
  });
}

/** A bare `quoll serve` on a production machine must not open that machine's data. */
function ignoredVariable(file: string | undefined): ConfigProblem[] {
  const { QUOLL_CONFIG } = process.env;
  if (!QUOLL_CONFIG || isSameFile(QUOLL_CONFIG, file ?? '')) return [];
  const source = { kind: 'environment', variable: 'QUOLL_CONFIG' } as const;
  const message = `quoll serve ignores this variable; to use ${QUOLL_CONFIG}, pass it as the argument`;
  return [{ severity: 'warning', source, key: null, message }];
}
