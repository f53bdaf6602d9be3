import { memoryBytes, readFile } from '../../common/io/node/process/machine.ts';
import { environmentEntries } from '../../common/io/node/process/process-facts.ts';
import { type ConfigSources, type LoadedConfig, loadConfig } from '../../server/config/load.ts';
import type { ServerConfig } from '../../server/config/server-config.ts';
import type { ConfigArguments } from './flags.ts';
import { refuseAmbiguousPaths } from './relative-paths.ts';

/** The configuration of this process: its arguments, its environment, its files, its machine. */
export function loadProcessConfig(
  file: string | undefined,
  typed: ConfigArguments,
  read: (path: string) => string = readFile,
): LoadedConfig {
  return loadConfig(processSources(file, typed, read));
}

/** The same for `serve`, and for a command that tells whether `serve` would start. */
export function loadServerConfig(file: string | undefined, typed: ConfigArguments): LoadedConfig {
  return loadConfig({ ...processSources(file, typed, readFile), startsServer: true });
}

/** What `serve` would load in the systemd unit, which has none of this process's variables. */
export function loadUnitConfig(file: string, read: (path: string) => string): LoadedConfig {
  const sources = processSources(file, { definitions: [], flags: [] }, read);
  return loadConfig({ ...sources, environment: {}, startsServer: true, hasNoShell: true });
}

function processSources(
  file: string | undefined,
  typed: ConfigArguments,
  read: (path: string) => string,
): ConfigSources {
  return {
    file: file ?? null,
    readFile: read,
    environment: process.env,
    definitions: typed.definitions,
    flags: typed.flags,
    memoryBytes: memoryBytes(),
    machineProperties: environmentEntries(),
  };
}

/** The configuration of any of the file's servers, for a command that names its own target. */
export function loadWithoutMyid(file: string, { settings }: LoadedConfig): ServerConfig | null {
  for (const { name } of settings.all()) {
    const [, id] = /^server\.(\d+)$/.exec(name) ?? [];
    if (id === undefined) continue;
    const read = (path: string): string => (path.endsWith('/myid') ? id : readFile(path));
    const { config } = loadProcessConfig(file, { definitions: [], flags: [] }, read);
    if (config !== null) return config;
  }
  return null;
}

/** For a command that acts on the file's data directories. */
export function loadUnambiguousConfig(file: string, typed: ConfigArguments): LoadedConfig {
  const loaded = loadProcessConfig(file, typed);
  refuseAmbiguousPaths(loaded.settings);
  return loaded;
}
