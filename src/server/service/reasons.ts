import { type LimitReasonCode, limitReasons } from './limits.ts';
import { adviceToSave } from './lost-directory-advice.ts';

/** What happens to a server's clients, from the mildest to the most severe. */
export const CLIENT_HANDLING = [
  'served',
  /** They stay connected, and handshakes wait for a leader. */
  'waiting',
  /** Connected clients can read, but no other gets a session. */
  'existing-only',
  /** Only clients that accept read-only mode get a session. */
  'read-only',
  'disconnected',
] as const;
export type ClientHandling = (typeof CLIENT_HANDLING)[number];

export interface ReasonRow {
  /** Constant, so that it can be searched for. Values go into `Condition.detail`. */
  readonly message: string;
  readonly advice: string;
  /** A warning makes `quoll status` report "degraded", and fires an alert. A note does neither. */
  readonly severity: 'warning' | 'note';
  readonly clients: ClientHandling;
  readonly acceptsWrites: boolean;
  readonly countsForQuorum: boolean;
  /** Handshakes are accepted but do not complete, so the server is not ready. */
  readonly delaysSessions?: boolean;
  /** The code in `quoll status --json`, where a released one differs from the reason's. */
  readonly finding?: string;
  /** Set if nothing else logs it. The server then logs when it begins and ends. */
  readonly isLogged?: boolean;
  /** It explains why there is no leader, and so replaces `no-leader` or `bootstrapping`. */
  readonly isLeaderless?: boolean;
  /**
   * It follows from the replicated state, so every server has it and `quoll status` shows it once.
   */
  readonly isReplicated?: boolean;
}

/** Needs an operator, but stops nothing. */
const WARNING = {
  severity: 'warning',
  clients: 'served',
  acceptsWrites: true,
  countsForQuorum: true,
} as const;
const NOTE = { ...WARNING, severity: 'note' } as const;
const NEEDS_OPERATOR = { ...WARNING, finding: 'needs-operator' } as const;
const NOT_SERVING = {
  severity: 'warning',
  clients: 'waiting',
  acceptsWrites: false,
  countsForQuorum: false,
  finding: 'not-serving',
} as const;
const LEADERLESS = { ...NOT_SERVING, isLeaderless: true } as const;
const DISCONNECTS = { ...NOT_SERVING, clients: 'disconnected' } as const;

const CHECK_PEERS =
  'If this lasts, check its log and that it can reach the quorum ports of the voters.';
const CHECK_START =
  'If this lasts, check its log. Check its volume too, because a hung disk causes no message.';
const FREE_SPACE = 'Free space in its dataDir and dataLogDir, or enlarge the volume.';
/** One server cannot tell lost data from a partition, so only that command suggests a recovery. */
const RUN_STATUS = 'If that does not help, run "quoll status" for the next step.';
const IF_STALE_DNS = 'If a stale DNS record or a wrong server line connects the two, correct that.';
const RESOLVE = `${IF_STALE_DNS} Otherwise run "quoll resolve --keep old" or "quoll resolve --keep new".`;
const KEEP_THIS = `${IF_STALE_DNS} Otherwise run "quoll resolve --keep this" on a server of the ensemble to keep.`;
const STOP_CLEANER =
  'Exclude dataDir and dataLogDir from cleaners of old files, such as systemd-tmpfiles.';
const FIND_PATH =
  'Find the path and the client in the server log, or with "quoll status --data-dir DIR" on that server.';
const CORRECT_LINES = 'Correct the server lines on all servers, and restart them.';

