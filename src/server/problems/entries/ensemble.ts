import { CANNOT_CONNECT, type Entries, type OwnEntry, SLOWER, UNAFFECTED } from '../problem.ts';

const LESS_TOLERANT = 'No change, but the ensemble survives fewer failures.';
const QUORUM_LOSS = 'docs/operating/recovery.md#recover-from-quorum-loss';
const MEASURED = 'docs/reference/networks.md#what-a-server-reports';
const REQUIREMENTS = 'docs/reference/status.md#requirements';
const RECOVER_IF_TOO_FEW =
  'If the voters with intact data do not form a quorum, recover from quorum loss.';
const FOLLOW_REASON =
  'Run `quoll status`, and follow the entry that it names. In its JSON output, that code is the field `reason`.';

/** What `quoll status` finds by comparing the servers, and the alerts that stand for several causes. */
export const STATUS: Entries = {
  'no-service': {
    title: 'no server is known to be serving requests',
    steps: [
      'Start enough voters for a quorum, and check the network between them.',
      'If you have renamed or removed the scrape job on purpose, or returned to ZooKeeper, silence `QuollUnavailable` for that `job` label for a day. The alert cannot tell that from the loss of all pods, and ends after that day.',
    ],
    clients: 'They cannot connect, unless only the check is unable to reach the servers.',
    causes: 'Too few servers are running, or the check has the wrong addresses or TLS options.',
    alerts: ['QuollUnavailable'],
  },
  'no-pods': {
    severity: 'error',
    title: 'Prometheus finds no pod of the Helm release',
    steps: ['Run `kubectl describe` on the StatefulSet and its pods.'],
    clients: 'They cannot connect, unless only the scraping has failed.',
    causes: 'The pods were deleted, cannot be scheduled or do not start.',
    alerts: ['QuollNoPods'],
    see: ['docs/operating/kubernetes.md'],
  } satisfies OwnEntry,
  'no-writes': {
    title: 'too few servers have a disk that accepts writes',
    steps: ['For what is safe to delete, run `quoll explain disk-full`.'],
    clients: 'Writes fail or wait.',
    causes: 'Too few voters have a disk that is neither full nor stalled.',
    alerts: ['QuollNoLeader'],
  },
  unreachable: {
    title: 'a server does not answer',
    steps: ['If only Prometheus cannot reach it, check its HTTP port.'],
    clients: 'Its clients move to other servers.',
    causes: 'The server is down, or the network or a firewall blocks it.',
    alerts: ['QuollServerDown'],
  },
  'frequent-restarts': {
    severity: 'warning',
    title: 'a server keeps restarting',
    steps: [
      'Read the end of the log of its previous run, as with `journalctl -u quoll` or `kubectl logs -p`.',
      'If that has no error, the server was killed. Check its memory limit and its liveness probe.',
    ],
    clients: 'Its clients move to other servers each time.',
    causes:
      'The alert fires after more than three restarts in 30 minutes. The server logs the message at each start after a crash, a kill or a power failure.',
    alerts: ['QuollFrequentRestarts'],
    logs: [
      'the previous process did not stop cleanly: it did not release the lock on the data directory',
    ],
  } satisfies OwnEntry,
  'process-paused': {
    severity: 'warning',
    title: 'the process did not run for a while',
    steps: [
      'The field `pausedMs` has the length. Look for a snapshot or migration of the virtual machine, a suspend, or `docker pause` at that time.',
      'If it recurs, check the machine for swapping, and the container for CPU throttling and for memory use near its limit.',
    ],
    clients:
      "The server's clients wait or reconnect. If it was the leader, the others elect a new one.",
    causes:
      'The event loop did not run for `quoll.electionTimeoutMs` or longer. In order: the machine or container was frozen, it swaps or gets no CPU time, or a garbage collection or a very large request blocked the loop. Within a minute of the message, only a pause of twice the length is logged.',
    logs: ['the process was paused'],
  } satisfies OwnEntry,
  'not-serving': {
    severity: 'warning',
    title: 'a server is running, but does not serve clients',
    steps: [FOLLOW_REASON],
    clients: CANNOT_CONNECT,
    causes:
      'The server is starting, rejects clients or has no leader. After ten seconds without a leader, the reason gives the cause.',
    alerts: ['QuollNotServing'],
  } satisfies OwnEntry,
  'needs-operator': {
    severity: 'warning',
    title: 'a problem will not go away without your action',
    steps: [FOLLOW_REASON],
    clients: 'The server still serves them.',
    causes:
      'The reason is `duplicate-process`, `voter-without-vote`, `loopback-address`, `foreign-server`, `old-server`, `replaced-ensemble` or `sibling-ensemble`.',
  } satisfies OwnEntry,
  'needs-attention': {
    severity: 'warning',
    title: 'a server reports a warning that has no alert of its own',
    steps: ["Run `quoll explain` with the value of the alert's label `reason`."],
    clients: 'That depends on the reason.',
    causes: 'A server that serves clients has had the same warning for five minutes.',
    alerts: ['QuollNeedsAttention'],
  } satisfies OwnEntry,
  lagging: {
    title: 'a server is behind the leader',
    steps: ['Run `quoll status` before you restart any server.'],
    clients: 'Its clients may read older data. The ensemble may survive fewer failures.',
    causes:
      'The server is out of sync, or more than 3 s or 1,000 log entries behind (10,000 transactions for ZooKeeper). The alert also fires for a voter that is down.',
    alerts: ['QuollVoterOutOfSync'],
  },
  'votes-not-exchanged': {
    title: 'two running voters cannot elect a leader together',
    clients: LESS_TOLERANT,
    causes:
      "They cannot connect to each other, or one of them does not list the other's address. The summary of `quoll status` takes this into account.",
  },
  'observer-not-connected': {
    title: 'an observer is not connected to a running voter',
    clients: 'Nothing, until that voter becomes the leader. Then the observer stops serving.',
    causes: "They cannot connect to each other, or one of them does not list the other's address.",
  },
  'one-way-connection': {
    title: 'two servers connect in only one direction',
    clients: LESS_TOLERANT,
    causes: 'A quorum port is blocked, or a server has just restarted.',
  },
  'several-leaders': {
    title: 'several servers are leaders or standalone',
    clients: 'If the servers belong to different ensembles, clients see different data.',
    causes: 'An election is in progress, or the servers belong to different ensembles.',
  },
  'connection-limit': {
    title: 'a server closes every connection at once',
    clients: 'New connections are closed, at least those from this host.',
    causes: 'The server has reached a connection limit.',
    see: ['docs/reference/limits.md#connections-and-sessions'],
  },
  'tls-mismatch': {
    title: 'the TLS handshake with a server fails',
    clients: 'Clients with the same TLS settings cannot connect.',
    causes: "The command's TLS options do not match the port or its certificates.",
  },
  'other-ensemble': {
    title: "a server of another ensemble answers at a member's address",
    clients: "Clients that reach that address can get the other ensemble's data.",
    causes: 'The server has the wrong volume, or the address or its DNS record is wrong.',
    see: ['docs/operating/recovery.md#copied-or-rolled-back-volumes'],
  },
  'other-member': {
    title: "another member answers at a member's address",
    clients: LESS_TOLERANT,
    causes: "The server there has another member's volume or `myid`.",
    see: ['docs/operating/recovery.md#copied-or-rolled-back-volumes'],
  },
  'membership-unknown': {
    title: 'only the given servers were checked',
    clients: UNAFFECTED,
    causes: 'No server told `quoll status` which servers belong to the ensemble.',
    see: [REQUIREMENTS],
  },
  'not-inspected': {
    title: 'a server is up, but was not checked',
    clients: 'Clients on this host may be unable to reach it too.',
    causes: 'Its peers report the server as up, but `quoll status` cannot reach its client port.',
  },
  'not-checked': {
    title: 'a server cannot be checked from here',
    clients: 'No change, if only the check is unable to reach the server.',
    causes:
      'The check reaches only some servers, as through a port forward or a load balancer. Only the leader knows whether the others are in sync.',
  },
  'not-connected': {
    title: 'the ensemble has a leader, but a server is not connected to it',
    clients: CANNOT_CONNECT,
    causes: 'A partition, a wrong address, or other security settings than those of its peers.',
  },
  'limited-checks': {
    title: 'some checks were skipped',
    clients: UNAFFECTED,
    causes: 'A Quoll server does not answer the four-letter word `hlth`.',
    see: [REQUIREMENTS],
  },
  'mixed-products': {
    title: 'some servers run ZooKeeper, and others Quoll',
    clients: 'They are served only while one product has a quorum, and not by the other one.',
    causes:
      'A take-over or the way back has reached only some machines, or a ZooKeeper was started again by accident.',
    see: [
      'docs/migrating/from-zookeeper.md#take-over',
      'docs/migrating/from-zookeeper.md#cancel-a-take-over',
    ],
  },
  'mixed-versions': {
    title: 'the servers run different versions',
    clients: UNAFFECTED,
    causes: 'A rolling upgrade is in progress, or has missed a server.',
    see: ['docs/operating/upgrade.md#rolling-upgrade'],
  },
};

