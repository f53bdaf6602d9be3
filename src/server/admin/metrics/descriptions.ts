// The text of the HELP lines in `/metrics`, and of docs/reference/metrics.md, for which
// `entry/metrics-reference.test.ts` adds the types and labels that a running server reports.
// Links are relative to that page.

export interface MetricGroup {
  readonly title: string;
  readonly introduction?: string;
  /**
   * By one name, or several with blanks between them, for which `{a|b}` gives each its own words.
   * `NAME` in a name stands for any text. The first sentence is the HELP line.
   */
  readonly meanings: Readonly<Record<string, string>>;
}

const LATENCY: MetricGroup = {
  title: 'Latency',
  introduction:
    'Use the histograms to [find a slow minute](status.md#latency). The other metrics here cover the whole time since the last reset.',
  meanings: {
    quoll_read_duration_seconds: 'Time from the arrival of a read or ping to its reply',
    quoll_write_duration_seconds:
      'Time from the arrival of a write, or of a request for a new session, until this server has applied it',
    quoll_fsync_duration_seconds: 'Time until a write to the transaction log is durable',
    'readlatency updatelatency fsynctime':
      "Time of {a read|a write|an fsync}, in milliseconds. The number of fsyncs reflects Quoll's own log format.",
    'avg_latency min_latency max_latency':
      '{Mean|lowest|highest} latency of all requests, in milliseconds',
    'quoll_read_latency_NAME_us quoll_update_latency_NAME_us':
      'Percentiles of the latency of {reads|writes}, in microseconds',
    quoll_loop_delay_NAME_us: 'How late the event loop runs a timer, in microseconds',
    fsync_threshold_exceed_count:
      'Writes to the log that took longer than `fsync.warningthresholdms`',
  },
};

const SERVICE: MetricGroup = {
  title: 'Service state',
  introduction: 'These report the [service state](status.md#service-state).',
  meanings: {
    version: 'The version, as text',
    'server_state peer_state':
      'The role, as text. `leading - synchronization` means elected but not yet serving.',
    quoll_info: 'Always 1, with the version and the role as labels',
    quoll_serving:
      '1 if the server answers the reads of connected clients. After the loss of its data directory, it is 0 while the server disconnects them, and stays 1 if no quorum can write.',
    quoll_is_leader: '1 on the leader of an ensemble',
    quoll_accepts_sessions:
      '1 if a new client gets a session. `/readyz` depends on this value alone.',
    quoll_accepts_writes:
      '0 if the server refuses all writes, or refuses writes that enlarge the tree because the tree is full',
    quoll_counts_for_quorum:
      "1 if the server votes and its disk accepts writes. `safe-to-stop` and the Helm chart's preStop hook count only such voters.",
    quoll_reason:
      'One series for each current reason, such as `no-leader` or `tree-full`. `quoll status` prints the advice for each reason.',
    quoll_warnings: 'The number of current reasons that are warnings',
    unrecoverable_error_count:
      'Unrecoverable errors, always 0 because Quoll exits at one. Alert on restarts instead.',
  },
};

const REQUESTS: MetricGroup = {
  title: 'Requests',
  meanings: {
    'packets_received packets_sent': 'Messages {from|to} clients',
    bytes_received_count: 'Bytes from clients',
    'response_bytes watch_bytes': 'Bytes of {replies|watch notifications}',
    'last_client_response_size min_client_response_size max_client_response_size':
      'Size of the {last|smallest|largest} reply in bytes, or -1 before the first reply',
    outstanding_requests: 'Requests that have been read and not yet answered',
    quoll_pending_bytes: "Bytes of this server's writes that have not yet been applied",
    op_count_total: "Operations of this server's clients",
    op_count_NAME:
      'Client operations of one kind. A write that fails does not count, unless it is a `multi`.',
    'read_per_namespace write_per_namespace':
      'Bytes {read|written}, by namespace. Kept for at most 100 namespaces; further ones are counted together as `quoll_other`. When one of the 100 has not been used during the last 10,000 operations, another can take its place. Anyone who reads the metrics sees these names, unless a [tenant policy](../operating/tenants.md) hides them.',
    quoll_frames_refused: 'Requests that exceeded the [size limit](limits.md) or were malformed',
    large_requests_rejected: 'Requests rejected because of `largeRequestMaxBytes`',
  },
};