export type ReasonCode =
  | 'starting'
  | 'bootstrapping'
  | 'recovering'
  | 'installing-snapshot'
  | 'stopping'
  | 'no-leader'
  | 'catching-up'
  | 'read-only'
  | 'leader-unreachable'
  | 'leader-serves-no'
  | 'conflicting-history'
  | 'unlisted-address'
  | 'awaiting-listed-voters'
  | 'rolled-back'
  | 'rolled-back-with-conflict'
  | 'set-aside-without-leader'
  | 'unresolved-names'
  | 'no-quorum'
  | 'corrupt-log'
  | 'no-election'
  | 'replaced-ensemble'
  | 'contested-ensemble'
  | 'old-server'
  | 'sibling-ensemble'
  | 'split-ensemble'
  | 'foreign-server'
  | 'foreign-volume'
  | 'several-ensembles'
  | 'awaiting-admission'
  | 'awaiting-empty-voters'
  | 'awaiting-server-lines'
  | 'bootstrap-blocked'
  | 'awaiting-archive'
  | 'archive-objects-hidden'
  | 'conflicting-peer'
  | 'data-set-aside'
  | 'duplicate-process'
  | 'voter-without-vote'
  | 'voter-unreachable'
  | 'loopback-address'
  | 'cluster-key-mismatch'
  | 'peer-certificate-rejected'
  | 'peer-login-rejected'
  | 'peer-handshake-unanswered'
  | 'zookeeper-has-run'
  | 'taken-over-data-unused'
  | 'certificate-expired'
  | 'certificate-expiring'
  | 'peer-handshake-failed'
  | 'reload-failed'
  | 'ignored-security-key'
  | 'temporary-volume'
  | 'membership-mismatch'
  | 'removed-voter'
  | 'low-disk'
  | 'low-snapshot-space'
  | 'snapshot-failed'
  | 'reserve-in-use'
  | 'awaiting-disk-space'
  | 'disk-full'
  | 'quorum-disks-full'
  | 'disk-exhausted'
  | 'slow-link'
  | 'slow-peers'
  | 'unsteady-follower'
  | 'frequent-elections'
  | 'starved-cpu'
  | 'disk-stalled'
  | 'slow-disk'
  | 'cannot-apply'
  | 'files-missing'
  | 'log-missing'
  | 'data-directory-lost'
  | 'data-directory-unwritable'
  | 'corrupt-data'
  | 'digest-mismatch'
  | 'writes-delayed'
  | 'subtree-guarded'
  | 'guard-abandoned'
  | 'sequence-near-end'
  | 'archive-behind'
  | 'archive-failing'
  | 'archive-missing'
  | 'archive-restore-blocked'
  | 'archive-key-missing'
  | 'archive-old-key-missing'
  | 'archive-retention-overdue'
  | 'archive-objects-undeletable'
  | 'archive-maintenance-suspended'
  | 'archive-date-in-doubt'
  | 'quota-not-enforced'
  | 'tenant-near-limit'
  | 'tenant-refused'
  | 'tenant-delayed'
  | 'file-descriptors-low'
  | 'io-saturated'
  | 'large-reply'
  | 'large-request'
  | LimitReasonCode;

