# Each ensemble must have its own job label. ZooKeeper exports some of the same metric names, so
# rules on those require quoll_serving too.
groups:
  - name: quoll
    rules:
      - alert: QuollUnavailable
        # Service discovery drops pods that are not running, and even their "up" series ends.
        expr: max by (job) (last_over_time(quoll_serving[1d])) unless on (job) quoll_serving == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No server of {{ $labels.job }} is serving"
          description: Start enough voters for a quorum and check the network between them.
      - alert: QuollNoLeader
        expr: max by (job) (quoll_is_leader) == 0 and on (job) quorum_size
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader"
          description: Writes fail. Run quoll status to see which voters are missing.
      - alert: QuollServerDown
        expr: up == 0 and on (job) last_over_time(quoll_serving[1d])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: Check that the server is running and its HTTP port is reachable.
      - alert: QuollNotServing
        # A leader with leaderServes=no serves no clients by design.
        expr: quoll_serving == 0 unless quoll_counts_for_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not serving clients"
          description: Run quoll status for the reason.
      - alert: QuollNeedsAttention
        # A server that does not serve, and the reasons named here, have alerts of their own.
        expr: quoll_reason{severity="warning",reason!~"low-disk|membership-mismatch|sequence-near-end|archive-behind|disk-full|quorum-disks-full|disk-stalled|tree-nearly-full|tree-full|replaced-ensemble|duplicate-process|voter-without-vote|zookeeper-has-run|certificate-expired"} and on (job, instance) quoll_serving == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.reason }}"
          description: Run quoll status for the details and the advice.
      - alert: QuollTreeFull
        expr: quoll_reason{reason="tree-full"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes that enlarge the tree"
          description: Delete znodes, or add memory and raise quoll.maxTreeBytes.
      - alert: QuollVoterOutOfSync
        expr: synced_followers < quorum_size - 1 and on (job, instance) quoll_serving
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.job }} is down or lagging"
          description: The ensemble tolerates fewer failures. Run quoll status before you restart any server.
      - alert: QuollFrequentElections
        expr: increase(looking_count[15m]) > 5 and on (job, instance) quoll_serving
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps losing its leader"
          description: Check for packet loss, CPU throttling and slow disks.
      - alert: QuollMembershipMismatch
        expr: quoll_reason{reason="membership-mismatch"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The server lines of {{ $labels.instance }} differ from the membership"
          description: Finish the rolling restart. The leader's log has the reason.
      - alert: QuollConflictingHistory
        expr: quoll_conflicting_peers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and a peer have decided different writes"
          description: A data directory was rolled back or copied. The log names the peer.
      - alert: QuollReplacedEnsembleRunning
        expr: quoll_ensemble_conflict == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found both an ensemble and its replacement"
          description: Choose one with quoll resolve.
      - alert: QuollDataSetAside
        expr: quoll_set_aside_directories > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set its data aside"
          description: Check quoll/set-aside for lost writes with quoll log, then remove it.
      - alert: QuollVoterNotCounted
        expr: quoll_unlisted_voters + quoll_duplicate_servers + quoll_rolled_back > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees a copied, moved or rolled-back voter"
          description: The log names the server. Stop a copy, or list the new address of a moved voter.
      - alert: QuollZooKeeperStillRunning
        expr: quoll_zookeeper_log_grown == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "ZooKeeper has written to the volume of {{ $labels.instance }} since the take-over"
          description: Stop all ZooKeeper servers. Quoll's log says how to list the writes that it lacks.
      - alert: QuollWritesRefused
        expr: quoll_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because its disk is full"
          description: Free disk space or enlarge the volume.
      - alert: QuollDiskSpaceLow
        # The second part warns earlier of a tree that is large for its volume.
        expr: quoll_disk_free_bytes and on (job, instance) quoll_reason{reason="low-disk"} or 0 <= quoll_disk_free_bytes < 2 * quoll_tree_bytes + 256 * 2^20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little disk space left for snapshots"
          description: Free disk space or enlarge the volume.
      - alert: QuollSequenceNearEnd
        expr: quoll_reason{reason="sequence-near-end"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A znode on {{ $labels.instance }} is running out of sequence numbers"
          description: The log names the znode. Delete and recreate it, or use a new parent.
      - alert: QuollTenantNearLimit
        expr: quoll_policy_usage / (quoll_policy_limit{dry_run!="true"} > 0) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} has used 80 % of its limit on {{ $labels.resource }}"
          description: A full subtree also refuses locks. Free some, or raise the limit with quoll tenants apply.
      - alert: QuollTenantGrowthSlowed
        expr: max by (job, entry, resource) (quoll_policy_usage > quoll_policy_slow_from{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} is beyond slowFrom of its limit on {{ $labels.resource }}"
          description: Its growth is delayed, and it may be full in an hour. quoll tenants show names the writers. Stop them, delete znodes, or raise the limit.
      - alert: QuollTenantRefused
        expr: max by (job, entry, reason, tenant) (quoll_policy_refusing{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} refuses requests of {{ $labels.tenant }} because of {{ $labels.reason }}"
          description: quoll tenants show names the clients. Fix the client, or change the policy with quoll tenants apply or quoll tenants rollback.
      - alert: QuollTenantDelayed
        expr: max by (job, entry, reason, tenant) (quoll_policy_delaying{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} delays requests of {{ $labels.tenant }} because of {{ $labels.reason }}"
          description: quoll tenants show names the clients. Fix the client, or raise the limit with quoll tenants apply.
      - alert: QuollTreeNearLimit
        expr: quoll_tree_bytes / quoll_tree_limit_bytes > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The tree on {{ $labels.instance }} is near its memory limit"
          description: Delete znodes, or add memory and raise quoll.maxTreeBytes.
      - alert: QuollSlowFsync
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100 and on (job, instance) quoll_serving
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "fsync on {{ $labels.instance }} takes over 100 ms on average"
          description: Move the transaction log to a faster or less busy disk.
      - alert: QuollSnapshotsFailing
        expr: increase(snapshot_error_count[30m]) > 0 and on (job, instance) quoll_serving
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to write a snapshot"
          description: The transaction log grows until a snapshot succeeds. The server log has the error.
      - alert: QuollDiskStalled
        expr: quoll_disk_stalled == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a log write that does not complete"
          description: The server does not count towards a quorum until its disk responds. Check the volume.
      - alert: QuollArchiveBehind
        expr: quoll_reason{reason="archive-behind"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} finds that the continuous backup is behind"
          description: Recent writes may have no backup. Search the server log for "archive request failed".
      - alert: QuollFileDescriptorsLow
        expr: open_file_descriptor_count / (max_file_descriptor_count > 0) > 0.85 and on (job, instance) quoll_serving
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit of open files"
          description: Raise the limit, or find the client that leaks connections.
      - alert: QuollCertificateExpiring
        expr: quoll_client_tls_expiry_timestamp_seconds - time() < 7 * 86400 or quoll_quorum_tls_expiry_timestamp_seconds - time() < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within seven days"
          description: Replace the key store. The server reloads it without a restart.
