# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# raftbus-keys: the same cluster as in raftbus.sh, with every port encrypted. The load has the key of
# an app, so that its prefixes are checked.
#
# Owns: that key. Must not know: the other contestants.

raftbus_keys_version() { raftbus_version; }

raftbus_keys_settings() { echo "nodes     3, with their defaults (launch/cluster.sh up --secure)"; }

raftbus_keys_start() {
    raftbus_cluster up --secure || fail "raftbus does not start" "$(tail -n 5 "$work/raftbus.log")"
    export RAFTBUS_KEY=$work/load.key
    need "$bin" keys add load --write '' --out "$RAFTBUS_KEY" -e "$(raftbus_endpoints)" \
        --key-file "$work/raftbus/keys/admin.key"
}

raftbus_keys_stop() {
    raftbus_stop
    rm "$RAFTBUS_KEY"
    RAFTBUS_KEY=none
}

raftbus_keys_works() { printf '%s\n' {set,get}\ {1,256,1024}\ 64 'set 64 65536'; }
raftbus_keys_load() { raftbus_load "$@"; }
raftbus_keys_fill() { raftbus_fill "$@"; }
raftbus_keys_pids() { raftbus_pids; }
raftbus_keys_failover() { raftbus_failover; }
raftbus_keys_reconnect() { raftbus_reconnect; }

raftbus_keys_connections() {
    need "$python" "$here/compare/probe.py" half-open "$(raftbus_client_of 1)" "$(raftbus_pid 1)" "$many_connections"
}
