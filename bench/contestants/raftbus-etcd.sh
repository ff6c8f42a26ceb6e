# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034 # compare.sh and etcd.sh share the variables.
# raftbus-etcd: the cluster of raftbus.sh, loaded through its etcd port by the client of etcd.sh.
#
# Owns: which port that client uses.

through_etcd_port() { etcd_port_offset=4 "$@"; }

raftbus_etcd_version() { raftbus_version; }

raftbus_etcd_settings() {
    echo "nodes     3, with ${node_options:-their defaults} (launch/cluster.sh up --etcd)"
}

raftbus_etcd_start() {
    raftbus_cluster up --etcd || fail "raftbus does not start" "$(tail -n 5 "$work/raftbus.log")"
}

raftbus_etcd_stop() { raftbus_stop; }
raftbus_etcd_pids() { raftbus_pids; }
raftbus_etcd_data() { raftbus_data; }
raftbus_etcd_load() { through_etcd_port etcd_load "$@"; }
raftbus_etcd_fill() { through_etcd_port etcd_fill "$@"; }

raftbus_etcd_failover() {
    local leader
    raftbus_settle
    leader=$(raftbus_node leader)
    through_etcd_port etcd_kill_leader "$leader" "$(raftbus_pid "$leader")"
    raftbus_cluster start "$leader" || fail "raftbus' node $leader does not come back"
}
