# For promtool test rules. Each fault begins after ten minutes.
rule_files: [../../launch/alerts.yml]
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
