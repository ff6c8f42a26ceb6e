# Alerting rules for Prometheus, with one job for each cluster (docs/operations/monitoring.md).
groups:
  - name: raftbus
    rules:
      - alert: RaftbusNodeDown
        expr: (up == 0 and last_over_time(raftbus_live[1d])) or raftbus_live == 0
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
