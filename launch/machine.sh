# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# machine: a cluster whose nodes run a user's program with its own state machine. Sourced by
# cluster.sh, whose variables and functions it uses.
#
# Owns: the link $home/machine to that program. RAFTBUS_BIN takes precedence over the link, so that
# one node can start with another version.

has_machine() { [[ -L $home/machine ]]; }

use_machine() {
    if has_machine && [[ -z ${RAFTBUS_BIN:-} ]]; then bin=$(readlink "$home/machine"); fi
}

# choose_machine PROGRAM: uses the program for this command. keep_machine remembers it.
choose_machine() {
    [[ -z ${RAFTBUS_BIN:-} ]] || fail_usage "--machine cannot be combined with RAFTBUS_BIN"
    bin=$(realpath -ms -- "$1")
    [[ -f $bin && -x $bin ]] || fail "there is no program at $bin" "build it, and repeat this command"
}

keep_machine() { ln -sfT -- "$bin" "$home/machine"; }
