# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# figures: what is measured of a contestant besides its loads: failover, memory, disk, restart, an
# idle cluster, connections, overwriting large values. Sourced by compare.sh.
#
# Owns: in which order, and how often. Must not know: how a contestant does it. A figure is measured
# if the contestant's file has a function for it.

many_connections=10000
many_watches=1000
failover_in_flight=256
probe=  # the pid of the program that waits for a node to serve
figure= # the result of the last trial

# begin_probe COMMAND...: starts a program that sends requests until one is answered. Returns once
# it sends.
begin_probe() {
    local tries=500
    rm -f "$work/probe"
    (cd "$work" && exec "$@") </dev/null >"$work/probe" 2>"$work/probe.err" 9>&- &
    probe=$!
    until [[ -s $work/probe ]]; do # until it prints that it is ready
        if ! alive "$probe" || ((tries-- == 0)); then
            fail "the probe did not start: $*" "$(tail -n 3 "$work/probe.err")"
        fi
        sleep 0.02
    done
}

# end_probe BEGUN: waits for it; sets `figure` to the milliseconds since BEGUN (us since 1970).
end_probe() {
    local served
    client=$probe probe=
    wait "$client" || fail "the node never served" "$(tail -n 3 "$work/probe.err")"
    client=
    served=$(tail -n 1 "$work/probe")
    figure=$(awk -v served="$served" -v begun="$1" 'BEGIN {printf "%.1f", (served - begun) / 1000}')
}

# begin_failover_load COMMAND...: starts the writes that are in flight when the leader is killed.
begin_failover_load() {
    launch failover-load chrt --batch 0 "$@"
    need sleep $((warm_up + 1))
    alive "${pids[failover-load]}" ||
        fail "the load has ended before the failover: $*" "$(tail -n 5 "$work/failover-load.log")"
}

# end_failover_load: ends those writes, and sets `figure` to the answer of the probe.
end_failover_load() {
    figure=$(<"$work/answer")
    [[ -z ${pids[failover-load]:-} ]] || crash failover-load
}

# told CONTESTANT WORK METRIC VALUE: writes a figure to the results and to stderr.
told() {
    record "$1" "$2" 0 0 "$3" "$4"
    printf 'figure   %-16s %-24s %s\n' "$1" "$2 ($3)" "$4" >&2
}

# trials_of CONTESTANT WORK: each trial gives one value; the table has the median.
trials_of() {
    for ((round = 1; round <= trials; round++)); do
        call "$1" "$2"
        told "$1" "$2" ms "$figure"
    done
    round=1
}

# ---- single figures

# CPU time of the processes, in % of one core for each node.
figure_idle() {
    local before after nodes ticks
    need sleep 2
    nodes=$(call "$1" pids | wc -l)
    ticks=$(getconf CLK_TCK)
    before=$(cpu_ticks "$1")
    need sleep "$idle_seconds"
    after=$(cpu_ticks "$1")
    told "$1" idle percent "$(awk -v t=$((after - before)) -v s="$idle_seconds" -v n="$nodes" \
        -v hz="$ticks" 'BEGIN {printf "%.2f", 100 * t / hz / s / n}')"
}

# utime and stime of all nodes. The program's name, which ends with ") ", may contain spaces.
cpu_ticks() {
    local pid
    for pid in $(call "$1" pids); do
        sed 's/.*) //' "/proc/$pid/stat"
    done | awk '{sum += $12 + $13} END {print sum}'
}

# Memory and disk of each node with many keys, when it is idle.
figure_size() {
    local pid directory resident
    call "$1" fill "$many_keys"
    told "$1" size keys "$many_keys"
    need sleep 5
    for pid in $(call "$1" pids); do
        resident=$(awk '/^VmRSS/ {printf "%.1f", $2 * 1024 / 1e6}' "/proc/$pid/status")
        told "$1" memory MB "$resident"
    done
    for directory in $(call "$1" data); do
        told "$1" disk MB "$(du -sB1 "$directory" | awk '{printf "%.1f", $1 / 1e6}')"
    done
}

# The answer has a line "METRIC VALUE" for each figure. Each connection takes a descriptor on both
# sides.
figure_connections() {
    local metric value
    if (($(ulimit -n) < many_connections + 1000)); then
        say "figure   skipped: $many_connections connections, because 'ulimit -n' is $(ulimit -n)"
        return 0
    fi
    call "$1" connections
    while read -r metric value; do
        told "$1" connections "$metric" "$value"
    done <"$work/answer"
}

# Bytes that the nodes have sent to the disk, on average, as the kernel counts them.
written_bytes() {
    local pid
    for pid in $(call "$1" pids); do cat "/proc/$pid/io"; done |
        awk '/^write_bytes/ {sum += $2; n++} END {printf "%.0f", sum / n}'
}

# Values of 64 KiB are overwritten at random, in four quarters. The disk is looked at meanwhile.
figure_overwrite() {
    local live=$((large_keys * 65536)) before quarter directories most
    call "$1" overwrite "$large_keys" 0 0
    before=$(written_bytes "$1")
    mapfile -t directories < <(call "$1" data)
    while sleep 0.3; do du -sB1 "${directories[@]}" || true; done >"$work/disk" 2>/dev/null 9>&- &
    probe=$!
    for quarter in 1 2 3 4; do
        call "$1" overwrite "$large_keys" $((large_keys * overwrites / 4)) "$quarter"
        told "$1" overwrite "quarter_$quarter" "${measured[0]}"
    done
    kill "$probe"
    probe=
    most=$(awk '$1 > most {most = $1} END {print most}' "$work/disk")
    told "$1" overwrite live_bytes "$live"
    told "$1" overwrite set_bytes $((live * overwrites))
    told "$1" overwrite written_bytes $(($(written_bytes "$1") - before))
    told "$1" overwrite disk_bytes "$most"
}

# ---- all figures

# Each from a fresh start, so that earlier data is neither in memory nor on disk.
figures_all() {
    local contestant figures
    round=1
    for contestant in "${contestants[@]}"; do
        for figures in quiet full crowded overwritten; do
            ! $secure || [[ $figures == quiet || $contestant == raftbus-keys ]] || continue
            "figures_$figures" "$contestant"
        done
    done
}

figures_quiet() {
    knows "$1" pids || return 0
    call "$1" start
    call "$1" fill "$keys"
    figure_idle "$1"
    ! knows "$1" failover || trials_of "$1" failover
    ! $secure || ! knows "$1" reconnect || trials_of "$1" reconnect
    call "$1" stop
}

figures_full() {
    knows "$1" data || return 0
    call "$1" start
    figure_size "$1"
    trials_of "$1" restart
    call "$1" stop
}

figures_crowded() {
    knows "$1" connections || return 0
    # The default limit depends on the machine's memory.
    RAFTBUS_CONNECTIONS_MAX=$many_connections call "$1" start
    call "$1" fill "$keys"
    figure_connections "$1"
    call "$1" stop
}

figures_overwritten() {
    knows "$1" overwrite || return 0
    call "$1" start
    figure_overwrite "$1"
    call "$1" stop
}
