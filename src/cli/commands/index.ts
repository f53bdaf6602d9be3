import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { registerArchive } from './archive.ts';
import { registerBackup } from './backup.ts';
import { registerBench } from './bench.ts';
import { registerCancelTakeOver } from './cancel-take-over.ts';
import { registerCerts } from './certs.ts';
import { registerCheck } from './check.ts';
import { registerSessions, registerTop } from './clients.ts';
import { registerCompletion } from './completion.ts';
import { registerConfig } from './config.ts';
import { registerCutover } from './cutover.ts';
import { registerEditing } from './editing.ts';
import { registerEnsemble } from './ensemble.ts';
import { registerExplain } from './explain.ts';
import { registerExport } from './export.ts';
import { registerFourLetterWord } from './four-letter-word.ts';
import { registerHandBack } from './hand-back.ts';
import { registerImport } from './import.ts';
import { registerInstallExport } from './install-export.ts';
import { registerLock } from './lock.ts';
import { registerLog } from './log.ts';
import { registerMembers } from './members.ts';
import { registerMoveFromDebian } from './move-from-debian.ts';
import { registerPreStop } from './pre-stop.ts';
import { registerPreflight } from './preflight.ts';
import { registerRecover, registerResolve } from './recover.ts';
import { registerReplace } from './replace.ts';
import { registerRestore } from './restore.ts';
import { registerSafeToStop, registerWait } from './rolling-restart.ts';
import { registerServe } from './serve.ts';
import { registerShed } from './shed.ts';
import { registerShell } from './shell.ts';
import { registerStatus } from './status.ts';
import { registerTenants } from './tenants.ts';
import { registerTransferLeadership } from './transfer-leadership.ts';
import { registerUndo } from './undo.ts';
import { registerVersion } from './version.ts';
import { registerZnodes } from './znodes.ts';

/** Add a new command to `groups.ts` too. After a change, run `npm run generate`. */
export const COMMANDS: readonly ((program: Command, context: CommandContext) => void)[] = [
  registerServe,
  registerEnsemble,
  registerReplace,
  registerStatus,
  registerExplain,
  registerWait,
  registerSafeToStop,
  registerShed,
  registerSessions,
  registerTop,
  registerPreStop,
  registerTransferLeadership,
  registerMembers,
  registerTenants,
  registerCheck,
  registerBackup,
  registerRestore,
  registerArchive,
  registerRecover,
  registerResolve,
  registerPreflight,
  registerCutover,
  registerCancelTakeOver,
  registerMoveFromDebian,
  registerCerts,
  registerHandBack,
  registerImport,
  registerExport,
  registerInstallExport,
  registerLog,
  registerFourLetterWord,
  registerConfig,
  registerVersion,
  registerShell,
  registerZnodes,
  registerEditing,
  registerUndo,
  registerLock,
  registerBench,
  registerCompletion,
];
