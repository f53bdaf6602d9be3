import { attempt } from '../../common/base/attempt.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { parseBoundedJson } from '../../common/base/json-size.ts';
import type { Peer } from '../../common/io/network.ts';
import { type EnsembleText, parseEnsembleText } from '../../common/protocol/ensemble-text.ts';
import { lostDirectoryIn } from '../../server/admin/four-letter/lost-directory.ts';
import type { ProbeResult } from '../../server/health/ensemble/facts.ts';
import type { HealthReport } from '../../server/health/report.ts';
import { conditionIf, HEALTHY, serviceState } from '../../server/health/service-state.ts';
import type { OperatorHealth } from '../../server/runtime/operator/messages.ts';
import { TLS_OPTIONS } from '../connection/missing-option.ts';

const CLOSED = /^(ECONNRESET|EPIPE)$/;
const NO_ANSWER = `no valid answer to srvr; a TLS port needs ${TLS_OPTIONS}`;

export interface StatusHost {
  ask(server: Peer, word: string): Promise<string>;
  closesAtOnce?(server: Peer): Promise<boolean>;
  /** Gets what a whitelist hides. Null unless this server accepts the caller as an operator. */
  askAsOperator?(server: Peer): Promise<OperatorHealth | null>;
  /** Opens a session to read /zookeeper/config. */
  readConfig(server: Peer): Promise<{ text: string; sessionId: bigint }>;
}

/** A value from the answer to `srvr`, `mntr`, `conf` or `dirs`. */
export function field(text: string, name: string): string | undefined {
  return new RegExp(`^${name}(?:: |=|\t)(.*)$`, 'm').exec(text)?.[1];
}

/** The answer to a word that the server knows, but that its whitelist lacks. */
export function isRefusal(text: string): boolean {
  return text.endsWith('not in the whitelist.\n');
}

export async function probe(host: StatusHost, peer: Peer): Promise<ProbeResult> {
  let srvr: string;
  try {
    srvr = await host.ask(peer, 'srvr');
  } catch (error) {
    const { message, code = '' }: NodeJS.ErrnoException = errorOf(error);
    if (CLOSED.test(code)) return explainClosed(host, peer, message);
    if (code === 'CERT_HAS_EXPIRED')
      return { peer, error: message, obstacle: 'certificate-expired' };
    return {
      peer,
      error: message,
      ...(/CERT|SSL|TLS|SIGNATURE/.test(code) ? { obstacle: 'tls-mismatch' } : {}),
    };
  }
  if (srvr === '') return explainClosed(host, peer, NO_ANSWER);
  if (!/zookeeper/i.test(srvr)) return { peer, error: NO_ANSWER };
  const base = { peer, mode: field(srvr, 'Mode'), version: field(srvr, 'Zookeeper version') };
  // Apache ZooKeeper logs a warning for each word that it does not know.
  const isApache = base.version?.includes('quoll') === false;
  const hlth = isApache ? '' : await host.ask(peer, 'hlth').catch(emptyIfClosed);
  const hidesReport = isRefusal(hlth);
  const health = hidesReport ? (await host.askAsOperator?.(peer))?.hlth : parseHealth(hlth);
  if (health == null) {
    const conditions = lostDirectoryIn(srvr);
    const lost = conditions.length > 0 && { service: serviceState({ ...HEALTHY, conditions }) };
    // Quoll answers or refuses the word unless it is exiting. ZooKeeper closes the connection.
    const isUnanswered = base.version === undefined && hlth === '';
    const isZooKeeper =
      isApache || (isUnanswered && (await host.ask(peer, 'srvr').catch(() => '')) === srvr);
    const words = await askStandardWords(host, base);
    return { ...base, hidesReport, ...(isZooKeeper && { isZooKeeper }), ...words, ...lost };
  }
  const { version, usedBytes, uptimeMs, service, ensemble, serverId, mode = base.mode } = health;
  const id = mode === 'standalone' && ensemble === null ? undefined : serverId;
  const { membership, followers, votesWith } = ensemble ?? {};
  const reported = { version, usedBytes, uptimeMs, service, membership, followers, votesWith };
  return { peer, mode, id, health, ...reported };
}