const CONNECTIONS: MetricGroup = {
  title: 'Connections and sessions',
  meanings: {
    num_alive_connections: 'Open client connections',
    quoll_connections_accepted: 'Client connections accepted',
    connection_request_count: 'Requests to open or resume a session',
    connection_rejected:
      'Connections rejected because of a limit, or because the server could not serve them',
    connection_drop_count: 'Connections that the client or the network ended',
    connection_drop_probability: 'The share of new connections that the throttle closes',
    connection_token_deficit: "Tokens missing from the throttle's bucket at each session request",
    connection_revalidate_count: 'Requests to resume a session that were passed on to the leader',
    revalidate_count: "On the leader: requests to resume a session, from other servers' clients",
    sessionless_connections_expired: 'Connections closed because they opened no session in time',
    quoll_slow_consumers_dropped:
      'Connections closed because their unread replies and events exceeded a limit',
    global_sessions: 'Sessions in the whole ensemble',
    local_sessions: 'Local sessions, always 0',
    stale_sessions_expired: 'On the leader: sessions that expired',
    quoll_auth_failures: 'Failed digest and SASL authentications',
  },
};

const TREE: MetricGroup = {
  title: 'Znodes and watches',
  meanings: {
    znode_count: 'Znodes in the tree. As in ZooKeeper, the root counts twice.',
    ephemerals_count: 'Ephemeral znodes',
    approximate_data_size: 'Bytes of all paths and values',
    quoll_tree_bytes: 'Memory that the tree uses',
    quoll_tree_limit_bytes: 'The most memory that the tree may use (`quoll.maxTreeBytes`)',
    'ttl_node_created_count ttl_node_deleted_count': 'Znodes with a TTL {created|deleted}',
    quoll_sequence_counter_max:
      'The highest [sequence counter](status.md#sequence-counters) in the tree',
    'quota_count_usage_per_namespace quota_bytes_usage_per_namespace':
      '{Znodes|bytes} under quotas, added up by namespace',
    'quota_count_limit_per_namespace quota_bytes_limit_per_namespace':
      'The quotas on {znodes|bytes}: the hard limit if there is one, otherwise the soft limit',
    watch_count: "Watches of this server's clients",
    'node_created_watch_count node_deleted_watch_count node_changed_watch_count node_children_watch_count':
      'Watches that one {creation|deletion|change of data|change of children} triggered',
    'quoll_subscriptions quoll_history_bytes':
      '{Open change streams|bytes of the [change buffer](../client/changes.md#the-change-buffer)}',
    quoll_subscriptions_overrun:
      'Change streams that ended because the change buffer dropped a change before the stream had delivered it. Alert when it grows, and raise `quoll.historyBytes` or speed up the reader.',
  },
};

const LIMITS: MetricGroup = {
  title: 'Shared limits',
  introduction:
    'A server also [reports a limit](status.md#shared-limits) that is nearly reached. `change_history` is the [change buffer](../client/changes.md#the-change-buffer).',
  meanings: {
    'quoll_limit_NAME_used quoll_limit_NAME_max quoll_limit_NAME_refused':
      'The {usage|maximum (0 means none)|refusals} of a shared [limit](limits.md)',
  },
};

