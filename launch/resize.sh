# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# resize: the commands `add` and `remove` of cluster.sh, whose variables and functions it uses.
#
# Owns: the order of their steps. Must not know: how the members are recorded.

# Prints the ID after the highest one that the cluster is known to have used.
next_node_id() {
    local i highest=0
    for ((i = 1; i <= nodes_max; i++)); do
        if is_known "$i" || [[ " ${unmanaged_members[*]} " == *" $i "* ]]; then highest=$i; fi
    done
    echo $((highest + 1))
}

# cmd_add [NODE]
cmd_add() {
    local i=''
    (($# == 0)) || i=$(node_id "$1") ||
        fail_usage "add takes the ID of a new node, from 1 to $nodes_max, not '$1'"
    need_cluster
    ! is_as_etcd || fail "the launcher cannot add a node to a cluster that was created with --as-etcd" \
        "use etcdctl member add, and start the new member with raftbus etcd"
    need_members_from_leader
    i=${i:-$(next_node_id)}
    ((i <= nodes_max)) || fail "the launcher has ports for the IDs up to $nodes_max, and node $nodes_max was used" \
        "give add an ID that the cluster has never used, or create a new cluster"
    need_member "$i"
    [[ " ${unmanaged_members[*]} " != *" $i "* ]] ||
        fail "node $i is already a member, but the launcher does not have its data" "$(advice add)   # takes the next ID"
    is_member "$i" || members+=("$i")
    if ! runs "$i"; then
        check_start "$i"
        check_cluster_options
        start_node "$i"
    fi
    change_members promote "$i"
    load_members
    say "node $i is a voter; the members are $(node_names "${members[@]}" "${unmanaged_members[@]}")"
}

cmd_remove() {
    if ! was_removed "$1"; then
        need_members_from_leader
        change_members remove "$1"
        : >"$home/n$1.removed"
        load_members
    fi
    stop_nodes "$1"
    say "node $1 is removed; the members are $(node_names "${members[@]}" "${unmanaged_members[@]}")"
    advise_new_endpoints
}

# Clients that know only the first three nodes survive a failure while two of those are members.
advise_new_endpoints() {
    ((${members[1]:-${members[0]:-0}} > 3)) || return 0
    say "Give clients the new addresses:" "  export RAFTBUS_ENDPOINTS=$(quoted "$(endpoints)")"
}

need_members_from_leader() {
    need_leader
    read_members || fail "node $leader did not report the cluster's members" "repeat this command"
}

# change_members SUBCOMMAND I: waits until the change is complete.
change_members() {
    local said
    said=$(ask members "$@" -e "$(endpoints "$leader" "${members[@]}")" -t "${leader_seconds}s" 2>&1) ||
        fail "could not $1 node $2" "$said"
}
