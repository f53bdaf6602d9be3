/** The refusals that an operator may have to act on. Each is logged as a warning. */
export const REFUSAL_WARNINGS = {
  // Connections to the client port.
  'connections-full': 'connection rejected: too many connections; raise maxCnxns or ulimit -n',
  displaced:
    'connection closed: too many connections, and its address holds nearly all; raise maxCnxns or ulimit -n',
  'address-full':
    'connection rejected: too many connections from this address; raise maxClientCnxns',
  'slow-large-read':
    'connection closed: its large read kept other large reads waiting; read fewer znodes at once, or add memory',
  'no-handshake':
    'connection closed: the client sent no handshake in time; if it is that slow, raise nio.sessionlessCnxnTimeout',
  throttled:
    'connection rejected: too many new connections per second; raise connection_throttle_tokens',
  'client-ahead':
    'connection rejected: the client has seen a later zxid than this server; if the data directory was reset, restart the client',
  'frame-too-long':
    'connection closed: request exceeds the size limit; send less data or raise jute.maxbuffer on all servers and clients',
  'large-requests-full':
    'connection closed: too many large requests in flight; raise largeRequestMaxBytes',
  'not-a-request': 'connection closed: invalid frame length, not a ZooKeeper request',
  'tls-on-plaintext-port':
    'connection closed: TLS handshake on the plaintext client port; check the TLS setting of the client',
  'http-on-client-port':
    'connection closed: HTTP request on the client port, which serves the ZooKeeper protocol',
  'proxy-header':
    'connection closed: PROXY protocol header on the client port; turn that protocol off in the load balancer',
  'long-trace':
    'connection closed: the trace context is too long; shorten the trace state, or turn tracing off in the client',
  'output-stalled':
    'connection closed: output buffer limit exceeded because the client is not reading its replies; fix the client if it stalls, or else add memory and raise quoll.maxUnreadBytes if it is set',
  'output-outgrown':
    'connection closed: output buffer limit exceeded by replies to reads that a write follows; their values may have grown while they waited, so send the write after the replies, or add memory and raise quoll.maxUnreadBytes if it is set',
  'output-behind':
    'connection closed: output buffer limit exceeded by unsent events, or by unsent values that have since been replaced; add memory and raise quoll.maxUnreadBytes if it is set',
  'watches-not-restored':
    'connection closed: no memory to restore its watches; set fewer, add memory (up to 24 GiB), or add servers',
  'watches-evicted':
    "connection closed: its watches take the memory that another client's need; set fewer, add memory (up to 24 GiB), or add servers",
  'tenant-backlog':
    "connection closed: its requests waited for the tenant's limit for a session timeout; send fewer, or raise the limit",
  'access-revoked': 'connection closed: the new tenant policy takes away read access',
  'malformed-request': 'connection closed: a request is malformed; upgrade the client library',
  'unsupported-opcode':
    'connection closed: a request has an unsupported opcode; turn that feature off in the client',
  'sasl-full':
    'connection closed: too many SASL exchanges in progress; start fewer clients at once, or add memory',
  'tls-failed': 'TLS handshake failed',

  // Requests.
  'auth-failed': 'client authentication failed',
  'sasl-not-configured':
    'client attempted SASL, which is not configured; set java.security.auth.login.config',
  'operator-rejected': 'operator request rejected',
  'guards-full':
    'guard refused: too many guards; run fewer commands at a time, or release the abandoned guards that "quoll status" lists',
  'watches-full':
    'watch rejected: too many watches; set fewer, add memory (up to 24 GiB), or add servers',
  'streams-full':
    'subscription refused: too many change streams; close some, or subscribe once to a common parent',
  'auth-entries':
    'write rejected: the scheme auth makes its ACLs too large; use fewer auth entries in one request, or fewer identities',
  'acl-count':
    'write rejected: too many distinct ACLs; delete znodes that have their own, or use an existing ACL',
  'recursive-delete':
    'recursive delete rejected: the subtree is too large for one transaction; delete it in parts, as "quoll rm -r" does',
  'tree-full':
    'write rejected: the tree is at its memory limit; delete znodes, or raise quoll.maxTreeBytes',
  'acl-memory':
    'write rejected: too many distinct ACLs; delete znodes that have their own, or raise the heap with --max-old-space-size and the memory to twice that',
  'too-many-reads':
    'multiRead rejected: too many reads; read fewer znodes at once, or raise multiRead.maxOps',
  'results-too-large':
    'multiRead rejected: its results exceed the size limit; read fewer znodes at once, or raise multiRead.maxResponseBytes',
  'reply-memory':
    'read rejected: no memory for its reply; read fewer znodes at once, or add memory and raise quoll.maxUnreadBytes if it is set',
  'read-before-write':
    'read rejected: the reply exceeds its size limit; read fewer znodes at once, or send the next write after the reply',
  'read-too-large':
    'read rejected: the reply exceeds its size limit; read fewer znodes at once, or add memory',
  'write-too-long':
    'request rejected: it exceeds the size limit; send less data or raise jute.maxbuffer',
  'read-too-long':
    'multiRead rejected: the request exceeds its share of memory; read fewer paths at once, or add memory',
  'tenant-refused': 'request refused by the tenant policy',
  'tenant-dry-run': 'dry run: the tenant policy would refuse this request',
  'tenant-delayed': "requests delayed by the tenant's rate limit",
  'tenant-dry-run-delayed': "dry run: the tenant's rate limit would delay requests",
  'tenant-slowed':
    'writes delayed because their subtree is near its limit; delete znodes, or raise it',
  'tenant-dry-run-slowed': 'dry run: slowFrom would delay writes',

  // The HTTP ports.
  'http-requests-full': 'HTTP request rejected: too many requests or sessions',
  'http-connections-full': 'HTTP connection closed: too many connections',
  'http-pipeline-full': 'HTTP connection closed: too many pipelined requests',
  'http-not-reading': 'HTTP connection closed: the client is not reading its events',

  // Peers.
  'peer-refused': 'rejected connection from peer',
  'refused-by-peer': 'connection rejected by peer',
  'peer-auth-failed': 'quorum authentication failed',
  'peer-unencrypted': 'rejected unencrypted connection: peer has no gossip.keyFile',
  'peer-wrong-key': 'rejected connection: peer has a different gossip.keyFile',
  'key-refused-by-peer':
    'encryption key rejected by peer; use the same gossip.keyFile on all servers',
  'key-unanswered': 'peer did not answer the encryption handshake; it may have no gossip.keyFile',
  'peer-invalid-frame':
    'peer connection closed: a message is corrupt or unexpected; check the network',
} as const;

