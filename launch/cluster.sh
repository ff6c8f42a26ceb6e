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
              with --secure: enable encryption and authentication; raftbus finds the key file
              with --etcd: also serve etcd's v3 API, for etcdctl, Kubernetes and other programs
  down        stop all nodes; their data is kept
  status      show each node's process and status; exit with 0 if there is a leader, otherwise 1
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
cause and the next step), 2 usage error.

Node I listens on 127.0.0.1. Its client port is 7238+10(I-1), and the next four ports are for
peers, HTTP, traces and etcd's API.
  RAFTBUS_HOME          directory for data, logs and pids (default: .cluster in the checkout)
  RAFTBUS_PORT          the first port (default: 7238)
  RAFTBUS_BIN           program to run, instead of installing packages and building build/raftbus
  RAFTBUS_NODE_OPTIONS  additional options for `raftbus node`, for example '--log-level debug'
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
# shellcheck source=launch/keys.sh
source "$top/launch/keys.sh"
# shellcheck source=launch/etcd.sh
source "$top/launch/etcd.sh"
# shellcheck source=launch/processes.sh
source "$top/launch/processes.sh"
# shellcheck source=launch/ports.sh
source "$top/launch/ports.sh"
readonly nodes_max=9       # each has ten ports; more are of no use on one machine
readonly leader_seconds=30 # to wait for a leader, and for a node to answer
readonly stop_seconds=15   # to wait for an orderly stop
size=0                     # nodes of this cluster; 0: there is none
port=0                     # the first node's, for clients