/** Every reason why a server does not fully serve or needs an operator, with its effects. */
export const REASONS: Readonly<Record<ReasonCode, ReasonRow>> = {
  // The phases of the process.
  starting: { ...NOT_SERVING, message: 'starting', advice: CHECK_START },
  bootstrapping: { ...NOT_SERVING, message: 'bootstrapping', advice: CHECK_PEERS },
  recovering: {
    ...NOT_SERVING,
    message: 'recovering',
    advice: `Wait until it has loaded its snapshot and replayed its log. ${CHECK_START}`,
  },
  'installing-snapshot': {
    ...NOT_SERVING,
    message: 'installing-snapshot',
    advice: `Wait until it has loaded the snapshot of a peer. ${CHECK_START}`,
  },
  stopping: { ...NOT_SERVING, message: 'stopping', advice: 'Start it again after it has exited.' },

  // Replication.
  'no-leader': { ...NOT_SERVING, message: 'no leader', advice: CHECK_PEERS },
  'catching-up': { ...NOT_SERVING, message: 'catching up with the leader', advice: CHECK_PEERS },
  'read-only': {
    ...NOT_SERVING,
    clients: 'read-only',
    message: 'serving only read-only clients until there is a leader',
    advice: CHECK_PEERS,
  },
  'leader-unreachable': {
    ...DISCONNECTS,
    message: 'rejecting clients, because its messages do not reach the leader',
    // After a start, it sends nothing to a peer while it is saving its notes (`StartupWatermarks`).
    advice:
      "Check that it can connect to the leader's quorum port. Check its volume too, because a hung disk can hold messages back.",
  },
  'writes-delayed': {
    ...WARNING,
    isLogged: true,
    delaysSessions: true,
    message: 'writes and new sessions do not complete, although there is a leader',
    advice: 'Run "quoll status" to find a slow link, a starved CPU, or a slow or full disk.',
  },
  'leader-serves-no': {
    ...NOTE,
    clients: 'disconnected',
    message: 'the leader leaves clients to its followers',
    advice: 'This follows from leaderServes=no, and needs no action.',
  },

  // Why there is no leader (`admin/diagnosis.ts`).
  'conflicting-history': {
    ...LEADERLESS,
    message: 'no leader: voters have conflicting logs',
    advice: 'Start all voters, and stop any that runs on a copied data directory.',
  },
  'unlisted-address': {
    ...LEADERLESS,
    message: 'no leader: voters are not at the addresses that their peers list',
    advice: CORRECT_LINES,
  },
  'awaiting-listed-voters': {
    ...LEADERLESS,
    message: 'no leader: waiting for the voters in the server lines',
    advice: 'Start them and check the network, or correct the server lines.',
  },
  'rolled-back': {
    ...LEADERLESS,
    message: 'no leader to repair this server, whose data directory was rolled back',
    advice: `Start all voters, and check the network between them. A voter that has just set its data aside may have the only copy of acknowledged writes: see "quoll explain set-aside-without-leader". ${RUN_STATUS}`,
  },
  'rolled-back-with-conflict': {
    ...LEADERLESS,
    message:
      'no leader: this server was rolled back, and has since decided entries that conflict with the log of a voter',
    advice: `Keep all data directories. Start all voters. ${RUN_STATUS}`,
  },
  'set-aside-without-leader': {
    ...LEADERLESS,
    isLogged: true,
    message: 'it has set its data aside for a leader with a conflicting log, which no longer leads',
    advice: `Keep all data directories. Start all voters. ${RUN_STATUS}`,
  },
  'unresolved-names': {
    ...LEADERLESS,
    message: 'no leader: the host names of voters do not resolve',
    advice: 'Correct DNS or the server lines. On Kubernetes, set publishNotReadyAddresses: true.',
  },
  'no-quorum': {
    ...LEADERLESS,
    message: 'no quorum of the current voters',
    advice: `Start the missing voters with their data, and check the network. Edited server lines and empty servers cannot take effect until then. ${RUN_STATUS}`,
  },
  'corrupt-log': {
    ...LEADERLESS,
    message: 'no leader to repair the corrupt log of this server',
    advice: `Start all voters, and check the network between them. ${RUN_STATUS}`,
  },
  'no-election': {
    ...LEADERLESS,
    message: 'no leader, although a quorum of the voters is reachable',
    advice:
      'Check the network between the voters. Run "quoll status" to see which of them have a slow link, too little CPU time, a slow or full disk, or a corrupt log, or cannot connect back.',
  },

  // Other ensembles and stray servers.
  'replaced-ensemble': {
    ...NEEDS_OPERATOR,
    message:
      'a rescued or restored copy of this ensemble runs at a listed address, or lists this server',
    advice: RESOLVE,
  },
  'contested-ensemble': {
    ...DISCONNECTS,
    message: 'rejecting clients, because the ensemble that this one replaced is running',
    advice: RESOLVE,
  },
  'old-server': {
    ...NEEDS_OPERATOR,
    message: 'a server of the ensemble that this one replaced is running, and keeps its data',
    advice: `${IF_STALE_DNS} Otherwise stop it, or run "quoll resolve --keep new" to make it set its data aside.`,
  },
  'sibling-ensemble': {
    ...NEEDS_OPERATOR,
    message: 'another ensemble that was recovered from the same one is running',
    advice: KEEP_THIS,
  },
  'split-ensemble': {
    ...DISCONNECTS,
    message: 'rejecting clients, because another ensemble was recovered from the same one',
    advice: KEEP_THIS,
  },
  'foreign-server': {
    ...NEEDS_OPERATOR,
    message:
      'a server with the data of a clone or of another ensemble runs at a listed address, or lists this one',
    advice: 'Give it its own volume back, or correct DNS or the server lines.',
  },
  'foreign-volume': {
    ...LEADERLESS,
    message:
      'no leader: this data directory was last used at other addresses than those of its peers',
    advice:
      'Mount the right volume: "quoll restore DIR --dry-run" prints the last transaction of each. If this is the right one, stop the listed servers, keep their data, and restart this one.',
  },
  'several-ensembles': {
    ...LEADERLESS,
    message: 'not joining, because the listed servers belong to different ensembles',
    advice: 'Stop the servers with the wrong volumes, or start a quorum of the right ones.',
  },
  'awaiting-admission': {
    ...LEADERLESS,
    message: 'its data directory is empty, and no leader has admitted it yet',
    advice: `Check myid and the network, and start the other voters. If its address is new, give all servers the same server lines, with that address. ${RUN_STATUS}`,
  },
  'awaiting-empty-voters': {
    ...LEADERLESS,
    message:
      'it has recovered or standalone data, and waits for listed voters to show that they have none',
    advice:
      'Keep its data. Start the other voters with the same server lines, and check the network. If several have standalone data, run "quoll explain standalone-data". To go on without a voter and its data, remove its server line on the other servers, and restart them.',
  },
  'awaiting-server-lines': {
    ...LEADERLESS,
    isLogged: true,
    message: 'it has set its data aside, and needs other server lines to join the kept ensemble',
    advice:
      'Give it and the servers of that ensemble the same server lines, with one line for each server. Restart those whose lines have changed.',
  },
  'bootstrap-blocked': {
    ...LEADERLESS,
    message: 'it has found no ensemble, and cannot create one yet',
    advice:
      'Start all listed servers with the same server lines, and open their quorum ports to each other. Its log has the details.',
  },
  'awaiting-archive': {
    ...LEADERLESS,
    message: 'its data directory is empty, and it waits for the archive, which may have the data',
    advice: 'If this lasts, search its log for "bootstrap" to find the cause and the next step.',
  },
  'archive-objects-hidden': {
    ...LEADERLESS,
    message: 'not starting empty, because the archive has deleted objects that can be restored',
    advice:
      'To restore them, run "quoll restore URL --hidden --into DATADIR" on each stopped server. To start empty, set quoll.archive.url to another prefix. Run "quoll archive remove URL --hidden --history ID" only if "quoll archive list URL --hidden" shows nothing that you need.',
  },
  'conflicting-peer': {
    ...NOTE,
    message: 'a peer has decided other writes than this server',
    advice: 'Keep all data directories, and run "quoll explain conflicting-history".',
  },
  'data-set-aside': {
    ...NOTE,
    message: 'it has set earlier data aside',
    advice:
      'When the ensemble is healthy, run "quoll log DIR" on the directory that its log names, and repeat the writes that you need. Only then remove that directory.',
  },
  'duplicate-process': {
    ...NEEDS_OPERATOR,
    message: 'two processes use the same server id',
    advice: 'Stop the one that runs on a copied data directory. The log has its address.',
  },
  'voter-without-vote': {
    ...NEEDS_OPERATOR,
    message: 'voters follow without a vote, because they are not at their listed addresses',
    advice: CORRECT_LINES,
  },
  'voter-unreachable': {
    ...WARNING,
    message: 'voters connect to it, but have no vote until they answer at their listed addresses',
    advice:
      'Check their load, the network, DNS and the server lines. Stop any that runs on a copied data directory.',
  },
  'loopback-address': {
    ...NEEDS_OPERATOR,
    isLogged: true,
    message: 'its own host name resolves to a loopback address, where its peers cannot reach it',
    advice:
      'Correct its name in /etc/hosts or in its server line, or set quorumListenOnAllIPs=true, and restart it.',
  },
  'cluster-key-mismatch': {
    ...WARNING,
    isLogged: true,
    message: 'its cluster key differs from that of other running servers',
    advice:
      'Give all servers the gossip.keyFile of those that have a leader. A server reloads that file by itself, but needs a restart if you add the setting.',
  },
  'peer-certificate-rejected': {
    ...WARNING,
    isLogged: true,
    message: 'a certificate is rejected between it and other running servers',
    advice:
      'Search the logs of both sides for "TLS handshake failed" and "rejected", which give the reason. Correct the key store or trust store of quorum TLS, which a server reloads by itself.',
  },
  'peer-login-rejected': {
    ...WARNING,
    isLogged: true,
    message: 'SASL authentication fails between it and other running servers',
    advice:
      'Search the logs of both sides for "quorum authentication failed". Correct the credentials in the JAAS file. A server reloads users and passwords by itself; other changes to that file need a restart.',
  },
  'peer-handshake-unanswered': {
    ...WARNING,
    isLogged: true,
    message: 'other servers are running, but complete no handshake with it',
    advice:
      'Give all servers the gossip.keyFile, sslQuorum and quorum.auth settings of those that have a leader, and restart the changed ones. If the settings agree, check for a slow network, DNS server or KDC, or a starved CPU.',
  },
  'zookeeper-has-run': {
    ...WARNING,
    message: 'ZooKeeper has run since the take-over, and may have writes that Quoll lacks',
    advice:
      'Stop all ZooKeeper servers. To find those writes, search the log of this Quoll server for "since the take-over".',
  },
  'taken-over-data-unused': {
    ...WARNING,
    isLogged: true,
    message: 'it serves a new tree instead of the data that was taken over',
    advice:
      'Stop the server, move /var/lib/quoll/quoll away, and follow "Replace Debian\'s package" in docs/migrating/from-zookeeper.md from step 2. To keep the new tree instead, rename the other "quoll" directory, if any, and restart.',
  },

  // The configuration.
  'certificate-expired': {
    ...WARNING,
    message: 'its certificate or an issuer has expired, so new TLS connections fail',
    advice: 'Replace the key store. The server reloads it without a restart.',
  },
  'certificate-expiring': {
    ...NOTE,
    message: 'its certificate or an issuer expires soon',
    advice: 'Replace the key store. The server reloads it without a restart.',
  },
  'peer-handshake-failed': {
    ...WARNING,
    isLogged: true,
    message: 'its open connections to peers work, but new ones fail with the current credentials',
    advice:
      'Correct the key stores, trust stores or JAAS files, or put unexpired previous ones back. The servers reload them. A server that restarts before the correction cannot rejoin.',
  },
  // A note, because a new store password or path in zoo.cfg causes it until the rolling restart.
  'reload-failed': {
    ...NOTE,
    message: 'it cannot load changed certificates, keys or passwords, and may fail to restart',
    advice: 'Correct the file that its log names before you restart the server.',
  },
  'temporary-volume': {
    ...NOTE,
    message: 'a data directory of its container is not on a persistent volume',
    advice: 'Before you remove the container, follow the steps at the start of its log.',
  },
  'ignored-security-key': {
    ...WARNING,
    message: 'an unknown configuration key is ignored, which may weaken security',
    advice:
      'Its log and "quoll config" name the key. Correct or remove it, and restart the server.',
  },
  'membership-mismatch': {
    ...WARNING,
    message: 'its server lines differ from the membership',
    advice:
      "Give all servers the same server lines and finish the rolling restart. The leader's log has the reason.",
  },
  // A note, because every planned removal passes through this state.
  'removed-voter': {
    ...NOTE,
    isLogged: true,
    message: 'it has been removed from the ensemble, and serves clients without being a voter',
    advice:
      'Its own file may still call it a participant. If it should vote, add it with "reconfig -add", or without reconfigEnabled to the server lines of all servers. Otherwise stop it.',
  },

  // The disk.
  'low-disk': {
    ...WARNING,
    isLogged: true,
    message: 'little disk space is left',
    advice: FREE_SPACE,
  },
  'low-snapshot-space': {
    ...NOTE,
    message: 'its volume has little space for snapshots',
    advice: FREE_SPACE,
  },
  'snapshot-failed': {
    ...WARNING,
    message: 'its last snapshot could not be written, so the log is not trimmed',
    advice:
      'Free space in its dataDir, or raise its disk quota. It then tries again by itself; "quoll backup" from this server does so at once.',
  },
  'reserve-in-use': {
    ...WARNING,
    countsForQuorum: false,
    message: 'its disk is full, so writes go on only while the other voters are a quorum',
    advice: FREE_SPACE,
  },
  'awaiting-disk-space': {
    ...WARNING,
    countsForQuorum: false,
    message: 'acknowledging no writes until its full disk has space for the result of an election',
    advice: FREE_SPACE,
  },
  'disk-full': {
    ...WARNING,
    acceptsWrites: false,
    countsForQuorum: false,
    finding: 'writes-refused',
    message: 'refusing writes because its disk is full',
    advice: FREE_SPACE,
  },
  'quorum-disks-full': {
    ...WARNING,
    acceptsWrites: false,
    finding: 'writes-refused',
    message: 'refusing writes because too few voters have disk space',
    advice: 'Free space on the voters whose disks are full, and start any that are stopped.',
  },
  'disk-exhausted': {
    ...NOT_SERVING,
    clients: 'existing-only',
    message: 'refusing new sessions, because the reserve of its full disk is used up',
    advice: FREE_SPACE,
  },
  'slow-link': {
    ...NOTE,
    isLogged: true,
    message: 'data from other servers arrives over a slow link',
    advice:
      'Check the bandwidth between the servers. Raise syncLimit if the leader keeps changing.',
  },
  'slow-peers': {
    ...NOTE,
    isLogged: true,
    message: 'messages from other servers keep arriving late, so it waits longer for them',
    advice: 'Check for packet loss and latency between the servers, and for CPU limits on them.',
  },
  'unsteady-follower': {
    ...NOTE,
    isLogged: true,
    message: 'a follower keeps falling silent while another one answers',
    advice: 'Check the named servers for pauses, swapping and packet loss.',
  },
  'frequent-elections': {
    ...NOTE,
    isLogged: true,
    message: 'it has been without a leader more than five times in 15 minutes',
    advice: 'Unless servers were restarted, check for packet loss, CPU throttling and slow disks.',
  },
  'starved-cpu': {
    ...NOTE,
    isLogged: true,
    message: 'it gets too little CPU time for its load',
    advice: 'Raise its CPU limit, or reduce the load on the server and its machine.',
  },
  'disk-stalled': {
    ...WARNING,
    countsForQuorum: false,
    message: 'its disk is stalled',
    advice: 'Check its volume, and stop no other voter meanwhile.',
  },
  'slow-disk': {
    ...NOTE,
    isLogged: true,
    message: 'its disk is slow',
    advice:
      'Check the latency of its volume and what else uses it. A dataLogDir on a device of its own helps.',
  },
  'cannot-apply': {
    ...DISCONNECTS,
    message: 'rejecting clients, because a full or stalled disk keeps it from applying writes',
    advice: 'Check its volume and free space. It serves again when the disk accepts writes.',
  },
  'files-missing': {
    ...WARNING,
    message: 'files that it needs for a restart were deleted, and are not rewritten yet',
    advice: `Do not restart it until this ends. Its log names the files. ${STOP_CLEANER}`,
  },
  'log-missing': {
    ...WARNING,
    countsForQuorum: false,
    message: 'acknowledging no writes until it has replaced deleted log or snapshot files',
    advice: `Do not restart it until this ends, and free disk space if it lasts. ${STOP_CLEANER}`,
  },
  'data-directory-unwritable': {
    ...WARNING,
    countsForQuorum: false,
    message: 'its data directory is not writable, so it will exit when it next needs a new file',
    advice:
      'Its log names the paths. Correct their owner and mode, or repair the volume if it has become read-only. The server cannot restart until then.',
  },
  'data-directory-lost': {
    ...NOT_SERVING,
    clients: 'existing-only',
    message: 'its data directory was removed, emptied or unmounted while it was running',
    advice: adviceToSave('run the command that "quoll status" and its log print'),
  },
  'corrupt-data': {
    ...NOTE,
    message: 'it has found a corrupt data file in the last 24 hours',
    advice:
      'Leave it running, so that it can replace the file from its memory or its peers. Its log names the file. Then take a backup, and replace the disk.',
  },

  // The tree.
  'digest-mismatch': {
    ...WARNING,
    acceptsWrites: false,
    message: 'servers have different data, and no majority shows which is right',
    advice:
      'Start the missing servers with their data. A majority then decides, and the server that has diverged exits.',
  },
  'subtree-guarded': {
    ...NOTE,
    isReplicated: true,
    message: 'an undo, copy or move keeps other clients out of a subtree',
    advice: 'Wait until the command has finished.',
  },
  'guard-abandoned': {
    ...WARNING,
    isLogged: true,
    isReplicated: true,
    message: 'an interrupted undo, copy or move keeps clients out of a subtree',
    advice: 'Run the command again, or give it up with "quoll undo --release PATH".',
  },
  'sequence-near-end': {
    ...WARNING,
    isReplicated: true,
    message: 'a znode is running out of sequence numbers',
    advice:
      'Search the server log for "sequence counter" to find the znode. Delete and recreate it, or move its users to a new parent.',
  },

  // Continuous backup.
  'archive-behind': {
    ...WARNING,
    isLogged: true,
    message: 'the continuous backup is behind',
    advice:
      'Search its log for "archive request failed". Until it catches up, recent writes may have no backup.',
  },
  'archive-failing': {
    ...WARNING,
    message: 'requests to the archive fail',
    advice: 'Search its log for "archive request failed". Recent writes may have no backup.',
  },
  'archive-missing': {
    ...WARNING,
    message: 'the archive is missing or is another one, so this server uploads nothing',
    advice:
      'Mount its volume, or check the bucket and the endpoint. If the archive is lost, run "quoll archive begin".',
  },
  'archive-restore-blocked': {
    ...WARNING,
    message: 'an automatic restore from the archive is blocked',
    advice:
      'Add the missing key or permission, or compare the hosts and last uploads of the histories with "quoll archive list URL", and delete only the outdated ones with "quoll archive remove URL --history ID".',
  },
  'archive-key-missing': {
    ...WARNING,
    isLogged: true,
    message: 'a restore from the archive needs a key that the key file lacks',
    advice: 'Add the previous key as the last line of quoll.archive.keyFile on every server.',
  },
  // If the key is lost, this lasts for the retention period, and must not stop restart scripts.
  'archive-old-key-missing': {
    ...NOTE,
    isLogged: true,
    message: 'earlier states in the archive need a key that the key file lacks',
    advice: 'Add the previous key as the last line of quoll.archive.keyFile on every server.',
  },
  'archive-retention-overdue': {
    ...WARNING,
    isLogged: true,
    message: 'the archive keeps objects beyond quoll.archive.retention',
    advice:
      'Another server marks an old position as still in use. Run "quoll archive list" to see the hosts that upload, and give a copy of the ensemble its own prefix.',
  },
  // These can last for weeks while every write is archived, so they must not stop rolling restarts.
  'archive-objects-undeletable': {
    ...NOTE,
    isLogged: true,
    message: 'the store forbids deleting archive objects whose retention has ended',
    advice:
      'Allow s3:DeleteObject. If the bucket locks its objects, set quoll.archive.retention to the period of the lock.',
  },
  'archive-maintenance-suspended': {
    ...NOTE,
    isLogged: true,
    message: 'the archive is too large to maintain, so its objects no longer expire',
    advice:
      'Set quoll.archive.url to a new prefix, and keep the old archive for the retention period.',
  },
  'archive-date-in-doubt': {
    ...NOTE,
    isLogged: true,
    message: 'a date in the archive or on this server is in doubt, so objects may expire later',
    advice: 'Check the clocks of the servers and of the store.',
  },

  // Limits that clients share.
  ...limitReasons(),
  'file-descriptors-low': {
    ...NOTE,
    isLogged: true,
    message: 'it is near its limit of open files',
    advice:
      'Raise the limit (ulimit -n) and restart the server, or find the client that leaks connections with "quoll sessions".',
  },
  'io-saturated': {
    ...NOTE,
    isLogged: true,
    message: 'client sockets saturate the event loop while CPU cores are free',
    advice: 'Set quoll.ioThreads=2, or 1 if only one core is free, and restart the server.',
  },
  'large-reply': {
    ...NOTE,
    message: 'a reply in the last five minutes was near or above the size that clients accept',
    advice: `${FIND_PATH} "quoll find PATH --older-than 90d --delete --dry-run" lists its old children.`,
  },
  'large-request': {
    ...NOTE,
    message: 'a request in the last five minutes was near or above jute.maxbuffer',
    advice: FIND_PATH,
  },
  'tenant-near-limit': {
    ...NOTE,
    message: 'an entry of the tenant policy is near its limit',
    advice: 'Run "quoll tenants show", which names the writers.',
  },
  'tenant-refused': {
    ...NOTE,
    message: 'the tenant policy has refused requests in the last two minutes',
    advice: 'Run "quoll tenants show", which names the entries and the clients.',
  },
  'tenant-delayed': {
    ...NOTE,
    message: 'the tenant policy has delayed requests in the last two minutes',
    advice: 'Run "quoll tenants show", which names the entries and the clients.',
  },
  'quota-not-enforced': {
    ...NOTE,
    isLogged: true,
    message: 'hard quotas exist, but limit nothing on this server',
    advice: 'Set enforceQuota=true on all servers, and restart them one at a time.',
  },
};
