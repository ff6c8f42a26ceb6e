#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh names nodes as users do, and follows the members of its cluster.
# shellcheck disable=SC2154 # the helpers set `top`, `scratch` and `launcher`

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

# only_running I...: true if exactly these nodes of the home have a process.
only_running() {
    local i running=()
    for i in 1 2 3 4 5; do
        ! grep -qszxFf <(echo "$RAFTBUS_HOME/n$i") /proc/[0-9]*/cmdline || running+=("$i")
    done
    [ "${running[*]}" = "$*" ]
}

address() { echo "tcp://127.0.0.1:$((RAFTBUS_PORT + $1))"; }

# join_by_hand DIRECTORY: starts node 2 without the launcher, on other ports than the launcher's.
join_by_hand() {
    "$RAFTBUS_BIN" node --id 2 --data "$1" --join "$(address 0)" --client "$(address 45)" \
        --peer "$(address 46)" --learner </dev/null &>"$scratch/by-hand.log" 3>&- &
    by_hand=$!
    disown
    eventually raftbus no-op -e "$(address 45)" -t 1s
}

@test "a node is named as 2, n2 or leader" {
    patient_cluster_up
    local victim pid
    victim=$(leader)
    run -0 cluster kill leader
    says "node $victim was killed"
    run -2 cluster start leader
    cluster start "n$victim"
    run -0 cluster logs leader
    says "node=$(leader)"
    victim=$(leader)
    run -0 cluster stop leader
    says "node $victim is stopped"
    cluster restart "N$victim"
    pid=$(pid_of "$victim")
    RAFTBUS_HEARTBEAT=soon run -1 cluster restart "$victim"
    [ "$(pid_of "$victim")" = "$pid" ]
    cluster restart "n$victim"
    [ "$(pid_of "$victim")" != "$pid" ]
    cluster down
    run -1 cluster kill leader
    says "no node is running"
}

@test "restart without a node applies new options and keeps the data" {
    run -1 cluster restart
    cluster up 1
    raftbus set kept yes
    echo 'key-bytes-max = 4' >config.ini
    run -1 cluster restart --config <(echo 'heartbeat = soon')
    only_running 1
    run -0 cluster restart --config config.ini
    says "The cluster is ready"
    [ "$(raftbus get kept)" = yes ]
    run -2 raftbus set longer yes
}

@test "an added node gets the remembered options, and up starts the present members" {
    echo 'key-bytes-max = 4' >config.ini
    RAFTBUS_NODE_OPTIONS='--log-level debug' cluster up 2 --config config.ini --secure
    run -0 cluster add
    says "node 3 is a voter"
    has_argument 3 debug
    run -2 raftbus set longer yes -e "$(address 20)"
    cluster add n3
    cluster remove n1
    cluster remove n1
    only_running 2 3
    run -1 cluster start 1
    says "was removed"
    run -1 cluster add 1
    cluster down
    run -0 cluster up
    says "n3  clients" "The cluster is ready"
    [[ $output != *"n1  clients"* ]]
    only_running 2 3
    cluster down
    cluster wipe
    [ ! -e "$RAFTBUS_HOME" ]
}

@test "up follows changes that were made with raftbus members, even after a crash of all nodes" {
    cluster up
    raftbus set colour red
    raftbus members remove 3
    raftbus members add 4 "$(address 31)" "$(address 30)"
    # shellcheck disable=SC2046 # one word per process
    kill -9 $(processes)
    eventually no_process_runs
    run -0 cluster up
    says "n4  clients" "The cluster is ready"
    [[ $output != *"n3  clients"* ]]
    only_running 1 2 4
    [ "$(raftbus get colour -e "$(address 30)")" = red ]
}

@test "a node that joined by hand is stopped and started with the others" {
    cluster up 1
    join_by_hand "$scratch/elsewhere"
    cluster down
    no_process_runs
    run -0 cluster up
    says "n2  clients 127.0.0.1:$((RAFTBUS_PORT + 45))"
    raftbus no-op -e "$(address 45)"
    cluster down
    cluster wipe
    [ -f elsewhere/identity ]
}

@test "the cluster is not ready while a member is paused, or down with unknown data" {
    cluster up 1
    join_by_hand "$scratch/elsewhere"
    kill -9 "$by_hand"
    run -1 cluster up
    says "n2 is down" "members remove 2"
    [[ $output != *"is ready"* ]]
    only_running 1
    mv elsewhere n2
    cluster up
    cluster pause n2
    run -0 cluster up
    says "running without n2 (paused)"
    [[ $output != *"is ready"* ]]
}

@test "the advised removal of a member with unknown data keeps the keys" {
    cluster up 1
    join_by_hand "$scratch/elsewhere"
    raftbus set colour red
    kill -9 "$by_hand"
    run -1 cluster up
    bash -c "$(grep 'members remove' <<<"$output")"
    run -0 cluster up
    says "The cluster is ready"
    [ "$(raftbus get colour)" = red ]
}

@test "clients need no new option after a replacement, even of the first node of a secure cluster" {
    cluster up --secure
    cluster add
    cluster remove 1
    cluster restart
    eventually raftbus check ready
    run -0 raftbus check live --wait-ready 60s
    [ "$output" = "OK: 3 of 3 live" ]
    run -1 raftbus check live -e "$RAFTBUS_ENDPOINTS"
    cluster kill 4
    run -1 raftbus check live
    cluster start 4
    run -0 cluster remove 2
    says "export RAFTBUS_ENDPOINTS=127.0.0.1:$((RAFTBUS_PORT + 20)),127.0.0.1:$((RAFTBUS_PORT + 30))"
}

@test "demote says that the node votes again, and how to prevent that" {
    cluster up
    run -0 raftbus members demote 1 -t 30s
    says "n1 votes again" "members demote 1 --learner"
    run -0 raftbus members demote 1 --learner -t 30s
    [[ $output != *"votes again"* ]]
}
