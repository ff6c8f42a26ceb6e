# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# jobs: how many compilers this machine can run at the same time. Sourced by cluster.sh and
# tests/run.sh.
#
# Owns: that number. Must not know: what is built.

# build_jobs: prints one more than there are processors, and fewer where memory is short: the
# largest units take up to 2.2 GB.
build_jobs() {
    local jobs memory
    jobs=$(($(nproc) + 1))
    memory=$(awk '$1 == "MemAvailable:" { print int($2 / 2200000) }' /proc/meminfo 2>/dev/null)
    ((${memory:-$jobs} >= jobs)) || jobs=$memory
    echo $((jobs > 0 ? jobs : 1))
}
