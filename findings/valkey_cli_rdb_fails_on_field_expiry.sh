#!/usr/bin/env bash
# Valkey 9.1.0 (conda-forge's valkey-server): `valkey-cli --rdb FILE` cannot dump its own server once
# a hash has a field with an expiry time.
#
# The tool does not tell the server its version, so the server writes RDB version 11, which has no
# such hashes, and gives up. The tool's message does not name the cause. SAVE works on the same data.
#
# Needs valkey-server and valkey-cli in PATH. Seen:
#   before HEXPIRE: exit 0
#   after HEXPIRE: exit 1, Error reading bulk length while SYNCing
#   server: Can't store key 'hash' (db 0) in RDB version 11
#   SAVE: OK
set -euo pipefail
dir=$(mktemp -d)
cd "$dir"
valkey-server --port 0 --unixsocket "$dir/socket" --save '' --repl-diskless-sync-delay 0 >log &
trap 'kill $!; rm -rf "$dir"' EXIT
cli() { valkey-cli -s "$dir/socket" "$@"; }
until cli ping >/dev/null 2>&1; do sleep 0.1; done

cli hset hash field value >/dev/null
cli --rdb before.rdb 2>/dev/null && echo "before HEXPIRE: exit 0"
cli hexpire hash 3600 fields 1 field >/dev/null
cli --rdb after.rdb 2>error || echo "after HEXPIRE: exit $?, $(tail -1 error)"
echo "server: $(grep -o "Can't store.*" log)"
echo "SAVE: $(cli save)"
