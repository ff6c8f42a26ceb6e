# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# up: the command `up` of cluster.sh, whose variables and functions it uses.
#
# Owns: the order of its steps, and the greeting. Must not know: a node's command line.

up_arguments=() # as typed, for advice that repeats the command
up_size=''      # empty if not given, as are the next two
up_config='' up_machine=''
up_secure=false up_etcd=false up_as_etcd=false up_defaults=false
up_restarts=false # The command is `restart`. The nodes stop once their new options have been checked.

# True if a node keeps running, with its present options, during this command.
any_keeps_running() { ! $up_restarts && any_runs; }

build() {
    if [[ -n ${RAFTBUS_BIN:-}$up_machine ]] || has_machine; then return 0; fi
    require_build_platform || exit 1
    # shellcheck source=launch/packages.sh
    source "$top/launch/packages.sh"
    install_missing "$top/cmake/packages.txt" || exit 1
    # shellcheck source=launch/build.sh
    source "$top/launch/build.sh"
    will_create "$home/build.log"
    (
        exec 9>&- # A compiler cache's server would keep the lock.
        cd "$top" && build_program "$home/build.log"
    ) || fail "the build failed (above)" \
        "rm -rf $(quoted "$top/build")   # if the sources are not the cause"
}

# The rollback deletes data only if no node had any before. In an existing cluster, even a node's
# first start may have cast a vote or acknowledged a write.
announce_new_cluster() {
    local i
    for ((i = 1; i <= size; i++)); do
        is_empty "$home/n$i" || return 0
    done
    for ((i = 1; i <= size; i++)); do
        will_fill "$home/n$i"
        will_create "$home/n$i".{log,ran}
    done
}

# The first nodes, --secure, --as-etcd and the use of --machine are fixed when a cluster is created.
refuse_other_shape() {
    local why
    if $up_secure && ! is_secure; then
        why="this cluster was created without --secure"
    elif $up_as_etcd && ! is_as_etcd; then
        why="this cluster was created without --as-etcd"
    elif $up_etcd && is_as_etcd; then
        why="this cluster was created with --as-etcd"
    elif [[ -n $up_machine ]] && ! has_machine; then
        why="this cluster was created without --machine"
    elif ((${up_size:-$size} != size && ${up_size:-0} != ${#members[@]})); then
        why="this cluster was created with $size nodes; add and remove change its members"
    else
        return 0
    fi
    [[ -n $up_size ]] || up_arguments=("$size" "${up_arguments[@]}")
    take_given_variables
    fail "$why" "$(advice down) && $(advice wipe) && $(up_advice "${up_arguments[@]}")   # deletes the data"
}

read_up_arguments() {
    local word
    up_arguments=("$@")
    while (($#)); do
        word=$1
        shift
        case $word in
        --secure) up_secure=true ;;
        --etcd) up_etcd=true ;;
        --as-etcd) up_as_etcd=true ;;
        --defaults) up_defaults=true ;;
        --config | --config=*)
            [[ -z $up_config ]] || fail_usage "--config is given twice"
            if [[ $word == *=* ]]; then
                up_config=${word#*=}
            elif [[ ${1:---} != --* ]]; then
                up_config=$1
                shift
            fi
            [[ -n $up_config ]] || fail_usage "--config needs a file: up --config launch/config.ini"
            ;;
        --machine | --machine=*)
            [[ -z $up_machine ]] || fail_usage "--machine is given twice"
            if [[ $word == *=* ]]; then
                up_machine=${word#*=}
            elif [[ ${1:---} != --* ]]; then
                up_machine=$1
                shift
            fi
            [[ -n $up_machine ]] || fail_usage "--machine needs a program: up --machine build/bank"
            ;;
        --*) fail_usage "up does not accept '$word': put node options in --config FILE or RAFTBUS_NODE_OPTIONS" ;;
        *)
            [[ -z $up_size ]] || fail_usage "up does not accept '$word'"
            [[ $word =~ ^[1-9]$ ]] || fail_usage "up takes a number of nodes from 1 to $nodes_max, not '$word'"
            up_size=$word
            ;;
        esac
    done
    if $up_as_etcd && { $up_secure || $up_etcd || [[ -n $up_machine ]]; }; then
        fail_usage "--as-etcd cannot be combined with --secure or --etcd, nor with --machine"
    fi
}

cmd_up() {
    read_up_arguments "$@"
    refuse_nodes_without_cluster
    [[ -z $up_machine ]] || choose_machine "$up_machine"
    build
    need_program
    if ((size)); then
        refresh_members
        refuse_other_shape
    else
        size=${up_size:-3}
        load_members
    fi
    bring_up
}

