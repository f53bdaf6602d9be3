import type { Entries, OwnEntry } from '../problem.ts';

const LARGE_MESSAGES = 'docs/reference/limits.md#large-replies-and-requests';

export const CONNECTIONS: Entries = {
  'connection-loss': {
    severity: 'warning',
    title: 'a client reports ConnectionLoss',
    steps: [
      'Run `quoll status`. If a server is down or has no leader, follow that finding. One ConnectionLoss during a restart is normal.',
      "If the same call always fails, search the servers' logs for `large reply` or `right after a reply` (`quoll explain large-reply`), and for `exceeds the size limit` (`quoll explain request-too-large`).",
      "Search them for the client's address. `connection rejected`, `connection closed` and `TLS handshake failed` give the reason.",
      "If they have nothing, run `quoll status --server HOST:PORT` on the client's machine to test the network. If that works, look for pauses in the client's garbage collection log.",
    ],
    clients:
      'The call fails, but a write may have been applied. The session lasts until its timeout.',
    causes:
      'In order: a server is not serving, a reply or request is too large, a limit or TLS rejects the client, the network fails, or the client pauses.',
  } satisfies OwnEntry,
  'large-reply': {
    keywords: ['Packet len is out of range', 'Unreasonable length'],
    steps: [
      'For `getChildren`, delete unused children (`quoll find PATH --older-than 90d --delete --dry-run` lists old ones), or spread them over several parents. For `multiRead` or `multi`, use smaller batches. For `getData`, store less.',
      'Or start the Java client with `-Djute.maxbuffer=BYTES` above the logged `bytes`. Raising it only on the servers does not help.',
      "If no server logs a large reply, check the length in the client's error. Below 1 MiB, its `jute.maxbuffer` is too low. 1213486160 means that it has reached an HTTP port.",
    ],
    clients:
      'Above its limit, 1 MiB by default, a Java client logs `Packet len N is out of range` and reports ConnectionLoss at every attempt.',
    causes:
      'In order: a znode has very many children, a batch or value is large, or the port is wrong.',
    logs: [
      'large reply: it is near or above the size that clients accept',
      'client disconnected right after a reply above 1 MiB',
    ],
    see: [LARGE_MESSAGES],
  },
  'limit-exceeded': {
    severity: 'warning',
    title: 'one request exceeds a limit',
    steps: ['Follow the remedy after the semicolon. The field `from` names the client.'],
    clients: 'The request fails, or the connection is closed.',
    causes: 'The request is unusually large or late.',
    logs: [
      'multiRead rejected: too many reads',
      'multiRead rejected: its results exceed the size limit',
      'read rejected: no memory for its reply',
      'write rejected: the scheme auth makes its ACLs too large',
      'recursive delete rejected: the subtree is too large for one transaction',
      'connection closed: the client sent no handshake in time',
      'connection closed: the trace context is too long',
    ],
    see: ['docs/reference/limits.md'],
  } satisfies OwnEntry,
  'invalid-request': {
    severity: 'warning',
    title: 'a client sends requests that the server cannot read',
    steps: [
      'Find the client by the field `from`. If the line has an `opcode`, turn off the feature of the client that uses it. Otherwise upgrade the client library.',
    ],
    clients: 'The connection is closed, and the call fails with Unimplemented or ConnectionLoss.',
    causes:
      "In order: the client uses an extension of another server, or one of ClickHouse Keeper's that `quoll.keeperExtensions` turns off; a port scanner is calling; or the client library has a bug.",
    logs: [
      'connection closed: a request is malformed',
      'connection closed: a request has an unsupported opcode',
    ],
    see: ['docs/reference/compatibility.md'],
  } satisfies OwnEntry,
  'http-connection-closed': {
    severity: 'warning',
    title: 'the HTTP port closes the connections of a client',
    steps: [
      'Find the client by the field `from`. Make it reuse or close its connections, wait for its responses, and read its event streams without pauses.',
    ],
    clients:
      'An HTTP request gets no response, or an event stream ends. The client port is not affected.',
    causes: 'A client leaks connections, pipelines many requests, or has stalled.',
    logs: [
      'HTTP connection closed: too many connections',
      'HTTP connection closed: too many pipelined requests',
      'HTTP connection closed: the client is not reading its events',
    ],
    see: ['docs/reference/limits.md'],
  } satisfies OwnEntry,
  'large-request': {
    steps: ['Send less data, or raise `jute.maxbuffer` on all servers and clients.'],
    clients: 'Above the limit, they report ConnectionLoss at every attempt.',
    causes: 'A value or a multi has grown.',
    logs: ['large request: it is near the size limit'],
    see: [LARGE_MESSAGES],
  },
};
