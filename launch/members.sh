# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# members: which nodes belong to the cluster. Sourced by cluster.sh, whose variables and functions it
# uses.
#
# Owns: $home/nI.removed, which marks a former member, and $home/nI.ports, which holds the client
# port and the peer port of a node that was added without the launcher. Must not know: how a node
# starts.
#
# The files in $home describe the members while the cluster is down. A leader's list overrides them.
# A node with an ID up to `size` has formed the cluster; any other has joined it.

members=()           # the IDs of the members that the launcher runs, in ascending order
unmanaged_members=() # the IDs of the other members; known only after read_members

# has_data I: true if the node's data belongs in $home, even if the data was lost.
has_data() { (($1 <= size)) || [[ -f $home/n$1/identity || -e $home/n$1.ran ]]; }

# is_known I: true for a member that the launcher runs, and for a former one.
is_known() { has_data "$1" || [[ -e $home/n$1.ports ]]; }

was_removed() { [[ -e $home/n$1.removed ]]; }

is_member() { [[ " ${members[*]} " == *" $1 "* ]]; }

# has_joined I: true if the node can start without a leader.
has_joined() {
    (($1 <= size)) || [[ -e $home/n$1.ran ]] ||
        { [[ -f $home/n$1/identity ]] && ! grep -qx joining=yes "$home/n$1/identity"; }
}

need_member() {
    ! was_removed "$1" ||
        fail "node $1 was removed from the cluster, which never reuses an ID" "$(advice add)   # adds a new node"
}

load_members() {
    local i
    members=()
    ((size)) || return 0
    for ((i = 1; i <= nodes_max; i++)); do
        is_known "$i" || continue
        [[ ! -s $home/n$i.ports ]] || read -r "client_ports[i]" "peer_ports[i]" <"$home/n$i.ports"
        was_removed "$i" || members+=("$i")
    done
}

# Updates the members if the cluster has a leader now. The user may have changed them with
# `raftbus members`, or with `raftbus node --join`.
refresh_members() {
    [[ -x $bin ]] && any_runs || return 0
    if members_may_have_changed && { [[ -n $leader ]] || find_leader; }; then read_members || true; fi
    leader=''
}

# A quick check that is false in the usual case: the nodes report exactly the known members, none of
# them reports its removal, and the launcher has the data of all of them.
members_may_have_changed() {
    local table id reported=()
    table=$(ask status -e "$(endpoints)" -t 1s 2>/dev/null) || return 1
    while read -r id _; do
        [[ $id =~ ^[0-9]+$ ]] || continue
        has_data "$id" || return 0
        reported+=("$id")
    done <<<"$table"
    [[ ${reported[*]} != "${members[*]}" || $table == *removed* ]]
}

# Updates the members from the list of `leader`, or fails if that node does not answer.
read_members() {
    local list id peer client listed=' '
    list=$(ask members -e "$(endpoints "$leader")" 2>/dev/null) || return 1
    unmanaged_members=()
    while read -r id _ peer client _; do
        [[ $id =~ ^[0-9]+$ ]] || continue
        listed+="$id "
        has_data "$id" || adopt_member "$id" "$peer" "$client" || unmanaged_members+=("$id")
    done <<<"$list"
    [[ $listed != ' ' ]] || return 1
    for ((id = 1; id <= nodes_max; id++)); do
        if [[ $listed == *" $id "* ]]; then
            rm -f "$home/n$id.removed"
        elif is_known "$id" && { has_joined "$id" || [[ -e $home/n$id.ports ]]; }; then
            : >"$home/n$id.removed"
        fi
    done
    load_members
}

# adopt_member I PEER CLIENT: takes over a member that was added without the launcher. That needs
# loopback addresses, and either the node's data directory or a node that has never run.
adopt_member() {
    local ports='^tcp://127\.0\.0\.1:([0-9]+) tcp://127\.0\.0\.1:([0-9]+)$' directory
    rm -f "$home/n$1.ports"
    (($1 <= nodes_max)) && ! is_as_etcd && [[ "$3 $2" =~ $ports ]] || return 1
    ports="${BASH_REMATCH[1]} ${BASH_REMATCH[2]}"
    if directory=$(data_directory_of "$1"); then
        ! is_secure || [[ -e $home/keys/n$1.key ]] || return 1
        rmdir "$home/n$1" 2>/dev/null || true
        ln -sT -- "$directory" "$home/n$1" || return 1
        find_nodes
    elif has_ever_run "$1"; then
        return 1
    fi
    echo "$ports" >"$home/n$1.ports"
}

# has_ever_run I: true unless the leader reports that it has never heard from the member.
has_ever_run() {
    local member
    member=$(ask_format=json ask status -e "$(endpoints "$leader")" -t 1s 2>/dev/null | tr '{' '\n' |
        grep "^\"node\":$1,.*\"kind\":") || return 0
    [[ $member == *'"bound":true'* ]]
}

# data_directory_of I: prints the directory with the data of this cluster's node I. The candidates
# are the directories of all running nodes, and nI in the working directory.
data_directory_of() {
    local cluster pid data candidates=()
    cluster=$(grep '^cluster=' "$home/n$leader/identity") || return 1
    for pid in $(node_processes); do
        data=$(data_argument "$pid") || continue
        [[ $data == /* ]] || data=/proc/$pid/cwd/$data
        # Two clusters with the same ports have the same name, but cannot run at the same time.
        [[ ! /proc/$pid/ns/net -ef /proc/self/ns/net ]] || candidates+=("$data")
    done
    for data in "${candidates[@]}" "$PWD/n$1"; do
        if grep -qsxF "$cluster" "$data/identity" && grep -qsx "node=$1" "$data/identity"; then
            realpath -- "$data"
            return
        fi
    done
    return 1
}

describe_unmanaged_members() {
    ((${#unmanaged_members[@]} == 0)) ||
        echo "The launcher neither starts nor stops these members: $(node_names "${unmanaged_members[@]}")"
}
