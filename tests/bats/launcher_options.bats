#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# The options of a cluster of launch/cluster.sh: --config, RAFTBUS_NODE_OPTIONS and the environment.
# shellcheck disable=SC2154 # the helpers set `top`, `scratch` and `launcher`

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

# key_limit_is BYTES: true if node 1 runs with this value of key-bytes-max.
key_limit_is() {
    raftbus set "$(printf "%0$1d" 0)" v -e "127.0.0.1:$RAFTBUS_PORT" -t 30s
    run -2 raftbus set "$(printf "%0$(($1 + 1))d" 0)" v -e "127.0.0.1:$RAFTBUS_PORT" -t 30s
}

@test "start and a later up use the options of up, from any directory" {
    mkdir "my files" elsewhere
    printf '[DEFAULT]\nKEY_BYTES_MAX = 100\nlog-file = relative.log\n' >"my files/config.ini"
    RAFTBUS_NODE_OPTIONS='--priority 7' RAFTBUS_SPIN=1us cluster up 1 --config "my files/config.ini"
    key_limit_is 100
    cd elsewhere
    local restart
    for restart in "start 1" "up"; do
        cluster kill 1
        rm ../relative.log
        # shellcheck disable=SC2086 # one or two words
        cluster $restart
        key_limit_is 100
        has_argument 1 --priority
        grep -qzx RAFTBUS_SPIN=1us "/proc/$(pid_of 1)/environ"
        [ -e ../relative.log ]
    done
    run -0 cluster status
    says "$scratch/my files/config.ini" "RAFTBUS_NODE_OPTIONS='--priority 7'" "RAFTBUS_SPIN=1us"
}

@test "the web UI's control program starts a node with the cluster's options" {
    echo 'key-bytes-max = 100' >config.ini
    RAFTBUS_HOME=home cluster up 1 --config config.ini
    cluster kill 1
    # In place of the web UI, this program runs the value of --control, its last argument.
    cat >page <<WRAPPER
#!/bin/sh
[ "\$1" = page ] || exec '$RAFTBUS_BIN' "\$@"
for control; do :; done
cd / && exec "\$control" start 1
WRAPPER
    chmod +x page
    RAFTBUS_HOME=home RAFTBUS_BIN=$scratch/page cluster page
    key_limit_is 100
}

@test "an edit takes effect in the next up of a stopped cluster, and a deletion has no effect" {
    echo 'key-bytes-max = 100' >config.ini
    cluster up 1 --config=config.ini
    echo 'key-bytes-max = 200' >config.ini
    cluster kill 1
    run -0 cluster start 1
    says "config.ini has changed"
    key_limit_is 100
    run -0 cluster up
    follow down
    key_limit_is 200
    rm config.ini
    cluster down
    run -0 cluster up
    says "no longer exists"
    key_limit_is 200
}

@test "other options for running nodes are refused, and the advice applies them" {
    echo 'key-bytes-max = 100' >first.ini
    echo 'key-bytes-max = 200' >"second file.ini"
    cluster up 1 --config first.ini
    run -0 cluster up --config ./first.ini
    run -1 cluster up --defaults
    run -1 env RAFTBUS_NODE_OPTIONS='--priority 7' "$launcher" up --config "second file.ini"
    says "other options"
    follow down
    key_limit_is 200
    has_argument 1 --priority
}

@test "up --defaults and wipe forget the options" {
    RAFTBUS_NODE_OPTIONS='--priority 7' cluster up 1 --config <(echo 'key-bytes-max = 100')
    cluster down
    cluster up
    key_limit_is 100
    cluster down
    cluster up --defaults
    key_limit_is 4096
    run ! has_argument 1 --priority
    cluster down
    cluster up --config <(echo 'key-bytes-max = 100')
    cluster down
    cluster wipe
    [ ! -e "$RAFTBUS_HOME" ]
}

@test "RAFTBUS_NODE_OPTIONS for start applies to that start only" {
    RAFTBUS_NODE_OPTIONS='--key-bytes-max 100' cluster up 1
    cluster kill 1
    echo 'key-bytes-max = 200' >once.ini
    RAFTBUS_NODE_OPTIONS='--config once.ini' cluster start 1
    key_limit_is 200
    cluster kill 1
    cluster start 1
    key_limit_is 100
}

@test "a bad configuration is refused before anything is started or remembered" {
    before_node_starts "touch '$scratch/started'"
    local line
    for line in 'no-such-option = 1' 'heartbeat = soon' 'join = tcp://127.0.0.1:1' \
        "metrics = 127.0.0.1:$((RAFTBUS_PORT + 5))"; do
        echo "$line" >bad.ini
        run -1 cluster up --config bad.ini
        says "${line%% *}" "$scratch/bad.ini"
        [[ $output != *saved-config* ]]
    done
    run -1 cluster up --config absent.ini
    run -1 cluster up --config .
    run -2 cluster up --config
    run -2 cluster up --config=
    run -2 cluster up --config bad.ini --config bad.ini
    run -2 cluster up --lease-duration 5s
    says RAFTBUS_NODE_OPTIONS
    [ ! -e started ]
    [ ! -e "$RAFTBUS_HOME" ]
}

@test "a failed up keeps the earlier options" {
    echo 'key-bytes-max = 100' >good.ini
    echo 'key-bytes-max = many' >refused.ini
    echo 'log-file = /dev/null/log' >fatal.ini
    cluster up 1 --config good.ini
    cluster down
    rm good.ini
    local before
    before=$(ls "$RAFTBUS_HOME")
    run -1 cluster up --config refused.ini
    run -1 cluster up --config fatal.ini
    says "node 1 exited"
    [ "$(ls "$RAFTBUS_HOME")" = "$before" ]
    cluster start 1
    key_limit_is 100
}

