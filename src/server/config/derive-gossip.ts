import { errorOf } from '../../common/base/error-of.ts';
import { parseKeyLines } from '../../common/base/key-lines.ts';
import { type JoinAddress, parseJoinAddress } from '../../common/protocol/join-address.ts';
import { isLoopbackHost } from '../../common/protocol/server-line.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { authenticatesPeers } from './derive-quorum-security.ts';
import type {
  EnsembleConfig,
  EnsembleSettings,
  GossipConfig,
  JoinConfig,
} from './server-config.ts';
import type { TextKey } from './settings.ts';

const KEY = 'gossip.join';
const KEY_FILE = 'gossip.keyFile';
const PORT = 'gossip.port';
const ADDRESS = 'gossip.address';

/** Null if this server does not gossip, whatever else is configured. */
export function deriveGossip(d: Derivation, ensemble: EnsembleConfig | null): GossipConfig | null {
  const { settings } = d;
  if (!settings.boolean('gossip.enabled')) return null;
  const port = settings.number(PORT);
  const config = {
    port,
    address: settings.text(ADDRESS) ?? null,
    listensEverywhere: settings.boolean('quorumListenOnAllIPs'),
  };
  if (ensemble !== null) {
    for (const key of [PORT, ADDRESS] as const) {
      if (!settings.has(key)) continue;
      report(d, 'warning', key, "has no effect: this server's line sets the gossip port");
    }
    return config;
  }
  // A dynamic observer detects the address from which it reaches the members.
  if (port === 0 || settings.words('gossip.join').length > 0) return config;
  const address = config.address ?? clientAddress(d);
  if (address === null) {
    const message = `requires ${ADDRESS}; set it to the host name or address at which peers reach this server`;
    report(d, 'error', PORT, message);
    return config;
  }
  if (config.address === null) noteDerived(d, ADDRESS, address);
  refuseOpenGossip(d, PORT, [address]);
  return { ...config, address };
}

/** A wildcard address cannot be advertised. */
function clientAddress(d: Derivation): string | null {
  const address = d.settings.text('clientPortAddress') ?? null;
  return address === '0.0.0.0' || address === '::' ? null : address;
}

/** Without a key, anyone who reaches a gossip port can read the data, so that needs an opt-in. */
export function refuseOpenGossip(d: Derivation, key: string, hosts: readonly string[]): void {
  if (hosts.length === 0 || allowsRemotePeers(d)) return;
  const open = hosts.find((host) => !isLoopbackHost(host));
  if (open === undefined && !d.settings.boolean('quorumListenOnAllIPs')) return;
  const cause =
    open === undefined
      ? 'quorumListenOnAllIPs=true listens on all addresses'
      : `${open} is not a loopback address`;
  const message = `${cause}, so anyone who can reach the port could read and forge data; set ${KEY_FILE}, or gossip.insecure=true`;
  report(d, 'error', key, message);
}

function allowsRemotePeers(d: Derivation): boolean {
  return authenticatesPeers(d) || d.settings.boolean('gossip.insecure');
}

/** Members with server lines listen without a key, as ZooKeeper does. */
export function derivePeersOnLoopback(d: Derivation, ensemble: EnsembleConfig | null): boolean {
  const hasLines = ensemble !== null && d.settings.text('gossip.joinable') === undefined;
  return !hasLines && !allowsRemotePeers(d);
}

/** An invalid key file fails the start, because nothing would be encrypted without it. */
export function deriveKeyFile(d: Derivation, key: TextKey = KEY_FILE): string | null {
  const path = d.settings.text(key);
  if (path === undefined) return null;
  try {
    const keys = parseKeyLines(d.readFile(path));
    if (typeof keys === 'string') report(d, 'error', key, `${path}: ${keys}`);
  } catch (error) {
    report(d, 'error', key, `cannot read ${path}: ${errorOf(error).message}`);
  }
  return path;
}

/** A dynamic observer has join addresses and no server line. */
export function deriveJoin(d: Derivation, shared: EnsembleSettings): JoinConfig {
  const addresses: JoinAddress[] = [];
  for (const text of d.settings.words(KEY)) {
    const address = parseJoinAddress(text);
    if (typeof address === 'string') report(d, 'error', KEY, address);
    else addresses.push(address);
  }
  const hosts = addresses.map(({ host }) => host);
  const own = d.settings.text('gossip.address');
  if (hosts.length > 0 && own !== undefined) hosts.push(own);
  refuseOpenGossip(d, KEY, hosts);
  const hasLines = [...d.settings.all()].some(({ name }) => name.startsWith('server.'));
  if (addresses.length > 0 && hasLines) {
    const message =
      'cannot be combined with server lines; remove them to run a dynamic observer, or remove this key to run a configured member';
    report(d, 'error', KEY, message);
  }
  return { ...shared, addresses };
}