const STORAGE: MetricGroup = {
  title: 'Storage',
  meanings: {
    'quoll_data_dir_bytes quoll_log_dir_bytes': 'Size of the {data|log} directory, in bytes',
    quoll_disk_free_bytes:
      'Free space on the volume of the data and log directories. If they are on two volumes, the smaller value.',
    quoll_undo_history_seconds:
      'Age of the oldest state that `quoll undo` can read from the files of this server.',
    quoll_undo_history_bytes:
      'Size of the files that are kept only for `quoll undo`. They are deleted when space is short.',
    quoll_writes_refused:
      '1 while a full disk makes this server reject writes. `isro` then answers `ro`, which it does not for a tree at its memory limit. Alert when it is 1.',
    quoll_requests_refused_no_space:
      'Writes rejected because of a [full disk](../reference/disk-faults.md#full-disk). Alert when it grows, and monitor free space too.',
    quoll_disk_stalled:
      '1 while a write to the log has been pending for over a second. The server may keep serving despite a [hung disk](../reference/disk-faults.md#hung-disk). Alert when it is 1.',
    snapshottime:
      "Time to write a snapshot, in milliseconds. The count reflects Quoll's own snapshot schedule.",
    quoll_corrupt_files_found: 'Corrupt snapshots and log segments found since the process started',
    snapshot_error_count: 'Snapshots that could not be written',
    quoll_snapshot_count: 'Snapshots on disk',
    quoll_log_bytes_since_snapshot: 'Size of the log after the newest snapshot',
    'startup_snap_load_time startup_txns_load_time dbinittime':
      'Milliseconds that startup took to {load the snapshot|replay the log|load all data}',
    startup_txns_loaded: 'Commands replayed from the log at startup',
    quoll_set_aside_directories:
      'Directories with [data that this server has given up](../operating/recovery.md#data-that-was-set-aside) in order to join an ensemble. They stay until you remove them. Alert above 0.',
    quoll_zookeeper_log_grown:
      '1 if [ZooKeeper has run since the take-over](../migrating/from-zookeeper.md#if-zookeeper-keeps-running). Alert when it is 1.',
  },
};

const REPLICATION: MetricGroup = {
  title: 'Replication',
  introduction: 'A standalone server omits most of these.',
  meanings: {
    quorum_size: 'Voters in the membership',
    'learners followers': 'On the leader: connected {servers|voters}',
    synced_followers: 'On the leader: followers in sync. Alert below the number of voters − 1.',
    'synced_observers synced_non_voting_followers':
      'On the leader: {observers in sync|servers in sync that do not vote yet}',
    quoll_unsynced_learners: 'On the leader: connected servers that are catching up',
    quoll_lag_slots:
      'On the leader: log entries (slots) that a server has not yet confirmed as written to its disk. The key is the id of that server.',
    pending_syncs:
      'On the leader: unanswered `sync` requests and [linearizable reads](../guarantees.md#linearizable-reads). A server passes requests that arrive together to the leader as one request, so the value can be lower than the number of waiting client requests.',
    'proposal_count commit_count': 'On the leader: transactions {proposed|committed}',
    'last_proposal_size min_proposal_size max_proposal_size':
      "On the leader: bytes of the {last|smallest|largest} transaction in Quoll's own log format, or -1 before the first",
    quoll_batch_bytes: 'On the leader: bytes of each log entry, which is a batch of commands',
    quoll_commands_applied: 'Commands that this server has applied, in any role',
    snap_count:
      'Snapshots sent to other servers. Unlike in ZooKeeper, the sender may be a follower.',
    diff_count:
      'On the leader: servers that caught up from its log. Unlike in ZooKeeper, this includes a server that first received a snapshot.',
    'quoll_last_slot quoll_decided_slot quoll_applied_slot':
      'The last log entry that this server {has received|knows to be committed|has applied}',
    'quoll_leader_id quoll_ballot_round quoll_epoch':
      "The current leader's {id|ballot (the number of the election that it won)|epoch}. Without a leader, the id is 0, or -1 if the ensemble has a voter with the id 0.",
    leader_uptime: 'On the leader: time as leader, in milliseconds',
    looking_count: 'Periods without a leader',
    'election_time unavailable_time': 'The duration of periods without a leader, in milliseconds',
    leader_unavailable_time: 'Milliseconds without a leader before this server was elected',
    'quoll_feature_level quoll_feature_level_max quoll_feature_level_supported':
      "The highest [feature level](restarts.md#feature-levels) that {the ensemble uses|this server's configuration allows|this version supports}",
    'quoll_state_digest quoll_state_digest_slot':
      '{48 bits|the slot} of the checksum of the replicated state, or 0 until the server has computed one. All servers have the same checksum at the same slot.',
    quoll_digests_compared: "Comparisons with other servers' checksums",
    digest_mismatches_count:
      "On the leader: checksums that differed from the majority's, or had no majority. ZooKeeper counts on the server that differs, but in Quoll that server exits. Alert when it grows.",
    quoll_membership_mismatch:
      "1 while this server's [edited server lines](../operating/reconfigure.md#edit-the-server-lines) differ from the membership. Alert when it is 1 for longer than a rolling restart.",
    quoll_conflicting_peers:
      "Peers whose committed log entries [differ from this server's](../operating/recovery.md#copied-or-rolled-back-volumes). Alert above 0.",
    quoll_ensemble_conflict:
      '1 while two [related ensembles](../operating/recovery.md#old-servers-that-return), such as an old one and its restored replacement, both have running servers. Alert when it is 1.',
    quoll_rolled_back:
      "1 if this server's data directory is an [older copy](../operating/recovery.md#copied-or-rolled-back-volumes), which a peer has detected. The value returns to 0 once a leader has repaired the data. Alert when it is 1 for minutes.",
    quoll_removed_voter:
      '1 if this server was a voter, has been removed from the ensemble, and still follows its leader. Alert when it is 1 for longer than you take to stop a removed server or to add it again.',
    quoll_unlisted_voters:
      'Voters that receive the log but may not vote, because they do not answer at the address in their server line. They may have moved, be copies, or be slow. Alert when it is above 0 for minutes.',
    quoll_duplicate_servers:
      'Server ids for which this server is refusing a second process, because another process already runs with that id. Alert when it is above 0 for minutes.',
  },
};

