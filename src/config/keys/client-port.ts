import { JUTE_MAXBUFFER_DEFAULT, JUTE_MAXBUFFER_MAX } from '../../base/limits.ts';
import { FOUR_LETTER_WORDS } from '../four-letter-words.ts';
import {
  accepted,
  boolean,
  fileKey,
  fraction,
  honoured,
  int,
  type KeySection,
  list,
  long,
  loud,
  port,
  text,
} from '../key.ts';

const ALL_GLOBAL =
  'all sessions are replicated; they support everything that local sessions do, and opening one costs a write';
const BOUNDED = 'globalOutstandingLimit limits requests in flight';

export const clientPort: KeySection = {
  title: 'Client port and four-letter words',
  keys: [
    honoured(
      'clientPort',
      port,
      '2181',
      'Client port; 0 picks a free one. It can also be set in the `server.N` line.',
      fileKey,
    ),
    honoured('clientPortAddress', text, null, 'Address or host name that clients connect to.', {
      property: null,
      defaultNote: 'all addresses; 127.0.0.1 when there is no configuration file',
    }),
    honoured(
      'clientPortListenBacklog',
      int(-1),
      '-1',
      'Listen backlog of the client port; -1 means 511, capped by the operating system.',
      fileKey,
    ),
    honoured(
      'secureClientPort',
      port,
      null,
      'Port for TLS clients. Without clientPort, no plaintext port is opened.',
      fileKey,
    ),
    honoured('secureClientPortAddress', text, null, 'Listen address for TLS clients.', fileKey),
    honoured(
      'client.portUnification',
      boolean,
      'false',
      'Accepts TLS and plaintext on the client port.',
    ),
    honoured(
      '4lw.commands.whitelist',
      list([...FOUR_LETTER_WORDS, '*']),
      'srvr,mbrs,hlth',
      'Enabled four-letter words, or `*` for all except `csnp`, `rqld` and `ydld`, which must be named. `srvr` is always enabled.',
    ),
    honoured(
      'quoll.keeperExtensions',
      boolean,
      'true',
      "Serves ClickHouse Keeper's opcodes, handshakes and feature flags. With `false`, ClickHouse treats the server as ZooKeeper.",
      { property: 'quoll.keeperExtensions' },
    ),
    accepted(
      'clientTcpKeepAlive',
      boolean,
      'false',
      'TCP keep-alive on client connections.',
      'idle sessions expire, which closes their connections',
    ),
    accepted(
      'serverCnxnFactory',
      text,
      'org.apache.zookeeper.server.NIOServerCnxnFactory',
      'The Java class that serves the client port.',
      'Quoll has a single client port implementation',
    ),
  ],
};

export const sessions: KeySection = {
  title: 'Time and sessions',
  keys: [
    honoured(
      'tickTime',
      int(1, 'ms'),
      '3000',
      'Base time unit. Session timeouts are derived from it and rounded to it.',
      fileKey,
    ),
    honoured('minSessionTimeout', int(-1, 'ms'), '-1', 'Minimum session timeout.', {
      property: null,
      defaultNote: '-1: 2 × tickTime, in an ensemble at least 4 × quoll.heartbeatIntervalMs',
    }),
    honoured('maxSessionTimeout', int(-1, 'ms'), '-1', 'Maximum session timeout.', {
      property: null,
      defaultNote: '-1: 20 × tickTime',
    }),
    honoured(
      'nio.sessionlessCnxnTimeout',
      int(1, 'ms'),
      '10000',
      'Timeout for a new connection to open a session.',
    ),
    accepted(
      'localSessionsEnabled',
      boolean,
      'false',
      'Enables sessions that are not replicated.',
      ALL_GLOBAL,
      fileKey,
    ),
    accepted(
      'localSessionsUpgradingEnabled',
      boolean,
      'false',
      'Upgrades local sessions to replicated sessions on demand.',
      ALL_GLOBAL,
      fileKey,
    ),
    honoured(
      'readonlymode.enabled',
      boolean,
      'false',
      'Lets a member without a leader serve reads to clients that allow read-only mode. Adds `isro` to 4lw.commands.whitelist. A standalone server is never read-only.',
      { property: 'readonlymode.enabled', jvmOnly: true },
    ),
  ],
};