export const ELECTIONS: Entries = {
  'no-leader': {
    steps: [
      'Run `quoll status` to see which voters are missing.',
      'No action is needed if a leader is back soon, or if the server was being stopped.',
    ],
    clients:
      'Writes and new sessions wait. After a quarter of its session timeout, or `syncLimit` if that is shorter, a client is disconnected so that it fails over. If the server stops meanwhile, the outcome of their last writes is unknown.',
    causes:
      'For a few seconds, an election is in progress. If it lasts, the server cannot connect to enough voters, or an observer has lost the connection to its voter.',
    logs: [
      'no leader: writes are blocked until one is elected',
      'no leader: disconnecting clients so that they fail over',
      'no leader: shutting down with writes in flight',
    ],
    see: ['docs/guarantees.md#failover'],
  },
  'no-quorum': {
    steps: [
      'Only if a majority has lost its data, recover from quorum loss. `quoll status` recommends `quoll recover` only if no server serves and a majority of the voters may have lost their data.',
    ],
    causes:
      'Too many voters are stopped, have lost their data or cannot reach each other. The log field `notReached` lists the unreachable voters and their addresses.',
    logsMessage: true,
    alerts: ['QuollNoLeader'],
    logs: ['no leader for 10 seconds'],
    see: [QUORUM_LOSS],
  },
  'no-election': {
    causes:
      'Other voters have a corrupt log or a full disk, are too slow, or cannot reach each other.',
    alerts: ['QuollNoLeader'],
    logsMessage: true,
  },
  'read-only': {
    causes: 'The server cannot reach a quorum, and read-only mode is enabled.',
    logs: ['no leader: entering read-only mode'],
    see: ['docs/guarantees.md#read-only-mode'],
  },
  'catching-up': {
    steps: [
      'If a transfer keeps failing, fix what the field `error` names, on this server or on the sender.',
    ],
    causes:
      'The server was stopped or partitioned, cannot keep up with the writes, or has just started and waits for a silent voter. It receives a snapshot if its peers no longer have the log entries that it needs.',
    logs: [
      'waiting for silent peers: disconnecting clients so that they fail over',
      'receiving snapshot from peer',
      'history given up for a snapshot: undo earlier changes from another server',
      'failed to install snapshot from peer',
      'failed to send catch-up data to peer',
    ],
  },
  'installing-snapshot': {
    causes:
      'The server was far behind. If it cannot free its old tree, it needs memory for both trees for a while. If it then runs out of memory, it restarts with only the received snapshot.',
    logs: ['the previous tree is still in memory while the snapshot is loaded'],
  },
  'leader-unreachable': {
    steps: ["Check firewalls, and how the leader's name resolves on this machine."],
    causes: 'A one-way partition: this server hears the leader, but cannot connect to it.',
    logs: ['leader unreachable: rejecting new clients'],
  },
  'writes-delayed': {
    clients:
      "Writes and new sessions wait, and the server's `/readyz` fails. Clients stay connected, except the writers of a follower whose writes do not reach the leader.",
    causes:
      'No waiting write or new session has completed for twice `syncLimit`. Servers that are needed for a quorum have slow, stalled or full disks, a slow link or too little CPU time. Or a follower has lost its large packets for `syncLimit`, as with a wrong MTU.',
    alerts: ['QuollWritesStalled'],
    see: ['docs/reference/networks.md#readiness'],
  },
  'frequent-elections': {
    steps: ['Run `quoll status`, which shows what each server has measured.'],
    clients: 'Writes pause during each election.',
    causes: 'Restarts or pauses of the leader, packet loss, CPU throttling or slow disks.',
    alerts: ['QuollFrequentElections'],
    see: ['docs/operating/leader-placement.md#timeouts'],
  },
  'leadership-not-transferred': {
    severity: 'warning',
    title: 'a requested transfer of the leadership has failed',
    steps: ['Fix what the field `reason` names, and request the transfer again.'],
    clients: 'Writes may have paused during the attempt.',
    causes: 'The chosen voter could not take over.',
    logs: ['leadership was not transferred'],
    see: ['docs/operating/leader-placement.md#transfer-the-leadership'],
  } satisfies OwnEntry,
  'leader-serves-no': {
    causes: 'The server leads, and its configuration has `leaderServes=no`.',
  },
  'unresolved-names': {
    causes: 'DNS has no address for the voters in the field `servers`.',
    logsMessage: true,
  },
  'dns-failing': {
    severity: 'warning',
    title: 'DNS lookups fail',
    steps: [
      'Repair DNS before you move a server to another address. The server logs `DNS answers again` when it has recovered.',
    ],
    clients: 'No change while the last known addresses are right.',
    causes: 'The name servers fail or are silent.',
    logs: ['DNS lookup failed'],
    see: ['docs/internals/server.md#dns-outages'],
  } satisfies OwnEntry,
  'unlisted-address': {
    causes:
      'Voters have moved to new addresses. Their votes do not count until the server lines list the new addresses.',
    logsMessage: true,
    see: ['docs/reference/membership.md#move-all-servers-to-new-addresses'],
  },
  'unreached-address': {
    causes:
      "In order: the server has restarted with a new IP address, as a pod does, and its peers' DNS still has the old one, for up to 30 seconds with CoreDNS's defaults; a firewall lets connections pass in one direction only; or the server listens on another address than its name has.",
    logsMessage: true,
  },
  'awaiting-listed-voters': {
    causes:
      'The configuration file lists voters that are not members yet, and too few of the voters in that file have answered.',
    logsMessage: true,
  },
  'corrupt-log': {
    steps: [RECOVER_IF_TOO_FEW],
    causes: 'A voter with a corrupt log does not vote, and the others have elected no leader.',
    logsMessage: true,
    see: [QUORUM_LOSS],
  },
  'rolled-back': {
    steps: [RECOVER_IF_TOO_FEW],
    clients: 'While there is no leader, writes and new sessions wait.',
    causes:
      "A peer remembers votes of which this server's data directory has no record, so the directory is an older copy. Until a newly elected leader has repaired its data, this server votes only in an election in which every voter takes part.",
    alerts: ['QuollVoterNotCounted'],
    logsMessage: true,
    logs: ['data directory was rolled back: a peer remembers votes that it lacks'],
    see: ['docs/operating/recovery.md#copied-or-rolled-back-volumes', QUORUM_LOSS],
  },
  'rolled-back-with-conflict': {
    causes:
      'The named voter answered only after the rolled-back server had taken part in an election. Both logs may have acknowledged writes, so Quoll does not choose.',
    logsMessage: true,
    see: [QUORUM_LOSS],
  },
  'set-aside-without-leader': {
    steps: [
      'If a voter was rolled back, stop all servers, and rescue the set-aside directory with `quoll recover DIR --into NEW`.',
    ],
    causes:
      'That leader has stopped, or has learned that it was rolled back. `quoll recover` on a running server does not read set-aside data.',
    see: [QUORUM_LOSS],
  },
  'slow-link': {
    clients: `${SLOWER} No data is lost.`,
    causes:
      'In the last 30 s, a message from the named servers took over a second to arrive. The note gives the transfer rate of that message. A leader gives up if its messages take longer than `syncLimit` to reach a quorum.',
    logs: ['no progress within syncLimit on slow links: giving up the leadership'],
    see: ['docs/reference/networks.md#slow-links'],
  },
  'slow-peers': {
    clients: 'A failover takes longer.',
    causes: 'Late messages or failed elections have raised the election timeout by 2 s or more.',
    see: [MEASURED],
  },
  'unsteady-follower': {
    clients: 'Clients of the named servers can see pauses.',
    causes:
      'In the last 30 s, the leader has seen the named followers fall silent three times for the election timeout or longer, while another follower never did. In order: they keep restarting, they are paused or short of CPU time, or they lose packets.',
    see: [MEASURED],
  },
  'starved-cpu': {
    clients: SLOWER,
    causes:
      "The server's timers ran late for 70 % of the last 10 s. In order: a CPU limit or other programs leave it too little time, the machine swaps, or its own work keeps the event loop busy.",
    see: [MEASURED],
  },
  'peer-rejected': {
    severity: 'warning',
    title: 'two servers refuse to connect',
    steps: [
      'Read the field `reason`. No action is needed if the peer is only starting or stopping.',
    ],
    clients: LESS_TOLERANT,
    causes:
      'One of the two servers belongs to another ensemble, has the wrong id, was replaced, or runs a release that is too old for a rolling upgrade.',
    logs: ['connection rejected by peer', 'rejected connection from peer'],
  } satisfies OwnEntry,
  'peer-invalid-message': {
    severity: 'warning',
    title: 'a peer has sent a corrupt or unexpected message',
    steps: [
      'No action is needed if it happens once: the servers connect again. If it repeats, check the network to the address in the field `from`, any proxy on the way, and the memory of both machines.',
    ],
    clients: 'Writes can be delayed until the servers have connected again.',
    causes: 'Faulty hardware or a proxy changes the bytes between two servers.',
    logs: ['peer connection closed: a message is corrupt or unexpected'],
  } satisfies OwnEntry,
  'voter-unreachable': {
    clients: LESS_TOLERANT,
    causes:
      "The voter has connected, but this server's calls to its listed address fail or time out. Its vote does not count here until one succeeds.",
    alerts: ['QuollVoterNotCounted'],
    logs: [
      'a voter does not answer at its listed address: it follows without a vote until it does',
    ],
  },
};

