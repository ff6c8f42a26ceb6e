#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# A failed command of launch/cluster.sh leaves nothing behind, and its advice works.
# shellcheck disable=SC2154,SC2016 # the helpers set `scratch`; other shells expand the quoted text

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

@test "each port of each node is checked before anything is started" {
    occupy $((RAFTBUS_PORT + 22))
    before_node_starts "touch '$scratch/started'"
    run -1 cluster up
    says "port $((RAFTBUS_PORT + 22)), which node 3 needs"
    [ ! -e started ]
    [ ! -e "$RAFTBUS_HOME" ]
}

@test "a failed first up leaves no node, file or directory" {
    before_node_starts '[ "$id" != 2 ] || { echo last words; exit 70; }'
    run -1 env RAFTBUS_HOME=new/deep/home XDG_CONFIG_HOME="$scratch/config" "$launcher" up --secure --etcd
    says "last words" "node 2 exited" "the lines above are the end of its log"
    no_process_runs
    [ "$(ls -A)" = wrapper ]
}

@test "an interrupted up leaves nothing either" {
    before_node_starts '[ "$id" != 2 ] || { kill $PPID; exit; }'
    run -143 cluster up
    no_process_runs
    [ ! -e "$RAFTBUS_HOME" ]
}

@test "a failed up stops only the nodes that it started, and keeps all data" {
    cluster up
    raftbus set kept yes
    cluster stop 2
    cluster stop 3
    local program=$RAFTBUS_BIN survivor
    survivor=$(pid_of 1)
    before_node_starts '[ "$id" != 3 ] || exit 70'
    run -1 cluster up
    [ "$(processes)" = "$survivor" ]
    cluster down
    rm "$RAFTBUS_HOME/cluster"
    run -1 cluster up --etcd
    [ ! -e "$RAFTBUS_HOME/etcd" ]
    RAFTBUS_BIN=$program cluster up
    run -0 raftbus get kept
    [ "$output" = yes ]
}

@test "the advice for a taken port starts the requested cluster at other ports" {
    occupy $((RAFTBUS_PORT + 4))
    run -1 cluster up 1 --etcd
    follow RAFTBUS_PORT=
    says "The cluster is ready" etcdctl
    [ "$(cat "$RAFTBUS_HOME/cluster")" = "1 $((RAFTBUS_PORT + 10))" ]
}

@test "an existing cluster is not advised to change its port" {
    cluster up 1
    cluster down
    occupy "$RAFTBUS_PORT"
    run -1 cluster up
    says "stop that program"
    [[ $output != *RAFTBUS_PORT=$((RAFTBUS_PORT + 10))* ]]
}

@test "advice works literally with spaces and quotes in the paths" {
    local checkout="$scratch/Ann's checkout"
    mkdir "$checkout"
    cp -r "$top/launch" "$checkout/"
    cluster() { RAFTBUS_HOME="$scratch/Ann's home" "$checkout/launch/cluster.sh" "$@"; }
    cluster up 1
    run -1 cluster up 2
    follow wipe
    says "n2  clients 127.0.0.1:$((RAFTBUS_PORT + 10))"
    cluster pause 2
    run -1 cluster start 2
    follow resume
    cluster kill 2
    run -1 cluster resume 2
    follow start
    run -1 cluster wipe
    follow down
    no_process_runs
}

@test "without a leader, status advises whatever the missing nodes need" {
    cluster up
    cluster pause 1
    cluster pause 2
    eventually eval '! cluster status'
    run -1 cluster status
    follow resume
    eventually cluster status
}
