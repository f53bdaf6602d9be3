import { type Entries, type OwnEntry, SLOWER, UNAFFECTED } from '../problem.ts';

const GUARDS = 'docs/reference/subtrees.md#guards';
const TENANTS = 'docs/operating/tenants.md#monitor';
const REQUEST_LIMITS = 'docs/reference/limits.md#requests-and-watches';
const IO_THREADS = 'docs/reference/deployment.md#io-threads';
const KEPT_OUT = 'Other clients cannot use the subtree.';

export const CLIENTS: Entries = {
  'request-too-large': {
    severity: 'warning',
    title: 'a request exceeds the size limit',
    steps: ['Send less data, or raise `jute.maxbuffer`. The field `from` names the client.'],
    clients: 'The request fails, and most clients are disconnected.',
    causes: 'A request is larger than `jute.maxbuffer`.',
    logs: [
      'connection closed: request exceeds the size limit',
      'request rejected: it exceeds the size limit',
    ],
    see: [REQUEST_LIMITS],
  } satisfies OwnEntry,
  'read-too-large': {
    severity: 'warning',
    title: 'a batched read from a ClickHouse client is too large or too slow',
    steps: ['Give the Quoll server more memory, or lower `max_block_size` in ClickHouse.'],
    clients: 'The read fails, or the connection is closed.',
    causes: 'The request or its reply exceeds a limit, or it keeps other large reads waiting.',
    logs: [
      'multiRead rejected: the request exceeds its share of memory',
      'read rejected: the reply exceeds its size limit',
      'connection closed: its large read kept other large reads waiting',
    ],
    see: [REQUEST_LIMITS],
  } satisfies OwnEntry,
  'wrong-protocol': {
    severity: 'warning',
    title: 'a client uses the wrong protocol',
    steps: ['Correct the client or health check that the field `from` names.'],
    clients: 'The connection is closed.',
    causes:
      'A TLS or HTTP client, or a port scanner, has connected to the plaintext client port. Or a load balancer sends the PROXY protocol, which must be turned off.',
    logs: [
      'connection closed: TLS handshake on the plaintext client port',
      'connection closed: HTTP request on the client port, which serves the ZooKeeper protocol',
      'connection closed: PROXY protocol header on the client port',
      'connection closed: invalid frame length, not a ZooKeeper request',
    ],
  } satisfies OwnEntry,
  'session-expired': {
    severity: 'warning',
    title: 'a client gets SessionExpired',
    keywords: ['expired'],
    steps: [
      "Search the logs of all servers for the session id, in hexadecimal. The client's last server adds the fields `from`, `ended` and, if it had a part in the end, `reason`. Use the newest such line.",
      '`silent`: the client was paused, or its host or network failed. Look for garbage collection, swapping or CPU throttling there, or raise its session timeout, up to `maxSessionTimeout`.',
      '`closed by the client`, without a `reason`: the client crashed or exited, or it or a proxy closed the connection and it could not reconnect. Read its log.',
      'With a `reason`: the server delayed or disconnected the client, which reached no other server in time. Run `quoll status`, and check that the client lists all servers.',
      "No line has `ended`: the client's server crashed, or is still cut off.",
      'No line at all: the client reached no working server within its session timeout, as during a loss of the quorum, and gave up the session itself. Search the logs of that time for `no leader` and `no quorum`. Less often, the data was restored or reset, or the client reached another ensemble.',
    ],
    clients: 'Their ephemeral znodes and watches are gone, and they need a new session.',
    causes:
      'In order: a paused client, a crashed client, a fault of the ensemble, `quoll sessions end`.',
    logs: [
      'session expired',
      'many sessions expired',
      'sessions disconnected',
      'ending a session at the request of an operator',
    ],
    see: ['docs/operating/troubleshooting.md#a-session-has-expired'],
  } satisfies OwnEntry,
  'no-auth': {
    severity: 'warning',
    title: 'a client gets NoAuth',
    steps: [
      "Compare the client's identity in `quoll sessions` with `quoll acl PATH`. For a create or delete, the parent's ACL counts.",
      'If the identity is missing, the client has not logged in, or the log has `client authentication failed`. A wrong digest password logs nothing: the user name matches, but the hash does not.',
      'If the ACL lacks the identity or the permission, change it with `quoll acl`, logged in as a user with the admin permission, or as the super user.',
      'If that password is lost, or `quoll acl` is refused too, set `DigestAuthenticationProvider.superDigest` to `super:HASH` in the zoo.cfg of one follower, and restart only that server. `printf super:PASSWORD | openssl dgst -sha1 -binary | base64` prints HASH.',
      'Then run `quoll acl PATH --add digest:USER:NEW_PASSWORD:cdrwa --server FOLLOWER --auth digest:super:PASSWORD`, with `--recursive` for a subtree. Remove the setting afterwards, and restart the follower.',
      'If the ACL allows the request, search the log for `request refused by the tenant policy`.',
    ],
    clients: 'The request fails.',
    causes: 'In order: missing or wrong credentials, the ACL, the tenant policy.',
    see: ['docs/operating/security.md#put-a-password-on-your-znodes'],
  } satisfies OwnEntry,
  'accidental-delete': {
    severity: 'error',
    title: 'znodes were deleted or overwritten by mistake',
    keywords: [
      'delete',
      'deleted',
      'deleteall',
      'deletion',
      'rmr',
      'undelete',
      'undo',
      'accident',
      'accidental',
      'overwritten',
    ],
    steps: [
      'Leave the servers running. Find the first unwanted transaction with `quoll log DATADIR --since 1h --path PATH`, or a longer time.',
      'Run `quoll undo PATH --from DATADIR --before ZXID` with its zxid. It prints the difference and asks before it writes. Add `--only-missing` to keep all later writes.',
      "If the data directory does not reach back that far, pass the archive's URL or a backup file to `--from`.",
      'Restart the clients that the command lists, so that they create their ephemeral znodes again.',
    ],
    clients: 'They get `NoNode`, or the wrong data.',
    causes: 'A command or an application has used the wrong path or ensemble.',
    see: ['docs/operating/undo.md'],
  } satisfies OwnEntry,
  'client-ahead': {
    title: 'a client has seen newer data than the ensemble has',
    clients: 'That client cannot connect to any server until it is restarted.',
    causes:
      'In order: all servers have started empty, as they do after `docker compose down -v` or on `emptyDir` volumes; their data was replaced by an old copy; or the client has used another ensemble. A server that is only lagging does not report this.',
    logs: ['connection rejected: the client has seen a later zxid than this server'],
  },
  'file-descriptors-low': {
    clients: 'No change yet. At the limit, new connections are closed.',
    causes:
      'Each connection takes a file descriptor, and over 85 % of them are in use. The server checks once a minute.',
    alerts: ['QuollFileDescriptorsLow'],
  },
  'io-saturated': {
    clients: SLOWER,
    causes: 'The server is so busy that I/O threads would help it.',
    see: [IO_THREADS],
  },
  'io-threads-failed': {
    severity: 'warning',
    title: 'the I/O threads are unavailable or have failed',
    steps: [
      'If the log line names the package `koffi`, install Quoll again with its optional dependencies.',
      'Otherwise report the error as a bug, and set `quoll.ioThreads=0`.',
    ],
    clients:
      'The server works without the threads if they cannot start, and exits if one fails later.',
    causes: 'The field `reason` or the error has the cause.',
    logs: [
      'I/O threads are unavailable, so quoll.ioThreads is ignored',
      'an I/O thread has failed',
    ],
    see: [IO_THREADS],
  } satisfies OwnEntry,
  'sequence-near-end': {
    clients:
      'No change yet. At the end of the counter, every sequential child gets the same number, so locks and queues fail.',
    causes:
      'A znode has used three quarters of its sequence numbers. Each create of a child uses one.',
    alerts: ['QuollSequenceNearEnd'],
    logs: ['the sequence counter of a znode is near its end'],
    see: ['docs/reference/status.md#sequence-counters'],
  },
  'subtree-guarded': {
    clients: KEPT_OUT,
    causes: 'A running `quoll undo`, `cp` or `mv` has set a guard.',
    see: [GUARDS],
  },
  'guard-abandoned': {
    steps: ['`quoll status` lists the guards that you may see. With `--data-dir`, it lists all.'],
    clients: KEPT_OUT,
    causes: 'A `quoll undo`, `cp` or `mv` was interrupted, and its guard still blocks the subtree.',
    see: [GUARDS],
  },
  'quota-not-enforced': {
    clients: 'They can write beyond their hard quotas.',
    causes: '`enforceQuota=true` is not set.',
  },
  'soft-quota-exceeded': {
    severity: 'warning',
    title: 'a subtree exceeds its soft quota',
    steps: ['Delete znodes in the subtree that the log line names, or raise its quota.'],
    clients: UNAFFECTED,
    causes: 'The subtree has more znodes or bytes than its quota. A soft quota refuses nothing.',
    logs: ['soft quota exceeded'],
  } satisfies OwnEntry,
  'tenant-refused': {
    steps: [
      'Fix the client, or change the policy with `quoll tenants apply` or `quoll tenants rollback`.',
    ],
    clients:
      'Their requests fail. A client that loses read access through a new policy is disconnected.',
    causes: 'A tenant has reached a limit, or has used a path that the policy denies it.',
    alerts: ['QuollTenantRefused'],
    logs: [
      'request refused by the tenant policy',
      'connection closed: the new tenant policy takes away read access',
    ],
    see: [TENANTS],
  },
  'tenant-delayed': {
    steps: ['Make the client send fewer requests, or raise the limit with `quoll tenants apply`.'],
    clients:
      "The tenant's requests take longer. A connection whose requests wait for a session timeout is closed.",
    causes: 'A tenant is above its rate, or writes to a subtree that is beyond `slowFrom`.',
    alerts: ['QuollTenantDelayed'],
    logs: [
      "requests delayed by the tenant's rate limit",
      "connection closed: its requests waited for the tenant's limit for a session timeout",
    ],
    see: ['docs/reference/tenant-policy.md#rates-and-fair-shares'],
  },
  'tenant-near-limit': {
    steps: ['Stop them, delete znodes, or raise the limit with `quoll tenants apply`.'],
    clients:
      'Beyond `slowFrom`, writes that enlarge the subtree are delayed, and it may be full in an hour. A full subtree also refuses locks.',
    causes: 'The entry has used 80 % of a limit, or has grown beyond its threshold `slowFrom`.',
    alerts: ['QuollTenantNearLimit', 'QuollTenantGrowthSlowed'],
    logs: ['writes delayed because their subtree is near its limit'],
    see: ['docs/operating/tenants.md#slow-down-before-the-limit'],
  },
};
