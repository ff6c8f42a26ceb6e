# Alerting rules for Prometheus, with one job for each cluster (docs/operations/monitoring.md).
groups:
  - name: raftbus
    rules:
      - alert: RaftbusNodeDown
        # A target is a node if it served raftbus_live, or raised this alert, in the last day.
        expr: >-
          raftbus_live == 0 or (up == 0 and on (job, instance)
          (last_over_time(raftbus_live[1d]) or last_over_time(ALERTS{alertname="RaftbusNodeDown"}[1d])))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node does not answer. Read its log, and start it again.
      - alert: RaftbusNoLeader
        expr: raftbus_raft_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The node knows no leader. raftbus status says which nodes cannot reach each other.
      - alert: RaftbusElectionLoop
        expr: sum without (reason) (increase(raftbus_raft_leader_changes_total[10m])) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Leaders keep changing. The nodes' logs give the reason for each election.
      - alert: RaftbusQuorumOneAway
        expr: raftbus_raft_voters_reachable <= floor(raftbus_raft_voters / 2) + 1 and raftbus_raft_voters_reachable < raftbus_raft_voters
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Voters are missing, and no further one may fail. raftbus status names them.
      - alert: RaftbusFollowerLags
        expr: raftbus_raft_peer_lag_entries > 20000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The peer does not catch up. Look at its disk and its link.
      - alert: RaftbusSlowSync
        expr: histogram_quantile(0.99, rate(raftbus_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk takes more than 100 ms for a write. Give the node a disk of its own.
      - alert: RaftbusDiskNearlyFull
        expr: raftbus_disk_free_bytes / raftbus_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Less than a tenth of the disk is free. Make room, or delete keys.
      - alert: RaftbusDiverged
        expr: raftbus_check_passing{check="digest"} == 0
        labels: {severity: critical}
        annotations:
          summary: The node's state differs from the others'. See docs/operations/recovery.md.
      - alert: RaftbusNotReady
        expr: raftbus_check_passing{check!~"digest|leader"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The node cannot serve clients. raftbus check ready says why.
      - alert: RaftbusClockIsOff
        expr: abs(raftbus_clock_seconds - timestamp(raftbus_clock_seconds)) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node's clock differs from Prometheus's. Check NTP on both.
      - alert: RaftbusQuotaNearlyUsed
        expr: max by (job, quota) (raftbus_quota_used_ratio) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A quota is more than 90% used. Find it with raftbus quota list, and raise it or delete keys.
      - alert: RaftbusLeasesNearLimit
        expr: max by (job) (raftbus_leases / raftbus_leases_max) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 90% of the allowed leases exist. Find the client that does not revoke its leases.
      - alert: RaftbusArchiveGap
        # A node that returns after a long outage can record its gap before the first scrape.
        expr: >-
          increase(raftbus_archive_gaps_total[1h]) > 0
          or (raftbus_archive_gaps_total > 0 unless raftbus_archive_gaps_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: The node's archive has a new gap, which a point-in-time restore cannot cross. Take a backup.
      - alert: RaftbusArchiveLags
        expr: raftbus_archive_lag_entries > 20000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node cannot write its archive fast enough. Check the archive's disk.
      - alert: RaftbusBackupOverdue
        expr: raftbus_backup_age_seconds > 2 * raftbus_backup_interval_seconds
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The node has written no good backup for two intervals. Read its log, and check the backup disk.
      - alert: RaftbusBackupFailed
        expr: increase(raftbus_backup_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: A scheduled backup failed in the last hour. The node's log gives the reason.
      - alert: RaftbusCredentialExpiresSoon
        expr: min by (job) (raftbus_credential_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A credential expires within 14 days. Find it with raftbus keys list, and rotate or extend it.
      - alert: RaftbusCertificateExpiresSoon
        expr: raftbus_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The port's TLS certificate expires within 14 days, or has expired. Replace its files.
      - alert: RaftbusAuthorityExpiresSoon
        expr: raftbus_authority_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An authority in --etcd-ca expires within 14 days, or has expired. Add a new one, and remove it.
