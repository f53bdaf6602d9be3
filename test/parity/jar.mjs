// The names that Apache ZooKeeper's classes contain.
import { outputOf } from '../lib/commands.mjs';
import { zookeeperClassPath, zookeeperJars } from '../lib/jars.mjs';
import { quickToolFlags } from '../lib/quick-jvm.mjs';

/** The bytecode of every class in the server's jar, by the class's simple name. */
export async function disassemble(version) {
  await zookeeperClassPath(version);
  const jar = `${zookeeperJars(version)}/zookeeper-${version}.jar`;
  const files = (await outputOf('jar', ['tf', jar])).split('\n');
  const names = files.filter((file) => file.endsWith('.class')).map((file) => file.slice(0, -6));
  const flags = [...quickToolFlags, '-p', '-cp', jar];
  const javap = (...args) => outputOf('javap', [...flags, ...args], { maxBuffer: 2 ** 28 });
  // Only the verbose listing shows the strings that are concatenated.
  const tls = await javap('-v', ...names.filter((name) => name.endsWith('X509Util')));
  const text = tls + (await javap('-c', ...names));
  return text.split(/^ *Compiled from .*\n/m).flatMap((code) => {
    const name = /(?:class|interface) [\w.]+\.([\w$]+)/.exec(code)?.[1];
    return name === undefined ? [] : [{ name, code }];
  });
}

/** The string constants that some code loads. */
function stringsIn(code) {
  return [...code.matchAll(/\/\/ String (.*)/g)].map(([, text]) => text);
}

function stringsOf(classes, isWanted, pattern) {
  const all = classes.filter(isWanted).flatMap(({ code }) => stringsIn(code));
  return [...new Set(all)].filter((text) => pattern.test(text)).sort();
}

/** System properties. Those for TLS are a prefix plus a name, joined at run time. */
export function propertyNames(classes) {
  const whole = stringsOf(classes, () => true, /^(zookeeper|jute|znode|readonlymode)\.[\w.-]*\w$/);
  const tls = classes.flatMap(({ name, code }) => {
    const joins = code.matchAll(/= Utf8 +\\u0001([a-z][\w.]*)$/gm);
    const prefixes = name === 'X509Util' ? ['ssl', 'ssl.quorum'] : ['ssl'];
    return [...joins].flatMap(([, key]) => prefixes.map((side) => `zookeeper.${side}.${key}`));
  });
  return [...whole, ...tls];
}

/** The keys that the parser of zoo.cfg compares by name. */
export function fileKeys(classes) {
  const { code } = classes.find(({ name }) => name === 'QuorumPeerConfig');
  const parser = /void parseProperties\(.*?\n\n/s.exec(code)[0];
  return [...parser.matchAll(/\/\/ String (.*)\n.*String\.equals:/g)]
    .map(([, key]) => key)
    .filter((key) => key !== 'observer' && key !== 'participant');
}

export function metricNames(classes) {
  const registers = ({ name, code }) =>
    name === 'ServerMetrics' || /MetricsContext\.registerGauge/.test(code);
  return classes
    .filter(registers)
    .flatMap(({ code }) => code.split('\n\n'))
    .filter((method) => /MetricsContext\.(get(Counter|Summary)|registerGauge)/.test(method))
    .flatMap(stringsIn)
    .filter((text) => /^[a-z]\w+$/.test(text));
}

/** Each command passes its name and aliases to its superclass. */
export function commandNames(classes) {
  return classes
    .filter(({ name }) => /^Commands\$\w+Command$/.test(name))
    .flatMap(({ code }) => stringsIn(/Command\(\);.*?Command\."<init>"/s.exec(code)?.[0] ?? ''))
    .filter((text) => /^\w+$/.test(text));
}
