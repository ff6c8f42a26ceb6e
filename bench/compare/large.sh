# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154 # compare.sh assigns the variables.
# large: measures data sets that outgrow the memory. Sourced by compare.sh.
#
# Owns: the works and their order. Must not know: how a contestant performs a work. The function
# `large` of a contestant leaves `measured` empty for a work that the contestant does not support.

# The reads come first, so that they find the data set as it was loaded.
readonly large_reads=(get get-zipfian scan count get-cold)
readonly large_writes=(set-alone set-beside-cold set set-history txn watch)

# choose_sizes LIST: reads the value of --large.
choose_sizes() {
    [[ $1 =~ ^[1-9][0-9]{0,11}(,[1-9][0-9]{0,11})*$ ]] ||
        fail_usage "--large takes numbers of keys, separated by commas, not '$1'"
    IFS=, read -r -a sizes <<<"$1"
    all_contestants=(raftbus rocksdb etcd)
    contestants=("${all_contestants[@]}")
    value_bytes=100
    node_options=${node_options:---memory 512MiB}
}

# evict_data CONTESTANT: removes the contestant's files from the page cache.
evict_data() {
    local directories
    mapfile -t directories < <(call "$1" data)
    sync -f "$work"
    # A compaction may remove a file between `find` and `dd`.
    find "${directories[@]}" -type f -exec dd if={} iflag=nocache count=0 status=none ';' \
        2>/dev/null || true
}

# cache_data CONTESTANT: reads the contestant's files into the page cache, which may have lost them.
cache_data() {
    local directories
    mapfile -t directories < <(call "$1" data)
    find "${directories[@]}" -type f '(' -name '*.sst' -o -name db ')' -exec cat {} + \
        >/dev/null 2>&1 || true
}

# await_idle: waits, for at most five minutes, until the compactions of earlier loads have ended.
await_idle() {
    local tries before after
    for ((tries = 0; tries < 600; tries++)); do
        read -r _ _ _ _ before _ </proc/stat
        need sleep 0.5
        read -r _ _ _ _ after _ </proc/stat
        # /proc/stat counts in hundredths of a second. Less than a third of one core may be busy.
        ((after - before < 50 * $(nproc) - 16)) || return 0
    done
}

# time_once COMMAND...: measures one operation, and reports its duration as the latency.
time_once() {
    local began took
    began=$(now_us)
    await "$@" || return 1
    took=$(($(now_us) - began))
    measured=(0 "$took" "$took" "$took" "$took")
}

# measure_work CONTESTANT WORK: records one load. The column `concurrency` holds the number of keys.
measure_work() {
    local metrics=(ops p50 p90 p99 max) i
    await_idle
    cache_data "$1"
    measured=() errors=
    call "$1" large "$2" || fail "$1: the work '$2' on $keys keys failed" "$(answered)"
    ((${#measured[@]})) || return 0
    for i in "${!metrics[@]}"; do
        record "$1" "$2" "$keys" "$value_bytes" "${metrics[i]}" "${measured[i]}"
    done
    [[ -z $errors ]] || record "$1" "$2" "$keys" "$value_bytes" errors 1
    printf 'round %d  %-8s %10d keys  %-18s %9.0f/s  p50 %9.0f us  p99 %9.0f us%s\n' "$round" "$1" \
        "$keys" "$2" "${measured[0]}" "${measured[1]}" "${measured[3]}" \
        "${errors:+  with errors: $errors}" >&2
}

# measure_rounds CONTESTANT WORK...
measure_rounds() {
    local name
    for ((round = 1; round <= rounds; round++)); do
        for name in "${@:2}"; do
            measure_work "$1" "$name"
        done
    done
}

measure_large() {
    local contestant
    for keys in "${sizes[@]}"; do
        for contestant in "${contestants[@]}"; do
            call "$contestant" start
            call "$contestant" fill "$keys"
            ! knows "$contestant" settle || call "$contestant" settle
            await_idle
            call "$contestant" large warm-up || fail "$contestant: the warm-up failed" "$(answered)"
            measure_rounds "$contestant" "${large_reads[@]}"
            measure_rounds "$contestant" "${large_writes[@]}"
            rounds=1 seconds=$((10 * seconds)) measure_rounds "$contestant" set-sustained
            ((keys < 1000000)) || rounds=1 measure_rounds "$contestant" set-beside-delete
            call "$contestant" stop
        done
    done
}
