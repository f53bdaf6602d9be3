import {
  hasInvisibleMark,
  INVISIBLE_MARK,
  isUndecoded,
  NotUtf8Error,
} from '../../common/base/text-file.ts';
import type { ConfigEntry } from './collect.ts';
import { isExporterOption, JMX_PORT_VARIABLES, type JvmVariable } from './jmx.ts';
import { parseJvmFlags, splitWords } from './jvm-flags.ts';
import type { ConfigProblem, SettingSource } from './problem.ts';
import { UNKNOWN } from './shell-variables.ts';
import { type ScriptSources, scriptVariables } from './start-scripts.ts';

// Both lists are in rising precedence, which is their order on the JVM's command line.
const BELOW_FILE = [
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
  'JAVA_OPTS',
  'KAFKA_HEAP_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_OPTS',
  '_JAVA_OPTIONS',
];
const ABOVE_FILE = ['SERVER_JVMFLAGS', 'JVMFLAGS'];
const APPLIED = [...BELOW_FILE, ...ABOVE_FILE];

/** System properties that zoo.cfg overrides, in rising precedence. */
export function entriesBelowFile(sources: ScriptSources, problems: ConfigProblem[]): ConfigEntry[] {
  const scripted = scriptVariables(sources, APPLIED, problems);
  return [
    ...BELOW_FILE.flatMap((name) => entriesOf(name, sources.environment[name], problems)),
    ...APPLIED.flatMap((name) => {
      const found = scripted.get(name);
      if (found === undefined) return [];
      const variable = `${found.where}: ${name}`;
      if (isUndecoded(found.value))
        problems.push(encodingError(new NotUtf8Error(variable, 'save the file as UTF-8')));
      if (hasInvisibleMark(found.value))
        problems.push(encodingError(new Error(`${variable} ${INVISIBLE_MARK}`)));
      return entriesOf(variable, found.value, problems);
    }),
  ];
}

/** System properties that override zoo.cfg, in rising precedence. */
export function entriesAboveFile(sources: ScriptSources, problems: ConfigProblem[]): ConfigEntry[] {
  return ABOVE_FILE.flatMap((name) => entriesOf(name, sources.environment[name], problems));
}

/**
 * The variables that may configure JMX. The environment wins over a script, because a start script
 * that has sourced the file has evaluated all of it.
 */
export function jvmVariables(sources: ScriptSources): JvmVariable[] {
  const scripted = scriptVariables(sources, APPLIED, []);
  const names = [
    ...ABOVE_FILE,
    ...BELOW_FILE,
    'KAFKA_JMX_OPTS',
    'EXTRA_ARGS',
    ...JMX_PORT_VARIABLES,
  ];
  return names.flatMap((name) => {
    const given = sources.environment[name];
    const script = scripted.get(name);
    const texts = new Map<string, string>();
    if (given) texts.set(name, given);
    if (script && script.value !== given) texts.set(`${script.where}: ${name}`, script.value);
    return [...texts].map(([variable, text]) => ({
      name,
      source: { kind: 'environment', variable },
      words: splitWords(text) ?? text.trim().split(/\s+/),
    }));
  });
}

/** Not a warning, because the server would start without the script's settings, or with others. */
function encodingError({ message }: Error): ConfigProblem {
  return { severity: 'error', source: { kind: 'default' }, key: null, message };
}

function entriesOf(
  variable: string,
  text: string | undefined,
  problems: ConfigProblem[],
): ConfigEntry[] {
  if (text === undefined) return [];
  const source: SettingSource = { kind: 'environment', variable };
  const flags = parseJvmFlags(text);
  if (flags.error !== null) problems.push(warning(source, flags.error));
  if (text.includes(UNKNOWN)) {
    const message = 'options that need a shell to evaluate are ignored; write out their values';
    problems.push(warning(source, message));
  }
  // An agent's arguments may hold a password, and a stray word may be the rest of an unquoted one.
  const ignored = flags.ignored
    .filter((option) => !option.includes(UNKNOWN) && !isExporterOption(option))
    .map((option) => (option.startsWith('-') ? option.replace(/=.*/s, '=...') : '...'));
  if (ignored.length > 0) {
    const message = `JVM options ignored: ${ignored.join(' ')}`;
    problems.push({ severity: 'info', source, key: null, message });
  }
  return flags.properties
    .filter(({ name, value }) => !`${name}${value}`.includes(UNKNOWN))
    .map(({ name, value }) => ({ name, text: value, source }));
}

function warning(source: SettingSource, message: string): ConfigProblem {
  return { severity: 'warning', source, key: null, message };
}