fail() {
    printf 'cluster.sh: %s\n' "$1" >&2
    shift
    (($#)) && printf '  %s\n' "$@" >&2
    exit 1
}

fail_usage() {
    printf 'cluster.sh: %s\n  %s help\n' "$1" "$self" >&2
    exit 2
}

# ---- the size and the first port of the cluster, in $home/cluster

load_cluster() {
    port=${RAFTBUS_PORT:-7238}
    if [[ ! $port =~ ^[1-9][0-9]{3,4}$ ]] || ((port < 1024 || port + 10 * nodes_max > 32768)); then
        fail_usage "RAFTBUS_PORT must be from 1024 to $((32768 - 10 * nodes_max)), not '$port'"
    fi
    [[ -f $home/cluster ]] || return 0
    local made_port
    read -r size made_port <"$home/cluster"
    port=${RAFTBUS_PORT:-$made_port}
    if [[ $port != "$made_port" ]]; then
        fail "this cluster was created with port $made_port, but RAFTBUS_PORT is $port" \
            "unset RAFTBUS_PORT, or set another RAFTBUS_HOME for a new cluster"
    fi
}

save_cluster() {
    echo "$size $port" >"$home/cluster"
}

refuse_nodes_without_cluster() {
    if ((size == 0)) && any_runs; then
        fail "nodes are still running, but their cluster in $home was deleted" "$self down"
    fi
}

need_cluster() {
    refuse_nodes_without_cluster
    ((size)) || fail "there is no cluster in $home" "$self up"
}

# ---- starting nodes

# Starts node I if it does not run. The node outlives this script, so it gets its own session, and
# inherits no open files, in particular not the lock (9).
spawn() {
    local i=$1 options=()
    runs "$i" && return 0
    [[ -x $bin ]] || fail "there is no program at $bin" "$self up   # builds it"
    refuse_taken_ports "$i"
    read -r -a options <<<"${RAFTBUS_NODE_OPTIONS:-}"
    [[ -e $home/n$i.ran ]] && options+=(--expect-existing)
    is_secure && link_key "$i" && options+=(--keys "$home/keys/n$i.key")
    add_etcd_options "$i"
    mkdir -p "$home/n$i"
    (
        close_inherited_files
        [[ -n ${RAFTBUS_NODE_OPTIONS:-} ]] || cd "$home"
        exec setsid "$bin" node --id "$i" --data "$home/n$i" --peers "$(peers)" \
            --client "tcp://127.0.0.1:$(client_port "$i")" --http "127.0.0.1:$(http_port "$i")" \
            --trace "tcp://127.0.0.1:$(trace_port "$i")" --allow-faults "${options[@]}"
    ) </dev/null >>"$home/n$i.log" 2>&1 &
    node_pids[i]=$!
    echo $! >"$home/n$i.pid"
    disown
}

close_inherited_files() {
    local fd
    for fd in /proc/self/fd/*; do
        fd=${fd##*/}
        ((fd <= 2)) || exec {fd}>&-
    done
}

# ask ARGUMENT...: runs a client command without the user's client settings.
ask() {
    XDG_CONFIG_HOME=/nonexistent RAFTBUS_WAIT_READY='' \
        "$bin" "$@" --key-file "$RAFTBUS_KEY" -o text --color never
}

refuse_taken_ports() {
    local taken
    taken=$(taken_port "$1") || return 0
    fail "port $taken, which node $1 needs, is taken by another program" \
        "ss -ltnp 'sport = :$taken'   # shows it; RAFTBUS_PORT moves this cluster to other ports"
}

# fail_with_log I WHY: shows the end of node I's log, and fails.
fail_with_log() {
    tail -n 15 "$home/n$1.log" >&2 || true
    fail "$2" "the lines above are the end of its log: $home/n$1.log"
}

answers() {
    local code=0
    ask status -e "127.0.0.1:$(client_port "$1")" -t 1s >/dev/null 2>&1 || code=$?
    ((code == 0 || code == 4)) && holds_port "$1" # 4: it answers, but knows no leader
}

# wait_answering I: waits until node I answers clients. Fails if the node ends instead.
wait_answering() {
    local deadline=$((SECONDS + leader_seconds))
    until answers "$1"; do
        runs "$1" || fail_with_log "$1" "node $1 exited immediately after starting"
        ((SECONDS < deadline)) || fail_with_log "$1" "node $1 does not respond"
        sleep 0.1
    done
    touch "$home/n$1.ran" # from now on an empty directory is a loss, not a first start
}

# Prints the table of `raftbus status`, or fails if no node runs. A row is left out if another
# program has that node's port.
node_table() {
    local i own=() foreign=' '
    for ((i = 1; i <= size; i++)); do
        if holds_port "$i"; then
            own+=("$i")
        elif is_taken "$(client_port "$i")"; then
            foreign+="$i "
        fi
    done
    ((${#own[@]})) || return 1
    { ask status -e "$(endpoints "${own[@]}")" -t 1s || true; } |
        awk -v foreign="$foreign" '!index(foreign, " " $1 " ")'
}

# Reads that table, and prints the leader's ID. If two nodes claim to lead, the higher term counts.
leader_in_table() {
    awk '$2 == "leader" && $3 >= term { term = $3; node = $1 } END { if (node) print node; exit !node }'
}

# wait_leader: prints the leader's number; fails if there is none in time, or a node has ended.
wait_leader() {
    local deadline=$((SECONDS + leader_seconds)) i
    until node_table 2>/dev/null | leader_in_table; do
        for ((i = 1; i <= size; i++)); do
            runs "$i" || return 1
        done
        ((SECONDS < deadline)) || return 1
        sleep 0.1
    done
}

# ---- commands

build() {
    [[ -z ${RAFTBUS_BIN:-} ]] || return 0
    # shellcheck source=launch/packages.sh
    source "$top/launch/packages.sh"
    install_missing "$top/cmake/packages.txt" || exit 1
    # shellcheck source=launch/jobs.sh
    source "$top/launch/jobs.sh"
    [[ -x $bin ]] || echo "building build/raftbus; this takes a few minutes the first time" >&2
    (
        cd "$top" || exit 1
        cmake -S . -B build -G Ninja >"$home/build.log" 2>&1 || {
            tail -n 30 "$home/build.log" >&2
            exit 1
        }
        cmake --build build --target raftbus -j "$(build_jobs)" >&2
    ) || fail "the build failed (above)" "if the sources are not the cause: rm -rf $top/build"
}

cmd_up() {
    local word words=() secure=false etcd=false i lead
    for word; do
        case $word in
        --secure) secure=true ;;
        --etcd) etcd=true ;;
        *) words+=("$word") ;;
        esac
    done
    no_more up 1 "${words[@]}"
    refuse_nodes_without_cluster
    local wanted=${words[0]:-$((size ? size : 3))}
    $secure && ((size)) && ! is_secure && fail "this cluster was created without --secure" \
        "$self down && $self wipe && $self up --secure   # a new cluster; this deletes the data"
    [[ $wanted =~ ^[1-9]$ ]] ||
        fail_usage "up takes a number of nodes from 1 to $nodes_max, not '$wanted'"
    if ((size && wanted != size)); then
        fail "this cluster was created with $size nodes" \
            "$self down && $self wipe && $self up $wanted   # a new cluster; this deletes the data"
    fi
    build
    size=$wanted
    if $secure; then make_keys && use_keys; fi
    if $etcd; then enable_etcd; fi
    save_cluster
    for ((i = 1; i <= size; i++)); do
        spawn "$i"
    done
    for ((i = 1; i <= size; i++)); do
        is_paused "$i" || wait_answering "$i"
    done
    if ! lead=$(wait_leader); then
        for ((i = 1; i <= size; i++)); do
            runs "$i" || fail_with_log "$i" "node $i exited immediately after starting"
        done
        is_paused_any &&
            fail "no leader within $leader_seconds s, and some nodes are paused" "$self status"
        fail_with_log 1 "no leader within $leader_seconds s"
    fi
    configure_for_etcd
    greet "$lead"
}

is_paused_any() {
    local i
    for ((i = 1; i <= size; i++)); do
        is_paused "$i" && return 0
    done
    return 1
}

greet() {
    local i shown=${bin#"$PWD"/}
    for ((i = 1; i <= size; i++)); do
        printf 'n%d  clients 127.0.0.1:%d  peers 127.0.0.1:%d  trace 127.0.0.1:%d%s\n' "$i" \
            "$(client_port "$i")" "$(peer_port "$i")" "$(trace_port "$i")" \
            "$( ((i == $1)) && echo '  leads')"
    done
    printf '\nWeb UI, /metrics and /readyz: http://127.0.0.1:%d/\n' "$(http_port 1)"
    is_secure && printf '\nAll ports are encrypted. The command line uses %s.\n' "$RAFTBUS_KEY"
    is_secure && printf 'So that page shows nothing; launch/cluster.sh page opens one that does.\n'
    printf '\nThe cluster is ready. Try:\n'
    [[ $(endpoints) == 127.0.0.1:7238,127.0.0.1:7248,127.0.0.1:7258 ]] ||
        printf '  export RAFTBUS_ENDPOINTS=%s\n' "$(endpoints)"
    printf '  %s\n' "$shown set greeting hello" "$shown get greeting" "$shown status" \
        "$shown shell" \
        "$self kill $1     # the leader; then try set and get again, and $self start $1" \
        "$self down"
    greet_etcd
}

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
            printf 'n%d  down     %s start %d\n' "$i" "$self" "$i"
        elif is_paused "$i"; then
            printf 'n%d  paused   pid %d   %s resume %d\n' "$i" "$pid" "$self" "$i"
        else
            printf 'n%d  running  pid %d   127.0.0.1:%d\n' "$i" "$pid" "$(client_port "$i")"
        fi
    done
    any_runs || fail "no node is running" "$self up"
    [[ -x $bin ]] ||
        fail "there is no program at $bin to query the nodes with" "$self up   # builds it"
    if table=$(node_table); then echo "$table"; fi
    lead=$(leader_in_table <<<"$table") || fail "there is no leader: a majority of the $size nodes must be running" \
        "$self up   # starts the nodes that are down"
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
        "$self logs $1" "$self kill $1"
    rm -f "$home/n$1.pid"
    echo "node $1 is stopped"
}

cmd_start() {
    if is_paused "$1"; then
        fail "node $1 is paused, not down" "$self resume $1"
    fi
    if runs "$1"; then
        echo "node $1 is already running"
        return 0
    fi
    spawn "$1"
    wait_answering "$1"
    echo "node $1 is running: clients 127.0.0.1:$(client_port "$1")"
}

cmd_pause() {
    runs "$1" || fail "node $1 is not running" "$self start $1"
    signal_node "$1" STOP
    until is_paused "$1"; do
        runs "$1" || fail "node $1 has exited" "$self logs $1"
        sleep 0.01
    done
    echo "node $1 is paused"
}

cmd_resume() {
    runs "$1" || fail "node $1 is not running" "$self start $1"
    signal_node "$1" CONT
    echo "node $1 is resumed"
}

cmd_page() {
    need_cluster
    RAFTBUS_HOME=$home exec "$bin" page -e "$(endpoints)" --write --control "$top/launch/cluster.sh"
}

cmd_logs() {
    local i=$1 follow=()
    shift
    if (($#)); then
        [[ $* == -f ]] || fail_usage "logs takes a node, and optionally -f, not '$*'"
        follow=(-f)
    fi
    [[ -f $home/n$i.log ]] || fail "node $i has no log yet" "$self start $i"
    tail -n 100 "${follow[@]}" "$home/n$i.log"
}

# Deletes only what this script makes: RAFTBUS_HOME may point anywhere.
cmd_wipe() {
    local i
    any_runs && fail "nodes are still running" "$self down"
    for ((i = 1; i <= nodes_max; i++)); do
        rm -rf "$home/n$i"
        rm -f "$home/n$i.log" "$home/n$i.pid" "$home/n$i.ran"
    done
    wipe_keys
    wipe_etcd
    rm -f "$home/cluster" "$home/build.log" "$home/lock"
    rmdir "$home" 2>/dev/null || true
    echo "wiped: there is no cluster in $home now"
}

# ---- the command line

# Only one script at a time may start and stop processes. The lock is released when the script ends.
lock() {
    [[ $1 == up ]] && mkdir -p "$home"
    [[ -d $home ]] || return 0 # there is nothing to lock, or to work on
    exec 9>"$home/lock"
    flock -w 60 9 ||
        fail "another cluster.sh has been working in $home for a minute" "wait for that process, or stop it"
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
    [[ $command =~ ^(logs|status|page)$ ]] || lock "$command"
    load_cluster
    find_nodes
    use_keys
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
