# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# floor: bench/contestants/floor.cpp, the smallest program that replicates durably over ZeroMQ, loaded by
# `raftbus bench`.
#
# Owns: its three processes. Must not know: the other contestants.

floor_version() { echo "of this checkout"; }

floor_settings() {
    echo "nodes     a leader and two followers; each log is zero-filled ahead and wraps"
    echo "load      raftbus bench at the leader; '-spread' over $many_spread connections"
}

floor_start() {
    local program=$build/bench/floor i
    for i in 1 2; do
        launch "floor-$i" "$program" follower "tcp://127.0.0.1:$((port + i))" "$work/floor-$i.data"
    done
    for i in 1 2; do
        await_port $((port + i)) "floor-$i"
    done
    launch floor-0 "$program" leader "tcp://127.0.0.1:$port" "tcp://127.0.0.1:$((port + 1))" \
        "tcp://127.0.0.1:$((port + 2))" "$work/floor-0.data"
    await_port "$port" floor-0
}

floor_stop() {
    halt floor-0 floor-1 floor-2
    rm -f "$work"/floor-*
}

floor_works() {
    usual_works set get
    printf '%s\n' {set,get}-half\ 1024\ 64
    printf '%s\n' {set,get}-spread\ 256\ 64 'set 256 1024' 'set 64 16384' 'set 64 65536' \
        'get 64 65536'
}

# floor_load WORK CONCURRENCY VALUE_BYTES
floor_load() {
    local rate=()
    [[ $1 != *-half ]] || rate=(--rate "$(half_of_best "${1%%-*}")")
    spread_as "${1#*-}" "$2"
    await "$bin" bench -e "127.0.0.1:$port" -o json --prefix key --keep \
        --op "${1%%-*}" --clients "$clients" \
        --in-flight "$each" --value-bytes "$3" --keys "$keys" --seconds "$seconds" \
        --warm-up "$warm_up" --prepare off --to endpoints "${rate[@]}" || return 1
    read_json
}
