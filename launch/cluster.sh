#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# cluster.sh: a raftbus cluster on this machine, for trying it, breaking it and watching it heal.
#
# Owns: the nodes' processes, and RAFTBUS_HOME with their data, logs and pids.
# Must not know: anything about Raft. It asks `raftbus status` for the state of the cluster.

# The caller's shell settings must not change this script. In privileged mode, bash ignores CDPATH,
# BASH_ENV, exported options and exported functions. Any POSIX shell can run these lines.
case ${BASH_VERSION:+$-} in
*p*) ;;
*) exec env -u SHELLOPTS -u BASHOPTS -u POSIXLY_CORRECT -u BASH_COMPAT -u FUNCNEST -u TMOUT \
    bash -p -- "$0" "$@" ;;
esac
set -euo pipefail
# Until the platform is checked, only what bash 3.2 and the tools of macOS support may be used.
# shellcheck source=launch/platform.sh
source "$(dirname -- "$(readlink -f -- "$0" 2>/dev/null || echo "$0")")/platform.sh"
require_linux || exit 1
# Without a standard stream, every message would fail, and the next open file would take its place.
[[ -e /proc/self/fd/0 ]] || exec </dev/null
[[ -e /proc/self/fd/1 ]] || exec >/dev/null
[[ -e /proc/self/fd/2 ]] || exec 2>/dev/null

