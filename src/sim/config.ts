import { loadConfig } from '../config/load.ts';
import { formatProblem } from '../config/problem.ts';
import type { ServerConfig } from '../config/server-config.ts';

/** The port that servers of a simulation listen at for clients. */
export const CLIENT_PORT = 2181;

/** The super user's password is "quoll". */
const SUPER_DIGEST = 'super:vBWdaCsaPaZaAnA1zvRY/Mnjqr8=';
export const SUPER_AUTH = 'super:quoll';

/** The gossip key file, outside the data directory as in production. */
export const KEY_FILE = '/etc/quoll/gossip.keys';
export const KEY_LINES: string = `${'quoll'.repeat(9).slice(0, 42)}A=\n`;

export type Role = 'participant' | 'observer';

/** The value of `server.N`. */
export function serverLine(id: number, role: Role): string {
  return `s${id}:2888:3888:${role};${CLIENT_PORT}`;
}

/**
 * Parses `lines` as a zoo.cfg, together with the simulator's defaults. `roles` adds a server line
 * for each id, unless there is only one.
 */
export function simulatedConfig(
  lines: readonly string[],
  id: number,
  roles: ReadonlyMap<number, Role>,
): ServerConfig {
  const usual = [
    `clientPort=${CLIENT_PORT}`,
    'dataDir=/data',
    `DigestAuthenticationProvider.superDigest=${SUPER_DIGEST}`,
  ];
  const servers = [...roles].map(([other, role]) => `server.${other}=${serverLine(other, role)}`);
  const text = [...usual, ...(roles.size > 1 ? servers : []), ...lines].join('\n');
  const { config, problems } = loadConfig({
    file: 'zoo.cfg',
    readFile: (path) => {
      if (path === KEY_FILE) return KEY_LINES;
      return path.endsWith('/myid') ? `${id}\n` : text;
    },
    environment: {},
    definitions: [],
    flags: [],
    memoryBytes: 2 ** 30,
  });
  if (config === null) throw new Error(problems.map(formatProblem).join('\n'));
  return config;
}
