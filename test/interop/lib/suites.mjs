// The clients: what each needs on this machine, how it is prepared, and the command that runs it.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { quollBinary } from '../../lib/commands.mjs';
import {
  dubboJars,
  fetchDubbo,
  fetchKafka,
  kafkaJars,
  zookeeperClassPath,
  zookeeperJars,
} from '../../lib/jars.mjs';
import { compileJava } from '../../lib/java-peer.mjs';
import { classPath, projectRoot } from '../../lib/servers.mjs';

const run = promisify(execFile);
const here = join(projectRoot, 'test/interop');
const cShell = '/usr/lib/zookeeper/bin/cli_mt';
const nodeClient = 'node-zookeeper-client@1.1.3';

const javaJars = [
  'zookeeper',
  'zookeeper-jute',
  'curator-client',
  'curator-framework',
  'curator-recipes',
  'curator-x-discovery',
  'guava',
  'jackson-annotations',
  'jackson-core',
  'jackson-databind',
  'netty-all',
  'metrics-core',
  'snappy-java',
  'commons-cli',
  'slf4j-api',
  'slf4j-simple',
];

function debian(packages) {
  return `apt-get install -y --no-install-recommends ${packages}`;
}

function onPath(program) {
  const directories = (process.env.PATH ?? '').split(':');
  return directories.some((directory) => existsSync(join(directory, program)));
}

function needFile(path, packages) {
  return { what: path, there: () => existsSync(path), get: debian(packages) };
}

function needProgram(program, packages) {
  return { what: program, there: () => onPath(program), get: debian(packages) };
}

function needJar(name, packages) {
  return needFile(`/usr/share/java/${name}.jar`, packages);
}

let compiled;

/** Once for all suites. */
function compileSuites(workDirectory) {
  compiled ??= compileAllJava(workDirectory);
  return compiled;
}

async function compileAllJava(workDirectory) {
  const classes = join(workDirectory, 'classes');
  mkdirSync(classes, { recursive: true });
  const sources = readdirSync(join(here, 'java')).map((name) => join(here, 'java', name));
  const java = sources.filter((path) => path.endsWith('.java'));
  await compileJava(java, classes, classPath(javaJars));
}

function javaCommand(mainClass, jars = classPath(javaJars)) {
  return (workDirectory, server) => [
    'java',
    '-Xmx512m',
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
    '-cp',
    `${join(workDirectory, 'classes')}:${jars}`,
    `interop.${mainClass}`,
    server,
  ];
}

const kazooNeeds = [needFile('/usr/lib/python3/dist-packages/kazoo/client.py', 'python3-kazoo')];

const javaNeeds = [
  needProgram('javac', 'openjdk-17-jdk-headless'),
  needJar('zookeeper', 'libzookeeper-java'),
];

const curatorNeeds = [
  ...javaNeeds,
  needJar('curator-recipes', 'libcurator-recipes-java'),
  needJar('curator-x-discovery', 'libcurator-discovery-java'),
];

const clientNeed = {
  what: 'dist/client.js',
  there: () => existsSync(join(projectRoot, 'dist/client.js')),
  get: 'npm run build',
};

async function compileKafkaSuite(workDirectory) {
  const classes = join(workDirectory, 'kafka-classes');
  mkdirSync(classes, { recursive: true });
  const sources = ['KafkaBroker', 'KafkaMessages', 'KafkaSuite'].map((name) => `kafka/${name}`);
  const paths = [...sources, 'java/Suite'].map((name) => join(here, `${name}.java`));
  await compileJava(paths, classes, `${kafkaJars}/*`);
}

async function compileDubboPeer(workDirectory) {
  const sources = ['Greeter', 'DubboPeer'].map((name) => join(here, `dubbo/${name}.java`));
  const classes = join(workDirectory, 'dubbo-classes');
  await compileJava(sources, classes, `${dubboJars}/*`);
}

async function compileC(workDirectory) {
  const options = ['-std=gnu11', '-O1', '-Wall', '-Wextra', '-Werror', '-DTHREADED'];
  const output = ['-o', join(workDirectory, 'c-client')];
  const sources = readdirSync(join(here, 'c')).filter((name) => name.endsWith('.c'));
  const paths = sources.map((name) => join(here, 'c', name));
  await run('gcc', [...options, ...output, ...paths, '-lzookeeper_mt', '-lpthread']);
}

const goSuite = { cwd: join(here, 'go') };

async function buildGo(workDirectory) {
  await run('go', ['build', '-mod=readonly', '-o', join(workDirectory, 'go-client'), '.'], goSuite);
}

