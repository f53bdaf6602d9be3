// A Kafka broker that uses TLS, SASL and `zookeeper.set.acl=true`, with its clients in one JVM.
import { projectRoot } from './builds.mjs';
import { fetchKafka, kafkaJars } from './jars.mjs';
import { assignments, startJavaPeer } from './java-peer.mjs';
import { digestSection, saslPassword, storePassword } from './secured-site.mjs';
import { freePort } from './servers.mjs';

export class SecuredKafka {
  /** `site` is a `SecuredSite`; its directory gets the broker's data and KafkaPeer.log. */
  static async create(site) {
    await fetchKafka();
    const jaas =
      digestSection('Client', { username: 'bob', password: saslPassword }) +
      digestSection('Wrong', { username: 'bob', password: `${saslPassword}!` });
    const jars = `${projectRoot}/test/interop/kafka:${kafkaJars}/*`;
    const peer = await startJavaPeer('KafkaPeer', site.directory, jars, {
      'java.security.auth.login.config': site.write('kafka.jaas', jaas),
    });
    return new SecuredKafka(site, peer, `127.0.0.1:${await freePort()}`);
  }

  constructor(site, peer, address) {
    this.site = site;
    this.peer = peer;
    this.address = address;
  }

  /** `servers` is a connect string of secure ports. Rejects if the broker fails to start. */
  start(servers, { certificate = 'client', section = 'Client', timeoutMs = 30_000 } = {}) {
    const keyStore = certificate && {
      'zookeeper.ssl.keystore.location': this.site.path(`${certificate}.p12`),
      'zookeeper.ssl.keystore.password': storePassword,
    };
    const settings = {
      section,
      'broker.id': 1,
      listeners: `PLAINTEXT://${this.address}`,
      'log.dirs': this.site.path('kafka-data'),
      'log.cleaner.enable': false,
      'zookeeper.connect': `${servers}/kafka`,
      'zookeeper.connection.timeout.ms': timeoutMs,
      'zookeeper.set.acl': true,
      'zookeeper.ssl.client.enable': true,
      'zookeeper.clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
      'zookeeper.ssl.truststore.location': this.site.path('ca.pem'),
      ...keyStore,
    };
    return this.peer.do('start', ...assignments(settings));
  }

  /** Sends `count` messages, creating the topic if needed. Returns how many a consumer reads. */
  async exchange(topic, count) {
    const settings = { 'bootstrap.servers': this.address, topic, count };
    return Number(await this.peer.do('exchange', ...assignments(settings)));
  }

  stop() {
    return this.peer.do('stop');
  }

  end() {
    return this.peer.end();
  }
}
