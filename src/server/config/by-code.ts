import { CONFIG_KEYS, keyByName } from './keys.ts';
import { type ConfigSources, loadConfig } from './load.ts';
import { type ConfigProblem, formatProblem } from './problem.ts';
import type { ServerConfig } from './server-config.ts';
import type { ServerKeys } from './server-keys.ts';
import { nearest } from './suggest.ts';

/** An invalid server configuration. The message has one line for each problem. */
export class ConfigurationError extends Error {
  override readonly name = 'ConfigurationError';
}

export interface Loaded {
  readonly config: ServerConfig;
  /** Problems that are not errors, but may be unexpected. */
  readonly warnings: readonly ConfigProblem[];
}

/** Loads the configuration that a program passes as an object. It overrides the file, if any. */
export function loadByCode(
  keys: ServerKeys,
  surroundings: Pick<ConfigSources, 'file' | 'readFile' | 'memoryBytes'>,
): Loaded {
  const given = Object.entries(keys).filter(([, value]) => value !== undefined);
  const unknown = given.flatMap(([key]) => (keyByName(key) === undefined ? [complaint(key)] : []));
  const flags = given.map(([key, value]) => ({ flag: 'options', key, text: String(value) }));
  const { config, problems } = loadConfig({
    ...surroundings,
    startsServer: true,
    hasNoShell: true,
    isInProcess: true,
    flags,
    environment: {},
    definitions: [],
  });
  const errors = problems.filter(({ severity }) => severity === 'error').map(formatProblem);
  if (config === null || unknown.length > 0) {
    throw new ConfigurationError([...unknown, ...errors].join('\n'));
  }
  const warnings = problems.filter(({ severity }) => severity === 'warning');
  return { config, warnings };
}

/** A mistake in a program's options is an error, because its author may never read the log. */
function complaint(key: string): string {
  const names = CONFIG_KEYS.map(({ name }) => name);
  const guess = nearest(key, names);
  return `options: ${key}: no such key${guess === null ? '' : `; did you mean ${guess}?`}`;
}
