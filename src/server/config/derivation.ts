import type { ConfigProblem, ConfigSeverity, SettingSource } from './problem.ts';
import type { NumberKey, Settings } from './settings.ts';

/** The inputs of the derivation, and the results and problems that it collects. */
export interface Derivation {
  readonly settings: Settings;
  readonly memoryBytes: number;
  /** The server is a test or embedded server. */
  readonly isInProcess?: boolean | undefined;
  /** Throws an Error that says why a file can't be read. */
  readonly readFile: (path: string) => string;
  /** Java system properties, which a JAAS file may refer to. */
  readonly properties: ReadonlyMap<string, string>;
  readonly problems: ConfigProblem[];
  /** The effective values of keys with a computed default, or whose value was adjusted. */
  readonly derived: Map<string, DerivedText>;
}

export interface DerivedText {
  readonly text: string;
  /** Null: wherever the key itself is set. */
  readonly source: SettingSource | null;
}

export function noteDerived(
  d: Derivation,
  key: string,
  text: string,
  source: SettingSource | null = null,
): void {
  d.derived.set(key, { text, source });
}

/** Reports something about a key at the place where it is set. */
export function report(
  d: Derivation,
  severity: ConfigSeverity,
  key: string,
  message: string,
): void {
  d.problems.push({ severity, source: d.settings.sourceOf(key), key, message });
}

/** Raises a value to its minimum, with a warning. */
export function raised(d: Derivation, key: NumberKey, min: number): number {
  const value = d.settings.number(key);
  if (value >= min) return value;
  report(d, 'warning', key, `${value} is below the minimum; using ${min}`);
  noteDerived(d, key, String(min));
  return min;
}