/** Asks at the addresses of one server in turn, until it answers. */
export async function probeAny(
  peers: readonly Peer[],
  ask: (peer: Peer) => Promise<ProbeResult>,
): Promise<ProbeResult> {
  let failure: ProbeResult | undefined;
  for (const peer of peers) {
    const found = await ask(peer);
    if (found.error === undefined) return found;
    if (failure === undefined || found.obstacle !== undefined) failure = found;
  }
  return failure ?? { error: 'its client port is unknown; add its address to --server' };
}

function emptyIfClosed({ code = '' }: NodeJS.ErrnoException): string {
  return CLOSED.test(code) ? '' : NO_ANSWER;
}

async function explainClosed(host: StatusHost, peer: Peer, error: string): Promise<ProbeResult> {
  if (!(await host.closesAtOnce?.(peer))) return { peer, error, obstacle: 'tls-mismatch' };
  return {
    peer,
    error: 'it closes new connections at once, as at a connection limit',
    obstacle: 'connection-limit',
  };
}

/** Null unless the text is an answer to `hlth`. */
export function parseHealth(text: string): HealthReport | null {
  const report = attempt(() => parseBoundedJson(text) as HealthReport);
  return report?.service === undefined ? null : report;
}

/** For ZooKeeper, and for a Quoll server whose whitelist lacks `hlth`. */
async function askStandardWords(
  host: StatusHost,
  { peer, mode, version }: ProbeResult & { readonly peer: Peer },
): Promise<ProbeResult> {
  const words = ['mntr', 'conf', 'isro'].map((word) => host.ask(peer, word).catch(() => ''));
  const [mntr = '', conf = '', isro] = await Promise.all(words);
  const membership = conf.split('membership: \n')[1];
  const isShared = field(conf, 'dataDir') === field(conf, 'dataLogDir');
  const logBytes = isShared ? 0 : Number(field(conf, 'dataLogSize'));
  const isSet = (metric: string): boolean => field(mntr, metric) === '1';
  // In read-only mode, `isro` says nothing about the disk.
  const isFull = isro === 'ro' && mode !== 'read-only';
  const service = serviceState({
    ...HEALTHY,
    isVoter: mode !== 'observer',
    hasLeader: mode !== undefined,
    isReadOnly: mode === 'read-only',
    conditions: [
      ...conditionIf(isSet('zk_quoll_removed_voter'), 'removed-voter'),
      ...conditionIf(isFull || isSet('zk_quoll_writes_refused'), 'disk-full'),
      ...conditionIf(isSet('zk_quoll_membership_mismatch'), 'membership-mismatch'),
    ],
  });
  // ZooKeeper's `zk_uptime` restarts with each election.
  const uptimeMs = version?.includes('quoll') ? Number(field(mntr, 'zk_uptime')) : 0;
  return {
    membership,
    uptimeMs: uptimeMs || undefined,
    id: membership === undefined ? undefined : Number(field(conf, 'serverId')),
    usedBytes: Number(field(conf, 'dataDirSize')) + logBytes || undefined,
    service,
  };
}

/**
 * Like `probe`, but opens a session if no word reports the membership. The top byte of its id tells
 * which member this is, which would otherwise be listed again under the address in its server line.
 */
export async function probeSeed(host: StatusHost, peer: Peer): Promise<ProbeResult> {
  const found = await probe(host, peer);
  if (found.membership !== undefined || (found.mode ?? 'standalone') === 'standalone') return found;
  const config = await host.readConfig(peer).catch(() => null);
  if (config === null) return found;
  const topByte = Number(BigInt.asUintN(8, config.sessionId >> 56n));
  const id = found.version?.includes('quoll') ? memberWith(topByte, config.text) : topByte;
  return { ...found, id, membership: config.text };
}

/** The member whose session ids begin with this byte. A dynamic observer's begin with 0. */
function memberWith(topByte: number, membership: string): number | undefined {
  const ids = (parseMembership(membership)?.servers ?? []).map(({ id }) => id);
  const matching = ids.filter((id) => id % 256 === topByte);
  return topByte !== 0 && matching.length === 1 ? matching[0] : undefined;
}

export function parseMembership(text = ''): EnsembleText | null {
  const parsed = parseEnsembleText(text);
  return 'key' in parsed || parsed.servers.length === 0 ? null : parsed;
}