const GOSSIP: MetricGroup = {
  title: 'Gossip',
  introduction: 'A server without gossip omits these.',
  meanings: {
    gossip_members_NAME:
      'Servers in each [gossip status](status.md#list-the-members). Alert when fewer are alive than you run.',
    gossip_health_score:
      'A score that rises from 0 when this server is slow or loses packets. Alert when it stays above 2.',
    'gossip_dropped_packets_no_key gossip_dropped_packets_wrong_key gossip_dropped_packets_unexpected_key':
      "Packets dropped because the sender's cluster key is {missing|wrong|unexpected}. Alert when they grow.",
    gossip_dropped_packets_other_cluster:
      'Packets that a server of another ensemble sent to this address. Alert when it grows.',
    'gossip_dropped_packets_replayed gossip_dropped_packets_malformed gossip_dropped_packets_oversized':
      'Packets dropped as {replayed|malformed|oversized}. An occasional duplicate is normal. Alert when they grow steadily.',
    gossip_refused_members:
      'Servers that gossip ignores because it already knows 5,000 servers. Alert above 0.',
    gossip_refused_facts: 'Reports about a server that had an implausibly high incarnation',
    gossip_foreign_entries: "Log entries that had a wrong hash or did not follow this server's log",
    'gossip_packets_received gossip_packets_sent': 'Packets {from|to} other servers',
    gossip_streams: 'TCP connections for gossip',
    gossip_incarnation: "This server's [incarnation](status.md#list-the-members)",
    gossip_refutations: 'How often this server answered a `suspect` report about itself',
  },
};

const TLS: MetricGroup = {
  title: 'TLS',
  introduction:
    'A server reports the `quoll_` metrics only for the ports that use [TLS](../operating/security.md).',
  meanings: {
    'quoll_client_tls_expiry_timestamp_seconds quoll_quorum_tls_expiry_timestamp_seconds':
      "The earliest expiry time of any certificate in the server's chain for {clients|peers}, as Unix time",
    'quoll_client_tls_reload_failures quoll_quorum_tls_reload_failures':
      'How often the server refused to load new store files for {client|quorum} TLS',
    'unsuccessful_handshake auth_failed_count':
      'Failed handshakes of clients. The log line `TLS handshake failed` gives the reason.',
    quoll_quorum_tls_handshake_failures: 'Failed incoming handshakes of other servers',
    outstanding_tls_handshake: 'Client handshakes that are pending',
    tls_handshake_exceeded: 'Client handshakes rejected because too many were pending',
    quoll_tls_handshakes_abandoned:
      'Clients that disconnected or timed out before their handshake could start',
    'non_mtls_local_conn_count non_mtls_remote_conn_count':
      'Requests for a session that arrived without TLS, from {loopback|elsewhere}. ZooKeeper counts every connection if it uses Netty, and no connection with its default connection factory.',
  },
};

