import { errorOf } from '../../common/base/error-of.ts';
import { type ParsedProperties, parsePropertiesFile } from '../../common/base/properties.ts';
import { type ConfigEntry, collect } from './collect.ts';
import type { DerivedText } from './derivation.ts';
import { type Derived, deriveConfig } from './derive.ts';
import { findJmxExporter } from './jmx.ts';
import { splitDefine } from './jvm-flags.ts';
import { entriesAboveFile, entriesBelowFile, jvmVariables } from './jvm-sources.ts';
import type { ConfigProblem, SettingSource } from './problem.ts';
import type { ServerConfig } from './server-config.ts';
import type { Settings } from './settings.ts';
import { reviewZkEnv } from './zkenv.ts';

/** Everything that a configuration is made of, weakest first. */
export interface ConfigSources {
  /** Path of zoo.cfg; null: there is none. */
  readonly file: string | null;
  /** Reads a text file, or throws an Error that says why it can't. */
  readonly readFile: (path: string) => string;
  /** Environment variables, which may hold Java system properties. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The argument of each -D on Quoll's command line. */
  readonly definitions: readonly string[];
  readonly flags: readonly FlagSetting[];
  /** Memory of the machine or its cgroup, which some defaults are a share of. */
  readonly memoryBytes: number;
  /** A server will start with the result, or the caller tells whether one would. */
  readonly startsServer?: boolean;
  /** No shell can run the scripts for this server, so a refusal does not suggest one. */
  readonly hasNoShell?: boolean;
  /** The server is a test or embedded server, for which some defaults differ. */
  readonly isInProcess?: boolean;
  /** The system properties that a JVM takes from the operating system, such as `user.name`. */
  readonly machineProperties?: Iterable<readonly [string, string]>;
}

export interface FlagSetting {
  /** As it was typed, with its dashes. */
  readonly flag: string;
  /** The key that it sets, as zoo.cfg spells it. */
  readonly key: string;
  readonly text: string;
}

export interface LoadedConfig {
  /** Null when a problem is an error. */
  readonly config: ServerConfig | null;
  readonly settings: Settings;
  /** The effective values of keys with a computed default, or whose value was adjusted. */
  readonly derived: ReadonlyMap<string, DerivedText>;
  readonly problems: readonly ConfigProblem[];
}

const DYNAMIC_KEYS = /^(server\.|group|weight)/;
const PATH_KEYS = /(Dir|File|Path|\.location|\.login\.config|\.krb5\.conf|\.url)$/;

/** Flags win over -D, then come JVMFLAGS, the file, other JVM variables and the defaults. */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const problems: ConfigProblem[] = [];
  const entries = [
    ...entriesBelowFile(sources, problems),
    ...(sources.file === null ? withoutFile() : fileEntries(sources, sources.file, problems)),
    ...entriesAboveFile(sources, problems),
    ...sources.definitions.map(definitionEntry),
    ...sources.flags.map(flagEntry),
  ];
  const settings = collect(entries, problems);
  const properties = systemProperties(sources, entries);
  const jmxExporter = findJmxExporter(jvmVariables(sources), problems);
  const zkEnv = reviewZkEnv(sources.environment, settings, problems);
  const derived: Derived = deriveConfig(
    settings,
    { ...sources, properties, jmxExporter, ...zkEnv },
    problems,
  );
  const failed = problems.some((problem) => problem.severity === 'error');
  return {
    config: failed ? null : derived.config,
    settings,
    derived: derived.derived,
    problems,
  };
}

/** ZooKeeper turns the lines of zoo.cfg into properties with the prefix `zookeeper.`. */
function systemProperties(
  sources: ConfigSources,
  entries: readonly ConfigEntry[],
): Map<string, string> {
  const { HOME, USER, PWD } = sources.environment;
  const builtIn = { 'user.home': HOME, 'user.name': USER, 'user.dir': PWD, 'file.separator': '/' };
  const properties = new Map<string, string>();
  for (const [name, value] of Object.entries(builtIn)) if (value) properties.set(name, value);
  for (const [name, value] of sources.machineProperties ?? []) properties.set(name, value);
  for (const { name, text, source } of entries) {
    properties.set(source.kind === 'file' ? `zookeeper.${name}` : name, text);
  }
  return properties;
}