const TWO_HISTORIES = 'Clients of the two ensembles see different data.';
const OLD_SERVERS = 'docs/operating/recovery.md#old-servers-that-return';
const SET_ASIDE = 'docs/operating/recovery.md#data-that-was-set-aside';
const COPIES = 'docs/operating/recovery.md#copied-or-rolled-back-volumes';
const RELATED = {
  alerts: ['QuollReplacedEnsembleRunning'],
  logsMessage: true,
  see: [OLD_SERVERS],
};

export const COPIES_AND_CONFLICTS: Entries = {
  'duplicate-process': {
    steps: [
      'To run the copy as a separate ensemble, give it server lines with other addresses.',
      'If two servers are configured with one id, correct `myid`.',
    ],
    clients: 'They cannot use the second process, which is refused.',
    causes:
      'The second process usually runs on a copy of a data directory. After a power failure, the message can also appear for three seconds without any copy.',
    alerts: ['QuollVoterNotCounted'],
    logs: [
      'duplicate server id: another process runs under this id',
      'duplicate server id: both servers have the same myid',
    ],
    see: [COPIES],
  },
  'voter-without-vote': {
    steps: ['If the server at the unlisted address is a copy, stop it instead.'],
    clients: LESS_TOLERANT,
    causes: 'A voter has moved, or a copy of a voter runs while the original is down.',
    alerts: ['QuollVoterNotCounted'],
    logs: ['a voter connects from an unlisted address: it follows without a vote'],
    see: ['docs/operating/reconfigure.md#change-a-role-or-an-address'],
  },
  'conflicting-history': {
    steps: [
      'The voters form two groups with different logs, and the group that has no leader sets its data aside.',
      'If both groups have a leader, compare `quoll log DIR` on a server of each, and choose the group whose writes to give up. Stop its servers, move `quoll` out of their `dataDir` and `dataLogDir` to a new name, and start them with the server lines of the other group.',
    ],
    clients: 'Without a leader, writes wait. Clients of the two groups see different data.',
    causes:
      'A data directory was copied, or replaced by an older copy, without being detected. Two servers have since committed different writes at the same position in the log. The log names the peer.',
    alerts: ['QuollConflictingHistory'],
    logsMessage: true,
    logs: ['conflicting log: a peer has decided other entries than this server'],
    see: [COPIES, SET_ASIDE],
  },
  'conflicting-peer': {
    clients: 'Clients of the two servers may see different data.',
    causes: 'A data directory was copied or rolled back.',
  },
  'data-set-aside': {
    steps: [
      'Also remove the directory of the same name below a separate `dataLogDir`. Quoll never deletes them.',
    ],
    clients: 'Writes that only this server had are gone from the tree.',
    causes:
      'To join an ensemble with other data, the server has moved its previous data to `quoll/set-aside`.',
    alerts: ['QuollDataSetAside'],
    logs: [
      'data has been set aside: inspect it with "quoll log", then remove it',
      'conflicting log: setting the data aside and rejoining the ensemble',
    ],
    see: [SET_ASIDE],
  },
  'replaced-ensemble': {
    ...RELATED,
    clients: TWO_HISTORIES,
    causes: 'After a recovery or restore, this old ensemble has found its replacement.',
  },
  'contested-ensemble': {
    ...RELATED,
    steps: [
      'After `possible split brain`, `quoll resolve --keep old` rejoins the other ensemble, and sets the writes of this server aside. To keep those writes instead, stop or reconfigure the members of the other ensemble, and restart this server.',
    ],
    causes:
      'After a recovery or restore, the old ensemble is running too. Or this server has created a single-server ensemble, but a quorum of another ensemble treats it as a member.',
    logs: ['possible split brain: another ensemble lists this server as a member'],
  },
  'old-server': {
    ...RELATED,
    clients: 'No change for the clients of this ensemble.',
    causes: 'A server from before a recovery or restore has been started again.',
  },
  'sibling-ensemble': {
    ...RELATED,
    clients: TWO_HISTORIES,
    causes:
      'One ensemble was recovered or restored twice, and the two results have found each other.',
  },
  'split-ensemble': {
    ...RELATED,
    causes: 'As for `sibling-ensemble`, but this side does not serve until you have chosen.',
  },
  'foreign-server': {
    clients: 'Clients that reach that server can get the wrong data.',
    causes:
      'A server has the wrong volume, or a host name resolves to a server of a clone or of another ensemble.',
    logsMessage: true,
    see: [COPIES],
  },
  'foreign-volume': {
    causes: 'The server probably has the wrong volume.',
    logsMessage: true,
    see: [COPIES],
  },
  'several-ensembles': {
    steps: ['If a host name resolves to a server of another ensemble, correct DNS.'],
    causes: 'A listed server has the wrong volume, or its name resolves to another server.',
    logs: ['bootstrap blocked: the listed servers belong to different ensembles'],
    see: [COPIES],
  },
  'awaiting-server-lines': {
    steps: ['The field `detail` has the lines to set.'],
    causes:
      'The server has given way to another ensemble, as after `quoll resolve`, but cannot join it.',
    see: [OLD_SERVERS],
  },
};
