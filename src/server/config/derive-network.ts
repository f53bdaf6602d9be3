import {
  type ConnectionThrottleLimits,
  JUTE_MAXBUFFER_MAX,
  TREE_BYTES_MAX,
} from '../../common/base/limits.ts';
import { FOUR_LETTER_WORDS, NAMED_ONLY_WORDS } from '../../common/protocol/four-letter-words.ts';
import { type Derivation, noteDerived, report } from './derivation.ts';
import { INT_MAX } from './key.ts';
import type { OwnServer } from './own-server.ts';
import type { ClientPortConfig, LimitsConfig, SessionConfig } from './server-config.ts';
import type { NumberKey } from './settings.ts';

export function deriveClientPort(d: Derivation, server: OwnServer | null): ClientPortConfig {
  const clientPort = portOf(d, server);
  const clientPortAddress = addressOf(d, server);
  if (clientPortAddress === undefined) noteDerived(d, 'clientPortAddress', '(all addresses)');
  const backlog = d.settings.number('clientPortListenBacklog');
  return {
    clientPort,
    clientPortAddress,
    prefersIpv4Stack: d.settings.boolean('java.net.preferIPv4Stack'),
    listenBacklog: backlog <= 0 ? undefined : backlog,
    ioThreads: d.settings.number('quoll.ioThreads'),
    fourLetterWhitelist: whitelist(d),
    keeperExtensions: d.settings.boolean('quoll.keeperExtensions'),
    availabilityZone: d.settings.text('quoll.availabilityZone') ?? null,
    maxIdentities: d.settings.number('quoll.maxIdentities'),
    maxUnreadBytes: d.settings.numberIfSet('quoll.maxUnreadBytes'),
    multiRead: {
      opsMax: d.settings.number('multiRead.maxOps'),
      resultBytesMax: d.settings.numberIfSet('multiRead.maxResponseBytes'),
    },
  };
}

/** A flag beats the server line as it beats the whole file; two lines of a file must agree. */
function portOf(d: Derivation, server: OwnServer | null): number {
  const port = d.settings.number('clientPort');
  const client = server?.client;
  if (server == null || client == null) return port;
  const source = d.settings.sourceOf('clientPort');
  if (source.kind === 'default' || (port !== client.port && yieldsToLine(d, 'clientPort'))) {
    noteDerived(d, 'clientPort', String(client.port), server.source);
    return client.port;
  }
  if (source.kind === 'file' && port !== client.port) {
    report(
      d,
      'error',
      'clientPort',
      `${port} contradicts the client port ${client.port} of ${server.name}: remove one`,
    );
  }
  return port;
}

function addressOf(d: Derivation, server: OwnServer | null): string | undefined {
  const address = withoutBrackets(d.settings.text('clientPortAddress'));
  const lineHost = server?.client?.host;
  if (server === null || lineHost === undefined) return address;
  const source = d.settings.sourceOf('clientPortAddress');
  const isWildcard = address === '0.0.0.0' || address === '::';
  if (source.kind === 'default' || (source.kind === 'file' && isWildcard)) {
    noteDerived(d, 'clientPortAddress', lineHost, server.source);
    return lineHost;
  }
  if (source.kind === 'file' && address !== lineHost) {
    // ZooKeeper compares resolved addresses, so a host name may well agree.
    const areLiterals = /^[\d.]+$/.test(`${address}${lineHost}`);
    if (areLiterals && yieldsToLine(d, 'clientPortAddress')) return lineHost;
    report(
      d,
      areLiterals ? 'error' : 'warning',
      'clientPortAddress',
      `contradicts the client address ${lineHost} of ${server.name}: remove one`,
    );
  }
  return address;
}

/** A reconfig rewrites the server line, and leaves the other keys of the file as they are. */
function yieldsToLine(d: Derivation, key: string): boolean {
  if (d.settings.sourceOf(key).kind !== 'file' || !d.settings.boolean('reconfigEnabled'))
    return false;
  report(d, 'warning', key, "differs from this server's line, which takes precedence; remove it");
  return true;
}

export function withoutBrackets(host: string | undefined): string | undefined {
  return host?.startsWith('[') === true && host.endsWith(']') ? host.slice(1, -1) : host;
}

/** srvr is always enabled, because scripts use it to check that the server runs. */
function whitelist(d: Derivation): readonly string[] {
  const listed = d.settings.words('4lw.commands.whitelist');
  if (listed.includes('*')) {
    return FOUR_LETTER_WORDS.filter(
      (word) => listed.includes(word) || !NAMED_ONLY_WORDS.includes(word),
    );
  }
  const isReadOnlyMode = d.settings.boolean('readonlymode.enabled');
  return FOUR_LETTER_WORDS.filter(
    (word) => listed.includes(word) || word === 'srvr' || (word === 'isro' && isReadOnlyMode),
  );
}

/**
 * A server answers a session for a quarter of its timeout after a report that the leader has
 * confirmed, and reports are sent with each heartbeat. With longer heartbeats, clients would mostly
 * be waiting for a report, and healthy sessions would expire.
 */
const HEARTBEATS_PER_SESSION_TIMEOUT_MIN = 4;