/** Without a file, the server listens on loopback and keeps its data in the working directory. */
function withoutFile(): ConfigEntry[] {
  const source: SettingSource = { kind: 'default' };
  return [
    { name: 'clientPortAddress', text: '127.0.0.1', source },
    { name: 'dataDir', text: './quoll-data', source },
  ];
}

function fileEntries(
  sources: ConfigSources,
  path: string,
  problems: ConfigProblem[],
): ConfigEntry[] {
  const entries = readEntries(sources, path, null, problems);
  if (entries === null) return withoutFile();
  const dynamic = entries.findLast((entry) => entry.name === 'dynamicConfigFile');
  if (dynamic === undefined || dynamic.text === '') return entries;
  for (const entry of entries) {
    if (!DYNAMIC_KEYS.test(entry.name)) continue;
    const message = `must be in the dynamicConfigFile; move it to ${dynamic.text}`;
    problems.push({ severity: 'error', source: entry.source, key: entry.name, message });
  }
  const members = readEntries(sources, dynamic.text, dynamic, problems);
  if (members === null) return entries;
  if (members.length === 0) {
    const message = `${dynamic.text} has no server lines`;
    problems.push({ severity: 'warning', source: dynamic.source, key: dynamic.name, message });
  }
  for (const entry of members) {
    if (DYNAMIC_KEYS.test(entry.name)) continue;
    const message =
      'a dynamic file may contain only server, group and weight lines; move this key to zoo.cfg';
    problems.push({ severity: 'error', source: entry.source, key: entry.name, message });
  }
  return [...entries, ...members.filter((entry) => DYNAMIC_KEYS.test(entry.name))];
}

/** Null when the file can't be read. */
function readEntries(
  sources: ConfigSources,
  path: string,
  namedBy: ConfigEntry | null,
  problems: ConfigProblem[],
): ConfigEntry[] | null {
  let parsed: ParsedProperties;
  try {
    parsed = parsePropertiesFile(sources.readFile(path));
  } catch (error) {
    const source: SettingSource = namedBy?.source ?? { kind: 'default' };
    const message = `cannot read the configuration file ${path}: ${errorOf(error).message}`;
    problems.push({ severity: 'error', source, key: namedBy?.name ?? null, message });
    return null;
  }
  const { lines, errors } = parsed;
  for (const { line, message } of errors) {
    const source: SettingSource = { kind: 'file', path, line };
    problems.push({ severity: 'error', source, key: null, message });
  }
  for (const { line, key, value, hasLostBackslash } of lines) {
    if (!PATH_KEYS.test(key)) continue;
    // A URL may contain a password.
    const result = key.endsWith('.url') ? '' : `, and is read as ${JSON.stringify(value)}`;
    const warn = (message: string): void => {
      problems.push({ severity: 'warning', source: { kind: 'file', path, line }, key, message });
    };
    if (hasLostBackslash) warn(`the path loses its backslashes${result}; write / or \\\\ for each`);
    // As in ZooKeeper, so the data may be in a directory of that name.
    if (/\s#/.test(value))
      warn(`the path includes its comment${result}; a comment needs its own line`);
  }
  return lines.map(({ line, key, value }) => ({
    name: key,
    text: value,
    source: { kind: 'file', path, line },
  }));
}

function definitionEntry(definition: string): ConfigEntry {
  const { name, value } = splitDefine(definition);
  return { name, text: value, source: { kind: 'property' } };
}

function flagEntry({ flag, key, text }: FlagSetting): ConfigEntry {
  return { name: key, text, source: { kind: 'flag', flag } };
}
