#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# make: fills an empty server, and dumps it with its own tool. moving_in_test.py reads the dumps
# in this folder, whose names say which version wrote them.
#
# usage: make.sh etcd|consul|zookeeper|redis PORT FILE
set -euo pipefail
port=$2
file=$3
here=$(dirname "$(realpath "$0")")

etcd() {
    local lease
    export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=127.0.0.1:$port
    etcdctl put /app/colour grün
    etcdctl put /app/empty ''
    printf '\0\xff\n' | etcdctl put $'/app/\xfe'
    etcdctl put /other kvs
    lease=$(etcdctl lease grant 600 | cut -d' ' -f2)
    etcdctl put /app/leader me --lease "$lease"
    etcdctl get '' --prefix -w json >"$file"
}

# The export is made while a lock and a semaphore are held.
consul() {
    export CONSUL_HTTP_ADDR=127.0.0.1:$port
    command consul kv put app/colour grün
    command consul kv put app/empty
    command consul kv put app/folder/
    printf '\0\xff\n' | command consul kv put app/bytes -
    command consul kv put -flags 18446744073709551615 app/flagged on
    command consul lock leader "consul lock -n 2 pool 'consul kv export >$file'"
}

zookeeper() {
    /usr/bin/python3 - "$port" "$here/../../../launch/zookeeper_dump.py" >"$file" <<'END'
import subprocess, sys
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl
host = f"127.0.0.1:{sys.argv[1]}"
zookeeper = KazooClient(host)
zookeeper.start()
zookeeper.create("/app/a colour", "grün\n".encode(), makepath=True)
zookeeper.create("/app/bytes", b"\0\xff")
zookeeper.create("/app/null", None)
zookeeper.create("/app/job-", b"first", sequence=True)
zookeeper.create("/app/leader", b"me", ephemeral=True)
zookeeper.create("/app/fixed", b"read only", acl=[make_acl("world", "anyone", read=True)])
zookeeper.create("/secret", b"hidden", acl=[make_digest_acl("user", "password", all=True)])
subprocess.run([sys.executable, sys.argv[2], host], check=True)
zookeeper.stop()
END
}

# Each type in its small and in its large encoding. Older servers refuse some of the commands.
redis() {
    local long
    long=$(printf 'abc%.0s' {1..100})
    redis-cli -p "$port" <<END
MSET colour "gr\xc3\xbcn" empty "" "\x00\xff" "\xfe\n" "" nameless
MSET int8 -7 int16 -3000 int32 2000000000 int64 9000000000 packed $long
SET timed soon PXAT 4102444800000
SET expired late PX 3000
CONFIG SET maxmemory-policy allkeys-lfu
RPUSH list a 1
SADD numbers 1 2
SADD words a b
SADD large-set $long
ZADD ranks 1.5 a
ZADD large-ranks inf $long
HSET hash a b
HSET large-hash a $long
HSET timed-hash a b
HSET large-timed-hash a $long
HPEXPIREAT timed-hash 4102444800000 FIELDS 1 a
HPEXPIREAT large-timed-hash 4102444800000 FIELDS 1 a
XADD stream 1-1 a b
XADD stream IDMP producer message * a b
XGROUP CREATE stream group 0
XREADGROUP GROUP group consumer STREAMS stream >
XNACK stream group FAIL IDS 1 1-1
FUNCTION LOAD "#!lua name=library\nredis.register_function('one', function() return 1 end)"
SELECT 3
SET colour blue
END
    # Valkey 9 sends no hash with expiring fields to this tool.
    redis-cli -p "$port" --rdb "$file" || {
        redis-cli -p "$port" save
        cp "$(redis-cli -p "$port" config get dir | tail -1)/dump.rdb" "$file"
    }
}

"$1"
