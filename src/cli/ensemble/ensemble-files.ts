import { resolve } from 'node:path';
import { serverTlsLines } from '../configuration/certs.ts';
import { InvocationError } from '../exit-code.ts';

/** An ensemble on this machine: the directory and ports of each server. */
export interface LocalEnsemble {
  readonly servers: readonly LocalServer[];
  /** What a client is given: every server's client address. */
  readonly connectString: string;
  /** Where its certificates belong; absent without TLS. */
  readonly certsDir?: string;
}

export interface LocalServer {
  readonly id: number;
  readonly configFile: string;
  readonly clientAddress: string;
  /** Of the console and the metrics. Null if its zoo.cfg names no port. */
  readonly httpAddress: string | null;
}

/** The file system, as far as laying out an ensemble needs it. */
export interface EnsembleFiles {
  /** Null: there is none. */
  read(path: string): string | null;
  /** Makes the directories above it, too. */
  write(path: string, text: string): Promise<void>;
}

export interface EnsembleArguments {
  readonly size: number;
  readonly dir: string;
  readonly clientPortBase: number;
  readonly tls?: boolean;
}

const SIZE_MAX = 9;
export const HOST = '127.0.0.1';
/** Peer ports start this far above the client ports, two for each server. */
const QUORUM_PORTS_ABOVE = 1_000;
const CLIENT_PORT_MAX = 65_535 - QUORUM_PORTS_ABOVE - 2 * SIZE_MAX;

const HEAD = `# Written by quoll ensemble. You may edit anything except the server lines.
tickTime=2000
4lw.commands.whitelist=*
`;

/** Writes zoo.cfg and myid of each server, or finds them there from the last time. */
export async function layOut(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
): Promise<LocalEnsemble> {
  const { dir, ids, lines } = checkedPlan(wanted, files);
  const certsDir = resolve(dir, 'certs');
  const servers: LocalServer[] = [];
  for (const id of ids) {
    const home = `${dir}/server-${id}`;
    const configFile = `${home}/zoo.cfg`;
    // The servers are started again from anywhere, by the file alone.
    const dataDir = resolve(home, 'data');
    if (files.read(configFile) === null) {
      const tlsLines = serverTlsLines(certsDir, id, wanted.clientPortBase + id - 1);
      const tls = wanted.tls ? `secureClientPortAddress=${HOST}\n${tlsLines}` : '';
      await files.write(
        configFile,
        `${HEAD}${httpLines(id, wanted)}${tls}dataDir=${escaped(dataDir)}\n${lines}\n`,
      );
    }
    if (files.read(`${dataDir}/myid`) === null) await files.write(`${dataDir}/myid`, `${id}\n`);
    const [, port] = /^admin\.serverPort=([1-9]\d*)/m.exec(files.read(configFile) ?? '') ?? [];
    const httpAddress = port === undefined ? null : `${HOST}:${port}`;
    servers.push({
      id,
      configFile,
      clientAddress: clientAddress(id, wanted.clientPortBase),
      httpAddress,
    });
  }
  const connectString = servers.map((server) => server.clientAddress).join(',');
  return { servers, connectString, ...(wanted.tls ? { certsDir } : {}) };
}

/** The ports without which a server exits, and whether the directory is unused so far. */
export function plannedPorts(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
): { clientPorts: number[]; quorumPorts: number[]; isNew: boolean } {
  const { dir, ids } = checkedPlan(wanted, files);
  return {
    clientPorts: ids.map((id) => wanted.clientPortBase + id - 1),
    quorumPorts: ids.map((id) => quorumPortOf(id, wanted.clientPortBase)),
    isNew: files.read(`${dir}/server-1/zoo.cfg`) === null,
  };
}

/** The base port that the directory was created with; null for a new one. */
export function storedPortBase(dir: string, files: EnsembleFiles): number | null {
  const [, port] =
    /^server\.1=[^:]*:(\d+)/m.exec(files.read(`${dir}/server-1/zoo.cfg`) ?? '') ?? [];
  return port === undefined ? null : Number(port) - QUORUM_PORTS_ABOVE;
}

function checkedPlan(
  wanted: EnsembleArguments,
  files: EnsembleFiles,
): { dir: string; ids: number[]; lines: string } {
  checkArguments(wanted);
  const dir = wanted.dir.replace(/(.)\/$/, '$1');
  const ids = Array.from({ length: wanted.size }, (_, i) => i + 1);
  const lines = ids.map((id) => serverLine(id, wanted)).join('\n');
  refuseRemains(dir, wanted, lines, files);
  return { dir, ids, lines };
}

function quorumPortOf(id: number, base: number): number {
  return base + QUORUM_PORTS_ABOVE + 2 * (id - 1);
}

/** The HTTP ports count down from the first client port: 2180, 2179 and so on. */
function httpLines(id: number, { clientPortBase }: EnsembleArguments): string {
  return `admin.serverAddress=${HOST}\nadmin.serverPort=${Math.max(clientPortBase - id, 0)}\n`;
}

/** As a file of properties wants it. */
function escaped(path: string): string {
  return path.replaceAll('\\', '\\\\');
}

function checkArguments({ size, clientPortBase }: EnsembleArguments): void {
  if (!Number.isSafeInteger(size) || size < 1 || size > SIZE_MAX) {
    throw new InvocationError(`--size must be a whole number from 1 to ${SIZE_MAX}`);
  }
  const isPort = Number.isSafeInteger(clientPortBase) && clientPortBase >= 1;
  if (!isPort || clientPortBase > CLIENT_PORT_MAX) {
    throw new InvocationError(
      `--client-port-base must be a port from 1 to ${CLIENT_PORT_MAX}, or 0`,
    );
  }
}

/** An ensemble's log records its members, so other arguments cannot reuse its directories. */
function refuseRemains(
  dir: string,
  { size }: EnsembleArguments,
  lines: string,
  files: EnsembleFiles,
): void {
  const cure =
    'pass its original --size and --client-port-base, with or without --tls as before, or another --dir';
  for (let id = 1; id <= SIZE_MAX; id++) {
    const text = files.read(`${dir}/server-${id}/zoo.cfg`);
    if (text === null) continue;
    const found = text.split('\n').filter((line) => line.startsWith('server.'));
    if (id > size || found.join('\n') !== lines) {
      throw new InvocationError(`${dir} contains a different ensemble; ${cure}`);
    }
  }
}

function serverLine(id: number, { clientPortBase: base, tls }: EnsembleArguments): string {
  const quorumPort = quorumPortOf(id, base);
  const ports = `${quorumPort}:${quorumPort + 1}`;
  // A client address in the line would open a plaintext port.
  const client = tls ? '' : `;${clientAddress(id, base)}`;
  return `server.${id}=${HOST}:${ports}:participant${client}`;
}

function clientAddress(id: number, base: number): string {
  return `${HOST}:${base + id - 1}`;
}
