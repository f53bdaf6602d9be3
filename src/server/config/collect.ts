import { parseServerLine, printServerLine } from '../../common/protocol/server-line.ts';
import { coerceValue, LENIENT_KEYS } from './coerce.ts';
import type { ConfigKey } from './key.ts';
import { CONFIG_KEYS, isFamily, keyByName, keyByProperty } from './keys.ts';
import { type ConfigProblem, formatSource, type SettingSource } from './problem.ts';
import { weakensProtection } from './protections.ts';
import { CHECK_REVOCATION, intendedKeyFile, isSecurityKey } from './security-keys.ts';
import { type Setting, Settings } from './settings.ts';
import { nearest } from './suggest.ts';
import { parseValue } from './value.ts';

/** A key and its unparsed text, from any source. */
export interface ConfigEntry {
  readonly name: string;
  readonly text: string;
  readonly source: SettingSource;
}

/** No set-up of ZooKeeper has such a key, so refusing an unknown one stops no take-over. */
const OWN_KEY = /^(zookeeper\.)?(quoll|gossip)\./i;

interface Candidate {
  readonly key: ConfigKey;
  readonly name: string;
  readonly entry: ConfigEntry;
}

/**
 * Parses entries in rising precedence. Only the last one for a key is validated, because an
 * overridden value has no effect.
 */
export function collect(entries: readonly ConfigEntry[], problems: ConfigProblem[]): Settings {
  const winners = new Map<string, Candidate>();
  const inFile = fileCandidates(entries);
  for (const entry of entries) {
    const candidate = recognise(entry);
    if (candidate === null) {
      problems.push(unknownKey(entry));
      continue;
    }
    const earlier = winners.get(candidate.name);
    const fromFile = inFile.get(candidate.name);
    if (fromFile !== undefined && entry.source.kind === 'environment') {
      // Variables that rank below the file come before it, and never become the winner.
      if (!overridesFile(candidate, fromFile, earlier, problems)) continue;
    }
    if (earlier !== undefined) noteRepetition(earlier.entry, entry, problems);
    winners.set(candidate.name, candidate);
  }
  const settings = new Map<string, Setting>();
  for (const candidate of winners.values()) {
    const setting = understand(candidate, problems);
    if (setting !== null) settings.set(setting.name, setting);
  }
  return new Settings(settings);
}

function fileCandidates(entries: readonly ConfigEntry[]): Map<string, Candidate> {
  const lines = entries.filter((entry) => entry.source.kind === 'file');
  return new Map(lines.flatMap((entry) => recognise(entry) ?? []).map((one) => [one.name, one]));
}

/** Decides between a variable and the file, and warns if their values differ. */
function overridesFile(
  variable: Candidate,
  file: Candidate,
  winner: Candidate | undefined,
  problems: ConfigProblem[],
): boolean {
  const ranksHigher = winner !== undefined;
  const inFile = understand(file, [])?.value ?? file.entry.text;
  const value = understand(variable, [])?.value ?? variable.entry.text;
  if (String(inFile) === String(value)) return ranksHigher;
  const where = formatSource(file.entry.source);
  const warn = (message: string): void => {
    problems.push(problem(variable.entry, 'warning', message));
  };
  if (!ranksHigher) {
    warn(`ignored: ${where} sets a different value`);
    return false;
  }
  if (weakensProtection(file.name, inFile, value)) {
    warn(`ignored: a variable cannot disable a protection that ${where} sets`);
    return false;
  }
  const difference = file.key.jvmOnly ? '' : ', which ZooKeeper would use';
  warn(`overrides the value in ${where}${difference}; remove one`);
  return true;
}

/** A file and the JVM spell keys differently. Quoll's command line accepts both spellings. */
function recognise(entry: ConfigEntry): Candidate | null {
  const kind = entry.source.kind;
  if (kind !== 'file' && kind !== 'flag') {
    const key = keyByProperty(entry.name);
    if (key !== undefined) return { key, name: nameOf(key, entry.name), entry };
    if (kind === 'environment') return null;
  }
  const key = keyByName(entry.name);
  // The family of other metrics providers must not hide a misspelt TLS key.
  if (key === undefined || (key.name === 'metricsProvider.<x>' && isSecurityKey(entry.name))) {
    return null;
  }
  return { key, name: isFamily(key) ? entry.name : key.name, entry };
}

function nameOf(key: ConfigKey, property: string): string {
  return isFamily(key) ? property.replace(/^zookeeper\./, '') : key.name;
}

function unknownKey(entry: ConfigEntry): ConfigProblem {
  const { name, source } = entry;
  // ZooKeeper ignores unknown keys, but only Quoll has key files, so this stops no take-over.
  const keyFile = intendedKeyFile(name);
  if (keyFile !== undefined) {
    const meant = source.kind === 'environment' ? `${keyFile} in zoo.cfg` : keyFile;
    const message = `no such key, so data would be left unencrypted; did you mean ${meant}?`;
    return problem(entry, 'error', message);
  }
  if (OWN_KEY.test(name)) {
    const meant = nearestSpelling(name, source);
    const advice = meant === null ? 'correct or remove it' : `did you mean ${meant}?`;
    return problem(entry, 'error', `no such key; ${advice}`);
  }
  // JVM flags are full of properties that were never ZooKeeper's.
  const foreign =
    source.kind === 'environment' && !/^(zookeeper|jute|znode|readonlymode)\./.test(name);
  const hint = foreign ? null : nearestSpelling(name, source);
  const suggestion = hint === null ? '' : `; did you mean ${hint}?`;
  const isProtection = foreign
    ? name === CHECK_REVOCATION && entry.text.toLowerCase() === 'true'
    : isSecurityKey(name) || isSecurityKey(hint ?? '');
  if (!isProtection) {
    return problem(entry, foreign ? 'info' : 'warning', `no such key, ignored${suggestion}`);
  }
  const message = `no such key, ignored, which may weaken security${suggestion}`;
  return { ...problem(entry, 'warning', message), mayWeakenSecurity: true };
}

