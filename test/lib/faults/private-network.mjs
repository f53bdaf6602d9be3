// Import this first. It runs the program again in a network namespace of its own, so that the
// bridges and traffic rules of a run touch nothing else and end with it.
import { execFileSync, spawnSync } from 'node:child_process';

if (process.env.QUOLL_PRIVATE_NETWORK === undefined) {
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  // This process cannot forward a signal while it waits, so the kernel reports its end.
  const command = ['--net', 'setpriv', '--pdeathsig', 'TERM', ...program];
  const env = { ...process.env, QUOLL_PRIVATE_NETWORK: '1' };
  const { status, error } = spawnSync('unshare', command, { stdio: 'inherit', env });
  if (error !== undefined) console.error(`cannot run unshare: ${error.message}`);
  process.exit(status ?? 1);
}
execFileSync('ip', ['link', 'set', 'lo', 'up']);
// Only a regular exit kills the launched programs.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));
