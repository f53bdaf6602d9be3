/**
 * ZooKeeper's start script runs java.env and its siblings in a shell. Quoll only reads them, and so
 * may miss an option. A server must not start without one that protects it, so such a script is an
 * error there, unless a shell has run it and has passed on the result.
 */

import { commandText } from '../../common/base/command-text.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { NotUtf8Error } from '../../common/base/text-file.ts';
import { keyByProperty } from './keys.ts';
import type { ConfigProblem, SettingSource } from './problem.ts';
import { CHECK_REVOCATION, controlsAccess, hasEffect } from './security-keys.ts';
import {
  type Environment,
  readShellVariables,
  type ShellScope,
  type SkippedText,
  UNKNOWN,
} from './shell-variables.ts';

/** Debian's service reads the first; zkEnv.sh sources the others. */
const SCRIPTS = ['environment', 'zookeeper-env.sh', 'java.env'];
/** zkServer.sh sets it to `true`. */
const SOURCED = 'QUOLL_SCRIPTS_SOURCED';
const SOURCES_FILE = {
  what: 'the script sources a file, which may have security settings, but Quoll runs no script',
  fix: 'replace the statement with those settings',
};

export interface ScriptSources {
  readonly file: string | null;
  readonly readFile: (path: string) => string;
  readonly environment: Environment;
  readonly startsServer?: boolean;
  readonly hasNoShell?: boolean;
}

export interface ScriptVariable {
  readonly where: string;
  readonly value: string;
}

/** A reason why the server may lack a protection that ZooKeeper had. */
interface Doubt {
  readonly source: SettingSource;
  readonly what: string;
  readonly fix: string;
}

interface Scripts {
  readonly directory: string;
  /** The paths of those that exist. */
  readonly paths: string[];
  readonly variables: Map<string, ScriptVariable>;
  readonly skipped: (SkippedText & { readonly path: string })[];
  readonly unreadable: Doubt[];
}

/** The variables that the scripts assign. `applied` names those whose options the server uses. */
export function scriptVariables(
  sources: ScriptSources,
  applied: readonly string[],
  problems: ConfigProblem[],
): ReadonlyMap<string, ScriptVariable> {
  const { file, environment } = sources;
  if (file === null) return new Map();
  const scripts = readScripts(sources, file, problems);
  const { variables, skipped } = scripts;
  // The environment has the shell's result, which a partial reading could only contradict.
  if (environment[SOURCED] === 'true') return skipped.length > 0 ? new Map() : variables;

  const values = applied.flatMap((name) => [environment[name], variables.get(name)?.value]);
  const options = new Set(values.join(' ').split(/\s+/));
  const doubts = [...scripts.unreadable];
  for (const { path, line, kind, texts } of skipped) {
    const source: SettingSource = { kind: 'file', path, line };
    // A statement that extends a variable repeats the options that are in effect anyway.
    const dropped = texts
      .filter((text) => !/^CLIENT_JVMFLAGS\+?=/.test(text))
      .flatMap((text) => text.split(/\s+/))
      .filter((word) => word.includes(UNKNOWN) || !options.has(word))
      .join(' ');
    const doubt = kind === 'source' ? SOURCES_FILE : doubtAbout(dropped);
    if (doubt !== null) doubts.push({ source, ...doubt });
    else if (kind === 'statement' && /-D|JVMFLAGS\+?=/.test(dropped)) {
      const message =
        'statement ignored: only unconditional assignments are read; move its system properties to zoo.cfg';
      problems.push({ severity: 'warning', source, key: null, message });
    }
  }
  const severity = sources.startsServer ? 'error' : 'warning';
  const shell = sources.hasNoShell ? '' : `, or ${shellAdvice(scripts)}`;
  for (const { source, what, fix } of doubts)
    problems.push({ severity, source, key: null, message: `${what}; ${fix}${shell}` });
  return variables;
}

function readScripts(sources: ScriptSources, file: string, problems: ConfigProblem[]): Scripts {
  const { environment } = sources;
  const directory = environment.ZOOCFGDIR || (/^(.*)[/\\]/.exec(file)?.[1] ?? '.');
  const values = new Map(Object.entries({ ...environment, ZOOCFGDIR: directory }));
  const scope: ShellScope = { values, doubtful: new Set() };
  const scripts: Scripts = {
    directory,
    paths: [],
    variables: new Map(),
    skipped: [],
    unreadable: [],
  };
  for (const path of SCRIPTS.map((name) => `${directory}/${name}`)) {
    let text = '';
    try {
      text = sources.readFile(path);
    } catch (thrown) {
      const error = errorOf(thrown);
      if (/ENOENT|ENOTDIR|no such file|not a file/.test(error.message)) continue;
      const source: SettingSource = { kind: 'default' };
      const what = `cannot read ${path}: ${error.message}`;
      // A shell cannot run such a file either.
      if (error instanceof NotUtf8Error)
        problems.push({ severity: 'error', source, key: null, message: what });
      else scripts.unreadable.push({ source, what, fix: "let the server's user read it" });
    }
    scripts.paths.push(path);
    const { variables, skipped } = readShellVariables(text, scope);
    for (const [name, { value, line }] of variables)
      scripts.variables.set(name, { where: `${path}:${line}`, value });
    for (const one of skipped) scripts.skipped.push({ ...one, path });
  }
  return scripts;
}

function doubtAbout(dropped: string): Omit<Doubt, 'source'> | null {
  const names = dropped.replace(/(?<!\w)-D/g, ' ').match(/\w[\w.-]*/g) ?? [];
  const keys = new Set(names.filter(protectsServer));
  if (keys.size === 0) return null;
  const what = `only a shell can tell how the script sets ${[...keys].join(', ')}`;
  return { what, fix: 'move that to zoo.cfg' };
}

function protectsServer(property: string): boolean {
  const key = keyByProperty(property);
  if (key === undefined) return property === CHECK_REVOCATION;
  return hasEffect(key) && (controlsAccess(key.name) || key.name.endsWith('.keyFile'));
}

function shellAdvice({ directory, paths }: Scripts): string {
  const commands = [
    'set -a',
    commandText`ZOOCFGDIR=${directory}`,
    ...paths.map((path) => commandText`. ${path}`),
    `${SOURCED}=true`,
    'set +a',
  ];
  // The caller may be zkServer.sh already, with the path of a file outside its own directory.
  const start = commandText`zkServer.sh --config ${directory}`;
  return `start the server with "${start}", or first run this in bash: ${commands.join('; ')}`;
}