@test "the launcher overrides a file's identity and addresses, and says so" {
    printf 'ID = 7\ndata = %s/data\nclient = tcp://127.0.0.1:1\n' "$scratch" >config.ini
    run -0 cluster up 1 --config config.ini
    says "overrides these settings of the file: id, data, client"
    [ ! -e data ]
}

@test "up refuses a program that does not report the options in effect" {
    printf '#!/bin/sh\n"%s" "$@" | grep -v "^# in effect"\n' "$RAFTBUS_BIN" >older
    chmod +x older
    RAFTBUS_BIN=$scratch/older run -1 cluster up 1
    says "older than this launcher"
    no_process_runs
}

@test "up prints the failover time that results from the configuration" {
    run -0 cluster up 1
    says "Failover time: 300 ms to 600 ms" "a crashed leader is replaced at once" "at least 3 nodes"
    cluster down
    printf 'LEASE_DURATION = 1s\nELECTION_TIMEOUT = 1100 - 1.25 s\nSTORAGE_STALL = 2s\n' >config.ini
    run -0 cluster up --config config.ini
    says "Failover time: 1.1 s to 1.25 s" "lease lasts 1 s"
    cluster down
    RAFTBUS_FAST_FAILOVER=No run -0 cluster up --defaults
    says "Failover time: 300 ms to 600 ms" "fast-failover is off"
}

@test "the waits allow for several election timeouts, in any notation" {
    # shellcheck source=launch/timing.sh
    source "$top/launch/timing.sh"
    # shellcheck source=launch/preflight.sh
    source "$top/launch/preflight.sh"
    local time
    for time in 90000 "90 Seconds" 1m30s "1.5 min" 0.025h 90000000µs "1 minute 30000 milliseconds"; do
        effective_config=$(raftbus node --election-timeout "80s-$time" --print-config)
        [ "$(in_effect election-timeout)" = 80000-90000 ]
    done
    [ "$(with_unit 90000)" = "90 s" ]
    allow_for_election 90000
    allow_for_election 600
    ((leader_seconds > 3 * 90 && stop_seconds > 90))
}

@test "up explains its wait for the lease of the earlier options" {
    RAFTBUS_LEASE_DURATION=4s run -0 cluster up 2
    [[ $output != *"not vote"* ]]
    raftbus set a 1
    cluster down
    run -0 cluster up --defaults
    says "ran with a leader lease" "not vote for 4.09 s"
    run -0 cluster up
    [[ $output != *waiting* ]]
}

@test "the wait for a leader covers the longest stored promise" {
    # shellcheck source=launch/timing.sh
    source "$top/launch/timing.sh"
    local home=$RAFTBUS_HOME
    mkdir -p "$home"/n{1,2,3}
    touch "$home"/n1/promise-{5000000us,9000000000us.bak,us} "$home"/n2/promise-{600000000us,7us}
    allow_for_promises
    ((promise_ms == 600000 && leader_seconds >= 630))
}

# budget_of I: prints the memory budget of a running node in MiB.
budget_of() {
    python3 -c 'import http.client, sys
connection = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]))
connection.request("GET", "/metrics")
print(connection.getresponse().read().decode())' $((RAFTBUS_PORT + 10 * $1 - 8)) |
        awk '$1 == "raftbus_memory_budget_bytes" { print int($2 / 1048576) }'
}

@test "the nodes share the default memory budget of one node, unless the user sets a budget" {
    local whole program=$RAFTBUS_BIN
    # shellcheck disable=SC2016 # The wrapper expands it.
    before_node_starts '[ $id = 1 ] || unset RAFTBUS_MEMORY'
    cluster up 2
    whole=$(budget_of 2)
    [ "$(budget_of 1)" = $((whole / 2)) ]
    echo 'MEMORY = 300MiB' >config.ini
    RAFTBUS_BIN=$program cluster restart --config config.ini
    [ "$(budget_of 1)" = 300 ]
}

@test "a refusal blames the place that has the mistake" {
    echo 'key-bytes-max = 100' >good.ini
    echo 'heartbeat = soon' >bad.ini
    local mistake
    for mistake in '--heartbeat soon' --no-such-option "--metrics 127.0.0.1:$((RAFTBUS_PORT + 5))"; do
        RAFTBUS_NODE_OPTIONS=$mistake run -1 cluster up --config good.ini
        says "RAFTBUS_NODE_OPTIONS, and repeat"
        [[ $output != *good.ini* ]]
    done
    RAFTBUS_NODE_OPTIONS='--priority 7' run -1 cluster up --config bad.ini
    says "heartbeat in $scratch/bad.ini"
    [[ $output != *RAFTBUS_NODE_OPTIONS* ]]
    RAFTBUS_HEARTBEAT=soon run -1 cluster up --config good.ini
    says RAFTBUS_HEARTBEAT
    [[ $output != *RAFTBUS_NODE_OPTIONS* && $output != *good.ini* ]]
}

@test "with a certificate for the web UI, up prints its https address and its login" {
    raftbus keys certificate web --host 127.0.0.1 --out tls
    RAFTBUS_NODE_OPTIONS='--http-cert tls/web.pem --http-key tls/web-key.pem' run -0 cluster up 1 --secure
    says "https://127.0.0.1:$((RAFTBUS_PORT + 2))/" "log in"
    [[ $output != *"shows no data"* && $output != *http://* ]]
}
