// Loaded into a server before anything else. All servers of an ensemble must have the same server
// lines, so a proxy between two of them can't be written there: instead each server finds another
// address behind the same name, the address of the proxy on its own way to that host.
import dns from 'node:dns';
import { existsSync, readFileSync } from 'node:fs';

const addresses = new Map(Object.entries(JSON.parse(process.env.QUOLL_TEST_HOSTS)));
const lookup = dns.lookup;

/** While the file QUOLL_TEST_DNS exists, these names fail with the code in it, or stay `silent`. */
const outagePath = process.env.QUOLL_TEST_DNS ?? '';

dns.lookup = (host, ...rest) => {
  if (!addresses.has(host) || !existsSync(outagePath)) {
    lookup(addresses.get(host) ?? host, ...rest);
    return;
  }
  const code = readFileSync(outagePath, 'utf8');
  const error = Object.assign(new Error(`getaddrinfo ${code} ${host}`), { code });
  if (code !== 'silent') setImmediate(rest.at(-1), error);
};
