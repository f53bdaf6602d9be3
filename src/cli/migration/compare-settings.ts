import { readFileSync } from 'node:fs';
import type { Finding } from '../../common/base/finding.ts';
import { printable } from '../../common/base/printable.ts';
import { propertyLine } from '../../common/base/properties.ts';
import { collect } from '../../server/config/collect.ts';
import type { ConfigKey } from '../../server/config/key.ts';
import { keyByName } from '../../server/config/keys.ts';
import { type ConfigProblem, formatSource } from '../../server/config/problem.ts';
import { controlsAccess, hasEffect, isSecurityKey } from '../../server/config/security-keys.ts';
import type { Setting, Settings } from '../../server/config/settings.ts';
import { pathOfUrl } from '../../server/security/jaas-logins.ts';
import { isSameFile } from '../configuration/relative-paths.ts';
import type { JavaProcess, ZooKeeperProcess } from './java-process.ts';

/** Quoll's own keys, and the membership, which the preflight compares with ZooKeeper's data. */
const NOT_COMPARED = /^(quoll\.|gossip\.|server\.|group\.|weight\.|dynamicConfigFile$)/;
const PATH = /(\.location|\.passwordPath|\.login\.config|\.krb5\.conf|Dir)$/;
/** Wrong quotes or a missing blank make the next option, perhaps a password, part of a value. */
const JOINED_OPTION = /-D[\w.-]+=/;

/** A key with its setting in each server; undefined stands for the default. */
interface Pair {
  readonly name: string;
  readonly key: ConfigKey;
  readonly zooKeeper: Setting | undefined;
  readonly quoll: Setting | undefined;
}

/** Reports how Quoll's settings differ from those of a running ZooKeeper. It quotes no secret. */
export function compareSettings(running: ZooKeeperProcess, quoll: Settings): Finding[] {
  const { jvm, properties } = running;
  // In ZooKeeper, the file overrides a system property.
  const lines = running.lines.filter(({ name }) => keyByName(name)?.jvmOnly !== true);
  const problems: ConfigProblem[] = [];
  const zooKeeper = collect([...properties, ...lines], problems);
  const differences = pairsOf(zooKeeper, quoll).filter(
    (pair) => !isEqual(pair, jvm) && !isRenumbered(pair, zooKeeper, quoll),
  );
  const access = differences.filter((pair) => changesAccess(pair, zooKeeper));
  const others = differences.filter((pair) => !access.includes(pair) && pair.zooKeeper);
  const subject = `the running ZooKeeper (process ${jvm.pid})`;
  const findings: Finding[] = [];
  if (access.length > 0) {
    const what = `Quoll's access control would differ from that of ${subject}`;
    findings.push({ severity: 'error', what, advice: adviceFor(access, jvm) });
  }
  if (others.length > 0) {
    const what = `Quoll would not use some settings of ${subject}`;
    findings.push({ severity: 'warning', what, advice: adviceFor(others, jvm) });
  }
  for (const { key, severity, mayWeakenSecurity } of problems) {
    if (key === null || !(mayWeakenSecurity || severity === 'error')) continue;
    findings.push({
      severity: mayWeakenSecurity || isSecurityKey(key) ? 'error' : 'warning',
      what: `${subject} has a setting that Quoll cannot apply: ${printable(key)}`,
      advice: 'Correct or remove that setting, and restart ZooKeeper',
    });
  }
  return [...findings, ...contradictions({ ...running, lines }, subject)];
}

/** A line overrides an option only if it was in the file when ZooKeeper started. */
function contradictions({ jvm, properties, lines }: ZooKeeperProcess, subject: string): Finding[] {
  const options = collect(properties, []);
  return pairsOf(options, collect(lines, [])).flatMap((pair): Finding[] => {
    if (!pair.zooKeeper || !pair.quoll || isEqual(pair, jvm)) return [];
    const { source } = pair.quoll;
    const where = formatSource(source);
    const what = printable(`${where} and the JVM options of ${subject} differ in ${pair.name}`);
    if (source.kind === 'file' && changesAccess(pair, options) && !jvm.isUnchanged(source.path)) {
      const advice =
        "The file was changed after ZooKeeper started. Give the line the option's value, or restart ZooKeeper to apply the line";
      return [{ severity: 'error', what, advice }];
    }
    const advice = 'The file takes precedence, so check that its value is the intended one';
    return [{ severity: 'warning', what, advice }];
  });
}

