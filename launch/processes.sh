# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# processes: finds, signals and waits for the nodes' processes. Sourced by cluster.sh, which sets
# `home` and `nodes_max`.
#
# Owns: which process is which node. Must not know: how a node is started.
#
# Pid files are written for users only. They can be deleted or outdated, so the launcher identifies
# a node by what the kernel reports about the process.

# By node ID: the pids that were seen for the node, separated by spaces. A node has several if
# RAFTBUS_BIN is a wrapper. The processes may have ended since.
node_pids=()

# Adds the processes that are nodes of this home to node_pids.
find_nodes() {
    local pid i directories
    mapfile -d '' directories < <(
        for ((i = 1; i <= nodes_max; i++)); do printf '%s\0' "$home/n$i"; done | xargs -0 realpath -mz
    )
    for pid in $(node_processes); do
        if i=$(node_of "$pid" "${directories[@]}") && [[ " ${node_pids[i]:-} " != *" $pid "* ]]; then
            node_pids[i]+=" $pid"
        fi
    done
}

# Prints the pids of all processes that may be nodes, of any cluster.
node_processes() { LC_ALL=C grep -lsxz -e node -e etcd /proc/[0-9]*/cmdline | cut -d/ -f3; }

# data_argument PID: prints the value of --data or --data-dir. Fails unless the process runs a node.
data_argument() {
    local word previous='' data=''
    while IFS= read -r -d '' word; do
        [[ $word != --print-config ]] || return 1
        [[ $previous != --data && $previous != --data-dir && $word != --data=* ]] || data=${word#--data=}
        previous=$word
    done 2>/dev/null <"/proc/$1/cmdline"
    [[ -n $data ]] && printf '%s\n' "$data"
}

# open_files PID: prints one path per line, with links resolved. The kernel appends " (deleted)" to
# the path of a deleted file. Prints nothing for another user's process.
open_files() { find "/proc/$1/fd" -type l -printf '%l\n' 2>/dev/null || true; }

# node_of PID DIRECTORY...: prints the ID of the node that the process runs. The directories are
# the resolved data directories of this home, in the order of their IDs.
node_of() {
    local pid=$1 data files directory i=0
    shift
    data=$(data_argument "$pid") || return 1
    files=$(open_files "$pid")
    if [[ -z $files ]]; then
        [[ $data != /* ]] || files=$(realpath -m -- "$data")/
    elif [[ ! /proc/$pid/root -ef / ]]; then
        data='' files='' # In a container, the same path denotes another file.
    fi
    for directory; do
        i=$((i + 1))
        if [[ $data == "$home/n$i" || $'\n'$files == *$'\n'"$directory/"* ||
            $'\n'$files == *$'\n'"$home/n$i.log (deleted)"* ||
            (-f $home/n$i.log && /proc/$pid/fd/1 -ef $home/n$i.log) ]]; then
            echo "$i"
            return 0
        fi
    done
    return 1
}

# process_state PID: prints the state's letter, or fails if the process has ended. The main thread
# becomes a zombie before the last thread releases the ports and files.
process_state() {
    local stat fields
    read -r stat 2>/dev/null <"/proc/$1/stat" || return 1
    read -r -a fields <<<"${stat##*) }"
    local state=${fields[0]} threads=${fields[17]}
    [[ $state != [ZX] || $threads -gt 1 ]] && echo "$state"
}

# running_pids I: prints one pid per line, or fails if the node does not run.
running_pids() {
    local pid code=1
    for pid in ${node_pids[$1]:-}; do
        if process_state "$pid" >/dev/null; then
            echo "$pid"
            code=0
        fi
    done
    return "$code"
}

running_pid() {
    local pids
    pids=$(running_pids "$1") && echo "${pids%%$'\n'*}"
}

runs() { running_pids "$1" >/dev/null; }

is_paused() {
    local pid
    pid=$(running_pid "$1") && [[ $(process_state "$pid") == T ]]
}

any_runs() {
    local i
    for i in "${!node_pids[@]}"; do
        runs "$i" && return 0
    done
    return 1
}

# signal_node I SIGNAL: succeeds even if the node has ended meanwhile.
signal_node() {
    local pid
    for pid in $(running_pids "$1"); do
        if ! kill "-$2" "$pid" 2>/dev/null && process_state "$pid" >/dev/null; then
            fail "node $1 (pid $pid) belongs to another user" \
                "run this command as the user $(stat -c %U "/proc/$pid")"
        fi
    done
}

# wait_gone I SECONDS: true once the process has ended.
wait_gone() {
    local deadline=$((SECONDS + $2))
    while runs "$1"; do
        ((SECONDS < deadline)) || return 1
        sleep 0.05
    done
}

kill_node() {
    signal_node "$1" KILL
    wait_gone "$1" 5 || fail "node $1 cannot be killed: it is blocked on disk I/O or in the kernel"
    rm -f "$home/n$1.pid"
}

# stop_nodes I...: shuts the nodes down, and kills those that take more than stop_seconds.
stop_nodes() {
    local i
    for i; do
        signal_node "$i" TERM
        signal_node "$i" CONT # a paused node handles the TERM only once it continues
    done
    for i; do
        wait_gone "$i" "$stop_seconds" ||
            echo "node $i did not stop within $stop_seconds s, and was killed" >&2
        kill_node "$i"
    done
}