self=${BASH_SOURCE[0]}
top=$(dirname "$(dirname "$(realpath -- "$self")")")
home=${RAFTBUS_HOME:-$top/.cluster}
# Earlier releases put the default home beside a link to the launch directory.
beside_link=$(realpath -ms -- "$(dirname -- "$self")/../.cluster")
[[ -n ${RAFTBUS_HOME:-} || ! -f $beside_link/cluster || ! -L ${beside_link%/*}/launch ]] ||
    home=$beside_link
home=$(realpath -m -- "$home")
bin=${RAFTBUS_BIN:-$top/build/raftbus}
[[ $bin == /* ]] || bin=$PWD/$bin
# shellcheck source=launch/screen.sh
source "$top/launch/screen.sh"
# shellcheck source=launch/help.sh
source "$top/launch/help.sh"
# shellcheck source=launch/messages.sh
source "$top/launch/messages.sh"
# shellcheck source=launch/rollback.sh
source "$top/launch/rollback.sh"
# shellcheck source=launch/keys.sh
source "$top/launch/keys.sh"
# shellcheck source=launch/etcd.sh
source "$top/launch/etcd.sh"
# shellcheck source=launch/as_etcd.sh
source "$top/launch/as_etcd.sh"
# shellcheck source=launch/machine.sh
source "$top/launch/machine.sh"
# shellcheck source=launch/processes.sh
source "$top/launch/processes.sh"
# shellcheck source=launch/ports.sh
source "$top/launch/ports.sh"
# shellcheck source=launch/options.sh
source "$top/launch/options.sh"
# shellcheck source=launch/preflight.sh
source "$top/launch/preflight.sh"
# shellcheck source=launch/paths.sh
source "$top/launch/paths.sh"
# shellcheck source=launch/timing.sh
source "$top/launch/timing.sh"
# shellcheck source=launch/nodes.sh
source "$top/launch/nodes.sh"
# shellcheck source=launch/members.sh
source "$top/launch/members.sh"
# shellcheck source=launch/resize.sh
source "$top/launch/resize.sh"
# shellcheck source=launch/faults.sh
source "$top/launch/faults.sh"
# shellcheck source=launch/status.sh
source "$top/launch/status.sh"
# shellcheck source=launch/up.sh
source "$top/launch/up.sh"
readonly default_port=7238
readonly nodes_max=9 # each has ten ports; more are of no use on one machine
size=0               # nodes that formed this cluster; 0: there is none
port=0               # the first node's, for clients

# ---- the size and the first port of the cluster, in $home/cluster

# load_cluster COMMAND [ARGUMENT...]: the words are for the advice.
load_cluster() {
    port=${RAFTBUS_PORT:-$default_port}
    if [[ ! $port =~ ^[1-9][0-9]{3,4}$ ]] || ((port < 1024 || port + 10 * nodes_max > 32768)); then
        fail_usage "RAFTBUS_PORT must be from 1024 to $((32768 - 10 * nodes_max)), not '$port'"
    fi
    [[ -f $home/cluster ]] || return 0
    [[ $(<"$home/cluster") =~ ^([1-9])\ ([1-9][0-9]{3,4})$ ]] || return 0
    local made_port=${BASH_REMATCH[2]}
    size=${BASH_REMATCH[1]}
    port=${RAFTBUS_PORT:-$made_port}
    if [[ $port != "$made_port" ]]; then
        fail "this cluster was created with port $made_port, but RAFTBUS_PORT is $port" \
            "RAFTBUS_PORT=$made_port $(advice "$@")" "for a second cluster, set another RAFTBUS_HOME"
    fi
}

save_cluster() {
    [[ ! -s $home/cluster || $(<"$home/cluster") != "$size $port" ]] || return 0
    will_create "$home/cluster"
    echo "$size $port" >"$home/cluster"
}

refuse_nodes_without_cluster() {
    if ((size == 0)) && any_runs; then
        fail "nodes are still running, but their cluster in $home was deleted" "$(advice down)"
    fi
}

need_cluster() {
    refuse_nodes_without_cluster
    ((size)) || fail "there is no cluster in $home" "$(up_advice)"
}

# ---- commands

cmd_down() {
    if ! any_runs; then
        say "no node is running"
    elif ((size)); then
        refresh_members # Only a running cluster can report them to the next `up`.
        stop_nodes "${!node_pids[@]}"
        say "all nodes are down; their data is kept in $home"
    else
        stop_nodes "${!node_pids[@]}"
        say "all nodes are down; their cluster in $home was deleted"
    fi
    unlink_keys
}

cmd_kill() {
    local was_running=false
    runs "$1" && was_running=true
    kill_node "$1"
    if $was_running; then echo "node $1 was killed"; else echo "node $1 is not running"; fi
}

cmd_stop() {
    runs "$1" || {
        echo "node $1 is not running"
        return 0
    }
    signal_node "$1" TERM
    signal_node "$1" CONT
    wait_gone "$1" "$stop_seconds" || fail "node $1 did not stop within $stop_seconds s" \
        "$(advice logs "$1")" "$(advice kill "$1")"
    rm -f "$home/n$1.pid"
    echo "node $1 is stopped"
}

cmd_start() {
    need_member "$1"
    if is_paused "$1"; then
        fail "node $1 is paused, not down" "$(advice resume "$1")"
    fi
    if runs "$1"; then
        echo "node $1 is already running"
        return 0
    fi
    check_start "$1"
    start_node "$1"
}

# The node keeps running if it would refuse its options.
cmd_restart() {
    need_member "$1"
    check_start "$1"
    cmd_stop "$1"
    start_node "$1"
}

cmd_pause() {
    runs "$1" || fail "node $1 is not running" "$(advice start "$1")"
    signal_node "$1" STOP
    until is_paused "$1"; do
        runs "$1" || fail "node $1 has exited" "$(advice logs "$1")"
        sleep 0.01
    done
    echo "node $1 is paused"
}

cmd_resume() {
    runs "$1" || fail "node $1 is not running" "$(advice start "$1")"
    signal_node "$1" CONT
    echo "node $1 is resumed"
}

cmd_page() {
    [[ ${1:-0} =~ ^[0-9]+$ ]] || fail_usage "page takes a port number, not '$1'"
    need_cluster
    need_program
    refresh_members
    RAFTBUS_HOME=$home exec "$bin" page -e "$(endpoints)" ${1:+--http "127.0.0.1:$1"} \
        --write --control "$top/launch/cluster.sh"
}

cmd_logs() {
    local i=$1 follow=()
    shift
    if (($#)); then
        [[ $* == -f ]] || fail_usage "logs takes a node, and optionally -f, not '$*'"
        follow=(-f)
    fi
    [[ -f $home/n$i.log ]] || fail "node $i has no log yet" "$(advice start "$i")"
    tail_logs "$i" -n 100 "${follow[@]}"
}

# Deletes only what this script makes: RAFTBUS_HOME may point anywhere.
cmd_wipe() {
    local i
    any_runs && fail "nodes are still running" "$(advice down)"
    for ((i = 1; i <= nodes_max; i++)); do
        wipe_paths "$i"
        rm -rf "$home/n$i"
        rm -f "$home/n$i".{log,pid,ran,ports,removed}
    done
    wipe_keys
    wipe_etcd
    wipe_options
    rm -f "$home/cluster" "$home/as-etcd" "$home/machine" "$home/build.log" "$home/lock"
    rmdir "$home" 2>/dev/null || true
    say "wiped: there is no cluster in $home now"
}

# ---- the command line

# The holder's wait for a leader depends on the options, which the holder has saved by now.
wait_for_lock() {
    local seconds
    note "waiting for another cluster.sh that is working in $home"
    allow_for_election "$(saved_election_ms)"
    allow_for_promises
    seconds=$((2 * leader_seconds))
    flock -w "$seconds" 9 ||
        fail "another cluster.sh has been working in $home for $seconds s" "wait for that process, or stop it"
}

# Only one script at a time may start and stop processes. The lock is released when the script ends.
# The holder may delete the lock file, so a script that has waited checks that the file still exists.
lock() {
    exec 9>&-
    until [[ $home/lock -ef /dev/fd/9 ]]; do
        if [[ $1 == up ]]; then
            make_directory "$home" || fail "cannot create $home" "set RAFTBUS_HOME to another directory"
        fi
        [[ -d $home ]] || return 0 # there is nothing to lock, or to work on
        exec 9>>"$home/lock" || fail "cannot write to $home" "run this command as that directory's owner"
        flock -w 2 9 || wait_for_lock
    done
    [[ -e $home/cluster || -s $home/lock ]] || created_paths+=("$home/lock")
}

# node_id WORD: prints 2 for 2 and for n2, and fails for any other kind of word.
node_id() { [[ $1 =~ ^[nN]?([1-9])$ ]] && echo "${BASH_REMATCH[1]}"; }

# choose_node COMMAND [WORD]: sets `node` to the ID of the node that the word names.
choose_node() {
    local command=$1
    (($# > 1)) || fail_usage "$command needs a node: $command 1"
    if [[ $2 == leader ]]; then
        [[ ! $command =~ ^(start|resume)$ ]] ||
            fail_usage "a node that is down or paused does not lead: give $command its ID, which status shows"
        need_cluster
        need_leader
        node=$leader
        return 0
    fi
    node=$(node_id "$2") || fail_usage "'$2' is not a node: give an ID such as 1 or n1, or leader"
    need_cluster
    is_known "$node" || refresh_members
    is_known "$node" ||
        fail_usage "there is no node $node: this cluster has $(node_names "${members[@]}"), and add creates another"
}

no_more() {
    local command=$1 allowed=$2
    shift 2
    (($# <= allowed)) || fail_usage "$command does not accept '${*:allowed+1:1}'"
}

main() {
    local command=${1:-help} node
    (($#)) && shift
    if [[ $command =~ ^(help|-h|--help)$ ]]; then
        show_help "${1:-help}"
        return
    fi
    need_command "$command"
    if asks_for_help "$@"; then
        show_help "$command"
        return
    fi
    roll_back_at_exit
    [[ $command =~ ^(logs|status|page)$ ]] || lock "$command"
    load_cluster "$command" "$@"
    load_members
    find_nodes
    use_machine
    use_keys
    load_options
    [[ ! $command =~ ^(down|kill|stop|restart|remove)$ ]] || save_adopted_options
    # Without a node, `restart` is an `up` that first stops all nodes.
    if [[ $command == restart && ${1:---} == --* ]]; then
        need_cluster
        command=up up_restarts=true
    fi
    case $command in
    up) cmd_up "$@" ;;
    cut) cmd_cut "$@" ;;
    slow-disk) no_more "$command" 2 "$@" && cmd_slow_disk "$@" ;;
    down | status | heal | wipe) no_more "$command" 0 "$@" && "cmd_$command" ;;
    add | page) no_more "$command" 1 "$@" && "cmd_$command" "$@" ;;
    kill | stop | start | restart | pause | resume | remove)
        no_more "$command" 1 "$@"
        choose_node "$command" "$@"
        [[ ! $command =~ ^(kill|stop|start|restart)$ ]] || refresh_members
        "cmd_$command" "$node"
        ;;
    logs)
        choose_node logs "$@"
        cmd_logs "$node" "${@:2}"
        ;;
    esac
}

main "$@"
