import {
  DEEP_PIPELINE,
  edit,
  LITTLE_MEMORY,
  type PlantedBug,
  PROCESSES_DIE,
  SMALL_SNAPSHOTS,
  TAKING_TURNS,
  UNCHECKED,
} from './bug.ts';

const layer = 'storage';

/** Corrupt only the log, and often. */
const LIES_ABOUT_THE_LOG = [
  edit('sim/nemesis.ts', 'const LIE_SHARE = 0.2;', 'const LIE_SHARE = 0.5;'),
  edit(
    'sim/faults.ts',
    'zeroedRange: ({ disk }, prng) => {\n    const path = prng.pick(disk.paths());',
    `zeroedRange: ({ disk }, prng) => {
    const path = prng.pick(disk.paths().filter((name) => name.includes('/log/')));
    if (path === undefined) return;`,
  ),
];

/** The next instance inherits the client connections, but not their watches and requests. */
const CONNECTIONS_STAY = [
  edit(
    'server/runtime/instance/replica-instance.ts',
    'private async stopForRestart(): Promise<void> {\n    this.clients.port.quiesce();',
    `private async stopForRestart(): Promise<void> {
    const { listener } = this.core.options;
    const { connections } = this.clients.context;
    listener.kept = [...connections].filter(({ attachment }) => attachment);
    for (const connection of listener.kept) connections.delete(connection);`,
  ),
  edit(
    'server/runtime/instance/replica-instance.ts',
    'gossip?.start();',
    `for (const connection of options.listener.kept ?? []) {
      const { attachment } = connection;
      connection.context = this.clients.context;
      connection.watched = new connection.watched.constructor();
      connection.context.connections.add(connection);
      const { high, low } = attachment;
      replica.sessions.attachments.set(high, low, attachment);
      attachment.lease = replica.expiry.get(high, low) ?? attachment.lease;
    }
    gossip?.start();`,
  ),
];

/** Bugs in durability and recovery. */
export const STORAGE_BUGS: readonly PlantedBug[] = [
  {
    name: 'acknowledges before the sync',
    layer,
    breaks: 'fsync before acknowledging; etcd #14370',
    edits: [
      edit('server/storage/log/preallocator.ts', "forceSync ? 'writeDurable' : 'write'", "'write'"),
    ],
    focus: PROCESSES_DIE,
  },
  {
    name: 'a start takes for durable what the kernel shows after an error',
    layer,
    breaks: "Rebello et al., ATC'20",
    edits: [
      edit(
        'server/storage/recovery/log-opener.ts',
        'await renewLastWrite(reserve, first, lastWriteOffset);',
        'void renewLastWrite;',
      ),
    ],
    // One server, because peers would repair it. Many clients, because a write of a single sector
    // is overwritten by the next.
    focus: {
      ...PROCESSES_DIE,
      servers: 1,
      observers: 0,
      clients: 12,
      timeoutsMs: Array.from({ length: 12 }, () => 2_000),
      faults: ['diskError', 'powerOff'],
    },
  },
  {
    name: 'the log is adopted in two steps: the ballot, then the entries',
    layer,
    breaks: 'phase 1 adopts one whole log suffix',
    edits: [
      edit(
        'server/storage/log/adoption.ts',
        'await superblock.update({ state, ...health, adoption: pending });',
        'await superblock.update({ state, ...health });',
      ),
    ],
    faultEdits: DEEP_PIPELINE,
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'diskError'] },
  },
  {
    name: 'a wiped voter comes back under its old identity',
    layer,
    breaks: "a wiped server is a new member; Michael et al., DISC'17",
    edits: [
      edit(
        'server/runtime/roles/member-port.ts',
        'const fresh = secrets.randomBytes(16);',
        'const fresh = new Uint8Array(16).fill(config.serverId);',
      ),
    ],
    faultEdits: [edit('sim/nemesis.ts', 'const LIE_SHARE = 0.2;', 'const LIE_SHARE = 0;')],
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'wipe'], lyingDisksMax: 1 },
  },
  {
    name: 'a damaged voter votes',
    layer,
    breaks: "a corrupt slot is not an empty slot; Protocol-Aware Recovery, FAST'18",
    edits: [
      edit(
        'server/runtime/instance/create-replica.ts',
        'isCorrupt: storage.isCorrupt || isIncomplete,',
        'isCorrupt: false,',
      ),
    ],
    faultEdits: LIES_ABOUT_THE_LOG,
    focus: { ...PROCESSES_DIE, faults: ['kill', 'powerOff', 'powerOffAll'], lyingDisksMax: 1 },
  },
  {
    name: 'a snapshot is inexact: commands behind its slot are in it',
    layer,
    breaks: 'an image is exact at its slot',
    edits: [
      edit(
        'server/replica/snapshotter.ts',
        'const snapshot = this.state.beginSnapshot();',
        `await new Promise<void>((resolve) => this.clock.after(5, resolve));
    const snapshot = this.state.beginSnapshot();`,
      ),
    ],
    focus: { ...PROCESSES_DIE, lines: SMALL_SNAPSHOTS },
  },
  {
    name: 'a snapshot forgets how far each session had come',
    isFast: true,
    layer,
    breaks: 'writes of a session apply once, in order',
    edits: [
      edit('core/state/sessions.ts', 'session.sequence = sequence;', 'session.sequence = 0;'),
    ],
    focus: { ...PROCESSES_DIE, lines: SMALL_SNAPSHOTS },
  },
  {
    name: 'the scrubber reads the page cache',
    isFast: true,
    layer,
    breaks: 'a bad sector is repaired while the data is still in memory',
    edits: [edit('server/storage/checking/scrubber.ts', "'readDevice'", "'read'")],
    scenario: 'bad-sector',
  },
  {
    name: 'the repair of the active segment only writes a snapshot',
    layer,
    breaks: 'a restart after a repair reads no corrupt segment',
    edits: [edit('server/runtime/disk/corruption.ts', 'replica.commands.noOp();', '{}')],
    scenario: 'bad-sector',
  },
  {
    name: 'connections outlive the installation of a snapshot',
    layer,
    breaks: 'a connected client misses no watch event',
    edits: [...CONNECTIONS_STAY, UNCHECKED],
    focus: {
      ...TAKING_TURNS,
      ...LITTLE_MEMORY,
      lines: SMALL_SNAPSHOTS,
      faults: ['leftBehind'],
      steps: ['write', 'read', 'create', 'remove', 'watchData', 'watchChildren', 'watchExists'],
    },
  },
];