# Starts the members that are down. The leader may then report other members than the launcher knew.
bring_up() {
    local i stopped=() joined=()
    choose_options "$up_config" "$up_defaults"
    announce_new_cluster
    if $up_secure; then make_keys && use_keys; fi
    if $up_etcd; then enable_etcd; fi
    if $up_as_etcd; then mark_as_etcd; fi
    for i in "${members[@]}"; do
        ! has_joined "$i" || joined+=("$i")
    done
    check_options "${joined[0]}"
    allow_for_promises # before the nodes start and store the promise of their new options
    check_cluster_options
    note_ignored_settings
    if $up_restarts; then stop_nodes "${!node_pids[@]}"; fi
    mapfile -t stopped < <(stopped_among "${joined[@]}")
    prepare_nodes "${stopped[@]}"
    save_options
    save_cluster
    start_nodes "${stopped[@]}"
    for i in "${joined[@]}"; do
        is_paused "$i" || wait_answering "$i"
    done
    explain_wait $((${#stopped[@]} == ${#joined[@]}))
    need_leader_among "${joined[@]}"
    follow_leaders_members
    configure_for_etcd "$leader"
    [[ -z $up_machine ]] || keep_machine
    keep_changes
    start_added_members
    refuse_missing_members
    greet | show_screen
}

# stopped_among I...: prints those of the nodes that are down, one per line.
stopped_among() {
    local i
    for i; do
        runs "$i" || echo "$i"
    done
}

# prepare_nodes I...: fails unless all of these nodes can have their ports and paths.
prepare_nodes() {
    local i
    for i; do
        refuse_taken_ports "$i"
    done
    choose_paths "$(up_advice "${up_arguments[@]}")" "$@"
    prepare_paths "$@"
}

start_nodes() {
    local i
    for i; do
        spawn "$i"
    done
}

# need_leader_among I...: waits for a leader, and explains a failure with the log of one of the nodes.
need_leader_among() {
    local i
    wait_leader "$@" && return 0
    for i; do
        runs "$i" || fail_with_log "$i" "node $i exited immediately after starting"
    done
    [[ -z $(paused_members) ]] || fail_without_leader "no leader within $leader_seconds s"
    fail_with_log "$1" "no leader within $leader_seconds s"
}

follow_leaders_members() {
    local i
    read_members || fail "node $leader did not report the cluster's members" \
        "$(up_advice "${up_arguments[@]}")   # tries again"
    for i in "${!node_pids[@]}"; do
        if was_removed "$i" && runs "$i"; then
            stop_nodes "$i"
            note "node $i was removed from the cluster, and is stopped now"
        fi
    done
}

# Starts the members that still have to join. The cluster stays up if one of them fails.
start_added_members() {
    local i
    for i in $(stopped_among "${members[@]}"); do
        make_node_key "$i"
        prepare_nodes "$i"
        spawn "$i"
        keep_changes
        wait_answering "$i"
    done
}

refuse_missing_members() {
    local missing
    ((${#unmanaged_members[@]})) || return 0
    missing=$(node_table 2>/dev/null | awk -v ids=" ${unmanaged_members[*]} " \
        '$2 == "unreachable" && index(ids, " " $1 " ") { print $1; exit }')
    [[ -n $missing ]] || return 0
    fail "node $leader leads, but the member n$missing is down, and the launcher does not have its data" \
        "start that node yourself, or remove it:" \
        "$(quoted "$bin" members remove "$missing" -e "$(endpoints)")"
}

paused_members() {
    local i
    for i in "${members[@]}"; do
        ! is_paused "$i" || echo "$i"
    done
}

# Prints the state of a cluster that has a leader, as a sentence without its period.
readiness() {
    local paused
    mapfile -t paused < <(paused_members)
    if ((${#paused[@]})); then
        echo "The cluster is running without $(node_names "${paused[@]}") (paused)"
    else
        echo "The cluster is ready"
    fi
}

greet() {
    local i scheme=http shown=${bin#"$PWD"/}
    [[ $shown == */* ]] || shown=./$shown
    shown=$(quoted "$shown")
    ! $on_terminal || echo "$(readiness). Node $leader is the leader."
    if is_as_etcd; then
        greet_as_etcd "$shown"
        return
    fi
    for i in "${members[@]}"; do
        printf 'n%d  clients 127.0.0.1:%d  peers 127.0.0.1:%d  trace 127.0.0.1:%d%s\n' "$i" \
            "$(client_port "$i")" "$(peer_port "$i")" "$(trace_port "$i")" \
            "$( ((i == leader)) && echo '  leads')"
    done
    describe_unmanaged_members
    optional 9 ''
    describe_options
    describe_paths
    describe_failover
    [[ -z $(configured http-cert) ]] || scheme=https
    optional 3 "Web UI, /metrics and /readyz: $scheme://127.0.0.1:$(http_port "${members[0]}")/"
    if is_secure; then
        optional 9 ''
        optional 2 "All ports are encrypted. The command line uses $RAFTBUS_KEY."
        if [[ $scheme == https ]]; then
            optional 6 "To log in to the web UI, choose that key file."
        else
            optional 6 "That web UI shows no data. To open one that does:" "  $(advice page)"
        fi
    fi
    optional 9 ''
    if $on_terminal; then echo "Try:"; else echo "$(readiness). Try:"; fi
    suggest_client_commands "$shown"
    suggest_launcher_commands
    greet_etcd
}

# suggest_client_commands PROGRAM
suggest_client_commands() {
    local addresses
    addresses=$(endpoints)
    if [[ $addresses != 127.0.0.1:7238,127.0.0.1:7248,127.0.0.1:7258 ]]; then
        ! $on_terminal || addresses=${addresses//,127.0.0.1:/,}
        echo "  export RAFTBUS_ENDPOINTS=$addresses"
    fi
    ! has_machine || printf '  %s\n' "$1 apply COMMAND" "$1 query QUESTION"
    echo "  $1 set greeting hello"
    optional 3 "  $1 get greeting"
    optional 4 "  $1 no-op"
    optional 6 "  $1 status"
    optional 4 "  $1 log      # the Raft log" "  $1 trace    # the actors' messages, until Ctrl-C"
    optional 7 "  $1 top      # the load on the cluster, until Ctrl-C"
    optional 4 "  $1 menu     # a numbered menu"
    optional 7 "  $1 shell    # a prompt for all commands"
}

suggest_launcher_commands() {
    optional 5 "  $(advice kill "$leader")    # the leader; then try set and get again"
    optional 8 "  $(advice start "$leader")"
    optional 4 "  $(advice down)"
}
