/** What a command line leaves out comes from a server's zoo.cfg, or from its data directory. */

import { type Command, Option } from 'commander';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { InvocationError } from '../exit-code.ts';
import { parseLocation } from '../znodes/sessions.ts';
import { namedServers, setConnectionDefaults } from './connection.ts';
import {
  addDataDirOption,
  setDirectoryFromDataDir,
  setServerFromDataDir,
} from './data-dir-option.ts';
import { localAccessOf } from './local-server.ts';
import { fullName, hasOption, leafCommands } from './options.ts';
import { OPERANDS, setSourceDefaults } from './sources.ts';

const HELP = "take addresses, TLS settings, directories and the archive from a server's file";
/** Their second argument is the destination, which may be `host:port/path`. */
const COPYING: readonly string[] = ['cp', 'mv', 'load'];

/** Adds `--config` and `--data-dir` to every command that connects to a server or reads its data. */
export function addLocalServerOptions(program: Command): void {
  for (const command of leafCommands(program).filter(takesLocalServer)) {
    command.addOption(new Option('--config <zoo.cfg>', HELP).env('QUOLL_CONFIG'));
    addDataDirOption(command);
  }
}

/** Makes those options fill in a command's arguments before its action. */
export function useLocalServerOptions(program: Command): void {
  for (const command of leafCommands(program).filter(takesLocalServer)) {
    const [operand] = command.registeredArguments;
    const needsOperand = hasOperand(command) && operand?.required === true;
    if (needsOperand) operand.argOptional();
    command.hook('preAction', async () => {
      await fillFromLocalServer(command);
      if (needsOperand && command.processedArgs[0] === undefined)
        command.error(`error: missing required argument '${operand.name()}', or --config`);
    });
  }
}

/** Applies `--config` and `--data-dir` to a command whose other options are complete. */
export async function fillFromLocalServer(command: Command): Promise<void> {
  setDirectoryFromDataDir(command);
  await setDefaults(command);
  await setServerFromDataDir(command);
}

function takesLocalServer(command: Command): boolean {
  // `explain` only repeats the options in the commands that it prints.
  return hasOperand(command) || hasOption(command, 'tlsCa') || command.name() === 'explain';
}

function hasOperand(command: Command): boolean {
  return Object.hasOwn(OPERANDS, fullName(command));
}

async function setDefaults(command: Command): Promise<void> {
  const file: string | undefined = command.getOptionValue('config');
  if (file === '' && command.getOptionValueSource('config') === 'cli')
    throw new InvocationError('--config has an empty value; check for an unset shell variable');
  const isExplain = command.name() === 'explain';
  const { server: named, dataDir } = command.opts();
  if (isExplain && (file || named || dataDir)) {
    const server = namedServers(command) ?? (dataDir && localAccessOf(dataDir)?.server);
    command.setOptionValue('overrides', { server, dataDir });
  }
  if (!file || isExplain) return;
  const loaded = loadProcessConfig(file, { definitions: [], flags: [] });
  const ofSource = setSourceDefaults(command, file, loaded);
  const { into, offline } = command.opts();
  const connects = hasOption(command, 'tlsCa') && into === undefined && !offline;
  const ofServer = connects ? await setConnectionDefaults(command, file, loaded) : {};
  const [, destination = ''] = COPYING.includes(command.name()) ? command.args : [];
  const server = parseLocation(destination)?.servers ?? ofServer.server;
  command.setOptionValue('overrides', { ...ofSource, ...ofServer, server });
}
