/** The commands that need no row, by reason. */
export const REASONS: Readonly<Record<string, readonly string[]>> = {
  'changes nothing': [
    ...'status explain wait safe-to-stop top members preflight log config version'.split(' '),
    ...'ls get exists stat watch tree du diff completion'.split(' '),
    ...['sessions list', 'archive list', 'archive verify'],
    ...['tenants show', 'tenants suggest', 'tenants check', 'tenants digest'],
  ],
  'runs a server, which test/disk and test/durability stop at its writes': ['serve'],
  'sends one request, and the servers go on alone, which the simulator stops at their writes': [
    'hand-back',
  ],
  'only waits, and appends messages to its log': ['pre-stop'],
  'changes only statistics or connections, which are not stored': ['4lw', 'shed'],
  'creates znodes that the server deletes after its session': ['lock', 'bench'],
};
