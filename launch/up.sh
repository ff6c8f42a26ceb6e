# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# up: the command `up` of cluster.sh, whose variables and functions it uses.
#
# Owns: the order of its steps, and the greeting. Must not know: a node's command line.

up_arguments=() # as typed, for advice that repeats the command
up_size=''      # empty if not given, as are the next two
up_config='' up_machine=''
up_secure=false up_etcd=false up_as_etcd=false up_defaults=false

build() {
    if [[ -n ${RAFTBUS_BIN:-}$up_machine ]] || has_machine; then return 0; fi
    # shellcheck source=launch/packages.sh
    source "$top/launch/packages.sh"
    install_missing "$top/cmake/packages.txt" || exit 1
    # shellcheck source=launch/jobs.sh
    source "$top/launch/jobs.sh"
    [[ -x $bin ]] || echo "building build/raftbus; this takes a few minutes the first time" >&2
    will_create "$home/build.log"
    (
        exec 9>&- # A compiler cache's server would keep the lock.
        cd "$top" || exit 1
        cmake -S . -B build -G Ninja >"$home/build.log" 2>&1 || {
            tail -n 30 "$home/build.log" >&2
            exit 1
        }
        cmake --build build --target raftbus -j "$(build_jobs)" >&2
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

# The number of nodes, --secure, --as-etcd and the use of --machine are fixed when a cluster is created.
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
    elif ((${up_size:-$size} != size)); then
        why="this cluster was created with $size nodes"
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
            [[ -n $up_config ]] || fail_usage "--config needs a file: up --config config.ini"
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
    local i lead stopped=()
    read_up_arguments "$@"
    refuse_nodes_without_cluster
    [[ -z $up_machine ]] || choose_machine "$up_machine"
    build
    need_program
    if ((size)); then refuse_other_shape; else size=${up_size:-3}; fi
    choose_options "$up_config" "$up_defaults"
    announce_new_cluster
    if $up_secure; then make_keys && use_keys; fi
    if $up_etcd; then enable_etcd; fi
    if $up_as_etcd; then mark_as_etcd; fi
    check_options 1
    allow_for_promises # before the nodes start and store the promise of their new options
    check_cluster_options
    note_ignored_settings
    for ((i = 1; i <= size; i++)); do
        runs "$i" || stopped+=("$i")
    done
    for i in "${stopped[@]}"; do
        refuse_taken_ports "$i"
    done
    choose_paths "$(up_advice "${up_arguments[@]}")" "${stopped[@]}"
    prepare_paths "${stopped[@]}"
    save_options
    save_cluster
    for i in "${stopped[@]}"; do
        spawn "$i"
    done
    for ((i = 1; i <= size; i++)); do
        is_paused "$i" || wait_answering "$i"
    done
    explain_wait $((${#started_nodes[@]} == size))
    if ! lead=$(wait_leader); then
        for ((i = 1; i <= size; i++)); do
            runs "$i" || fail_with_log "$i" "node $i exited immediately after starting"
        done
        is_paused_any && fail_without_leader "no leader within $leader_seconds s"
        fail_with_log 1 "no leader within $leader_seconds s"
    fi
    configure_for_etcd "$lead"
    [[ -z $up_machine ]] || keep_machine
    keep_changes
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
    [[ $shown == */* ]] || shown=./$shown
    shown=$(quoted "$shown")
    if is_as_etcd; then
        greet_as_etcd "$1" "$shown"
        return
    fi
    for ((i = 1; i <= size; i++)); do
        printf 'n%d  clients 127.0.0.1:%d  peers 127.0.0.1:%d  trace 127.0.0.1:%d%s\n' "$i" \
            "$(client_port "$i")" "$(peer_port "$i")" "$(trace_port "$i")" \
            "$( ((i == $1)) && echo '  leads')"
    done
    echo
    describe_options
    describe_paths
    describe_failover
    printf 'Web UI, /metrics and /readyz: http://127.0.0.1:%d/\n' "$(http_port 1)"
    is_secure && printf '\nAll ports are encrypted. The command line uses %s.\n' "$RAFTBUS_KEY"
    is_secure && printf 'That web UI shows no data. To open one that does:\n  %s\n' "$(advice page)"
    printf '\nThe cluster is ready. Try:\n'
    [[ $(endpoints) == 127.0.0.1:7238,127.0.0.1:7248,127.0.0.1:7258 ]] ||
        printf '  export RAFTBUS_ENDPOINTS=%s\n' "$(endpoints)"
    ! has_machine || printf '  %s\n' "$shown apply COMMAND" "$shown query QUESTION"
    printf '  %s\n' "$shown "{'set greeting hello','get greeting',no-op,status} \
        "$shown log      # the Raft log" \
        "$shown trace    # the actors' messages, until Ctrl-C" \
        "$shown top      # the load on the cluster, until Ctrl-C" \
        "$shown menu     # a numbered menu" \
        "$shown shell    # a prompt for all commands" \
        "$(advice kill "$1")    # the leader; then try set and get again" \
        "$(advice start "$1")" "$(advice down)"
    greet_etcd
}