/** Outside the project's dependencies on purpose: only this suite may ever load it. */
async function installNodeClient() {
  const target = join(projectRoot, '.tmp/interop-node');
  if (existsSync(join(target, 'node_modules/node-zookeeper-client/package.json'))) return;
  mkdirSync(target, { recursive: true });
  const flags = ['--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...flags, '--prefix', target, nodeClient], { cwd: target });
}

export const suites = [
  {
    name: 'kazoo',
    needs: [...kazooNeeds, clientNeed],
    command: (_, server) => [
      '/usr/bin/python3',
      '-u',
      join(here, 'kazoo/main.py'),
      server,
      process.execPath,
      quollBinary,
    ],
  },
  {
    name: 'java',
    needs: javaNeeds,
    prepare: async (workDirectory) => {
      await zookeeperClassPath('3.10.0');
      await compileSuites(workDirectory);
    },
    command: javaCommand('JavaClientSuite', join(zookeeperJars('3.10.0'), '*')),
  },
  {
    name: 'kazoo-read-only',
    target: 'minority',
    needs: kazooNeeds,
    command: (_, server) => ['/usr/bin/python3', '-u', join(here, 'kazoo/read_only.py'), server],
  },
  {
    name: 'java-read-only',
    target: 'minority',
    needs: javaNeeds,
    prepare: compileSuites,
    command: javaCommand('ReadOnlySuite'),
  },
  {
    name: 'curator',
    needs: curatorNeeds,
    prepare: compileSuites,
    command: javaCommand('CuratorSuite'),
  },
  {
    name: 'java-shell',
    needs: javaNeeds,
    command: (_, server) => [
      process.execPath,
      join(here, 'java/shell.mjs'),
      server,
      classPath(javaJars),
    ],
  },
  {
    name: 'c',
    needs: [
      needProgram('gcc', 'gcc libc6-dev'),
      needFile('/usr/include/zookeeper/zookeeper.h', 'libzookeeper-mt-dev'),
    ],
    prepare: compileC,
    command: (workDirectory, server) => [join(workDirectory, 'c-client'), server],
  },
  {
    name: 'c-shell',
    needs: [needFile(cShell, 'zookeeper-bin')],
    command: (_, server) => [process.execPath, join(here, 'c/shell.mjs'), server, cShell],
  },
  {
    name: 'go',
    needs: [needProgram('go', 'golang-go')],
    fetch: () => run('go', ['mod', 'download'], goSuite),
    fetchedBy: 'cd test/interop/go && go mod download',
    prepare: buildGo,
    command: (workDirectory, server) => [join(workDirectory, 'go-client'), server],
  },
  {
    name: 'node',
    needs: [needProgram('npm', 'npm')],
    fetch: installNodeClient,
    fetchedBy: `npm install --no-save --prefix .tmp/interop-node ${nodeClient}`,
    command: (_, server) => [process.execPath, join(here, 'node/main.mjs'), server],
  },
  {
    name: 'kafka',
    needs: [needProgram('javac', 'openjdk-17-jdk-headless'), needProgram('mvn', 'maven')],
    fetch: fetchKafka,
    fetchedBy: `mvn -f ${kafkaJars}/pom.xml dependency:copy-dependencies`,
    prepare: compileKafkaSuite,
    command: (workDirectory) => [
      'java',
      '-Xmx300m',
      '-cp',
      `${join(workDirectory, 'kafka-classes')}:${join(here, 'kafka')}:${kafkaJars}/*`,
      'interop.KafkaSuite',
      workDirectory,
    ],
  },
  {
    name: 'dubbo',
    needs: [
      needProgram('javac', 'openjdk-17-jdk-headless'),
      needProgram('mvn', 'maven'),
      clientNeed,
    ],
    fetch: fetchDubbo,
    fetchedBy: `mvn -f ${dubboJars}/pom.xml dependency:copy-dependencies`,
    prepare: compileDubboPeer,
    command: (workDirectory, server) => [
      process.execPath,
      join(here, 'dubbo/main.mjs'),
      server,
      `${join(workDirectory, 'dubbo-classes')}:${dubboJars}/*`,
      workDirectory,
    ],
  },
  {
    name: 'quoll',
    needs: [clientNeed],
    command: (_, server) => [process.execPath, join(here, 'quoll/main.mjs'), server],
  },
  {
    name: 'recipes',
    needs: [...curatorNeeds, ...kazooNeeds, clientNeed],
    prepare: compileSuites,
    command: (workDirectory, server) => [
      process.execPath,
      join(here, 'recipes/main.mjs'),
      server,
      `${join(workDirectory, 'classes')}:${classPath(javaJars)}`,
    ],
  },
  {
    name: 'recipes-data',
    needs: [...curatorNeeds, ...kazooNeeds, clientNeed],
    prepare: compileSuites,
    command: (workDirectory, server) => [
      process.execPath,
      join(here, 'recipes/data.mjs'),
      server,
      `${join(workDirectory, 'classes')}:${classPath(javaJars)}`,
    ],
  },
];

/** Needed only for `--peer zookeeper`. */
export const zookeeperNeeds = [needJar('zookeeper', 'zookeeper'), needProgram('java', 'zookeeper')];
