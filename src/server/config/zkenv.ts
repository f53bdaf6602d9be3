/**
 * The JVM options that ZooKeeper's zkEnv.sh adds are reported, and never applied. The file often
 * stays behind after a take-over, so applying it could revive a super user or lock out the clients.
 */

import { collect } from './collect.ts';
import { parseJvmFlags } from './jvm-flags.ts';
import type { ConfigProblem, SettingSource } from './problem.ts';
import { CHECK_REVOCATION, controlsAccess, hasEffect } from './security-keys.ts';
import type { ServerConfig } from './server-config.ts';
import type { Settings } from './settings.ts';
import type { Environment } from './shell-variables.ts';

const SOURCE: SettingSource = { kind: 'environment', variable: 'zkEnv.sh' };
/** In ZooKeeper, the script's options win over these variables, but not over zoo.cfg. */
const OVERRIDDEN_VARIABLES = /(JVMFLAGS|JAVA_TOOL_OPTIONS|JDK_JAVA_OPTIONS)$/;

/**
 * Warns of each option that would change a setting, and returns the keys among them that control
 * access. zkServer.sh passes the options in a variable.
 */
export function reviewZkEnv(
  { ZKENV_JVMFLAGS = '', ZKENV_UNREAD }: Environment,
  settings: Settings,
  problems: ConfigProblem[],
): Pick<ServerConfig, 'zkEnvAccessKeys' | 'unreadZkEnv'> {
  if (ZKENV_UNREAD) {
    const message = `${ZKENV_UNREAD} exits early or is unreadable, so its JVM options and paths are unknown; correct or remove it`;
    problems.push({ severity: 'warning', source: SOURCE, key: null, message });
    return { zkEnvAccessKeys: [], unreadZkEnv: ZKENV_UNREAD };
  }
  const { properties } = parseJvmFlags(ZKENV_JVMFLAGS);
  const entries = properties.map(({ name, value }) => ({ name, text: value, source: SOURCE }));
  // That property of the JVM is the default of `ssl.crl`, so it comes first.
  const revocation = entries.findLast(({ name }) => name === CHECK_REVOCATION);
  if (revocation !== undefined) entries.unshift({ ...revocation, name: 'zookeeper.ssl.crl' });
  const ignored: string[] = [];
  for (const { key, name, text } of collect(entries, []).all()) {
    if (!hasEffect(key)) continue;
    const used = settings.get(name);
    if (text === (used?.text ?? key.default)) continue;
    const variable = used?.source.kind === 'environment' ? used.source.variable : '';
    if (used !== undefined && !OVERRIDDEN_VARIABLES.test(variable)) continue;
    const message = `has no effect in this file; move it to ${variable || 'zoo.cfg'} or remove it`;
    problems.push({ severity: 'warning', source: SOURCE, key: name, message });
    ignored.push(name);
  }
  return { zkEnvAccessKeys: ignored.filter(controlsAccess) };
}
