// Standalone servers that differ from the usual ones in one respect. A load that names a variant
// runs on both kinds in turns, so that its two rows can be compared.
import { dirname, join } from 'node:path';
import { quoll } from '../../test/lib/commands.mjs';
import { freePort } from '../../test/lib/servers.mjs';
import { compileGenerator, Generator } from './generator.mjs';
import { environment } from './processes.mjs';
import { OwnServer } from './servers.mjs';

/** Hides the SHA instructions of x86-64 from OpenSSL: bit 29 of the second capability vector. */
export const SHA_MASK = '~0x0:~0x20000000';

/** For the files that `quoll certs` has written to `directory`. ZooKeeper needs Netty for TLS. */
export function tlsSettings(directory, securePort) {
  return {
    secureClientPort: securePort,
    secureClientPortAddress: '127.0.0.1',
    serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    'ssl.keyStore.location': join(directory, 'server-1.pem'),
    'ssl.trustStore.location': join(directory, 'ca.pem'),
  };
}

function copyOf({ name, program, directory }, suffix, additions) {
  const server = new OwnServer(name, program.root, `${directory}-${suffix}`, program.peer);
  return Object.assign(server, additions);
}

async function overTls({ servers, generator, workDir }) {
  const directory = join(workDir, 'certificates');
  await quoll(['certs', '--dir', directory]);
  environment.ZKLOAD_PEM = join(directory, 'client-admin.pem');
  const secure = async (server) =>
    copyOf(server, 'tls', { settings: tlsSettings(directory, await freePort()) });
  return {
    title: 'over TLS',
    servers: await Promise.all(servers.map(secure)),
    generator: new Generator(compileGenerator(dirname(generator.binary), { tls: true })),
  };
}

/** ZooKeeper's log does not use SHA, so its usual samples serve for both rows. */
function withoutSha({ servers, generator }) {
  const masked = (server) => copyOf(server, 'without-sha', { env: { OPENSSL_ia32cap: SHA_MASK } });
  return {
    title: 'without SHA instructions',
    servers: servers.filter(({ name }) => name === 'quoll').map(masked),
    generator,
  };
}

const VARIANTS = { tls: overTls, 'without-sha': withoutSha };

/** The variants that the cases name, by name. Their servers are not started yet. */
export async function prepareVariants(bench, cases) {
  const variants = {};
  for (const { variant } of cases)
    if (variant !== undefined) variants[variant.name] ??= await VARIANTS[variant.name](bench);
  return variants;
}
