import { NOTE, type Row, WARNING } from './row.ts';

export const FIND_PATH =
  'Find the path and the client in the server log, or with "quoll status --data-dir DIR" on that server.';

/** The tree, and what clients do to it and to the server. `limits.ts` has the shared limits. */
export const CLIENTS = {
  'digest-mismatch': {
    ...WARNING,
    acceptsWrites: false,
    // The leader reports it, and it stops the writes of the whole ensemble.
    findingSeverity: 'error',
    message: 'servers have different data, and no majority shows which is right',
    advice:
      'Start the missing servers with their data. A majority then decides, and the server that has diverged exits.',
  } satisfies Row as Row,
  'subtree-guarded': {
    ...NOTE,
    isReplicated: true,
    message: 'an undo, copy or move keeps other clients out of a subtree',
    advice: 'Wait until the command has finished.',
  } satisfies Row as Row,
  'guard-abandoned': {
    ...WARNING,
    isLogged: true,
    isReplicated: true,
    message: 'an interrupted undo, copy or move keeps clients out of a subtree',
    advice: 'Run the command again, or give it up with "quoll undo --release PATH".',
  } satisfies Row as Row,
  'sequence-near-end': {
    ...WARNING,
    isReplicated: true,
    message: 'a znode is running out of sequence numbers',
    advice:
      'Search the server log for "sequence counter" to find the znode. Delete and recreate it, or move its users to a new parent.',
  } satisfies Row as Row,
  'file-descriptors-low': {
    ...NOTE,
    isLogged: true,
    message: 'it is near its limit of open files',
    advice:
      'Raise the limit (ulimit -n) and restart the server, or find the client that leaks connections with "quoll sessions".',
  } satisfies Row as Row,
  'io-saturated': {
    ...NOTE,
    isLogged: true,
    message: 'client sockets saturate the event loop while CPU cores are free',
    advice: 'Set quoll.ioThreads=2, or 1 if only one core is free, and restart the server.',
  } satisfies Row as Row,
  'large-reply': {
    ...NOTE,
    message: 'a reply in the last five minutes was near or above the size that clients accept',
    advice: FIND_PATH,
  } satisfies Row as Row,
  'large-request': {
    ...NOTE,
    message: 'a request in the last five minutes was near or above jute.maxbuffer',
    advice: FIND_PATH,
  } satisfies Row as Row,
  'client-ahead': {
    ...NOTE,
    message:
      'in the last two minutes it has refused a client that has seen a later zxid than the ensemble has',
    advice:
      'Search the server log for "later zxid" to find the client. If the data was reset on purpose, restart that client. Otherwise check its connect string, and whether the servers have lost their data.',
  } satisfies Row as Row,
  'tenant-near-limit': {
    ...NOTE,
    message: 'an entry of the tenant policy is near its limit',
    advice: 'Run "quoll tenants show", which names the writers.',
  } satisfies Row as Row,
  'tenant-refused': {
    ...NOTE,
    message: 'the tenant policy has refused requests in the last two minutes',
    advice: 'Run "quoll tenants show", which names the entries and the clients.',
  } satisfies Row as Row,
  'tenant-delayed': {
    ...NOTE,
    message: 'the tenant policy has delayed requests in the last two minutes',
    advice: 'Run "quoll tenants show", which names the entries and the clients.',
  } satisfies Row as Row,
  'quota-not-enforced': {
    ...NOTE,
    isLogged: true,
    message: 'hard quotas exist, but limit nothing on this server',
    advice: 'Set enforceQuota=true on all servers, and restart them one at a time.',
  } satisfies Row as Row,
};
