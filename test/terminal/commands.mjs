import { runQuoll } from '../lib/commands.mjs';

/** The checks compare times and non-ASCII output, so they fix the time zone and the locale. */
export const environmentWith = (env) => ({ ...process.env, TZ: 'UTC', LC_ALL: 'C.UTF-8', ...env });

/** Runs a command line, split at spaces, against the server at `address`. */
export function quoll(address, line, input) {
  const env = environmentWith({ QUOLL_SERVER: address });
  return runQuoll(line.split(' '), { input, env, timeout: 120_000 });
}
