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
# Without a standard stream, every message would fail, and the next open file would take its place.
[[ -e /proc/self/fd/0 ]] || exec </dev/null
[[ -e /proc/self/fd/1 ]] || exec >/dev/null
[[ -e /proc/self/fd/2 ]] || exec 2>/dev/null

usage() {
    cat <<'END'
usage: launch/cluster.sh COMMAND

  up [N]      install and build what is missing, start N nodes (default 3), wait for a leader
              with --config FILE: read node options from FILE, such as LEASE_DURATION = 5s
              with --defaults: forget the options of an earlier `up`
              with --secure: enable encryption and authentication; raftbus finds the key file
              with --etcd: also serve etcd's v3 API, for etcdctl, Kubernetes and other programs
              with --as-etcd: run `raftbus etcd`, which serves only that API, on the client ports
              with --machine PROGRAM: run your own program, which has a state machine
  down        stop all nodes; their data is kept
  status      show the nodes and their options; exit with 0 if there is a leader, otherwise 1
  kill I      kill -9 node I, as in a crash
  stop I      shut down node I gracefully; a leader transfers leadership first
  start I     restart node I
  pause I     freeze node I, as if it hung
  resume I    resume a paused node
  page        serve the web UI, with controls for writes and fault injection
  logs I      show the end of node I's log; `logs I -f` follows it
  wipe        delete the data and logs of a stopped cluster
  help        show this help

Every command can safely be repeated. Exit codes: 0 success, 1 failure (the last lines give the
cause and the next step), 2 usage error. If `up` fails, it stops the nodes that it has started,
and removes a cluster that it has created.

Node I listens on 127.0.0.1. Its client port is 7238+10(I-1), and the next four ports are for
peers, HTTP, traces and etcd's API.
  RAFTBUS_HOME          directory for data, logs and pids (default: .cluster in the checkout)
  RAFTBUS_PORT          the first port (default: 7238)
  RAFTBUS_BIN           program to run, instead of installing packages and building build/raftbus
  RAFTBUS_NODE_OPTIONS  additional options for `raftbus node`, for example '--log-level debug'

A cluster remembers the options of `up`: the file, RAFTBUS_NODE_OPTIONS, and variables such as
RAFTBUS_LOG_LEVEL. To change them, or to apply an edit of the file, run `down` and then `up`. The
nodes read a copy of the file, so they still start if the file is moved or deleted. Variables that
are set for `start` apply to that start only. The launcher always sets the options id, data, peers,
client, http, trace and allow-faults itself.

Nodes cannot share some paths, so each node gets its own. With archive = DIR or audit = DIR, node 2
uses DIR/n2, unless its files are already in DIR. `wipe` keeps those files, and renames DIR/n2 to
DIR/n2.old-1. If there are several nodes, log-file and an ipc:// address of plain-client get the
node's number, as in server.n2.log. All nodes share backup-dir.

For the etcd port, `up` makes the cluster settings key-versions = on, history = 4GiB and
value-bytes-max = 1536KiB. Your own values of the last two take precedence, whether they come from
the options or from `raftbus config set`.
END
}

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
# shellcheck source=launch/up.sh
source "$top/launch/up.sh"
readonly default_port=7238
readonly nodes_max=9 # each has ten ports; more are of no use on one machine
size=0               # nodes of this cluster; 0: there is none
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
        echo "no node is running"
    elif ((size)); then
        stop_nodes "${!node_pids[@]}"
        echo "all nodes are down; their data is kept in $home"
    else
        stop_nodes "${!node_pids[@]}"
        echo "all nodes are down; their cluster in $home was deleted"
    fi
    unlink_keys
}

cmd_status() {
    local i pid table lead
    need_cluster
    for ((i = 1; i <= size; i++)); do
        if ! pid=$(running_pid "$i"); then
            printf 'n%d  down     %s\n' "$i" "$(advice start "$i")"
        elif is_paused "$i"; then
            printf 'n%d  paused   pid %d   %s\n' "$i" "$pid" "$(advice resume "$i")"
        else
            printf 'n%d  running  pid %d   127.0.0.1:%d\n' "$i" "$pid" "$(client_port "$i")"
        fi
    done
    describe_options
    describe_paths
    any_runs || fail "no node is running" "$(advice up)"
    need_program
    if table=$(node_table); then echo "$table"; fi
    lead=$(leader_in_table <<<"$table") || fail_without_leader "there is no leader"
    echo "node $lead leads"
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
    if is_paused "$1"; then
        fail "node $1 is paused, not down" "$(advice resume "$1")"
    fi
    if runs "$1"; then
        echo "node $1 is already running"
        return 0
    fi
    need_program
    local overridden=false
    if override_options; then overridden=true; fi
    check_options "$1"
    refuse_taken_ports "$1"
    choose_paths "$(assignments "${given_variables[@]}")$(advice start "$1")" "$1"
    prepare_paths "$1"
    spawn "$1"
    keep_changes # A node that is slow to answer may be recovering a large log.
    wait_answering "$1"
    echo "node $1 is running: clients 127.0.0.1:$(client_port "$1")"
    describe_paths "$1"
    ! $overridden || note "only this start of node $1 uses ${given_variables[*]}"
    note_options_overridden_for_etcd
    describe_config_change >&2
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
    need_cluster
    need_program
    RAFTBUS_HOME=$home exec "$bin" page -e "$(endpoints)" --write --control "$top/launch/cluster.sh"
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
        rm -f "$home/n$i.log" "$home/n$i.pid" "$home/n$i.ran"
    done
    wipe_keys
    wipe_etcd
    wipe_options
    rm -f "$home/cluster" "$home/as-etcd" "$home/machine" "$home/build.log" "$home/lock"
    rmdir "$home" 2>/dev/null || true
    echo "wiped: there is no cluster in $home now"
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

need_node() {
    local command=$1
    shift
    (($#)) || fail_usage "$command needs a node: $command 1"
    [[ $1 =~ ^[1-9]$ ]] || fail_usage "'$1' is not a node ID: give a number, as in $command 1"
    need_cluster
    (($1 <= size)) || fail_usage "there is no node $1: this cluster has $size"
}

no_more() {
    local command=$1 allowed=$2
    shift 2
    (($# <= allowed)) || fail_usage "$command does not accept '${*:allowed+1:1}'"
}

main() {
    local command=${1:-help}
    (($#)) && shift
    case $command in
    help | -h | --help)
        usage
        return
        ;;
    up | down | status | kill | stop | start | pause | resume | page | logs | wipe) ;;
    *) fail_usage "'$command' is not a command" ;;
    esac
    roll_back_at_exit
    [[ $command =~ ^(logs|status|page)$ ]] || lock "$command"
    load_cluster "$command" "$@"
    find_nodes
    use_machine
    use_keys
    load_options
    [[ ! $command =~ ^(down|kill|stop)$ ]] || save_adopted_options
    case $command in
    up) cmd_up "$@" ;;
    down | status | page | wipe) no_more "$command" 0 "$@" && "cmd_$command" ;;
    kill | stop | start | pause | resume)
        need_node "$command" "$@"
        no_more "$command" 1 "$@"
        "cmd_$command" "$1"
        ;;
    logs)
        need_node logs "$@"
        cmd_logs "$@"
        ;;
    esac
}

main "$@"
