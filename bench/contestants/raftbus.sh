# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# raftbus: three nodes with default options, run by launch/cluster.sh, loaded by `raftbus bench`.
#
# Owns: that cluster. Must not know: the other contestants.

raftbus_cluster() {
    RAFTBUS_HOME=$work/raftbus RAFTBUS_PORT=$port RAFTBUS_BIN=${raftbus_program:-$bin} \
        RAFTBUS_NODE_OPTIONS=$node_options "$top/launch/cluster.sh" "$@" >>"$work/raftbus.log" 2>&1
}

raftbus_version() { "$bin" --version; }

raftbus_settings() {
    echo "nodes     3, with ${node_options:-their defaults} (launch/cluster.sh up)"
    echo "load      raftbus bench at the leader, linearizable reads; '-followers' at the other two,"
    echo "          '-all' at all, '-half' at half of the best throughput, '-spread' over"
    echo "          $many_spread connections"
}

raftbus_endpoints() { echo "127.0.0.1:$port,127.0.0.1:$((port + 10)),127.0.0.1:$((port + 20))"; }

raftbus_start() {
    raftbus_cluster up || fail "raftbus does not start" "$(tail -n 5 "$work/raftbus.log")"
}

raftbus_stop() {
    raftbus_cluster down || fail "raftbus does not stop" "$(tail -n 5 "$work/raftbus.log")"
    raftbus_cluster wipe
}

raftbus_works() {
    if $secure; then raftbus_keys_works && return; fi
    usual_works set get
    printf '%s\n' {set,get}-half\ 1024\ 64 {set,get}-{followers,all}\ {256,1024}\ 64
    # Last, because they leave large values at some of the keys.
    printf '%s\n' {set,get}-spread\ 256\ 64 'set 256 1024' 'set 64 16384' 'set 64 65536' \
        'get 64 65536' 'get-calm 256 64' 'get-beside-large 256 64'
}

# raftbus_load WORK CONCURRENCY VALUE_BYTES. A '-half' load runs at half of the best throughput so
# far.
raftbus_load() {
    local op=${1%%-*} how=${1#*-} options=(--to leader) drawn=$keys
    case $how in
    followers | all) options=(--to "$how") ;;
    half) options+=(--rate "$(half_of_best "$op")") ;;
    calm | beside-large)
        raftbus_calm_gets "$how"
        return
        ;;
    esac
    (($3 < 16384)) || drawn=$((65536000 / $3)) # measures the log, not the growth of the state
    spread_as "$how" "$2"
    await "$bin" bench -e "$(raftbus_endpoints)" -o json --prefix key --keep \
        --op "$op" --clients "$clients" \
        --in-flight "$each" --values random --value-bytes "$3" --keys "$drawn" --seconds "$seconds" \
        --warm-up "$warm_up" --prepare off "${options[@]}" || return 1
    read_json
}

# raftbus_calm_gets calm|beside-large: 5,000 small GETs a second, alone, or while 1,000 values of
# 64 KiB a second are read, half of them from their files.
raftbus_calm_gets() {
    local gets=("$bin" bench -e "$(raftbus_endpoints)" -o json --keep --op get --to leader --keys 1000
        --values random)
    [[ $1 == calm ]] || launch large-gets "${gets[@]}" --prefix key --prepare off --in-flight 64 \
        --rate 1000 --seconds $((seconds + warm_up + 60))
    await "${gets[@]}" --prefix small --in-flight 256 --rate 5000 --seconds "$seconds" \
        --warm-up "$warm_up" || return 1
    [[ $1 == calm ]] || halt large-gets
    read_json
}

# raftbus_fill KEYS: writes this many keys.
raftbus_fill() {
    need "$bin" bench -e "$(raftbus_endpoints)" -o json --prefix key --keep \
        -t 60s --op get --keys "$1" --count 1 --value-bytes "$value_bytes" --values random
}

# raftbus_large WORK: one of the works of large.sh.
raftbus_large() {
    local load=("$bin" bench -e "$(raftbus_endpoints)" -o json --keep --to leader --prepare off
        --values random --value-bytes "$value_bytes" --seed $((RANDOM + 1)) -t 60s)
    local many=("${load[@]}" --prefix key --keys "$keys" --clients 4 --in-flight 64)
    local single=("${load[@]}" --prefix single --op set --seconds "$seconds" --warm-up 0)
    case $1 in
    warm-up) await "${many[@]}" --op get --count $((keys < 1000000 ? 3 * keys : 3000000)) ;;
    get | set | scan) await "${many[@]}" --op "$1" --seconds "$seconds" ;;
    set-sustained) await "${many[@]}" --op set --seconds "$seconds" ;;
    get-zipfian) await "${many[@]}" --op get --seconds "$seconds" --distribution zipfian ;;
    get-cold) evict_data raftbus && await "${many[@]}" --op get --seconds "$seconds" --warm-up 0 ;;
    set-history)
        need "$bin" config set history 1h -e "$(raftbus_endpoints)"
        await "${many[@]}" --op set --seconds "$seconds" && read_json || return 1
        need "$bin" config unset history -e "$(raftbus_endpoints)"
        return
        ;;
    set-alone) await "${single[@]}" ;;
    txn | watch)
        await_load "$build/bench/native_load" "$1" "$(raftbus_client_of "$(raftbus_node leader)")" \
            "$keys" "$value_bytes" "$seconds" "$warm_up"
        ;;
    set-beside-cold)
        evict_data raftbus
        launch cold-gets "${many[@]}" --op get --seconds $((seconds + 60))
        await "${single[@]}" || return 1
        halt cold-gets
        ;;
    count)
        time_once "$bin" count -e "$(raftbus_endpoints)" -t 10m key
        return
        ;;
    set-beside-delete)
        raftbus_writes_during_delete "${load[@]}"
        ;;
    esac && read_json
}

