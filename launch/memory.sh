# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# memory: divides the default memory budget of one node among all nodes of the launcher. Sourced by
# cluster.sh, whose variables and functions it uses.
#
# Owns: a node's share. The total follows MemoryBudget::default_bytes in node/config/memory_budget.cpp.

# Prints the memory limits of this process's control group and its ancestors, in bytes or as "max".
control_group_limits() {
    local controllers group
    while IFS=: read -r _ controllers group; do
        [[ -z $controllers || $controllers == memory ]] || continue
        group=${group%/}/
        while [[ $group == */* ]]; do
            group=${group%/*}
            cat "/sys/fs/cgroup/$controllers$group"/memory.{max,high,limit_in_bytes} || true
        done
    done </proc/self/cgroup
} 2>/dev/null

# Prints the budget of one node in MiB.
memory_share() {
    local machine total limit share
    machine=$(awk '$1 == "MemTotal:" { print int($2 / 1024) }' /proc/meminfo)
    total=$((machine > 2048 ? machine / 2 : 1024))
    for limit in $((machine << 20)) $(control_group_limits); do
        if [[ $limit != max ]] && ((limit >> 20 < total)); then total=$((limit >> 20)); fi
    done
    share=$((total / ${#members[@]}))
    limit=$(ulimit -d) # This limit applies to each process separately.
    if [[ $limit != unlimited ]] && ((limit >> 10 < share)); then share=$((limit >> 10)); fi
    echo $((share > 256 ? share : 256))
}

# Prepares a subshell for running a node. The user's own budget takes precedence. Needs check_options.
apply_memory_share() {
    [[ -z $(configured memory) ]] || return 0
    RAFTBUS_MEMORY=$(memory_share)MiB
    export RAFTBUS_MEMORY
}
