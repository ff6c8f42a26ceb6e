# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034 # compare.sh shares the variables.
# etcd_api: measures etcd and raftbus' etcd port with the same client. Sourced by compare.sh.
#
# Owns: the works and their order. Must not know: how a contestant is started.

# measure_with_cpu CONTESTANT WORK CONCURRENCY VALUE_BYTES: also records the CPU time of all nodes
# per request, over a second load that has no warm-up.
measure_with_cpu() {
    local before
    measure "$@"
    before=$(cpu_ticks "$1")
    warm_up=0 call "$1" load "${@:2}" || fail "$1: the load '$2' failed" "$(answered)"
    record "$@" cpu_us "$(awk -v ticks=$(($(cpu_ticks "$1") - before)) -v hz="$(getconf CLK_TCK)" \
        -v rate="${measured[0]}" -v seconds="$seconds" 'BEGIN {print 1e6 * ticks / hz / rate / seconds}')"
}

measure_etcd_api() {
    local contestant keys=$((many_keys / 5))
    for contestant in "${contestants[@]}"; do
        call "$contestant" start
        call "$contestant" fill "$keys"
        for ((round = 1; round <= rounds; round++)); do
            measure "$contestant" list 1 64
            measure "$contestant" list-tenth 1 64
            measure_with_cpu "$contestant" get 256 64
        done
        for ((round = 1; round <= rounds; round++)); do
            measure_with_cpu "$contestant" set 256 64
            measure "$contestant" update 16 4096
        done
        trials_of "$contestant" failover
        call "$contestant" stop
        call "$contestant" start
        figure_size "$contestant"
        call "$contestant" stop
    done
}
