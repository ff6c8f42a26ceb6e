# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# status: the command `status` of cluster.sh, whose variables and functions it uses.
#
# Owns: its two layouts. A terminal gets the leader first and one row per node. A pipe gets the whole
# table of `raftbus status`, and the leader last.

cmd_status() {
    # shellcheck disable=SC2034 # node_table reads it.
    local table='' table_timeout=2s
    need_cluster
    if any_runs; then
        need_program
        if $on_terminal; then table=$(node_table 2>/dev/null) || true; else table=$(node_table) || true; fi
        if leader=$(leader_in_table <<<"$table"); then read_members || true; fi
    fi
    if $on_terminal; then
        [[ -n $leader ]] || rows_used=$((rows_used + failure_rows))
        status_for_terminal "$table" "$leader" | show_screen
    else
        status_for_pipe "$table" "$leader" | show_screen
    fi
    any_runs || fail "no node is running" "$(advice up)"
    [[ -n $leader ]] || fail_without_leader "there is no leader"
}

readonly failure_rows=6 # for the message and the advice that follow the report without a leader

# node_state I: prints running, paused or down.
node_state() {
    if ! runs "$1"; then echo down; elif is_paused "$1"; then echo paused; else echo running; fi
}

describe_other_nodes() {
    local i
    describe_unmanaged_members
    for i in "${!node_pids[@]}"; do
        if was_removed "$i" && runs "$i"; then echo "n$i  removed, but still running until down or up"; fi
    done
}

# status_for_pipe TABLE LEADER
status_for_pipe() {
    local i
    for i in "${members[@]}"; do
        case $(node_state "$i") in
        down) printf 'n%d  down     %s\n' "$i" "$(advice start "$i")" ;;
        paused) printf 'n%d  paused   pid %d   %s\n' "$i" "$(running_pid "$i")" "$(advice resume "$i")" ;;
        running) printf 'n%d  running  pid %d   127.0.0.1:%d\n' "$i" "$(running_pid "$i")" "$(client_port "$i")" ;;
        esac
    done
    describe_other_nodes
    describe_options
    describe_paths
    [[ -z $1 ]] || echo "$1"
    [[ -z $2 ]] || echo "node $2 leads"
}

# status_for_terminal TABLE LEADER
status_for_terminal() {
    local i state role term commit trouble running=0 rows=() troubles=() steps=()
    for i in "${members[@]}"; do
        state=$(node_state "$i")
        read -r _ role term _ _ _ commit _ _ _ _ trouble < <(awk -v id="$i" '$1 == id' <<<"$1") || true
        case $state in
        down) rows+=("n$i  down") steps+=("  $(advice start "$i")") ;;
        paused) rows+=("n$i  paused   pid $(running_pid "$i")") steps+=("  $(advice resume "$i")") ;;
        running)
            running=$((running + 1))
            rows+=("$(printf 'n%d  running  pid %-7d  127.0.0.1:%d  %-9s  term %s  commit %s' "$i" \
                "$(running_pid "$i")" "$(client_port "$i")" "${role:--}" "${term:--}" "${commit:--}")")
            [[ ${trouble:--} == - ]] || troubles+=("n$i: $trouble")
            ;;
        esac
    done
    if [[ -n $2 ]]; then printf 'node %d leads' "$2"; else printf 'there is no leader'; fi
    echo "; nodes running: $running of ${#members[@]}"
    printf '%s\n' "${rows[@]}"
    describe_other_nodes
    ((${#troubles[@]} == 0)) || optional 4 "${troubles[@]}"
    describe_options
    describe_paths
    [[ -z $2 ]] || ((${#steps[@]} == 0)) || optional 2 "To bring the other nodes back:" "${steps[@]}"
}
