// Makes `npm install -g <git URL>` work. npm prepares a git dependency with a nested `npm install`
// in a temporary clone, and that command inherits `--global`. So it installs no build tools, moves
// the real installation aside, and puts a link to the clone, which is about to be deleted, there.
import { execSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';

/** Does nothing unless this is that nested command. */
export function repairGlobalGitInstall() {
  const { env } = process;
  const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
  if (!isGlobal || env._PACOTE_NO_PREPARE_ === undefined) return;
  const lib = process.platform === 'win32' ? '' : 'lib';
  restoreInstallation(join(env.npm_config_global_prefix, lib, 'node_modules'));
  const local = '--global=false --location=project --prefix=.';
  execSync(`npm ci ${local} --include=dev --ignore-scripts --no-audit`, { stdio: 'inherit' });
}

function restoreInstallation(modules) {
  const target = join(modules, 'quoll');
  const isLink = lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink();
  if (!isLink || realpathSync(target) !== realpathSync('.')) return;
  const movedAside = readdirSync(modules).find((name) => /^\.quoll-\w{8}$/.test(name));
  unlinkSync(target);
  if (movedAside === undefined) mkdirSync(target);
  else renameSync(join(modules, movedAside), target);
  // The outer command may have unpacked dependencies through the link meanwhile.
  if (existsSync('node_modules'))
    cpSync('node_modules', join(target, 'node_modules'), { recursive: true });
}
