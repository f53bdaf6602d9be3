import type { Evidence } from '../evidence.ts';

/**
 * Once all servers run a newer version, the feature level rises without a command. A level that
 * rises too early is detected elsewhere: a server that does not support it exits with an error.
 */
export function checkLevels({ log }: Evidence, runningLevels: readonly number[]): string[] {
  if (runningLevels.length === 0) return [];
  const known = Math.min(...runningLevels);
  const reached = log.reduce((level, command) => Math.max(level, command.level ?? 0), 1);
  if (reached >= known) return [];
  return [`all servers can follow level ${known}, and the log stays at ${reached}`];
}
