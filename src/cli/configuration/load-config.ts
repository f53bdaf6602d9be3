import { type LoadedConfig, loadConfig } from '../../config/load.ts';
import { memoryBytes, readFile } from '../../io/node/machine.ts';
import { environmentEntries } from '../../io/node/process-facts.ts';
import type { ConfigArguments } from './flags.ts';

/** The configuration of this process: its arguments, its environment, its files, its machine. */
export function loadProcessConfig(file: string | undefined, typed: ConfigArguments): LoadedConfig {
  return loadConfig({
    file: file ?? null,
    readFile,
    environment: process.env,
    definitions: typed.definitions,
    flags: typed.flags,
    memoryBytes: memoryBytes(),
    machineProperties: environmentEntries(),
  });
}