function pairsOf(zooKeeper: Settings, quoll: Settings): Pair[] {
  const keys = new Map([...zooKeeper.all(), ...quoll.all()].map(({ name, key }) => [name, key]));
  return [...keys]
    .filter(([, key]) => hasEffect(key))
    .filter(([name]) => !NOT_COMPARED.test(name))
    .map(([name, key]) => ({ name, key, zooKeeper: zooKeeper.get(name), quoll: quoll.get(name) }));
}

function isEqual({ name, key, zooKeeper, quoll }: Pair, jvm: JavaProcess): boolean {
  if (PATH.test(name) && zooKeeper?.text && quoll?.text) {
    const paths = [jvm.localPath(pathOf(zooKeeper)), pathOf(quoll)] as const;
    try {
      return isSameFile(...paths) || readFileSync(paths[0]).equals(readFileSync(paths[1]));
    } catch {
      // The checks of a start report a file that is needed and cannot be read.
      return jvm.absolute(pathOf(zooKeeper)) === jvm.absolute(pathOf(quoll));
    }
  }
  // Beside a TLS port, the default port stays closed.
  if (name === 'clientPort' && zooKeeper === undefined) return false;
  const canonical = (setting?: Setting): string =>
    [setting?.value ?? key.default ?? ''].flat().sort().join();
  return canonical(zooKeeper) === canonical(quoll);
}

/** A JAAS file may be given as `=PATH` or as a URL. */
function pathOf({ text }: Setting): string {
  return pathOfUrl(text.replace(/^=/, ''));
}

/** The suffix of a key such as `authProvider.1` has no meaning. */
function isRenumbered(pair: Pair, zooKeeper: Settings, quoll: Settings): boolean {
  const contains = (settings: Settings, setting?: Setting): boolean =>
    setting === undefined ||
    [...settings.all()].some(({ key, text }) => key === setting.key && text === setting.text);
  const isFamilyMember = pair.name !== pair.key.name;
  return isFamilyMember && contains(quoll, pair.zooKeeper) && contains(zooKeeper, pair.quoll);
}

function changesAccess({ name, zooKeeper, quoll }: Pair, running: Settings): boolean {
  // Quoll would open a plaintext port where ZooKeeper has only a TLS port.
  if (name === 'clientPort') return !zooKeeper && running.get('secureClientPort') !== undefined;
  // Quoll may have a certificate of its own, and a wrong password fails the checks of a start.
  if (name.endsWith('keyStore.location')) return quoll === undefined;
  if (name.includes('Store.password')) return false;
  return controlsAccess(name);
}

/** Every line can be pasted: whatever is not a setting is a comment. */
function adviceFor(differences: readonly Pair[], jvm: JavaProcess): string {
  const lines = differences.flatMap(({ name, key, zooKeeper, quoll }) => {
    const removal = quoll ? [`# Remove ${name} from ${formatSource(quoll.source)}`] : [];
    if (zooKeeper === undefined) return removal;
    if (key.type.kind === 'secret' || JOINED_OPTION.test(zooKeeper.text)) {
      return [...removal, `# Set ${name} to ZooKeeper's value, which is not shown`];
    }
    const isPath = PATH.test(name) && zooKeeper.text !== '';
    const text = isPath ? jvm.absolute(pathOf(zooKeeper)) : zooKeeper.text;
    return [...removal, propertyLine(name, text)];
  });
  return ['Add to zoo.cfg:', ...lines.map(printable)].join('\n  ');
}
