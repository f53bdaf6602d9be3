import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { CommandError, type CommandFailure, ExitCode } from '../exit-code.ts';
import {
  type EnsembleArguments,
  type EnsembleFiles,
  HOST,
  plannedPorts,
  storedPortBase,
} from './ensemble-files.ts';

/** Below the ports that systems give to outgoing connections, also with the peer ports. */
const FREE_BASES = [10_000, 31_000] as const;
const FREE_ATTEMPTS = 100;

/**
 * The base for `--client-port-base 0`. It is random, so that ensembles that start at the same time
 * are unlikely to meet. A directory that is in use keeps its ports.
 */
export async function freePortBase(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
): Promise<number> {
  const stored = storedPortBase(wanted.dir, files);
  if (stored !== null) return stored;
  for (let attempt = 0; attempt < FREE_ATTEMPTS; attempt++) {
    const clientPortBase = randomInt(...FREE_BASES);
    const { clientPorts, quorumPorts } = plannedPorts({ ...wanted, clientPortBase }, files);
    const httpPorts = clientPorts.map((_, i) => clientPortBase - 1 - i);
    const ports = [...clientPorts, ...httpPorts, ...quorumPorts.flatMap((one) => [one, one + 1])];
    const errors = await Promise.all(ports.map(listenError));
    if (errors.every((error) => error === null)) return clientPortBase;
  }
  throw new CommandError(`cannot find free ports on ${HOST}`);
}

/**
 * Finds a port that the ensemble could not listen on. This runs before any file is written, because
 * a directory keeps the ports that it was created with.
 */
export async function findTakenPort(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
): Promise<CommandFailure | null> {
  const { clientPorts, quorumPorts, isNew } = plannedPorts(wanted, files);
  for (const port of [...clientPorts, ...quorumPorts]) {
    const error = await listenError(port);
    if (error === null) continue;
    const choose = `choose another --client-port-base${isNew ? '' : ' and another --dir'}`;
    const advice =
      error.code === 'EADDRINUSE' ? `stop the process that uses it, or ${choose}` : choose;
    const code = clientPorts.includes(port) ? ExitCode.unexpected : ExitCode.quorumPort;
    return { code, message: `cannot listen on ${HOST}:${port} (${error.code}); ${advice}` };
  }
  return null;
}

function listenError(port: number): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const server = createServer().once('error', resolve);
    server.listen(port, HOST, () => server.close(() => resolve(null)));
  });
}
