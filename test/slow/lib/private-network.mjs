// Import this first. It runs the program again in a network namespace of its own, so that the
// bridges and traffic rules of a run touch nothing else and end with it.
import { execFileSync, spawnSync } from 'node:child_process';

if (process.env.QUOLL_PRIVATE_NETWORK === undefined) {
  const command = ['--net', process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...process.env, QUOLL_PRIVATE_NETWORK: '1' };
  const { status, error } = spawnSync('unshare', command, { stdio: 'inherit', env });
  if (error !== undefined) console.error(`cannot run unshare: ${error.message}`);
  process.exit(status ?? 1);
}
execFileSync('ip', ['link', 'set', 'lo', 'up']);
