// TLS between the servers of a test, with PEM files that Quoll and ZooKeeper both read.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from './commands.mjs';

/** Writes one certificate for all IP addresses in `hosts`, and returns the keys for zoo.cfg. */
export async function quorumTlsSettings(directory, hosts) {
  const names = hosts.map((host) => `IP:${host}`).join();
  const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30';
  const script = `${request} -subj /CN=ca -keyout ca.key -out ca.pem
    ${request} -subj /CN=server -CA ca.pem -CAkey ca.key -keyout server.key -out server.crt \
      -addext basicConstraints=CA:FALSE -addext subjectAltName=${names} \
      -addext extendedKeyUsage=serverAuth,clientAuth
    cat server.key server.crt >server.pem`;
  mkdirSync(directory, { recursive: true });
  await outputOf('sh', ['-ec', script], { cwd: directory });
  return {
    sslQuorum: true,
    'ssl.quorum.keyStore.location': join(directory, 'server.pem'),
    'ssl.quorum.trustStore.location': join(directory, 'ca.pem'),
  };
}
