# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# processes: finds, signals and waits for the nodes' processes. Sourced by cluster.sh, which sets
# `home` and `size`.
#
# Owns: how a pid file is matched with a process. Must not know: how a node is started.

# The pid of node I, but only if that process is still this node: the pid may have been reused.
running_pid() {
    local pid
    [[ -f $home/n$1.pid ]] || return 1
    read -r pid <"$home/n$1.pid" || return 1
    [[ $pid =~ ^[0-9]+$ && -r /proc/$pid/cmdline ]] || return 1
    tr '\0' '\n' <"/proc/$pid/cmdline" 2>/dev/null | grep -qxF -- "$home/n$1" || return 1
    echo "$pid"
}

runs() { running_pid "$1" >/dev/null; }

is_paused() {
    local pid
    pid=$(running_pid "$1") && grep -q '^State:[[:space:]]*T' "/proc/$pid/status" 2>/dev/null
}

any_runs() {
    local i
    for ((i = 1; i <= size; i++)); do
        runs "$i" && return 0
    done
    return 1
}

# signal_node I SIGNAL: succeeds even if the node has ended meanwhile.
signal_node() {
    local pid
    pid=$(running_pid "$1") || return 0
    kill "-$2" "$pid" 2>/dev/null || true
}

# An exiting process loses its command line before its last thread releases the ports and files.
# Kernel threads, whose parent is process 2, have no command line either.
is_exiting() {
    local pid
    [[ -f $home/n$1.pid ]] && read -r pid <"$home/n$1.pid" && [[ $pid =~ ^[0-9]+$ ]] || return 1
    ! grep -qs . "/proc/$pid/cmdline" &&
        awk '{field[$1] = $2}
            END {exit !(field["PPid:"] != 2 && (field["Threads:"] > 1 || field["State:"] ~ /[RSD]/))}' \
            "/proc/$pid/status" 2>/dev/null
}

# wait_gone I SECONDS: true once the process has ended.
wait_gone() {
    local deadline=$((SECONDS + $2))
    while runs "$1" || is_exiting "$1"; do
        ((SECONDS < deadline)) || return 1
        sleep 0.05
    done
}
