#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# The cluster settings of launch/cluster.sh up --etcd yield to the user's values.

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

# setting_is NAME VALUE: true if the setting has this effective value.
setting_is() {
    raftbus no-op -t 30s
    raftbus config -o text -e "127.0.0.1:$RAFTBUS_PORT" | grep -E "^$1 +$2  "
}

@test "up --etcd keeps the values of the file" {
    printf 'history = 30d\nvalue-bytes-max = 8MiB\n' >h.ini
    cluster up 1 --etcd --config h.ini
    setting_is history-bytes off
    run ! setting_is history-time off
    setting_is value-bytes-max "8.0 MiB"
    setting_is key-versions on
}

@test "up --etcd keeps the values of variables, and names its own settings" {
    RAFTBUS_HISTORY=off run -0 cluster up 1 --etcd
    says "has set value-bytes-max = 1536KiB, key-versions = on" "cannot read or watch earlier revisions"
    setting_is history-bytes off
    setting_is value-bytes-max "1.5 MiB"
}

@test "an option of a later up replaces the launcher's setting, until the option is removed" {
    cluster up 1 --etcd
    cluster kill 1
    RAFTBUS_HISTORY=1h run -0 cluster start 1
    says "config unset history"
    cluster down
    RAFTBUS_NODE_OPTIONS='--history 1GiB' run -0 cluster up
    says "history = 1GiB"
    setting_is history-bytes "1.0 GiB"
    cluster down
    run -0 cluster up --defaults
    says "has set history = 4GiB"
    setting_is history-bytes "4.0 GiB"
}

@test "the settings of an earlier launcher also yield to an option" {
    cluster up 1 --etcd
    cluster down
    echo configured >"$RAFTBUS_HOME/etcd"
    RAFTBUS_VALUE_BYTES_MAX=8MiB cluster up
    setting_is value-bytes-max "8.0 MiB"
    setting_is history-bytes "4.0 GiB"
}

@test "changes by raftbus config stay in force, before and after up --etcd" {
    cluster up 1
    raftbus config set history 2GiB
    cluster down
    cluster up --etcd
    setting_is history-bytes "2.0 GiB"
    raftbus config unset value-bytes-max
    cluster down
    RAFTBUS_HISTORY=1GiB run -0 cluster up
    says "config unset history"
    setting_is history-bytes "2.0 GiB"
    setting_is value-bytes-max "1.0 MiB"
}

@test "up --etcd reports that it overrides the user's address of the port" {
    echo "etcd = 127.0.0.1:$((RAFTBUS_PORT + 5))" >c.ini
    RAFTBUS_ETCD=127.0.0.1:$((RAFTBUS_PORT + 6)) run -0 cluster up 1 --etcd --config c.ini
    says "overrides these settings of the file: etcd" "overrides RAFTBUS_ETCD"
}

@test "up --as-etcd runs raftbus etcd, which the other commands manage" {
    run -2 cluster up --as-etcd --secure
    RAFTBUS_NODE_OPTIONS='--log-level debug' run -1 cluster up --as-etcd
    says "takes neither"
    run -0 cluster up --as-etcd
    says "etcdctl put greeting hello"
    says "Failover time: 1 s to 2 s"
    etcdctl --endpoints "127.0.0.1:$RAFTBUS_PORT" put greeting hello
    cluster kill 1
    cluster start 1
    cluster down
    cluster up
    run -0 cluster status
    says leads
    run -0 raftbus get greeting -e "$RAFTBUS_HOME/n2"
    says hello
    cluster down
    cluster wipe
    [[ ! -e $RAFTBUS_HOME ]]
}

@test "with --as-etcd, the advice for a lease works, and the election timeout follows from the lease" {
    echo 'LEASE_DURATION = 1s' >lease.ini
    run -1 cluster up 1 --as-etcd --config lease.ini
    says RAFTBUS_LEASE_DURATION=
    RAFTBUS_LEASE_DURATION=1s RAFTBUS_ELECTION_TIMEOUT=1s-2s run -1 cluster up 1 --as-etcd
    says "must be at most 980 ms"
    [[ $output != *RAFTBUS_NODE_OPTIONS* ]]
    RAFTBUS_LEASE_DURATION=1s run -0 cluster up 1 --as-etcd
    says "Failover time: 1.0" "lease lasts 1 s"
    raftbus set colour red -e "$RAFTBUS_HOME/n1"
    run -0 raftbus get colour --consistency lease -e "$RAFTBUS_HOME/n1"
    says red
}