/** `heartbeatIntervalMs` is 0 for a standalone server. */
export function deriveSessions(d: Derivation, heartbeatIntervalMs: number): SessionConfig {
  const tickTimeMs = d.settings.number('tickTime');
  const leastMs = HEARTBEATS_PER_SESSION_TIMEOUT_MIN * heartbeatIntervalMs;
  const minSessionTimeoutMs = sessionTimeout(d, 'minSessionTimeout', 2 * tickTimeMs, leastMs);
  const maxSessionTimeoutMs = sessionTimeout(d, 'maxSessionTimeout', 20 * tickTimeMs, leastMs);
  if (minSessionTimeoutMs > maxSessionTimeoutMs) {
    const isMinSet = d.settings.has('minSessionTimeout');
    report(
      d,
      'error',
      isMinSet ? 'minSessionTimeout' : 'maxSessionTimeout',
      `minSessionTimeout (${minSessionTimeoutMs} ms) is above maxSessionTimeout (${maxSessionTimeoutMs} ms); the defaults are 2 and 20 times tickTime`,
    );
  }
  return {
    tickTimeMs,
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    sessionlessTimeoutMs: d.settings.number('nio.sessionlessCnxnTimeout'),
    zooKeeperSessionPasswords: d.settings.boolean('quoll.zookeeperSessionPasswords'),
  };
}

function sessionTimeout(d: Derivation, key: NumberKey, unlessSet: number, leastMs: number): number {
  const value = d.settings.number(key);
  if (value !== -1 && value < leastMs) {
    const message = `${value} ms is shorter than ${HEARTBEATS_PER_SESSION_TIMEOUT_MIN} heartbeats, so active sessions could expire; using ${leastMs} ms (lower quoll.heartbeatIntervalMs to allow less)`;
    report(d, 'warning', key, message);
  }
  // The protocol carries a timeout in 32 bits.
  const timeoutMs = Math.min(Math.max(value === -1 ? unlessSet : value, leastMs), INT_MAX);
  noteDerived(d, key, String(timeoutMs));
  return timeoutMs;
}

export function deriveLimits(d: Derivation): LimitsConfig {
  const settings = d.settings;
  return {
    maxClientCnxns: Math.max(0, settings.number('maxClientCnxns')),
    maxCnxns: Math.max(0, settings.number('maxCnxns')),
    connectionThrottle: connectionThrottle(d),
    globalOutstandingLimit: settings.number('globalOutstandingLimit'),
    juteMaxbuffer: juteMaxbuffer(d),
    largeRequest: {
      thresholdBytes: settings.number('largeRequestThreshold'),
      maxBytes: settings.number('largeRequestMaxBytes'),
    },
    maxTreeBytes: maxTreeBytes(d),
  };
}

function juteMaxbuffer(d: Derivation): number {
  const key = 'jute.maxbuffer';
  const bytes = d.settings.number(key);
  if (bytes <= JUTE_MAXBUFFER_MAX) return bytes;
  report(
    d,
    'warning',
    key,
    `${bytes} exceeds what a log record holds; using ${JUTE_MAXBUFFER_MAX}`,
  );
  noteDerived(d, key, String(JUTE_MAXBUFFER_MAX));
  return JUTE_MAXBUFFER_MAX;
}

function maxTreeBytes(d: Derivation): number {
  if (d.settings.has('quoll.maxTreeBytes')) return d.settings.number('quoll.maxTreeBytes');
  const share = Math.min(TREE_BYTES_MAX, Math.floor(d.memoryBytes / 2));
  noteDerived(d, 'quoll.maxTreeBytes', String(share));
  return share;
}

function connectionThrottle(d: Derivation): ConnectionThrottleLimits {
  const { settings } = d;
  const weightEnabled = d.settings.boolean('connection_throttle_weight_enabled');
  // As in ZooKeeper, enabling weights keeps the rate of new sessions.
  const scale = weightEnabled ? settings.number('connection_throttle_global_session_weight') : 1;
  const throttle = {
    tokens: scale * settings.number('connection_throttle_tokens'),
    fillTimeMs: settings.number('connection_throttle_fill_time'),
    fillCount: scale * settings.number('connection_throttle_fill_count'),
    freezeTimeMs: settings.number('connection_throttle_freeze_time'),
    dropIncrease: settings.number('connection_throttle_drop_increase'),
    dropDecrease: settings.number('connection_throttle_drop_decrease'),
    decreaseRatio: settings.number('connection_throttle_decrease_ratio'),
    weightEnabled,
    globalSessionWeight: settings.number('connection_throttle_global_session_weight'),
    renewSessionWeight: settings.number('connection_throttle_renew_session_weight'),
  };
  const { tokens, renewSessionWeight } = throttle;
  if (tokens === 0 || !weightEnabled || renewSessionWeight <= tokens) return throttle;
  const key = 'connection_throttle_renew_session_weight';
  const message = `${renewSessionWeight} exceeds the bucket size, so no session could be resumed; using ${tokens}`;
  report(d, 'warning', key, message);
  noteDerived(d, key, String(tokens));
  return { ...throttle, renewSessionWeight: tokens };
}
