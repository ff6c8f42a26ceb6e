# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# nodes: starts a node, and asks the nodes whether they serve. Sourced by cluster.sh, whose
# variables and functions it uses.
#
# Owns: a node's command line. Must not know: which command of the launcher runs.

need_program() {
    [[ ! -f $bin || ! -x $bin ]] || return 0
    if has_machine && [[ -z ${RAFTBUS_BIN:-} ]]; then
        fail "there is no program at $bin" "build it again, or name another with up --machine PROGRAM"
    fi
    [[ -n ${RAFTBUS_BIN:-} ]] || fail "there is no program at $bin" "$(up_advice)   # builds it"
    fail "RAFTBUS_BIN is not the path of a program: $bin" \
        "RAFTBUS_BIN= $(RAFTBUS_BIN='' up_advice "${up_arguments[@]}")   # builds and uses build/raftbus"
}

# exec_node I [ARGUMENT...]: replaces the calling subshell by `raftbus node` with node I's options.
# The node outlives this script, so it gets its own session, and inherits no open files, in
# particular not the lock (9).
exec_node() {
    local i=$1 options=() paths=() cluster=()
    apply_options
    ! is_as_etcd || export_timeouts_of_etcd
    (($# > 1)) || apply_memory_share
    add_path_options "$i"
    [[ ! -e $home/n$i.ran ]] || options+=(--expect-existing)
    ! is_secure || options+=(--keys "$home/keys/n$i.key")
    add_etcd_options "$i"
    add_cluster_options "$i"
    close_inherited_files
    # Only `raftbus node` has --print-config, which checks the variables of both commands.
    if is_as_etcd && (($# == 1)); then exec_as_etcd "$i"; fi
    exec setsid "$bin" node --id "$i" --data "$home/n$i" "${cluster[@]}" \
        --client "tcp://127.0.0.1:$(client_port "$i")" --http "127.0.0.1:$(http_port "$i")" \
        --trace "tcp://127.0.0.1:$(trace_port "$i")" "${paths[@]}" --allow-faults \
        "${@:2}" "${options[@]}"
}

# Prepares a subshell for running a node, which gets its share of the default memory budget of one
# node. The user's own budget takes precedence. Needs check_options.
apply_memory_share() {
    local share least=256
    [[ -z $(configured memory) ]] || return 0
    share=$(($(in_effect memory) / ${#members[@]}))
    export RAFTBUS_MEMORY=$((share > least ? share : least))MiB
}

# add_cluster_options I: appends to the caller's array `cluster`. A node that was added joins through
# the leader in its first start, and ignores --join afterwards.
add_cluster_options() {
    if (($1 <= size)); then
        cluster+=(--peers "$(peers)")
    else
        cluster+=(--peer "tcp://127.0.0.1:$(peer_port "$1")"
            --join "tcp://127.0.0.1:$(client_port "${leader:-${members[0]}}")")
    fi
}

# check_start I: lets the caller's variables override the remembered options, and checks the result.
start_has_own_options=false
check_start() {
    need_program
    if override_options; then start_has_own_options=true; fi
    if ! has_joined "$1"; then
        need_leader
        make_node_key "$1"
    fi
    check_options "$1"
}

# start_node I: starts a node that is down, and reports the result. Needs check_start.
start_node() {
    refuse_taken_ports "$1"
    choose_paths "$(assignments "${given_variables[@]}")$(advice start "$1")" "$1"
    prepare_paths "$1"
    spawn "$1"
    keep_changes # A node that is slow to answer may be recovering a large log.
    wait_answering "$1"
    say "node $1 is running: clients 127.0.0.1:$(client_port "$1")"
    describe_paths "$1" | show_screen
    ! $start_has_own_options || note "only this start of node $1 uses ${given_variables[*]}"
    note_options_overridden_for_etcd
    describe_config_change | show_screen >&2
}

# Starts node I, which must not be running.
spawn() {
    local i=$1
    # Clients look for the key under their first endpoint, even after node 1 was removed.
    if is_secure; then link_key "$i" && { ! was_removed 1 || link_key 1; }; fi
    make_directory "$home/n$i"
    will_start "$i"
    exec_node "$i" </dev/null >>"$home/n$i.log" 2>&1 &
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

# ask ARGUMENT...: runs a client command without the user's client settings. The output is
# text, unless the caller sets ask_format.
ask_format=text
ask() {
    XDG_CONFIG_HOME=/nonexistent RAFTBUS_WAIT_READY='' \
        "$bin" "$@" --key-file "$RAFTBUS_KEY" -o "$ask_format" --color never
}

# An existing cluster cannot move to other ports, because its Raft log contains the addresses.
refuse_taken_ports() {
    local taken first next="stop that program, and repeat this command"
    taken=$(taken_port "$1") || return 0
    if [[ ! -s $home/cluster ]] && first=$(free_first_port); then
        next="$(port=$first RAFTBUS_PORT=$first up_advice "${up_arguments[@]}")   # uses other ports"
    fi
    fail "port $taken, which node $1 needs, is taken by another program" \
        "ss -ltnp 'sport = :$taken'   # shows the program" "$next"
}

# tail_logs I ARGUMENT...: runs tail on node I's log. With the option log-file, the launcher's file
# receives only what the node writes before it opens its own file.
tail_logs() {
    local own files=()
    own=$(used_path "$1" log-file)
    [[ -f $own && ! -s $home/n$1.log ]] || files+=("$home/n$1.log")
    [[ ! -f $own ]] || files+=("$own")
    tail "${@:2}" -- "${files[@]}"
}

# fail_with_log I WHY: shows the end of node I's log, and fails.
fail_with_log() {
    local i others='' next=()
    # After a fatal error, the node logs its recent messages, which would hide the cause.
    tail_logs "$1" -n 300 | grep -avE 'actor=bus msg="recent: |"msg": ?"recent: ' | tail -n 15 >&2 || true
    if [[ " ${created_paths[*]} " != *" $home/n$1.log "* ]]; then
        next+=("$(advice logs "$1")   # shows more")
        for i in "${started_nodes[@]}"; do
            ((i == $1)) || ! runs "$i" || others+="${others:+ && }$(advice start "$i")"
        done
        [[ -z $others ]] || next+=("$others   # runs the cluster without node $1")
    fi
    fail "$2" "the lines above are the end of its log" "${next[@]}"
}

# fail_without_leader WHY: advises whatever the missing nodes need.
fail_without_leader() {
    local i steps='' any_down=false
    for i in "${members[@]}"; do
        runs "$i" || any_down=true
        ! is_paused "$i" || steps+="${steps:+ && }$(advice resume "$i")"
    done
    if $any_down || ((${#started_nodes[@]})); then steps+="${steps:+ && }$(advice up)"; fi
    [[ -z $steps ]] || fail "$1: a quorum of the ${#members[@]} nodes must be running" "$steps"
    fail "$1, although all nodes are running" "$(advice up)   # waits for an election" \
        "$(advice heal)   # restores links that were cut"
}

answers() {
    local code=0
    ask status -e "$(endpoints "$1")" -t 1s >/dev/null 2>&1 || code=$?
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
# program has that node's port. A caller that shows the diagnosis sets a longer table_timeout.
table_timeout=1s
node_table() {
    local i own=() foreign=' '
    for i in "${members[@]}"; do
        if holds_port "$i"; then
            own+=("$i")
        elif is_taken "$(client_port "$i")"; then
            foreign+="$i "
        fi
    done
    ((${#own[@]})) || return 1
    { ask status -e "$(endpoints "${own[@]}")" -t "$table_timeout" || true; } |
        awk -v foreign="$foreign" '!index(foreign, " " $1 " ")'
}

# Reads that table, and prints the leader's ID. If two nodes claim to lead, the higher term counts.
leader_in_table() {
    awk '$2 == "leader" && $3 >= term { term = $3; node = $1 } END { if (node) print node; exit !node }'
}

leader='' # the ID of the leader that this command has found last

# Looks once, and sets `leader`. A leader that has lost its quorum keeps its role for an election
# timeout, so a quorum must confirm the claim.
find_leader() {
    local claimed
    claimed=$(node_table 2>/dev/null | leader_in_table) || return 1
    ask heartbeat -e "$(endpoints "$claimed")" -t 1s >/dev/null 2>&1 || return 1
    leader=$claimed
}

# wait_leader I...: sets `leader`. Fails if there is no leader in time, or one of these nodes has ended.
wait_leader() {
    local deadline=$((SECONDS + leader_seconds)) i
    until find_leader; do
        for i; do
            runs "$i" || return 1
        done
        ((SECONDS < deadline)) || return 1
        if ((election_ms > 3000 || promise_ms > 3000)); then sleep 0.5; else sleep 0.1; fi
    done
}

# Sets `leader`, or ends the script. Waits for an election only if enough nodes run to hold one.
need_leader() {
    local i awake=()
    [[ -z $leader ]] || return 0
    any_runs || fail "no node is running" "$(advice up)"
    need_program
    find_leader && return 0
    for i in "${members[@]}"; do
        if runs "$i" && ! is_paused "$i"; then awake+=("$i"); fi
    done
    ((2 * ${#awake[@]} > ${#members[@]})) || fail_without_leader "there is no leader"
    note "waiting for a leader"
    wait_leader "${awake[@]}" || fail_without_leader "no leader within $leader_seconds s"
}
