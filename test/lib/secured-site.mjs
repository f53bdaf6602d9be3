// The credentials of a secured site, made by openssl and keytool. They suit Quoll and ZooKeeper.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { quickToolFlags } from './quick-jvm.mjs';

export const storePassword = 'PlantedMarker-store';
export const saslPassword = 'PlantedMarker-sasl';

export function digestSection(name, options) {
  const text = Object.entries(options).map(([key, value]) => `${key}="${value}"`);
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule';
  return `${name} {\n  ${module} required ${text.join(' ')};\n};\n`;
}

/** Has NAME.pem (key and certificate) and NAME.p12 for server, client, expired and untrusted. */
export class SecuredSite {
  constructor(directory) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    const run = (command) => {
      const [program, ...args] = command.split(' ');
      return String(execFileSync(program, args, { cwd: directory, stdio: 'pipe' }));
    };
    const request = (name) =>
      `openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    // Java offers a certificate only if the server names its issuer, so both CAs have one name.
    for (const ca of ['ca', 'other-ca']) run(`${request(ca)} -x509 -subj /CN=CA -out ${ca}.pem`);
    this.write('extensions', 'subjectAltName=DNS:localhost,IP:127.0.0.1\n');
    for (const name of ['server', 'client', 'expired', 'untrusted']) {
      const ca = name === 'untrusted' ? 'other-ca' : 'ca';
      const issuer = `-CA ${ca}.pem -CAkey ${ca}.key -days ${name === 'expired' ? -1 : 365}`;
      run(`${request(name)} -subj /O=Acme,Inc./CN=${name} -out ${name}.csr`);
      const certificate = run(`openssl x509 -req -in ${name}.csr ${issuer} -extfile extensions`);
      this.write(`${name}.pem`, this.read(`${name}.key`) + certificate);
      run(`openssl pkcs12 -export -in ${name}.pem -out ${name}.p12 -passout pass:${storePassword}`);
    }
    const source = `-srckeystore server.p12 -srcstorepass ${storePassword}`;
    const target = `-destkeystore server.jks -deststoretype JKS -deststorepass ${storePassword}`;
    run(`keytool ${quickToolFlags.join(' ')} -importkeystore ${source} ${target}`);
    this.serverJaas = this.write(
      'server.jaas',
      digestSection('Server', { user_bob: saslPassword, user_jörg: 'pä' }),
    );
    /** For the server's JVM, or for SERVER_JVMFLAGS. */
    this.serverFlags = [`-Djava.security.auth.login.config=${this.serverJaas}`];
  }

  path(name) {
    return `${this.directory}/${name}`;
  }

  read(name) {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name, text) {
    writeFileSync(this.path(name), text);
    return this.path(name);
  }

  /** The lines of zoo.cfg. */
  settings(secureClientPort) {
    return {
      secureClientPort,
      secureClientPortAddress: '127.0.0.1',
      serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
      'ssl.keyStore.location': this.path('server.jks'),
      'ssl.keyStore.password': storePassword,
      'ssl.trustStore.location': this.path('ca.pem'),
      'ssl.enabledProtocols': 'TLSv1.2,TLSv1.3',
      'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'authProvider.x509': 'org.apache.zookeeper.server.auth.X509AuthenticationProvider',
    };
  }
}