export const limits: KeySection = {
  title: 'Limits',
  keys: [
    honoured(
      'maxClientCnxns',
      int(-1),
      '60',
      'Maximum connections per client address; 0 means no limit.',
      fileKey,
    ),
    honoured('maxCnxns', int(-1), '0', 'Maximum total connections; 0 means no limit.'),
    honoured(
      'globalOutstandingLimit',
      int(1),
      '65536',
      "Maximum writes in flight, including reads queued after them. At the limit, the server stops reading from clients with pending requests. ZooKeeper's default of 1000 is too low for 64 clients with 64 requests each. Quoll bounds memory separately, at 64 MiB of pending requests.",
    ),
    honoured(
      'jute.maxbuffer',
      { kind: 'integer', min: 100, max: 2 ** 31, unit: 'bytes' },
      String(JUTE_MAXBUFFER_DEFAULT),
      `Maximum request size; values above ${JUTE_MAXBUFFER_MAX} are lowered to that with a warning. Clients apply the same limit to responses, so raise it there too.`,
      { property: 'jute.maxbuffer', jvmOnly: true },
    ),
    accepted(
      'jute.maxbuffer.extrasize',
      int(0, 'bytes'),
      null,
      'Bytes by which a record field may exceed jute.maxbuffer.',
      'jute.maxbuffer bounds every field of a request, and stored records are readable at any size',
      { jvmOnly: true, defaultNote: 'ZooKeeper: same as jute.maxbuffer' },
    ),
    honoured(
      'largeRequestThreshold',
      int(-1, 'bytes'),
      '-1',
      'Size above which a request counts as large; -1 or 0 disables the check.',
    ),
    honoured(
      'largeRequestMaxBytes',
      int(1, 'bytes'),
      '104857600',
      'Maximum bytes of large requests in flight. A connection that would exceed it is closed.',
    ),
    honoured(
      'connection_throttle_tokens',
      int(0),
      '0',
      'Token bucket size for new connections; 0 disables throttling.',
    ),
    honoured('connection_throttle_fill_time', int(1, 'ms'), '1', 'Interval between token refills.'),
    honoured(
      'connection_throttle_fill_count',
      int(1),
      '1',
      'Tokens added per connection_throttle_fill_time.',
    ),
    honoured(
      'connection_throttle_freeze_time',
      int(-1, 'ms'),
      '-1',
      'Minimum interval between adjustments of the connection drop probability; -1 disables random drops.',
    ),
    honoured(
      'connection_throttle_drop_increase',
      fraction(0, 1),
      '0.02',
      'Increase of the drop probability when tokens run out.',
    ),
    honoured(
      'connection_throttle_drop_decrease',
      fraction(0, 1),
      '0.002',
      'Decrease of the drop probability when enough tokens are available.',
    ),
    honoured(
      'connection_throttle_decrease_ratio',
      fraction(0, 1),
      '0',
      'Fraction of connection_throttle_tokens above which the drop probability decreases.',
    ),
    honoured(
      'connection_throttle_weight_enabled',
      boolean,
      'false',
      'Charges each connection the weight of its session type instead of one token, and multiplies the bucket size and fill count by the weight of a new session.',
    ),
    honoured(
      'connection_throttle_global_session_weight',
      int(1),
      '3',
      'Token cost of a new session.',
    ),
    accepted(
      'connection_throttle_local_session_weight',
      int(1),
      '1',
      'Token cost of a new local session.',
      ALL_GLOBAL,
    ),
    honoured(
      'connection_throttle_renew_session_weight',
      int(1),
      '2',
      'Token cost of resuming a session.',
    ),
    accepted(
      'request_throttle_max_requests',
      int(0),
      '0',
      'Maximum requests in flight before throttling.',
      BOUNDED,
      loud,
    ),
    accepted(
      'request_throttle_stall_time',
      int(0, 'ms'),
      '100',
      'Maximum stall of a throttled request.',
      BOUNDED,
    ),
    accepted(
      'request_throttle_drop_stale',
      boolean,
      'true',
      'Drops stale throttled requests.',
      'waiting requests of a closed connection are always dropped',
    ),
    accepted(
      'request_stale_connection_check',
      boolean,
      'true',
      'Requests of closed connections count as stale.',
      'Quoll has no throttler queue',
    ),
    accepted(
      'request_stale_latency_check',
      boolean,
      'false',
      'Requests older than their session timeout count as stale.',
      'Quoll has no throttler queue',
    ),
    accepted(
      'request_throttler.shutdownTimeout',
      long(0, 'ms'),
      '10000',
      'Time allowed for requests to finish at shutdown.',
      'a graceful shutdown answers all accepted requests',
    ),
    accepted(
      'throttled_op_wait_time',
      int(0, 'ms'),
      '0',
      'Requests queued for longer fail with ThrottledOp; 0 disables this.',
      'Quoll has no throttler queue',
      loud,
    ),
  ],
};
