#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run_one.sh: runs one test for CTest, with the program of its build and with ports of its own.
#
# usage: run_one.sh BUILD system|bats|seeds ARGUMENT...
# RAFTBUS_TEST_FILTER is a regular expression that selects tests within a file.
set -euo pipefail

export RAFTBUS_BIN=${RAFTBUS_BIN:-$1/raftbus}
kind=$2
shift 2

# CTest assigns one of the eight shares in resources.json.
if [[ ${CTEST_RESOURCE_GROUP_0_PORTS:-} =~ ^id:([0-9]+) ]]; then
    range=${RAFTBUS_TEST_PORTS:-10000-32000}
    size=$(((${range#*-} - ${range%-*}) / 8))
    first=$((${range%-*} + BASH_REMATCH[1] * size))
    export RAFTBUS_TEST_PORTS=$first-$((first + size))
fi

exec </dev/null
case $kind in
system)
    # The first python3 in PATH may not be Debian's, which has the packages.
    python=python3
    python3 -c 'import zmq, msgpack' 2>/dev/null || python=/usr/bin/python3
    export ASAN_OPTIONS=${ASAN_OPTIONS:-quarantine_size_mb=8}
    export TSAN_OPTIONS=${TSAN_OPTIONS:-suppressions=$PWD/tests/ctest/tsan_suppressions.txt}
    exec "$python" -u tests/system/run.py --filter "${RAFTBUS_TEST_FILTER:-.}" "$@"
    ;;
bats) exec bats --tap --filter "${RAFTBUS_TEST_FILTER:-.}" "$@" ;;
seeds) exec "$RAFTBUS_BIN" sim -j 1 --seeds "$@" ;;
esac
