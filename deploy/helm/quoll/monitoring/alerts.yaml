# Each ensemble must have its own job label. ZooKeeper exports some of the same metric names, so
# rules on those require quoll_serving too. Every aggregation keeps the label namespace, because the
# Prometheus Operator routes a team's alerts by it.
groups:
  - name: quoll
    rules:
      - alert: QuollUnavailable
        # Service discovery drops pods that are not running, and even their "up" series ends.
        expr: max by (namespace, job) (last_over_time(quoll_serving[1d])) unless on (job) quoll_serving == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No server of {{ $labels.job }} is serving; if you have renamed or removed that job on purpose, silence this alert for a day"
          description: For the steps, run quoll explain QuollUnavailable
      - alert: QuollNoLeader
        # A follower that counts has a leader, even if Prometheus cannot reach that leader.
        expr: max by (namespace, job) (quoll_is_leader) == 0 and on (job) quorum_size unless on (job) quoll_counts_for_quorum == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader"
          description: For the steps, run quoll explain QuollNoLeader
      - alert: QuollWritesStalled
        expr: max by (namespace, job) (quoll_accepts_sessions) == 0 and on (job) quoll_reason{reason="writes-delayed"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No server of {{ $labels.job }} completes writes"
          description: For the steps, run quoll explain QuollWritesStalled
      - alert: QuollServerDown
        expr: up == 0 and on (job) last_over_time(quoll_serving[1d])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: For the steps, run quoll explain QuollServerDown
      - alert: QuollNotServing
        # A leader with leaderServes=no serves no clients by design.
        expr: quoll_serving == 0 unless quoll_counts_for_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not serving clients"
          description: For the steps, run quoll explain QuollNotServing
      - alert: QuollNeedsAttention
        # A server that does not serve, and the reasons named here, have alerts of their own.
        expr: quoll_reason{severity="warning",reason!~"low-disk|membership-mismatch|sequence-near-end|archive-behind|disk-full|quorum-disks-full|disk-stalled|digest-mismatch|tree-nearly-full|tree-full|replaced-ensemble|duplicate-process|voter-without-vote|zookeeper-has-run|certificate-expired"} and on (job, instance) quoll_serving == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.reason }}"
          description: "For the steps, run quoll explain {{ $labels.reason }}"
      - alert: QuollDataDirectoryLost
        # Such a server may still answer reads, and a restart may lose the only copy of the data.
        expr: quoll_reason{reason="data-directory-lost"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost its data directory. Do not restart it"
          description: For the steps, run quoll explain QuollDataDirectoryLost
      - alert: QuollTreeFull
        expr: quoll_reason{reason="tree-full"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes that enlarge the tree"
          description: For the steps, run quoll explain QuollTreeFull
      - alert: QuollVoterOutOfSync
        # The leader exports these series, and the alert must not name it.
        expr: max by (namespace, job) (synced_followers < quorum_size - 1 and on (job, instance) quoll_serving)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.job }} is down or lagging"
          description: For the steps, run quoll explain QuollVoterOutOfSync
      - alert: QuollFrequentElections
        expr: increase(looking_count[15m]) > 5 and on (job, instance) quoll_serving
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps losing its leader"
          description: For the steps, run quoll explain QuollFrequentElections
      - alert: QuollFrequentRestarts
        # Enabling TLS or a cluster key takes up to three rolling restarts.
        expr: changes(process_start_time_seconds[30m]) > 3 and on (job, instance) last_over_time(quoll_serving[30m])
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: For the steps, run quoll explain QuollFrequentRestarts
      - alert: QuollCorruptionFound
        # The counter would show no increase for corruption that is found at startup.
        expr: quoll_reason{reason="corrupt-data"}
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data on its disk"
          description: For the steps, run quoll explain QuollCorruptionFound
      - alert: QuollDigestMismatch
        expr: quoll_reason{reason="digest-mismatch"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The servers of {{ $labels.job }} have different data, and writes are blocked"
          description: For the steps, run quoll explain QuollDigestMismatch
      - alert: QuollServerDiverged
        # The leader counts it, because the server that differs exits.
        expr: increase(digest_mismatches_count[1h]) > 0 and on (job, instance) quoll_serving unless on (job) quoll_reason{reason="digest-mismatch"}
        labels: {severity: warning}
        annotations:
          summary: "A server of {{ $labels.job }} had other data than the majority"
          description: For the steps, run quoll explain QuollServerDiverged
      - alert: QuollMembershipMismatch
        expr: quoll_reason{reason="membership-mismatch"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The server lines of {{ $labels.instance }} differ from the membership"
          description: For the steps, run quoll explain QuollMembershipMismatch
      - alert: QuollConflictingHistory
        expr: quoll_conflicting_peers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and a peer have decided different writes"
          description: For the steps, run quoll explain QuollConflictingHistory
      - alert: QuollReplacedEnsembleRunning
        expr: quoll_ensemble_conflict == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found both an ensemble and its replacement"
          description: For the steps, run quoll explain QuollReplacedEnsembleRunning
      - alert: QuollDataSetAside
        expr: quoll_set_aside_directories > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set its data aside"
          description: For the steps, run quoll explain QuollDataSetAside
      - alert: QuollVoterNotCounted
        expr: quoll_unlisted_voters + quoll_duplicate_servers + quoll_rolled_back > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees a copied, moved or rolled-back voter"
          description: For the steps, run quoll explain QuollVoterNotCounted
      - alert: QuollZooKeeperStillRunning
        expr: quoll_zookeeper_log_grown == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "ZooKeeper has written to the volume of {{ $labels.instance }} since the take-over"
          description: For the steps, run quoll explain QuollZooKeeperStillRunning
      - alert: QuollWritesRefused
        expr: quoll_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because its disk is full"
          description: For the steps, run quoll explain QuollWritesRefused
      - alert: QuollDiskSpaceLow
        # The second part warns earlier of a tree that is large for its volume. The history for
        # undo counts as free space.
        expr: quoll_disk_free_bytes and on (job, instance) quoll_reason{reason="low-disk"} or 0 <= (quoll_disk_free_bytes + quoll_undo_history_bytes) < 2 * quoll_tree_bytes + 256 * 2^20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little disk space left for snapshots"
          description: For the steps, run quoll explain QuollDiskSpaceLow
      - alert: QuollSequenceNearEnd
        expr: quoll_reason{reason="sequence-near-end"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A znode on {{ $labels.instance }} is running out of sequence numbers"
          description: For the steps, run quoll explain QuollSequenceNearEnd
      - alert: QuollTenantNearLimit
        expr: quoll_policy_usage / (quoll_policy_limit{dry_run!="true"} > 0) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} has used 80 % of its limit on {{ $labels.resource }}"
          description: For the steps, run quoll explain QuollTenantNearLimit
      - alert: QuollTenantGrowthSlowed
        expr: max by (namespace, job, entry, resource) (quoll_policy_usage > quoll_policy_slow_from{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} is beyond slowFrom of its limit on {{ $labels.resource }}"
          description: For the steps, run quoll explain QuollTenantGrowthSlowed
      - alert: QuollTenantRefused
        expr: max by (namespace, job, entry, reason, tenant) (quoll_policy_refusing{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} refuses requests of {{ $labels.tenant }} because of {{ $labels.reason }}"
          description: For the steps, run quoll explain QuollTenantRefused
      - alert: QuollTenantDelayed
        expr: max by (namespace, job, entry, reason, tenant) (quoll_policy_delaying{dry_run!="true"})
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.entry }} delays requests of {{ $labels.tenant }} because of {{ $labels.reason }}"
          description: For the steps, run quoll explain QuollTenantDelayed
      - alert: QuollTreeNearLimit
        expr: quoll_tree_bytes / quoll_tree_limit_bytes > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The tree on {{ $labels.instance }} is near its memory limit"
          description: For the steps, run quoll explain QuollTreeNearLimit
      - alert: QuollSlowFsync
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100 and on (job, instance) quoll_serving
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "fsync on {{ $labels.instance }} takes over 100 ms on average"
          description: For the steps, run quoll explain QuollSlowFsync
      - alert: QuollSnapshotsFailing
        expr: increase(snapshot_error_count[30m]) > 0 and on (job, instance) quoll_serving
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to write a snapshot"
          description: For the steps, run quoll explain QuollSnapshotsFailing
      - alert: QuollDiskStalled
        expr: quoll_disk_stalled == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a log write that does not complete"
          description: For the steps, run quoll explain QuollDiskStalled
      - alert: QuollArchiveBehind
        expr: quoll_reason{reason="archive-behind"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} finds that the continuous backup is behind"
          description: For the steps, run quoll explain QuollArchiveBehind
      - alert: QuollArchiveUndeletable
        expr: quoll_reason{reason="archive-objects-undeletable"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot delete expired objects of the continuous backup"
          description: For the steps, run quoll explain QuollArchiveUndeletable
      - alert: QuollArchiveMaintenanceSuspended
        expr: quoll_reason{reason="archive-maintenance-suspended"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has suspended the maintenance of the continuous backup"
          description: For the steps, run quoll explain QuollArchiveMaintenanceSuspended
      - alert: QuollFileDescriptorsLow
        expr: open_file_descriptor_count / (max_file_descriptor_count > 0) > 0.85 and on (job, instance) quoll_serving
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit of open files"
          description: For the steps, run quoll explain QuollFileDescriptorsLow
      - alert: QuollCertificateExpired
        expr: quoll_client_tls_expiry_timestamp_seconds <= time() or quoll_quorum_tls_expiry_timestamp_seconds <= time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} has expired, so new TLS connections fail"
          description: For the steps, run quoll explain QuollCertificateExpired
      - alert: QuollCertificateExpiring
        expr: quoll_client_tls_expiry_timestamp_seconds - time() > 0 < 7 * 86400 or quoll_quorum_tls_expiry_timestamp_seconds - time() > 0 < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within seven days"
          description: For the steps, run quoll explain QuollCertificateExpiring
