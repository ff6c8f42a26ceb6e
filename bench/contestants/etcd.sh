# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# etcd: three nodes with default options, loaded by etcd_load.go, which uses etcd's own client.
#
# Owns: its three processes. Must not know: the other contestants.

etcd_version() {
    etcd --version | sed -n 's/^etcd Version/etcd/p; s/^Go Version: /built with /p'
}

etcd_settings() {
    echo "nodes     3, with their defaults and a quota of 8 GiB"
    echo "load      contestants/etcd_load.go with clientv3 at the leader, linearizable reads;"
    echo "          before them some lease grants, for etcd 3.4 reads slowly after many writes"
}

etcd_client_of() { echo "http://127.0.0.1:$((port + 10 * ($1 - 1) + ${etcd_port_offset:-0}))"; }
etcd_peer_of() { echo "http://127.0.0.1:$((port + 10 * ($1 - 1) + 1))"; }
etcd_endpoints() { echo "$(etcd_client_of 1),$(etcd_client_of 2),$(etcd_client_of 3)"; }
need_etcd_load() { need "$build/bench/etcd_load" "$@"; }

# etcd_launch NODE
etcd_launch() {
    local client peer
    client=$(etcd_client_of "$1")
    peer=$(etcd_peer_of "$1")
    launch "etcd-$1" etcd --name "n$1" --data-dir "$work/etcd-$1.data" \
        --listen-client-urls "$client" --advertise-client-urls "$client" \
        --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
        --quota-backend-bytes $((8 << 30)) \
        --initial-cluster "n1=$(etcd_peer_of 1),n2=$(etcd_peer_of 2),n3=$(etcd_peer_of 3)"
}

etcd_start() {
    local i
    for i in 1 2 3; do
        etcd_launch "$i"
    done
    etcd_settle
}

etcd_stop() {
    halt etcd-1 etcd-2 etcd-3
    rm -rf "$work"/etcd-*
}

etcd_works() { usual_works set get; }

# etcd_load WORK CONCURRENCY VALUE_BYTES
etcd_load() {
    await_load "$build/bench/etcd_load" -op "$1" -endpoints "$(etcd_endpoints)" -concurrency "$2" \
        -connections "$connections" -value-bytes "$3" -keys "$keys" -seconds "$seconds" \
        -warm-up "$warm_up" || return 1
    read_json
}

etcd_fill() {
    need_etcd_load -op fill -endpoints "$(etcd_endpoints)" -keys "$1" -value-bytes "$value_bytes"
}

# etcd_large WORK: one of the works of large.sh.
etcd_large() {
    case $1 in
    get | get-zipfian | scan | set | txn) etcd_load "$1" 256 "$value_bytes" ;;
    watch) etcd_load watch 16 "$value_bytes" ;;
    count) etcd_load count 1 "$value_bytes" ;;
    set-alone) warm_up=0 etcd_load set 1 "$value_bytes" ;;
    get-cold) evict_data etcd && warm_up=0 etcd_load get 256 "$value_bytes" ;;
    esac
}

# Waits until all nodes answer linearizable reads and have applied the same.
etcd_settle() {
    need_etcd_load -op settle -endpoints "$(etcd_endpoints)"
}

etcd_pids() { printf '%s\n' "${pids[etcd-1]}" "${pids[etcd-2]}" "${pids[etcd-3]}"; }
etcd_data() { printf '%s\n' "$work"/etcd-{1,2,3}.data; }

# The number of the leader.
etcd_leader() {
    need_etcd_load -op leader -endpoints "$(etcd_endpoints)"
    leader=$(<"$work/answer")
}

# Like raftbus_failover.
etcd_failover() {
    local leader
    etcd_settle
    etcd_leader
    etcd_kill_leader "$leader" "${pids[etcd-$leader]}"
    etcd_launch "$leader"
}

# etcd_kill_leader NODE PID
etcd_kill_leader() {
    local followers
    followers=$(etcd_client_of $(($1 % 3 + 1))),$(etcd_client_of $((($1 + 1) % 3 + 1)))
    begin_failover_load "$build/bench/etcd_load" -op set -to-leader=false -endpoints "$followers" \
        -concurrency "$failover_in_flight" -connections "$connections" -value-bytes "$value_bytes" \
        -keys "$keys" -seconds 600
    need_etcd_load -op failover -endpoints "$followers" -kill "$2"
    end_failover_load
}

# Like raftbus_restart.
etcd_restart() {
    local leader node begun
    etcd_settle
    etcd_leader
    node=$((leader % 3 + 1))
    crash "etcd-$node"
    sleep 1
    begin_probe "$build/bench/etcd_load" -op serving -endpoints "$(etcd_client_of "$node")"
    begun=$(now_us)
    etcd_launch "$node"
    end_probe "$begun"
}
