// Class paths for Apache ZooKeeper.
import { join } from 'node:path';
import { projectRoot } from './builds.mjs';
import { jarsFromMaven } from './maven.mjs';

const debianJars = [
  'zookeeper',
  'zookeeper-jute',
  'slf4j-api',
  'slf4j-simple',
  'netty-all',
  'metrics-core',
  'snappy-java',
  'commons-cli',
  'commons-io',
];

/** Absolute paths of Debian's jars, joined for `java -cp`. */
export function classPath(names) {
  return names.map((name) => `/usr/share/java/${name}.jar`).join(':');
}

/** From 3.10 on, the POM leaves out what TLS, the AdminServer and the log need. */
const OPTIONAL = {
  '3.10.0': [
    'io.netty:netty-handler:4.1.138.Final',
    'io.netty:netty-transport-classes-epoll:4.1.138.Final',
    'org.eclipse.jetty.ee10:jetty-ee10-servlet:12.1.12',
    'com.fasterxml.jackson.core:jackson-databind:2.22.3',
    'org.slf4j:slf4j-simple:2.0.13',
  ],
};

export function zookeeperJars(version) {
  return join(projectRoot, '.tmp/zookeeper', version in OPTIONAL ? `${version}-full` : version);
}

/** `3.8` is Debian's package. A full version, such as `3.10.0`, is fetched once by Maven. */
export async function zookeeperClassPath(version = '3.8') {
  if (version === '3.8') return classPath(debianJars);
  const directory = zookeeperJars(version);
  if (!fetches.has(version)) fetches.set(version, fetchZookeeper(directory, version));
  await fetches.get(version);
  return join(directory, '*');
}

/** The members of an ensemble start concurrently and must share one Maven run. */
const fetches = new Map();

function fetchZookeeper(directory, version) {
  return jarsFromMaven(directory, [
    `org.apache.zookeeper:zookeeper:${version}`,
    // The server needs these two at run time, but its POM does not bring them in.
    'org.xerial.snappy:snappy-java:1.1.10.5',
    'io.dropwizard.metrics:metrics-core:4.1.12.1',
    ...(OPTIONAL[version] ?? []),
  ]);
}

/** The last version of Prometheus's JMX exporter in each line that Maven Central has as an agent. */
export const JMX_AGENTS = ['0.20.0', '1.0.1'];

export async function jmxAgent(version) {
  const directory = join(projectRoot, '.tmp/jmx-exporter', version);
  await jarsFromMaven(directory, [`io.prometheus.jmx:jmx_prometheus_javaagent:${version}`]);
  return join(directory, `jmx_prometheus_javaagent-${version}.jar`);
}

export const kafkaJars = join(projectRoot, '.tmp/interop-kafka');

/** Kafka 3.9 is the last that runs with ZooKeeper. */
export function fetchKafka() {
  return jarsFromMaven(kafkaJars, [
    'org.apache.kafka:kafka_2.13:3.9.1',
    'org.slf4j:slf4j-reload4j:1.7.36',
  ]);
}

export const dubboJars = join(projectRoot, '.tmp/interop-dubbo');

export function fetchDubbo() {
  return jarsFromMaven(dubboJars, [
    'org.apache.dubbo:dubbo:3.3.6',
    'org.apache.curator:curator-x-discovery:5.9.0',
    'org.apache.zookeeper:zookeeper:3.9.5',
    'org.slf4j:slf4j-simple:2.0.13',
  ]);
}

/** JUnit 5 with its console launcher, and Curator. */
export async function junitClassPath() {
  const directory = join(projectRoot, '.tmp/junit');
  await jarsFromMaven(directory, [
    'org.junit.jupiter:junit-jupiter:5.14.4',
    'org.junit.platform:junit-platform-console:1.14.4',
    'org.apache.curator:curator-framework:5.9.0',
  ]);
  return join(directory, '*');
}

/** Curator's recipes. Debian's 5.4 lets a latch lead with an expired znode (CURATOR-696). */
export const CURATOR = [
  'org.apache.curator:curator-recipes:5.9.0',
  'org.apache.zookeeper:zookeeper:3.9.5',
  'org.slf4j:slf4j-simple:2.0.13',
];

export async function curatorClassPath() {
  const directory = join(projectRoot, '.tmp/curator');
  await jarsFromMaven(directory, CURATOR);
  return join(directory, '*');
}