const ARCHIVE: MetricGroup = {
  title: 'Continuous backup',
  introduction: 'Only a server with an [archive](../reference/archive.md#failures) reports these.',
  meanings: {
    quoll_archive_lag_seconds:
      'The age of the oldest write that, as far as this server knows, cannot yet be restored from the archive. The value is normally under 5 seconds, and starts again at 0 when the server restarts.',
    quoll_archive_behind:
      '1 once a write has waited for the archive 30 seconds longer than `quoll.archive.intervalMs`. Alert when it is 1.',
    quoll_archive_uploader: '1 on the server that uploads to the archive',
    'quoll_archive_uploads quoll_archive_uploaded_bytes': '{Objects|bytes} uploaded to the archive',
    quoll_archive_failures: 'Failed requests to the archive',
    quoll_archive_undeleted_objects: 'Obsolete objects that the store forbids deleting',
    quoll_archive_retention_overdue_seconds:
      "How long the uploader has had to keep objects beyond the retention period. Objects that are kept because of a lock in the store, or for a clone's history, do not count.",
  },
};

const TENANTS: MetricGroup = {
  title: 'Tenants',
  introduction:
    'An entry is a path or a tenant of the [tenant policy](tenant-policy.md#refusals-and-delays), which may hide its name.',
  meanings: {
    quoll_policy_version: 'The version of the policy, or 0 without a policy',
    'quoll_policy_requests_refused quoll_policy_requests_dry_run':
      'Requests that the policy {refused|would have refused but for `dryRun`}',
    quoll_policy_connections_held: 'Connections whose requests the policy is delaying',
    quoll_policy_backlogs_dropped: 'Connections closed because they were delayed for too long',
    'quoll_policy_usage quoll_policy_limit quoll_policy_slow_from':
      'The {usage|limit|`slowFrom` threshold} of a policy entry. The threshold is given in znodes or bytes, not as a fraction.',
    quoll_policy_refusals: 'Requests that a policy entry refused',
    'quoll_policy_delayed_requests quoll_policy_delay_seconds':
      'The {number|waiting time} of delayed requests, for each rate and each `slowFrom`',
    'quoll_policy_refusing quoll_policy_delaying':
      '1 for each entry, reason and tenant with a {refusal|delay} in the last two minutes',
  },
};

const PROCESS: MetricGroup = {
  title: 'Process',
  meanings: {
    uptime: 'Time since the server started, in milliseconds',
    process_start_time_seconds: 'When the process started, as Unix time',
    process_cpu_seconds_total: 'CPU time used',
    process_resident_memory_bytes: 'Resident memory',
    'nodejs_heap_size_used_bytes nodejs_heap_size_total_bytes':
      'The {used|allocated} size of the JavaScript heap',
    nodejs_external_memory_bytes: 'Memory outside the JavaScript heap, which includes the tree',
    'open_file_descriptor_count process_open_fds': 'Open file descriptors, or -1 if unknown',
    'max_file_descriptor_count process_max_fds': 'The limit of file descriptors, or -1 if unknown',
  },
};

export const METRIC_GROUPS: readonly MetricGroup[] = [
  LATENCY,
  SERVICE,
  REQUESTS,
  CONNECTIONS,
  TREE,
  LIMITS,
  STORAGE,
  REPLICATION,
  GOSSIP,
  TLS,
  ARCHIVE,
  TENANTS,
  PROCESS,
];
