#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh cuts links, slows disks, and heals both.

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

@test "faults add up, end with their node's process, and are healed" {
    cluster up
    run -0 cluster cut n1
    says "n1 is cut off from n2, n3." "n3 is cut off from n1."
    run -0 cluster slow-disk 3 20ms
    says "n3 is cut off from n1." "Each disk sync of n3 takes 20 ms longer."
    run -0 cluster cut '1|2|3'
    says "n3 is cut off from n1, n2." "Each disk sync of n3"
    run ! raftbus no-op -e "127.0.0.1:$RAFTBUS_PORT" -t 1s

    cluster restart 3
    cluster kill 1
    run -0 cluster slow-disk 2 0
    [[ $output == "n2 is cut off from n1, n3." ]]

    cluster pause 2
    run -1 cluster cut 3
    says "node 2 is paused" "resume 2"
    run -0 cluster heal
    says "node 2 is resumed" "No link is cut" "node 1 is running"
    eventually raftbus no-op -e "127.0.0.1:$((RAFTBUS_PORT + 10))" -t 5s
    run -0 cluster cut leader
    says "is cut off from"
}

@test "a fault that is not understood is refused, and changes nothing" {
    run -1 cluster heal
    says "there is no cluster"
    cluster up 2
    run -2 cluster cut
    says "cut needs a node"
    run -2 cluster cut '1|7'
    says "there is no node 7"
    run -2 cluster cut 1 2
    says "leaves all nodes in one group"
    run -2 cluster cut '1|1,2'
    says "names n1 twice"
    run -2 cluster slow-disk 1 soon
    says "use a duration such as 300ms"
    run -2 cluster heal 1
    run -2 raftbus debug inject 'kill 1' -e "127.0.0.1:$RAFTBUS_PORT" -t 20s
    says "use launch/cluster.sh"
    run -0 cluster slow-disk 1 0
    says "No link is cut, and no disk is slowed."
    cluster kill 2
    run -1 cluster slow-disk 2
    says "node 2 is not running" "start 2"
}

@test "faults reach the nodes of a secured cluster and of raftbus etcd" {
    local kind
    for kind in --secure --as-etcd; do
        cluster up 2 "$kind"
        run -0 cluster cut 1
        says "n2 is cut off from n1."
        cluster kill 2
        run -0 cluster heal
        says "No link is cut" "node 2 is running"
        cluster down
        cluster wipe
    done
}
