#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh recognizes its own nodes, and no others.
# shellcheck disable=SC2154 # the helpers set `top`, `scratch` and `launcher`

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

# released_up HOME OPTION...: starts one node as the launcher of cluster version 11 did.
released_up() {
    mkdir -p "$1/n1"
    echo "1 $RAFTBUS_PORT" >"$1/cluster"
    setsid "$RAFTBUS_BIN" node --id 1 --data "$1/n1" --peers "1=tcp://127.0.0.1:$((RAFTBUS_PORT + 1))" \
        --client "tcp://127.0.0.1:$RAFTBUS_PORT" --http "127.0.0.1:$((RAFTBUS_PORT + 2))" \
        --trace "tcp://127.0.0.1:$((RAFTBUS_PORT + 3))" --allow-faults "${@:2}" \
        </dev/null >>"$1/n1.log" 2>&1 3>&- &
    echo $! >"$1/n1.pid"
    disown
    eventually raftbus no-op -e "127.0.0.1:$RAFTBUS_PORT" -t 1s
    touch "$1/n1.ran"
}

@test "every spelling of the home denotes the same nodes" {
    cluster up 1
    ln -s home link
    local spelling
    for spelling in "$scratch/home/" "$scratch//home/." home/n1/.. link link/ ./home; do
        run -1 env RAFTBUS_HOME="$spelling" "$launcher" wipe
        says "still running"
    done
    run -0 env RAFTBUS_HOME=link/ "$launcher" down
    no_process_runs
}

@test "a linked checkout has the default home of the checkout" {
    mkdir checkout other
    cp -r "$top/launch" checkout/
    ln -s checkout link
    ln -s ../checkout/launch other/launch
    env -u RAFTBUS_HOME link/launch/cluster.sh up 1
    run -1 env -u RAFTBUS_HOME other/launch/cluster.sh wipe
    run -0 env -u RAFTBUS_HOME checkout/launch/cluster.sh down
    no_process_runs
}

@test "a node of a released launcher is found, even if its link and its pid file are gone" {
    mkdir home
    ln -s home link
    released_up "$scratch/link/"
    kill -STOP "$(pid_of 1)" # A running node would soon notice that its path is gone, and stop.
    rm link home/n1.pid home/n1.log
    run -1 cluster status
    says "n1  paused"
    run -1 cluster wipe
    run -0 cluster down
    no_process_runs
    run -0 cluster up
}

@test "a link that now leads to another home does not make a node that home's" {
    mkdir first home
    ln -s first link
    released_up "$scratch/link"
    kill -STOP "$(<first/n1.pid)" # A running node would soon notice the new link, and stop.
    ln -sfn home link
    run -0 cluster down
    says "no node is running"
    ln -sfn first link
    kill -CONT "$(<first/n1.pid)"
    raftbus no-op -e "127.0.0.1:$RAFTBUS_PORT"
}

@test "down stops the nodes of a deleted home, and removes the links to its key" {
    cluster up 1 --secure
    cluster pause 1 # A running node might notice the deletion and stop by itself.
    rm -rf "$RAFTBUS_HOME"
    run -1 cluster up 1
    says "still running" "down"
    run -0 cluster down
    no_process_runs
    [ -z "$(ls "$HOME/.config/raftbus/keys")" ]
}

@test "a program that only mentions a node's directory is left alone" {
    cluster up 1
    cluster down
    tail -f "$RAFTBUS_HOME/n1" "$RAFTBUS_HOME/n1/identity" node >/dev/null 2>&1 3>&- &
    echo $! >"$RAFTBUS_HOME/n1.pid"
    disown
    run -0 cluster kill 1
    says "is not running"
    [ -n "$(processes)" ]
}

@test "a cluster is not ready if another cluster answers on its ports" {
    # The other cluster takes the ports after the launcher has checked them. This cluster's node
    # then lives until the launcher has received two answers from the other cluster.
    cat >racing <<WRAPPER
#!/bin/sh
case "\$*" in
*--print-*) ;;
node*)
    RAFTBUS_BIN='$RAFTBUS_BIN' RAFTBUS_HOME='$scratch/other' '$launcher' up 1 >/dev/null
    until [ -e '$scratch/second' ]; do sleep 0.1; done ;;
status*)
    '$RAFTBUS_BIN' "\$@" || exit
    if [ -e '$scratch/first' ]; then touch '$scratch/second'; else touch '$scratch/first'; fi
    exit ;;
esac
exec '$RAFTBUS_BIN' "\$@"
WRAPPER
    chmod +x racing
    run -1 env RAFTBUS_BIN=./racing "$launcher" up 1
    [[ $output != *"is ready"* ]]
}

@test "status does not count another cluster's leader" {
    cluster up
    cluster kill 1
    cluster kill 2
    RAFTBUS_HOME=other cluster up 1
    run -1 cluster status
    says "there is no leader"
}

@test "the options of a released launcher's running node are remembered" {
    released_up "$RAFTBUS_HOME" --priority 7 --log-level debug
    RAFTBUS_NODE_OPTIONS='--priority  7 --log-level debug' cluster up
    rm "$RAFTBUS_HOME/saved-options"
    cluster kill 1
    cluster start 1
    has_argument 1 --priority
    has_argument 1 debug
}

@test "up --machine runs a user's program, and remembers it" {
    local program
    program=$(dirname "$(realpath "$RAFTBUS_BIN")")/raftbus-test-machine
    run -2 cluster up --machine "$program"
    says "cannot be combined with RAFTBUS_BIN"
    RAFTBUS_BIN='' run -1 cluster up --machine "$RAFTBUS_HOME/missing"
    says "there is no program at"
    RAFTBUS_BIN='' run -0 cluster up 1 --machine "$program"
    says "apply COMMAND"
    raftbus apply add 5
    cluster down
    RAFTBUS_BIN='' cluster up
    run -0 raftbus query total
    says 5
    run -5 raftbus apply reply 2000000
    says "learn the outcome with a query"
    raftbus snapshot
    cluster down
    MACHINE_FLAW=fails_to_load RAFTBUS_BIN='' run -1 cluster up
    says "it cannot load"
    cluster wipe
    [[ ! -e $RAFTBUS_HOME ]]
}
