import type { Command } from 'commander';
import type { CommandContext } from '../command.ts';
import { registerCerts } from './certs.ts';
import { registerCheck } from './check.ts';
import { registerConfig } from './config.ts';
import { registerEnsemble } from './ensemble.ts';
import { registerExport } from './export.ts';
import { registerImport } from './import.ts';
import { registerLog } from './log.ts';
import { registerMembers } from './members.ts';
import { registerReplace } from './replace.ts';
import { registerRescue } from './rescue.ts';
import { registerServe } from './serve.ts';
import { registerVersion } from './version.ts';

/** In the order of `quoll --help`. After a change, run `npm run generate`. */
export const COMMANDS: readonly ((program: Command, context: CommandContext) => void)[] = [
  registerServe,
  registerEnsemble,
  registerReplace,
  registerMembers,
  registerCheck,
  registerRescue,
  registerCerts,
  registerImport,
  registerExport,
  registerLog,
  registerConfig,
  registerVersion,
];