# raftbus_writes_during_delete COMMAND...: measures 1,000 SETs a second for as long as the deletion
# of the first million keys takes. An interrupted `raftbus bench` prints its results so far.
raftbus_writes_during_delete() {
    local status=0
    : >"$work/writes.log"
    launch writes "$@" --prefix single --op set --rate 1000 --in-flight 1000 --seconds 600 --warm-up 0
    need sleep 0.2
    await "$bin" delete -e "$(raftbus_endpoints)" -t 10m --prefix key0000000 || status=$?
    need sleep 0.2 # The writes that have waited for the deletion must be counted.
    halt writes
    ((status == 0)) && grep '^{' "$work/writes.log" >"$work/answer"
}

# raftbus_overwrite KEYS COUNT SEED: sets COUNT values of 64 KiB at random ones of these keys. With a
# COUNT of 0 it sets each key once.
raftbus_overwrite() {
    local load=(--count "$2" --clients 4 --in-flight 16 --seed "$3")
    (($2 > 0)) || load=(--op get --count 1)
    need "$bin" bench -e "$(raftbus_endpoints)" -o json --prefix key --keep \
        -t 120s --to leader --keys "$1" \
        --values random --value-bytes 65536 "${load[@]}"
    read_json
}

raftbus_pid() { cat "$work/raftbus/n$1.pid"; }
raftbus_pids() { cat "$work/raftbus"/n?.pid; }
raftbus_data() { printf '%s\n' "$work/raftbus/n"{1,2,3}; }

# raftbus_node ROLE: prints a node with that role.
raftbus_node() {
    "$bin" status -e "$(raftbus_endpoints)" -o text 2>/dev/null |
        awk -v role="$1" '$2 == role {node = $1} END {print node}'
}

raftbus_client_of() { echo "tcp://127.0.0.1:$((port + 10 * ($1 - 1)))"; }

# Waits until every node has applied what the leader has committed.
raftbus_settle() {
    local tries=600
    until "$bin" status -e "$(raftbus_endpoints)" -o text 2>/dev/null |
        awk '$2 == "leader" {led = 1} NR > 1 && $8 ~ /^[0-9]+$/ {n++; seen[$8] = 1}
             END {for (i in seen) k++; exit !(led && n == 3 && k == 1)}'; do
        ((tries-- > 0)) || fail "raftbus does not settle" "$(tail -n 5 "$work/raftbus.log")"
        sleep 0.1
    done
}

# raftbus_failover: kills the leader while writes are in flight at the followers. Sets `figure` to
# the milliseconds until both followers have acknowledged a later write.
raftbus_failover() {
    spread "$failover_in_flight"
    raftbus_kill_leader failover "$bin" bench -e "$(raftbus_endpoints)" --prefix key --keep --op set \
        --to followers --clients "$clients" --in-flight "$each" --values random \
        --value-bytes "$value_bytes" --keys "$keys" --seconds 600
}

# raftbus_reconnect: kills the leader of an idle cluster. Sets `figure` to the milliseconds until
# 1,000 clients have connected to the other nodes, and written.
raftbus_reconnect() { raftbus_kill_leader reconnect; }

# raftbus_kill_leader PROBE [LOAD...]
raftbus_kill_leader() {
    local leader i survivors=()
    raftbus_settle
    leader=$(raftbus_node leader)
    for i in 1 2 3; do
        ((i == leader)) || survivors+=("$(raftbus_client_of "$i")")
    done
    (($# == 1)) || begin_failover_load "${@:2}"
    need "$python" "$here/compare/probe.py" "$1" "$(raftbus_pid "$leader")" "${survivors[@]}"
    end_failover_load
    raftbus_cluster start "$leader" || fail "raftbus' node $leader does not come back"
}

# raftbus_restart: kills a follower and starts it; prints milliseconds to a linearizable read there.
raftbus_restart() {
    local node raftbus_program=$work/raftbus-timed
    raftbus_settle
    node=$(raftbus_node follower)
    raftbus_cluster kill "$node"
    sleep 1
    write_timed_program "$raftbus_program"
    begin_probe "$python" "$here/compare/probe.py" serving "$(raftbus_client_of "$node")"
    raftbus_cluster start "$node" || fail "raftbus' node $node does not come back"
    end_probe "$(<"$work/raftbus-started")"
}

# write_timed_program FILE: a wrapper of raftbus that records when a node starts. The checks that
# cluster.sh makes before that are not the node's time.
write_timed_program() {
    cat >"$1" <<END
#!/usr/bin/env bash
[[ \$1 != node ]] || echo "\${EPOCHREALTIME/./}" >'$work/raftbus-started'
exec '$bin' "\$@"
END
    chmod +x "$1"
}

# raftbus_connections: many connections to one follower, with a request each, then watches on some.
raftbus_connections() {
    local node
    raftbus_settle
    node=$(raftbus_node follower)
    need "$python" "$here/compare/probe.py" connections "$(raftbus_client_of "$node")" \
        "$(raftbus_pid "$node")" "$many_connections" "$many_watches"
}
