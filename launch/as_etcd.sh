# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# as_etcd: a cluster whose nodes run `raftbus etcd`. Sourced by cluster.sh, whose variables and
# functions it uses.
#
# Owns: the file $home/as-etcd, which marks such a cluster, and the command line of its nodes. They
# serve etcd's clients on the client port, and raftbus's commands in their data directories.

is_as_etcd() { [[ -f $home/as-etcd ]]; }

mark_as_etcd() {
    will_create "$home/as-etcd"
    : >"$home/as-etcd"
}

# The launcher checks a member's options with `raftbus node`, which has other defaults than etcd.
# As in the launcher's other clusters, a long lease or heartbeat lengthens the election timeout.
export_timeouts_of_etcd() {
    local effective_config range
    export RAFTBUS_HEARTBEAT=${RAFTBUS_HEARTBEAT:-100ms}
    [[ -z ${RAFTBUS_ELECTION_TIMEOUT:-} ]] || return 0
    # shellcheck disable=SC2034 # in_effect reads it
    effective_config=$("$bin" node --print-config 2>/dev/null) || true
    range=$(in_effect election-timeout)
    [[ -n $range ]] && ((${range%-*} > 1000)) || range=1s-2s
    export RAFTBUS_ELECTION_TIMEOUT=$range
}

# exec_as_etcd I: the end of exec_node, whose arrays `options` and `paths` it uses. The command takes
# raftbus's options only as variables.
exec_as_etcd() {
    local i at name founders=()
    for ((at = 0; at < ${#paths[@]}; at += 2)); do
        name=${paths[at]#--}
        name=${name//-/_}
        export "RAFTBUS_${name^^}=${paths[at + 1]}"
    done
    [[ ! -e $home/n$1.ran ]] || export RAFTBUS_EXPECT_EXISTING=true
    export RAFTBUS_ALLOW_FAULTS=true
    unset "${!ETCD_@}"
    for ((i = 1; i <= size; i++)); do
        founders+=("n$i=http://127.0.0.1:$(peer_port "$i")")
    done
    exec setsid "$bin" etcd --name "n$1" --data-dir "$home/n$1" \
        --listen-client-urls "http://127.0.0.1:$(client_port "$1")" \
        --listen-peer-urls "http://127.0.0.1:$(peer_port "$1")" \
        --initial-advertise-peer-urls "http://127.0.0.1:$(peer_port "$1")" \
        --initial-cluster "$(IFS=, && echo "${founders[*]}")"
}

refuse_options_as_etcd() {
    is_as_etcd || return 0
    [[ -z $config_copy${node_variables[RAFTBUS_NODE_OPTIONS]:-} ]] ||
        fail "raftbus etcd takes neither --config nor RAFTBUS_NODE_OPTIONS" \
            "set each option as a variable, such as RAFTBUS_LEASE_DURATION=5s, and repeat this command"
}

# greet_as_etcd PROGRAM
greet_as_etcd() {
    local i urls=()
    for i in "${members[@]}"; do
        urls+=("http://127.0.0.1:$(client_port "$i")")
        printf 'n%d  clients %s  peers http://127.0.0.1:%d%s\n' "$i" "${urls[-1]}" "$(peer_port "$i")" \
            "$( ((i == leader)) && echo '  leads')"
    done
    optional 9 ''
    describe_options
    describe_paths
    describe_failover
    optional 9 ''
    if $on_terminal; then printf 'The cluster runs'; else printf '%s, and runs' "$(readiness)"; fi
    echo " raftbus etcd. With etcdctl (Debian: etcd-client), try:"
    printf '  %s\n' "export ETCDCTL_ENDPOINTS=$(IFS=, && echo "${urls[*]}")" "etcdctl put greeting hello"
    optional 6 "  etcdctl member list" "  curl ${urls[0]}/metrics"
    optional 7 "  export RAFTBUS_ENDPOINTS=$(quoted "$(endpoints)")" "  $1 status" "  $1 trace"
    optional 8 "  $(advice page)"
    suggest_launcher_commands
}