function nearestSpelling(name: string, source: SettingSource): string | null {
  const exact = CONFIG_KEYS.filter((key) => !isFamily(key));
  const plain = name.replace(/^zookeeper\./, '');
  if (source.kind !== 'environment') {
    return nearest(
      plain,
      exact.map((key) => key.name),
    );
  }
  const inFile = keyByName(plain);
  if (inFile?.property === null) return `${plain} in zoo.cfg`;
  if (inFile !== undefined && !isFamily(inFile)) return inFile.property;
  return nearest(
    name,
    exact.flatMap((key) => key.property ?? []),
  );
}

/** A key repeated in one file is a mistake; in two sources, it is an override. */
function noteRepetition(earlier: ConfigEntry, later: ConfigEntry, problems: ConfigProblem[]): void {
  if (earlier.source.kind !== 'file' || later.source.kind !== 'file') return;
  // A member that vanishes from the configuration may leave two majorities behind.
  if (/^(server|group|weight)\./.test(later.name) && canonical(earlier) !== canonical(later)) {
    const message = `duplicate of line ${earlier.source.line}; remove one`;
    problems.push({ severity: 'error', source: later.source, key: later.name, message });
    return;
  }
  problems.push({
    severity: 'warning',
    source: later.source,
    key: later.name,
    message: `overrides the value in line ${earlier.source.line}`,
  });
}

/** A reconfig writes the full form of a line that a script may then append in a short form. */
function canonical({ text }: ConfigEntry): string {
  const line = parseServerLine(text);
  return typeof line === 'string' ? text : printServerLine(line);
}

function understand(candidate: Candidate, problems: ConfigProblem[]): Setting | null {
  const { key, name, entry } = candidate;
  const parsed = parseValue(key, entry.text);
  if (!parsed.ok) return understandIrregular(candidate, parsed.message, problems);
  const setting = { key, name, text: entry.text, value: parsed.value, source: entry.source };
  judge(setting, entry, problems);
  return setting;
}

/** Flags and the options of a program were never written for ZooKeeper, so they stay strict. */
function understandIrregular(
  candidate: Candidate,
  complaint: string,
  problems: ConfigProblem[],
): Setting | null {
  const { key, entry } = candidate;
  const coerced = coerceValue(key, entry.text);
  if (coerced?.isSynonym !== true) {
    if (key.status === 'accepted') {
      problems.push(problem(entry, key.notice, `has no effect: ${key.reason ?? ''}`));
      return null;
    }
    if (coerced === null || (entry.source.kind === 'flag' && !LENIENT_KEYS.has(key.name))) {
      problems.push(problem(entry, 'error', complaint));
      return null;
    }
    problems.push(
      problem(entry, 'warning', `${complaint}; using ${coerced.text ?? 'the default'}`),
    );
  }
  const { text } = coerced;
  return text === null ? null : understand({ ...candidate, entry: { ...entry, text } }, problems);
}

/** Reports the effect of a key that is set. A key at its default needs no report. */
function judge(setting: Setting, entry: ConfigEntry, problems: ConfigProblem[]): void {
  const { key, text } = setting;
  if (asksForNothing(setting)) return;
  if (key.status === 'accepted') {
    problems.push(problem(entry, key.notice, `has no effect: ${key.reason ?? ''}`));
  } else if (key.jvmOnly && entry.source.kind === 'file') {
    const message = `takes effect in Quoll, but ZooKeeper ignores it in a file and requires -D${key.property ?? key.name}=${text}`;
    problems.push(problem(entry, 'info', message));
  }
  if (key.type.kind === 'list') noteUnknownWords(setting, entry, problems);
}

function asksForNothing(setting: Setting): boolean {
  const { key, value, text } = setting;
  if (key.harmless.includes(text)) return true;
  if (key.default === null) return text === '' && key.status !== 'honoured';
  const parsed = parseValue(key, key.default);
  return parsed.ok && String(parsed.value) === String(value);
}

function noteUnknownWords(setting: Setting, entry: ConfigEntry, problems: ConfigProblem[]): void {
  const { key, value } = setting;
  if (key.type.kind !== 'list' || key.type.words === null || !Array.isArray(value)) return;
  for (const word of value) {
    if (key.type.words.includes(word)) continue;
    const hint = nearest(word, key.type.words);
    const message =
      `${JSON.stringify(word)} is unknown and ignored` +
      (hint === null ? `; valid values: ${key.type.words.join(', ')}` : `; did you mean ${hint}?`);
    problems.push(problem(entry, 'warning', message));
  }
}

function problem(
  entry: ConfigEntry,
  severity: ConfigProblem['severity'],
  message: string,
): ConfigProblem {
  return { severity, source: entry.source, key: entry.name, message };
}
