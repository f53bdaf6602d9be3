import {
  type EnsembleText,
  isVoter,
  type NamedServer,
} from '../../common/protocol/ensemble-text.ts';
import {
  isLoopbackHost,
  isSpecialHost,
  isWildcardHost,
} from '../../common/protocol/server-line.ts';
import { type Derivation, report } from './derivation.ts';
import type { ServerConfig } from './server-config.ts';

/** Reports server lines that parse, but would not work or are less safe than they seem. */
export function checkServers(
  d: Derivation,
  { servers, hierarchical }: EnsembleText,
  ownId: number | undefined,
): void {
  checkEndpoints(d, servers);
  for (const { id, addresses } of servers) {
    const nowhere = addresses.find(({ host }) => isWildcardHost(host));
    if (nowhere === undefined || id === ownId) continue;
    const message = `${nowhere.host} is a wildcard address that peers cannot connect to; use the server's host name, and set quorumListenOnAllIPs=true to listen on all addresses`;
    report(d, 'warning', `server.${id}`, message);
  }
  const voters = servers.filter(isVoter);
  if (hierarchical) {
    checkWeights(d, voters);
    return;
  }
  if (voters.length % 2 === 1) return;
  const { length } = voters;
  const last = voters.at(-1) as NamedServer;
  const message = `${length} voters tolerate no more failures than ${length - 1}; use an odd number`;
  report(d, 'warning', `server.${last.id}`, message);
}

/** The sample file binds to loopback, and many guides only append the server lines to it. */
export function checkClientAddress(d: Derivation, config: ServerConfig): void {
  const key = 'clientPortAddress';
  const { ensemble, clientPortAddress: address = '' } = config;
  if (ensemble === null || !d.settings.has(key) || !isLoopbackHost(address)) return;
  const own = ensemble.servers.find(({ id }) => id === ensemble.serverId);
  // Beside a TLS port, a local plaintext port is deliberate.
  if (d.settings.has('secureClientPort') || own?.secureClient != null) return;
  const isLocal = (host: string): boolean =>
    isSpecialHost(host) || own?.addresses.some((one) => one.host === host) === true;
  if (ensemble.servers.every(({ addresses }) => addresses.some(({ host }) => isLocal(host))))
    return;
  const message = `only clients on this machine can connect to ${address}, although the ensemble has other machines; remove this key to listen on all addresses`;
  report(d, 'warning', key, message);
}

/** Half of an even total weight is no majority, so the last vote adds no fault tolerance. */
function checkWeights(d: Derivation, voters: readonly NamedServer[]): void {
  for (const group of new Set(voters.map((voter) => voter.group))) {
    const members = voters.filter((voter) => voter.group === group);
    const weight = members.reduce((sum, voter) => sum + voter.weight, 0);
    if (weight === 0 || weight % 2 === 1) continue;
    const message = `the group's total weight is even (${weight}), so an equal split has no majority; make it odd`;
    report(d, 'warning', `group.${group}`, message);
  }
}

/** No two listeners of the ensemble may share an address. */
function checkEndpoints(d: Derivation, servers: readonly NamedServer[]): void {
  const owners = new Map<string, string>();
  for (const server of servers) {
    const key = `server.${server.id}`;
    for (const endpoint of endpointsOf(server)) {
      const owner = owners.get(endpoint);
      if (owner === undefined) owners.set(endpoint, key);
      else report(d, 'error', key, `${endpoint} is already used by ${owner}; choose another port`);
    }
  }
}

function endpointsOf({ addresses, client, secureClient }: NamedServer): string[] {
  const endpoints = addresses.flatMap(({ host, quorumPort, electionPort }) => [
    `${host}:${quorumPort}`,
    `${host}:${electionPort}`,
  ]);
  const clients = [client, secureClient].flatMap((one) => {
    if (one == null) return [];
    // A loopback or wildcard client address is local to the server's own machine.
    const hosts = isSpecialHost(one.host) ? addresses.map((address) => address.host) : [one.host];
    return [...new Set(hosts.map((host) => `${host}:${one.port}`))];
  });
  return [...endpoints, ...clients];
}
