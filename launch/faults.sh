# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# faults: the commands cut, slow-disk and heal of cluster.sh, whose variables and functions it uses.
#
# Owns: their arguments. Must not know: how a fault is injected. `raftbus debug inject` does that,
# and the nodes keep the record.

# inject FAULT: prints the faults that are in force afterwards.
inject() {
    local i code=0
    any_runs || fail "no node is running" "$(advice up)"
    need_program
    for i in "${members[@]}"; do
        ! is_paused "$i" || fail "node $i is paused, so its faults cannot be read or set" "$(advice resume "$i")"
    done
    ask debug inject "$1" -e "$(endpoints)" -t "${leader_seconds}s" || code=$?
    ((code == 0)) || exit $((code == 2 ? 2 : 1))
}

cmd_cut() {
    local groups="$*" word words node
    read -r -a words <<<"${groups//[|,]/ }"
    ((${#words[@]})) || fail_usage "cut needs a node, or groups of nodes: cut 1, or cut '1|2,3'"
    for word in "${words[@]}"; do
        choose_node cut "$word"
        [[ $word != leader ]] || groups=${groups/leader/$node}
    done
    inject "cut ${groups,,}"
}

cmd_slow_disk() {
    local node
    choose_node slow-disk "$@"
    runs "$node" || fail "node $node is not running" "$(advice start "$node")"
    inject "slow-disk $node${2:+ $2}"
}

# The links come first, because a node that has not joined yet needs a leader in order to start.
cmd_heal() {
    local i
    need_cluster
    for i in "${members[@]}"; do
        ! is_paused "$i" || cmd_resume "$i"
    done
    inject heal
    refresh_members
    for i in "${members[@]}"; do
        runs "$i" || cmd_start "$i"
    done
}