/**
 * The refusals that are logged as information. They are part of elections, restarts and health
 * checks, or the caller is told the reason, or a warning of its own reports the cause.
 */
export const ROUTINE_REFUSALS = {
  // Connections to the client port.
  'not-running': 'connection rejected: this server is starting or stopping',
  'not-serving': 'connection rejected: this server opens no sessions now',
  'server-behind':
    'connection rejected: this server has not applied the last zxid that the client has seen',
  'wants-compression': 'connection rejected: the client asks for compression',
  'session-unknown': 'connection rejected: the session has expired, or its password is wrong',
  'slow-handshake': 'connection closed: the ensemble did not confirm the session in time',
  'session-detached': 'connection closed: its session has ended, or could not be renewed here',
  'session-silent': 'connection closed: the client was silent for its session timeout',
  'last-reply-unread': 'connection closed: the client did not read its last reply',
  'no-leader': 'connection closed: this server has no leader',
  'writes-blocked': 'connection closed: its writes do not reach the leader',
  'left-read-only': 'connection closed: this server has left read-only mode',
  'stopped-serving': 'connection closed: this server has stopped serving',
  shed: 'connection closed: an operator has shed it',
  unauthenticated: 'connection closed: authentication has failed',
  'auth-required': 'connection closed: authentication is required',
  'sasl-timeout': 'connection closed: the SASL exchange has timed out',
  'tenant-sessions': 'connection closed: the tenant has too many sessions',
  'tls-not-begun': 'connection closed: its TLS handshake did not begin in time',
  'word-refused': 'four-letter word refused',

  // The HTTP ports.
  'http-refused': 'HTTP request refused',
  'http-stalled': 'HTTP connection closed: the client stalled in the middle of a request',

  // Peers.
  'peer-too-early': 'rejected connection from peer',
  'peer-not-ready': 'connection rejected by peer',
  'not-a-peer': 'peer connection closed: the other side does not speak the peer protocol',
  'peer-unidentified': 'peer connection closed: the caller did not identify itself in time',
  'peer-port-full': 'peer connection closed: too many connections to the port',
  'peer-silent': 'peer connection closed: the peer has been silent for too long',
  'peer-not-reading': 'peer connection closed: the peer is not reading',
  'peer-dismissed': 'peer connection closed: the peer must connect again, and be checked again',
  'peer-key-removed': 'peer connection closed: its key was removed from gossip.keyFile',
  'gossip-dropped': 'gossip message dropped',
} as const;

export type RefusalCode = keyof typeof REFUSAL_WARNINGS | keyof typeof ROUTINE_REFUSALS;
