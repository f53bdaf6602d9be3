import { realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { crc32 } from 'node:zlib';
import type { LoadedConfig } from '../../config/load.ts';
import type { Settings } from '../../config/settings.ts';
import type { Peer } from '../../io/network.ts';
import { parseJoinAddress } from '../../protocol/join-address.ts';
import { isLoopbackHost, isWildcardHost, parseServerLine } from '../../protocol/server-line.ts';

/** The local access token carries them, and must fit in an operator request. */
const CHECKSUMS_MAX = 256;

/**
 * Checksums of what ties a file to a server: its path, and its quorum addresses or else its
 * `dataDir`. Anyone may read them in `hlth`. Other versions compare them, so the inputs are fixed.
 */
export function fingerprintOf(file: string, settings: Settings): string[] {
  const addresses = quorumAddresses(settings).map(
    ({ host, port }) => `${host.toLowerCase()}:${port}`,
  );
  const places = addresses.length > 0 ? addresses : spellings(settings.text('dataDir') ?? '');
  return [...new Set([...spellings(file), ...places])]
    .slice(0, CHECKSUMS_MAX)
    .map((text) => crc32(text).toString(16));
}

/** The configuration of a server that starts from `file`. */
export function withFingerprint(loaded: LoadedConfig, file: string | undefined): LoadedConfig {
  const { config, settings } = loaded;
  if (config === null || file === undefined) return loaded;
  return { ...loaded, config: { ...config, fingerprint: fingerprintOf(file, settings) } };
}

function quorumAddresses(settings: Settings): Peer[] {
  const listed = [...settings.all()]
    .filter(({ name }) => name.startsWith('server.'))
    .map(({ text }) => parseServerLine(text))
    .flatMap((line) => (typeof line === 'string' ? [] : line.addresses))
    .map(({ host, quorumPort }) => ({ host, port: quorumPort }));
  const joined = settings.words('gossip.join').map((text) => parseJoinAddress(text));
  // The files of unrelated ensembles may all call their own server 0.0.0.0 or localhost.
  const all = [...listed, ...joined]
    .filter((address) => typeof address !== 'string')
    .filter(({ host }) => !isWildcardHost(host));
  const remote = all.filter(({ host }) => !isLoopbackHost(host));
  return remote.length > 0 ? remote : all;
}

/** The link's own path counts too, because Kubernetes edits a file by changing a link's target. */
function spellings(path: string): string[] {
  try {
    return [resolve(path), realpathSync(path)];
  } catch {
    return [resolve(path)];
  }
}
