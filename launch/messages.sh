# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# messages: the errors of cluster.sh, and the command lines that it suggests.
#
# Owns: their form. Must not know: the state of the nodes.

fail() {
    printf 'cluster.sh: %s\n' "$1" >&2
    shift
    (($#)) && printf '  %s\n' "$@" >&2
    exit 1
}

fail_usage() {
    printf 'cluster.sh: %s\n  %s help\n' "$1" "$self" >&2
    exit 2
}
