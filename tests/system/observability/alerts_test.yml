# For promtool test rules. Each fault begins after ten minutes.
rule_files: [../../../launch/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up', values: 1x10 0x15}
      - {series: 'raftbus_live', values: 1x10}
    alert_rule_test:
      - {alertname: RaftbusNodeDown, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusNodeDown
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The node does not answer. Read its log, and start it again.
  - interval: 1m
    input_series:
      - {series: 'raftbus_raft_leader', values: 2x10 0x15}
    alert_rule_test:
      - {alertname: RaftbusNoLeader, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusNoLeader
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The node knows no leader. raftbus status says which nodes cannot reach each other.
  - interval: 1m
    input_series:
      - {series: 'raftbus_raft_leader_changes_total', values: 1x10 2+1x15}
    alert_rule_test:
      - {alertname: RaftbusElectionLoop, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusElectionLoop
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Leaders keep changing. The nodes' logs give the reason for each election.
  - interval: 1m
    input_series:
      - {series: 'raftbus_raft_voters', values: 5x26}
      - {series: 'raftbus_raft_voters_reachable', values: 4x10 3x15}
    alert_rule_test:
      - {alertname: RaftbusQuorumOneAway, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusQuorumOneAway
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Voters are missing, and no further one may fail. raftbus status names them.
  - interval: 1m
    input_series:
      - {series: 'raftbus_raft_peer_lag_entries', values: 900x10 50000x15}
    alert_rule_test:
      - {alertname: RaftbusFollowerLags, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusFollowerLags
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The peer does not catch up. Look at its disk and its link.
  - interval: 1m
    input_series:
      - {series: 'raftbus_log_sync_duration_seconds_bucket{le="0.002048"}', values: 0+100x10 1000x15}
      - {series: 'raftbus_log_sync_duration_seconds_bucket{le="0.262144"}', values: 0+100x26}
      - {series: 'raftbus_log_sync_duration_seconds_bucket{le="+Inf"}', values: 0+100x26}
    alert_rule_test:
      - {alertname: RaftbusSlowSync, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusSlowSync
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The disk takes more than 100 ms for a write. Give the node a disk of its own.
  - interval: 1m
    input_series:
      - {series: 'raftbus_disk_size_bytes', values: 100x26}
      - {series: 'raftbus_disk_free_bytes', values: 11x10 9x15}
    alert_rule_test:
      - {alertname: RaftbusDiskNearlyFull, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusDiskNearlyFull
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Less than a tenth of the disk is free. Make room, or delete keys.
  - interval: 1m
    input_series:
      - {series: 'raftbus_check_passing{check="digest"}', values: 1x10 0x15}
    alert_rule_test:
      - {alertname: RaftbusDiverged, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusDiverged
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: critical, check: digest}
            exp_annotations:
              summary: The node's state differs from the others'. See docs/operations/recovery.md.
  - interval: 1m
    input_series:
      - {series: 'raftbus_check_passing{check="room"}', values: 1x10 0x15}
    alert_rule_test:
      - {alertname: RaftbusNotReady, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusNotReady
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, check: room}
            exp_annotations:
              summary: The node cannot serve clients. raftbus check ready says why.
  - interval: 1m
    input_series:
      - {series: 'raftbus_clock_seconds', values: 0+60x10 665+60x15}
    alert_rule_test:
      - {alertname: RaftbusClockIsOff, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusClockIsOff
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The node's clock differs from Prometheus's. Check NTP on both.
  - interval: 1m
    input_series:
      - {series: 'raftbus_quota_used_ratio{quota="bytes", instance="db1"}', values: 0.9x10 0.91x15}
      - {series: 'raftbus_quota_used_ratio{quota="bytes", instance="db2"}', values: 0.9x10 0.91x15}
    alert_rule_test:
      - {alertname: RaftbusQuotaNearlyUsed, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusQuotaNearlyUsed
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, quota: bytes}
            exp_annotations:
              summary: A quota is more than 90% used. Find it with raftbus quota list, and raise it or delete keys.
  - interval: 1m
    input_series:
      - {series: 'raftbus_leases', values: 90x10 91x15}
      - {series: 'raftbus_leases_max', values: 100x26}
    alert_rule_test:
      - {alertname: RaftbusLeasesNearLimit, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusLeasesNearLimit
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: More than 90% of the allowed leases exist. Find the client that does not revoke its leases.
  - interval: 1m
    input_series:
      - {series: 'raftbus_archive_gaps_total', values: 0x10 1x15}
    alert_rule_test:
      - {alertname: RaftbusArchiveGap, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusArchiveGap
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The node's archive has a new gap, which a point-in-time restore cannot cross. Take a backup.
  - interval: 1m
    input_series:
      - {series: 'raftbus_archive_lag_entries', values: 900x10 50000x15}
    alert_rule_test:
      - {alertname: RaftbusArchiveLags, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusArchiveLags
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The node cannot write its archive fast enough. Check the archive's disk.
  - interval: 1m
    input_series:
      - {series: 'raftbus_backup_age_seconds', values: 6600+60x26}
      - {series: 'raftbus_backup_interval_seconds', values: 3600x26}
    alert_rule_test:
      - {alertname: RaftbusBackupOverdue, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusBackupOverdue
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The node has written no good backup for two intervals. Read its log, and check the backup disk.
  - interval: 1m
    input_series:
      - {series: 'raftbus_backup_failures_total', values: 2x10 3x15}
    alert_rule_test:
      - {alertname: RaftbusBackupFailed, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusBackupFailed
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A scheduled backup failed in the last hour. The node's log gives the reason.
  - interval: 1m
    input_series:
      - {series: 'raftbus_credential_expiry_timestamp_seconds', values: 1210260x26}
    alert_rule_test:
      - {alertname: RaftbusCredentialExpiresSoon, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusCredentialExpiresSoon
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A credential expires within 14 days. Find it with raftbus keys list, and rotate or extend it.
  - interval: 1m
    input_series:
      - {series: 'raftbus_certificate_expiry_timestamp_seconds{port="etcd"}', values: 1210260x26}
    alert_rule_test:
      - {alertname: RaftbusCertificateExpiresSoon, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusCertificateExpiresSoon
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, port: etcd}
            exp_annotations:
              summary: The port's TLS certificate expires within 14 days, or has expired. Replace its files.
  - interval: 1m
    input_series:
      - {series: raftbus_authority_expiry_timestamp_seconds, values: 1210260x26}
    alert_rule_test:
      - {alertname: RaftbusAuthorityExpiresSoon, eval_time: 10m, exp_alerts: []}
      - alertname: RaftbusAuthorityExpiresSoon
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: An authority in --etcd-ca expires within 14 days, or has expired. Add a new one, and remove it.
  - name: A node's alert lasts as long as its outage, and other targets raise none
    interval: 5m
    input_series:
      - {series: 'up{instance="db1"}', values: 1x2 0x310 1x5}
      - {series: 'raftbus_live{instance="db1"}', values: 1x2 stale _x310 1x5}
      - {series: 'up{instance="web1"}', values: 1x2 0x316}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 26h
        exp_samples: [{labels: '{instance="db1"}', value: 1}]
      - {expr: ALERTS, eval_time: 26h20m, exp_samples: []}
  - name: A gap that precedes the first scrape raises an alert for an hour
    interval: 1m
    input_series:
      - {series: 'raftbus_archive_gaps_total', values: _x10 1x70}
    promql_expr_test:
      - {expr: count(ALERTS), eval_time: 15m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: ALERTS, eval_time: 75m, exp_samples: []}
